//! Spares each payment the parsing of a table that it reads.
//!
//! A result is reused only for the same content, so it does not matter what a thread has read before.

use std::cell::RefCell;

use ledger::{Directory, Time};
use serde::de::DeserializeOwned;

/// The content that was last read, and its table unless it is malformed.
pub(super) struct Parsed<T>(RefCell<(String, Option<T>)>);

impl<T: Copy + DeserializeOwned> Parsed<T> {
    pub(super) const fn new() -> Self {
        Self(RefCell::new((String::new(), None)))
    }

    /// The same as [`super::in_force`].
    pub(super) fn in_force(&self, directory: &Directory, name: &str, now: Time) -> Option<T> {
        self.read(directory.table_at(name, now)?.2)
    }

    fn read(&self, content: &str) -> Option<T> {
        let mut last = self.0.borrow_mut();
        if last.0 != content {
            *last = (content.to_owned(), super::read(content).ok());
        }
        last.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::{Payments, read};

    #[test]
    fn the_result_depends_only_on_the_content() {
        let parsed = Parsed::<Payments>::new();
        let [one, two] = [1, 2].map(|max| format!(r#"{{"code_day_max_minor":{max}}}"#));
        for content in ["", &one, &one, &two, "[]", &two, "", &one] {
            assert_eq!(parsed.read(content), read(content).ok(), "{content}");
        }
    }
}
