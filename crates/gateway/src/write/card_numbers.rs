//! Masks the card numbers in a request's text before it enters the log.
//!
//! The fingerprint is then that of the masked request, so no stored hash confirms a guess of the number. Below the feature's level,
//! keys were stored with the fingerprint of the whole one. So in an upgraded cluster, a payment that gets `KEY_REUSED` is sent once
//! more as a denial, which has that fingerprint and no text. Its key is in use, so that can only replay.

use std::iter::once;
use std::sync::Arc;

use ledger::{Command, Directory, Feature, Key, Request};
use runtime::Instant;
use wire::convert::{Intent, Refusal};

use super::call::{Finished, Opening};
use super::error::Halt;
use super::pipeline::Writer;
use crate::cached::Cached;

/// Only a router of a unit test has no directory.
#[derive(Debug, Default)]
pub(super) struct CardMask(pub(super) Option<Cached<Arc<Directory>>>);

impl CardMask {
    /// The request as the log gets it, if that differs. A copy of the directory that is still unread counts as a new cluster's.
    #[inline]
    pub(super) fn of(&self, request: &Request) -> Option<Request> {
        let masked = request.with_masked_cards()?;
        let directory = self.0.as_ref()?.get();
        (directory.has(Feature::MaskedCardNumbers) || directory.version() == 0).then_some(masked)
    }

    #[inline(never)]
    pub(super) fn apply(&self, call: &mut Opening, place: usize, request: &mut Request) {
        let Some(masked) = self.of(request) else { return };
        let whole = std::mem::replace(request, masked);
        // A denial covers no envelope's terms, and its reply explains no returned leg.
        let is_plain = whole.command.attachments().is_some_and(|it| it.creation.is_none())
            && !matches!(whole.command.bare(), Command::MultiTransfer { .. });
        if is_plain
            && self.0.as_ref().is_some_and(|it| !it.get().has_its_first_level())
            && let Ok(denial) = whole.denied()
            && !denial.command.is_internal()
        {
            call.note_unmasked(place, denial);
        }
    }
}

/// The metadata key whose value may be a card number or an id, and so can be neither masked nor kept.
#[inline]
pub(super) fn doubtful_card_key(intent: &Intent) -> Option<&str> {
    intent.request.annotation()?.doubtful_card_key()
}

impl Writer {
    /// Refuses each request that has a [doubtful value](doubtful_card_key), unless its key has an outcome already.
    pub(super) async fn refuse_doubtful_cards(
        &self,
        requests: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        for request in requests {
            let Ok(intent) = request else { continue };
            let Some(name) = doubtful_card_key(intent) else { continue };
            let why = format!(
                "{name:?} has a valid card number; leave it out, or end the key with `_id` if it is an id"
            );
            let key = intent.request.scoped_key();
            match self.reads.is_known(&key, deadline).await {
                Ok(true) => {}
                Ok(false) => *request = Err(Refusal::field("metadata", why).into()),
                Err(status) => *request = Err(Halt::unread(&status)),
            }
        }
    }

    /// Replays a key with the denial that [`CardMask::apply`] has noted. `None` if `KEY_REUSED` stands.
    pub(super) async fn replay_unmasked(
        &self,
        denial: Option<&Request>,
        deadline: Instant,
    ) -> Option<(Key, Finished)> {
        let request = denial?.clone();
        let key = request.scoped_key();
        // If only another scope has the key, the denial would be stored.
        if !self.reads.is_known(&key, deadline).await.ok()? {
            return None;
        }
        let intent = Intent::from(request);
        let retry = self.router.send(deadline, once(Ok(intent))).await.ok()?;
        (!retry.has_reused_keys()).then_some((key.key, retry))
    }
}
