//! Masks the card numbers in a request's text before it enters the log.
//!
//! The fingerprint is then that of the masked request, so no stored hash confirms a guess of the number. Below the feature's level,
//! keys were stored with the fingerprint of the whole one. So in an upgraded cluster, a request that gets `KEY_REUSED` is sent once
//! more as it came. Its key is in use, so that can only replay.

use std::sync::Arc;

use ledger::{Directory, Feature, Key, Request};
use runtime::Instant;
use wire::convert::Intent;

use super::call::{Finished, Opening};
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
        if self.0.as_ref().is_some_and(|it| !it.get().has_its_first_level()) {
            call.note_unmasked(place, whole);
        }
    }
}

impl Writer {
    /// `None` if `KEY_REUSED` stands.
    pub(super) async fn replay_unmasked(
        &self,
        request: Option<&Request>,
        deadline: Instant,
    ) -> Option<(Key, Finished)> {
        let intent = Intent { request: request?.clone(), made: None, payer: None };
        let key = intent.request.key;
        let mut retry = self.router.send_unmasked(deadline, intent).await.ok()?;
        if retry.has_splits() {
            self.reads.explain_splits(&mut retry).await;
        }
        (!retry.has_reused_keys()).then_some((key, retry))
    }
}
