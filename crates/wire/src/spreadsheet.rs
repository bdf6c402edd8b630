//! Text for CSV files that people open in a spreadsheet. Every text that a caller chose passes through [`text_cell`].

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::convert::Metadata;

/// Puts an apostrophe before text that a spreadsheet would take for a formula.
#[must_use]
pub fn text_cell(text: &str) -> Cow<'_, str> {
    // Some spreadsheets skip these before they look at a cell.
    let visible = text.trim_start_matches(|it: char| it.is_whitespace() || it.is_control());
    let is_formula = visible.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    if is_formula { format!("'{text}").into() } else { text.into() }
}

/// The cells `memo,metadata` of a row. The metadata is a JSON object with sorted keys, or empty.
#[must_use]
pub fn annotation_cells(memo: &str, metadata: &Metadata) -> String {
    let sorted: BTreeMap<_, _> = metadata.iter().collect();
    let json =
        if sorted.is_empty() { String::new() } else { serde_json::json!(sorted).to_string() };
    format!("{},{}", free_text_cell(memo), free_text_cell(&json))
}

/// A quoted cell for any text. Control characters become spaces, so that a row stays on one line.
#[must_use]
pub fn free_text_cell(text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    format!("\"{}\"", text_cell(&text.replace(char::is_control, " ")).replace('"', "\"\""))
}
