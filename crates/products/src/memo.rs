//! Memos: short texts that a tenant writes once under a name. Imports and payrolls record their runs in them.
//!
//! A memo is an order that ends in the entry that creates it, so it goes to disk like any other history and is kept as long.
//! It holds no money and needs no control account of its own: it shares the kind of webhook endpoints, which hold none either.
//! Its terms and its body begin with a prefix that no endpoint's can have.

use ledger::{Order, Rejection, Step, Trigger};

/// Maximum bytes of a memo. With its command it fits one log record of 4,096 bytes.
pub const CONTENT_BYTES_MAX: usize = 3_072;

/// An endpoint begins with an account id of 16 bytes and the length of its URL. No URL has this length.
const PREFIX: [u8; 24] = [0xff; 24];

/// The terms that create a memo.
#[must_use]
pub fn terms(content: &str) -> Vec<u8> {
    [&PREFIX, content.as_bytes()].concat()
}

/// The content in a memo's terms or body. `None` for those of an endpoint.
#[must_use]
pub fn content(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes.strip_prefix(&PREFIX)?).ok()
}

/// Creates a memo, and rejects any change to one. `None` if the order is an endpoint.
pub(crate) fn decide(order: &Order, trigger: Trigger<'_>) -> Option<Result<Step, Rejection>> {
    let Trigger::Made { terms, .. } = trigger else {
        return content(&order.body).map(|_| Err(Rejection::InvalidCommand));
    };
    if content(terms)?.len() > CONTENT_BYTES_MAX {
        return Some(Err(Rejection::InvalidCommand));
    }
    Some(Ok(Step::new(terms.to_vec(), None).end()))
}
