//! The sender's words, in a form that survives a bank's wrapping and padding.
//!
//! A file does not say whether a line ends inside a word, or whether a text was cut off. So any run of words may be one
//! word, and any word may be the start of a longer one, unless a single space and more text follow it.

use std::collections::BTreeMap;
use std::ops::Bound;

use client::WireReference;
use spreadsheet::fold;

/// Follows a word that is surely complete.
const GAP: char = ' ';
/// Follows a word at which the bank may have cut the text.
const END: char = '/';
/// Bounds the work for a short word that begins many others.
const LONGER_MAX: usize = 100;

/// The letters and digits in upper case, with a `GAP` or an `END` after each word.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wording(String);

impl Wording {
    pub(crate) fn add<'a>(&mut self, lines: impl IntoIterator<Item = &'a str>) {
        for line in lines.into_iter().filter(|it| !it.is_empty()) {
            let folded = (!line.is_ascii()).then(|| fold(line));
            for c in folded.as_deref().unwrap_or(line).chars() {
                match c {
                    '0'..='9' | 'A'..='Z' | 'a'..='z' => self.0.push(c.to_ascii_uppercase()),
                    ' ' if self.is_in_word() => self.0.push(GAP),
                    _ if c.is_lowercase() => self.0.extend(c.to_uppercase()),
                    // Chinese has no spaces between its words, and no case.
                    _ if c.is_alphanumeric() => {
                        self.0.extend(self.is_in_word().then_some(GAP).into_iter().chain([c, GAP]));
                    }
                    _ => self.end(),
                }
            }
            self.end();
        }
    }

    fn is_in_word(&self) -> bool {
        !matches!(self.0.as_bytes(), [] | [.., b' ' | b'/'])
    }

    fn end(&mut self) {
        if !self.is_in_word() && self.0.pop().is_none() {
            return;
        }
        self.0.push(END);
    }

    /// Each word, and whether the text may have been cut off after it.
    fn words(&self) -> Vec<(&str, bool)> {
        let words = self.0.split_inclusive([GAP, END]).map(|it| it.split_at(it.len() - 1));
        words.map(|(word, mark)| (word, mark.starts_with(END))).collect()
    }

    /// For each place where keys stand as whole words: their values, and those of the longer keys whose start such a word may be.
    pub(crate) fn find<'k, T>(&self, keys: &'k BTreeMap<String, T>) -> Vec<[Vec<&'k T>; 2]> {
        let mut places = Vec::new();
        let words = if keys.is_empty() { Vec::new() } else { self.words() };
        for start in 0..words.len() {
            let (mut piece, mut whole, mut longer) = (String::new(), Vec::new(), Vec::new());
            for &(word, may_be_cut) in words.iter().skip(start) {
                piece.push_str(word);
                let from = keys.range::<str, _>((Bound::Included(&*piece), Bound::Unbounded));
                let mut begun = from.take_while(|(key, _)| key.starts_with(&piece)).peekable();
                if begun.peek().is_none() {
                    break;
                }
                whole.extend(begun.next_if(|(key, _)| **key == piece).map(|(_, value)| value));
                if may_be_cut && !whole.is_empty() {
                    longer.extend(begun.take(LONGER_MAX).map(|(_, value)| value));
                }
            }
            places.extend((!whole.is_empty()).then_some([whole, longer]));
        }
        places
    }

    /// The customers' references that are whole and valid, however the bank has broken them up.
    pub(crate) fn references(&self) -> Vec<WireReference> {
        let text = self.0.replace([GAP, END], "");
        let starts = text.match_indices("RF").map(|(at, _)| at);
        starts
            .filter_map(|at| WireReference::parse(text.get(at..at + WireReference::CHARS)?))
            .collect()
    }

    /// Whether it has one of these runs of capital letters, wherever the bank has broken it.
    pub(crate) fn has_any(&self, pieces: &[&str]) -> bool {
        let text = self.0.replace([GAP, END], "");
        pieces.iter().any(|it| text.contains(it))
    }

    pub(crate) fn words_with<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.split([GAP, END]).filter(move |it| it.starts_with(prefix))
    }
}
