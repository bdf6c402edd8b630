//! The file format of bills: a header, rows, and then a header and a row of totals.
//!
//! It is not quite CSV. Nothing is quoted, and each value begins with a backtick so that spreadsheets keep it as text.

/// A column's title, and its value in one row.
pub(super) type Cell = (&'static str, String);

#[derive(Default)]
pub(super) struct Sheet(String);

impl Sheet {
    /// Adds a row. The first one supplies the header.
    pub(super) fn push(&mut self, row: &[Cell]) {
        if self.0.is_empty() {
            // SDKs skip the first character unconditionally, expecting a byte order mark.
            self.0.push('\u{feff}');
            self.titles(row);
        }
        self.line(row.iter().map(|(_, value)| format!("`{}", value.replace(is_separator, " "))));
    }

    /// The file, unless it has no rows.
    pub(super) fn finish(mut self, totals: &[Cell]) -> Option<Vec<u8>> {
        if self.0.is_empty() {
            return None;
        }
        self.titles(totals);
        self.push(totals);
        Some(self.0.into_bytes())
    }

    fn titles(&mut self, row: &[Cell]) {
        self.line(row.iter().map(|(title, _)| (*title).to_owned()));
    }

    fn line(&mut self, cells: impl Iterator<Item = String>) {
        self.0.push_str(&cells.collect::<Vec<_>>().join(","));
        self.0.push_str("\r\n");
    }
}

fn is_separator(character: char) -> bool {
    matches!(character, ',' | '`') || character.is_control()
}
