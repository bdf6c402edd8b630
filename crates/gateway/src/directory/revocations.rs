//! Keeps the API keys current while the directory's leader does not answer this gateway.
//!
//! The gateway then asks every node for the changes, and one of three things follows:
//!
//! | The nodes' answers | Then |
//! | --- | --- |
//! | One comes from a current replica | The copy is current |
//! | None does, although at least half of the nodes answer | The directory has no leader, and so revokes nothing |
//! | Fewer answer, or none of them can tell | The others may be revoking keys. After [`UNSURE_MAX`], all API keys are refused |
//!
//! Half of the nodes behind a partition look like the second case. So the other side reports no revocation as done.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use ledger::Directory;
use runtime::{Instant, sleep};
use tonic::Status;
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{DirectoryQuestion, ReadReply};
use wire::{Failure, status};

use super::{Follower, SharedDirectory};
use crate::reads::Hearsay;

const CHECK_EVERY: Duration = Duration::from_millis(250);

/// A poll of the leader is overdue by then, and there is still time to learn of a revocation within two seconds.
const ASK_AFTER: Duration = Duration::from_millis(1_250);

/// Far longer than an election, or a restart of the nodes that a gateway reaches.
const UNSURE_MAX: Duration = Duration::from_secs(60);

impl SharedDirectory {
    /// Records that the copy has every revocation from before `at`.
    pub(super) fn confirm(&self, at: Instant) {
        let mut confirmed = self.confirmed.lock().unwrap_or_else(PoisonError::into_inner);
        *confirmed = (*confirmed).max(Some(at));
        if self.is_unsure.send_if_modified(std::mem::take) {
            tracing::info!("revocations arrive again: serving API keys");
        }
    }

    /// The time since the last confirmation, or since `began`. Marks the copy as unsure if that is too long.
    fn review(&self, began: Instant) -> Duration {
        let confirmed = self.confirmed.lock().unwrap_or_else(PoisonError::into_inner);
        let age = Instant::now().saturating_duration_since(confirmed.unwrap_or(began));
        if age >= UNSURE_MAX && self.is_unsure.send_if_modified(|it| !std::mem::replace(it, true)) {
            tracing::error!("cut off from the directory for a minute: refusing API keys");
        }
        age
    }
}

impl Follower {
    /// Runs until it is dropped. `meta` is the meta group's shard number.
    pub(crate) async fn follow_revocations(self: Arc<Self>, meta: u16) {
        let began = Instant::now();
        loop {
            sleep(CHECK_EVERY).await;
            let asked = Instant::now();
            if self.shared.review(began) >= ASK_AFTER && self.ask_around(meta).await {
                self.shared.confirm(asked);
            }
        }
    }

    /// Fails unless more than half of the nodes hear the directory's leader. A gateway that reaches only the others then refuses all keys.
    pub(super) async fn check_reach(&self, meta: u16) -> Result<(), Status> {
        let mut answers = self.reads.ask_all(meta, &changes_after(u64::MAX));
        let (nodes, mut in_touch) = (answers.len(), 0_usize);
        while let Some((_, hearsay)) = answers.next().await {
            if matches!(hearsay, Hearsay::Current(_) | Hearsay::Refused) {
                in_touch = in_touch.saturating_add(1);
            }
            if in_touch > nodes / 2 {
                return Ok(());
            }
        }
        let cause = format!(
            "the key is revoked, but only {in_touch} of {nodes} nodes are in touch, so a gateway behind the others may accept it; stop such gateways, or repeat this when the nodes are back"
        );
        Err(status::failure_because(Failure::OutcomeUnknown, &cause))
    }

    /// Takes in what the nodes know, and returns whether the copy then has every revocation.
    async fn ask_around(&self, meta: u16) -> bool {
        let known = self.known();
        let mut answers = self.reads.ask_all(meta, &changes_after(known.version()));
        let (mut answered, mut silent, mut is_leaderless) = (0_usize, 0_usize, false);
        while let Some((node, hearsay)) = answers.next().await {
            match hearsay {
                Hearsay::Current(reply) => {
                    let is_complete = self.catch_up(&known, node, meta, reply).await.is_some();
                    if is_complete {
                        self.shared.is_read.send_if_modified(|it| !std::mem::replace(it, true));
                    }
                    return is_complete;
                }
                Hearsay::Behind(reply) => {
                    // A first copy from an old replica could bring revoked keys back.
                    if *self.shared.is_read.borrow() {
                        self.catch_up(&known, node, meta, reply).await;
                    }
                    (answered, is_leaderless) = (answered.saturating_add(1), true);
                }
                Hearsay::Refused => answered = answered.saturating_add(1),
                Hearsay::Silent => silent = silent.saturating_add(1),
            }
        }
        // A gateway that was cut off may have missed a revocation, and so may the replicas that are left.
        is_leaderless && answered >= silent && !*self.shared.is_unsure.borrow()
    }

    /// Adds a node's first page to the copy that it was asked for, and reads the rest. `None` if that fails.
    async fn catch_up(
        &self,
        before: &Arc<Directory>,
        node: u64,
        meta: u16,
        mut reply: ReadReply,
    ) -> Option<()> {
        let mut known = Arc::clone(before);
        loop {
            let Some(Answer::Directory(page)) = reply.answer else { return None };
            if page.version <= before.version() {
                return Some(());
            }
            if self.take_page(&mut known, &page).ok()? {
                self.publish(before, known);
                return Some(());
            }
            let next = self.reads.ask_through(node, meta, changes_after(known.version())).await;
            let Hearsay::Current(next) = next else { return None };
            reply = next;
        }
    }
}

const fn changes_after(after: u64) -> Question {
    Question::Directory(DirectoryQuestion { after, limit: PAGE_SIZE_MAX })
}

#[cfg(test)]
mod tests;
