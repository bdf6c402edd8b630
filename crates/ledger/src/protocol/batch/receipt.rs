//! What a restored cluster needs in order to replay a request that it has lost.

use bincode::{Decode, Encode};

use super::{Command, Request, command_fingerprint};
use crate::codec;
use crate::model::key::ScopedKey;
use crate::protocol::outcome::Posted;

/// Marks a fingerprint that leaves a request's text out, so that it cannot confirm a guess after an erasure.
const WITHOUT_TEXT: u128 = 1;

/// A request's key and its outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct KeyReceipt {
    pub key: ScopedKey,
    fingerprint: u128,
    pub posted: Posted,
}

impl KeyReceipt {
    #[must_use]
    pub fn new(request: &Request, posted: Posted) -> Self {
        Self {
            key: request.scoped_key(),
            fingerprint: request.command.receipt_fingerprint(),
            posted,
        }
    }

    /// The requests that store the outcome. A spare key is stored with its original, whose rejection may be lost too.
    pub fn requests(self) -> impl Iterator<Item = Request> {
        let Self { key, fingerprint, posted } = self;
        let original = Some(key.original()).filter(|original| *original != key);
        std::iter::once(key).chain(original).map(move |scoped| {
            let ScopedKey { key, subject, tenant, operation } = scoped;
            let command = Command::Remember { subject, operation, fingerprint, posted };
            Request { key, tenant, command }
        })
    }
}

impl Command {
    /// The ordinary fingerprint, unless the command has a memo or metadata. A retry may then have any.
    pub(crate) fn receipt_fingerprint(&self) -> u128 {
        let mut bytes = Vec::with_capacity(128);
        codec::put_hot(self.bare(), &mut bytes);
        let plain = command_fingerprint(self.bare(), &bytes);
        let has_text = self.attachments().is_some_and(|it| !it.annotation.is_empty());
        if has_text { plain ^ WITHOUT_TEXT } else { plain }
    }
}
