//! The sender's words, as they were before the bank wrapped them.
//!
//! Where a line ends, the file does not say whether the bank cut a word or dropped a space. Such a place is kept as a
//! *seam*, and the text is read both ways. So `C-10`, a seam and `42` is never taken for the customer `C-10`.

use spreadsheet::fold;

use crate::text::tidy;

const SEAM: &str = "\n";
/// Keeps a phrase from matching across two fields.
const NEXT_FIELD: &str = " | ";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wording(String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Presence {
    Absent,
    /// The words are there, but may be a piece of a longer word.
    Possible,
    Certain,
}

impl Wording {
    /// Adds a field, by its lines.
    pub(crate) fn add<'a>(&mut self, lines: impl IntoIterator<Item = &'a str>) {
        let mut before = None::<&str>;
        for line in lines.into_iter().filter(|it| !it.trim().is_empty()) {
            self.0.push_str(match before {
                None if self.0.is_empty() => "",
                None => NEXT_FIELD,
                Some(before) if may_cut_word(before, line) => SEAM,
                Some(_) => " ",
            });
            self.0.push_str(&tidy(line));
            before = Some(line);
        }
    }

    /// Says that the last field was cut off, so its last word may have gone on.
    pub(crate) fn cut_off(&mut self) {
        self.0.extend([SEAM, "0"]);
    }

    pub(crate) fn readings(&self) -> Readings {
        let read = |seam| fold(&self.0.replace(SEAM, seam));
        Readings { joined: read(""), spaced: self.0.contains(SEAM).then(|| read(" ")) }
    }
}

fn may_cut_word(line: &str, next: &str) -> bool {
    // The widths of SWIFT's lines with and without their tag, of German and Dutch subfields, and of ISO 20022's text.
    let is_full = matches!(line.chars().count(), 27 | 31..=35 | 60..=65 | 70 | 140);
    let cuts_number = line.ends_with(|c: char| c.is_ascii_digit() || c == '-')
        && next.starts_with(|c: char| c.is_ascii_digit());
    (is_full || cuts_number)
        && !line.ends_with(char::is_whitespace)
        && !next.starts_with(char::is_whitespace)
}

/// The text in lower case, with its seams closed and, if it has any, open.
pub(crate) struct Readings {
    joined: String,
    spaced: Option<String>,
}

impl Readings {
    /// `words` must be folded.
    pub(crate) fn find(&self, words: &str) -> Presence {
        if has_words(&self.joined, words) {
            Presence::Certain
        } else if self.spaced.as_ref().is_some_and(|text| has_words(text, words)) {
            Presence::Possible
        } else {
            Presence::Absent
        }
    }

    /// The runs of letters and digits in either reading.
    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        let both = self.spaced.iter().chain([&self.joined]);
        both.flat_map(|text| text.split(|c: char| !c.is_alphanumeric()))
    }
}

/// Whole words only, so that the customer `C-10` does not get the money of `C-104`.
fn has_words(text: &str, words: &str) -> bool {
    // Chinese has no spaces between its words, and no case.
    let is_inner = |c: char| c.is_ascii_digit() || c.is_lowercase();
    text.match_indices(words).any(|(at, _)| {
        !text.split_at(at).0.ends_with(is_inner)
            && !text.split_at(at + words.len()).1.starts_with(is_inner)
    })
}
