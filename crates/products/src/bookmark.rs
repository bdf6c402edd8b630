//! Bookmarks: short texts that a tenant writes once under a name. Imports and payrolls record their runs in them.
//!
//! A bookmark is an order that ends in the entry that creates it, so it goes to disk like any other history.

use ledger::{Feature, Input, Order, Present, Product, Rejection, Step, Trigger};

/// Maximum size of a bookmark. It fits in one log record, together with its command.
pub const CONTENT_BYTES_MAX: usize = 3_072;

/// The first byte of the terms and of the body.
const VERSION: [u8; 1] = [2];

#[must_use]
pub fn terms(content: &str) -> Vec<u8> {
    [&VERSION, content.as_bytes()].concat()
}

/// The content in a bookmark's terms or body.
#[must_use]
pub fn content(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes.strip_prefix(&VERSION)?).ok()
}

pub(crate) struct Bookmarks;

impl Product for Bookmarks {
    fn decide(&self, _: &Order, trigger: Trigger<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        if let Trigger::Made { terms, .. } = trigger
            && content(terms).is_some_and(|content| content.len() <= CONTENT_BYTES_MAX)
        {
            return Ok(Step::new(terms.to_vec(), None).end());
        }
        Err(Rejection::InvalidCommand)
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::Bookmarks.level()
    }
}
