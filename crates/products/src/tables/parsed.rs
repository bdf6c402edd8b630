//! Spares each payment the parsing of a table that it reads.
//!
//! A result is reused only for the same content, so it does not matter what a thread has read before.

use std::any::Any;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use serde::de::DeserializeOwned;

/// Room for two versions of each built-in table, and for some dozens of credit products.
const KEPT_MAX: usize = 64;

/// A table's content, and the value that was read from it.
type Kept = (Box<str>, Rc<dyn Any>);

thread_local!(static KEPT: RefCell<VecDeque<Kept>> = const { RefCell::new(VecDeque::new()) });

/// The table with this content, unless it is malformed.
pub(super) fn parsed<T: DeserializeOwned + 'static>(content: &str) -> Option<Rc<T>> {
    KEPT.with_borrow_mut(|kept| {
        if let Some((_, table)) =
            kept.iter().find(|(it, table)| **it == *content && table.is::<T>())
        {
            return Rc::clone(table).downcast().ok();
        }
        let table = Rc::new(super::read::<T>(content).ok()?);
        let erased: Rc<dyn Any> = Rc::<T>::clone(&table);
        kept.push_front((content.into(), erased));
        kept.truncate(KEPT_MAX);
        Some(table)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::{Cards, Payments, read};

    #[test]
    fn the_result_depends_only_on_the_content_and_the_type() {
        let limits = (0..2 * KEPT_MAX).map(|max| format!(r#"{{"code_day_max_minor":{max}}}"#));
        let contents: Vec<_> =
            ["", "{}", "[]"].map(str::to_owned).into_iter().chain(limits).collect();
        for content in contents.iter().chain(contents.iter().rev()) {
            assert_eq!(parsed::<Payments>(content), read(content).ok().map(Rc::new), "{content}");
            assert_eq!(parsed::<Cards>(content), read(content).ok().map(Rc::new), "{content}");
        }
        assert_eq!(KEPT.with_borrow(VecDeque::len), KEPT_MAX);
    }

    #[test]
    fn a_table_is_parsed_once() {
        let [first, second] = ["{}"; 2].map(|content| parsed::<Cards>(content).unwrap());
        assert!(Rc::ptr_eq(&first, &second));
    }
}
