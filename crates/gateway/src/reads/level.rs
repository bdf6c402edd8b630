//! The cluster's feature level, which a gateway never guesses.
//!
//! The level only rises, so the gateway's copy of the directory can prove that a level is in force, but never that it is
//! not: the copy may be unread or old. In that case the gateway asks. Any group can answer, so payments do not wait for
//! the meta group.
//!
//! Requests are built in their newest form. Just before it is sent, a request that also has a level-1 form is given
//! that form if the cluster is at level 1. Both forms have one fingerprint, so a retry is recognised across a raise.

use std::collections::BTreeSet;

use futures::future::select_ok;
use ledger::directory::{LEVEL_2, LEVEL_FIRST};
use ledger::{Command, Request, Slot};
use runtime::Instant;
use tonic::Status;
use wire::convert::Intent;
use wire::proto::cluster::DirectoryQuestion;
use wire::proto::cluster::read_request::Question;
use wire::status::Said;
use wire::{Failure, status};

use super::{Ask, Reads};
use crate::router::Halt;

impl Reads {
    /// Whether a level is known to be in force without asking. `false` does not mean that it is not.
    pub(crate) fn is_level_proven(&self, level: u32) -> bool {
        self.known.get().level() >= level
    }

    /// Whether a level is in force. Unless that is proven, the first answer of the meta group or of the slots' shards decides.
    pub(crate) async fn has_level(
        &self,
        level: u32,
        slots: &[Slot],
        deadline: Instant,
    ) -> Result<bool, Status> {
        if self.is_level_proven(level) {
            return Ok(true);
        }
        let shards = self.router.shards();
        let groups: BTreeSet<u16> =
            slots.iter().map(|slot| shards.shard(*slot)).chain([shards.meta()]).collect();
        let asks: Vec<_> =
            groups.into_iter().map(|group| Box::pin(self.level_of(group, deadline))).collect();
        let (in_force, _) = select_ok(asks).await?;
        Ok(in_force >= level)
    }

    /// Fails with `LEVEL_TOO_LOW` unless a level is in force.
    pub(crate) async fn require_level(&self, level: u32, deadline: Instant) -> Result<(), Status> {
        if self.has_level(level, &[], deadline).await? {
            return Ok(());
        }
        Err(status::failure(Failure::LevelTooLow, None))
    }

    /// Whether a request must pass through [`Self::fit_to_level`].
    #[inline]
    pub(crate) fn needs_fitting(&self, request: &Request) -> bool {
        has_level_1_form(&request.command) && !self.is_level_proven(LEVEL_2)
    }

    /// Gives requests the form that the cluster's level takes. If no group answers, only those that depend on it fail.
    pub(crate) async fn fit_to_level(
        &self,
        intents: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        if self.is_level_proven(LEVEL_2) {
            return;
        }
        let slots: Vec<Slot> = intents.iter().filter_map(slot_to_ask).collect();
        if slots.is_empty() {
            return;
        }
        let has_level_2 = self.has_level(LEVEL_2, &slots, deadline).await;
        let has_level_2 =
            has_level_2.map_err(|why| Said::read(&why).failure().unwrap_or(Failure::NoLeader));
        for intent in intents.iter_mut().filter(|intent| slot_to_ask(intent).is_some()) {
            match (has_level_2, intent) {
                (Ok(false), Ok(intent)) => lower_to_level_1(&mut intent.request),
                (Err(failure), intent) => *intent = Err(Halt::Failed(failure)),
                (Ok(_), _) => {}
            }
        }
    }

    async fn level_of(&self, group: u16, deadline: Instant) -> Result<u32, Status> {
        // Every reply carries the level. Nodes of every release answer this question, with an empty page.
        let question = Question::Directory(DirectoryQuestion { after: u64::MAX, limit: 1 });
        let link = self.group_link(group);
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let of_older_node = if reply.level_2_since_ms.is_some() { LEVEL_2 } else { LEVEL_FIRST };
        Ok(reply.level.max(of_older_node))
    }
}

/// The slot of a request whose form depends on the level.
fn slot_to_ask(intent: &Result<Intent, Halt>) -> Option<Slot> {
    let command = &intent.as_ref().ok()?.request.command;
    has_level_1_form(command).then(|| Slot::of(command.subject()))
}

#[inline]
fn has_level_1_form(command: &Command) -> bool {
    matches!(command, Command::OperatorFreeze { .. })
        || command.attachments().is_some_and(|it| it.attribution.is_some() || it.batch.is_some())
}

/// Removes what a node of the first release cannot decode.
fn lower_to_level_1(request: &mut Request) {
    if let Some(plain) = request.command.bare().plain_freeze() {
        *request.command.bare_mut() = plain;
    }
    request.attach(|attachments| {
        attachments.attribution = None;
        attachments.batch = None;
    });
}
