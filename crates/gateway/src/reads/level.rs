//! The cluster's feature level, which a gateway never guesses.
//!
//! The level only rises, so the gateway's copy of the directory can prove that a level is in force, but never that it is
//! not: the copy may be unread or old. In that case the gateway asks. Any group can answer, so payments do not wait for
//! the meta group.
//!
//! Requests are built in their newest form. Just before it is sent, a request that also has an older form is given
//! that form if the cluster is at an older level. All its forms have one fingerprint, so a retry is recognised across a raise.

use std::collections::BTreeSet;

use futures::future::select_ok;
use ledger::directory::{LEVEL_2, LEVEL_3, LEVEL_FIRST};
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
        (has_level_1_form(&request.command) && !self.is_level_proven(LEVEL_2))
            || (has_level_2_form(&request.command) && !self.is_level_proven(LEVEL_3))
    }

    /// Gives requests the form that the cluster's level takes. If no group answers, only those that depend on it fail.
    pub(crate) async fn fit_to_level(
        &self,
        intents: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        if self.is_level_proven(LEVEL_3) {
            return;
        }
        self.lower(intents, LEVEL_3, has_level_2_form, lower_to_level_2, deadline).await;
        if !self.is_level_proven(LEVEL_2) {
            self.lower(intents, LEVEL_2, has_level_1_form, lower_to_level_1, deadline).await;
        }
    }

    /// Lowers the requests that have an older form, unless a level is in force.
    async fn lower(
        &self,
        intents: &mut [Result<Intent, Halt>],
        level: u32,
        has_older_form: fn(&Command) -> bool,
        lower: fn(&mut Request),
        deadline: Instant,
    ) {
        let slot_to_ask = |intent: &Result<Intent, Halt>| {
            let command = &intent.as_ref().ok()?.request.command;
            has_older_form(command).then(|| Slot::of(command.subject()))
        };
        let slots: Vec<Slot> = intents.iter().filter_map(slot_to_ask).collect();
        if slots.is_empty() {
            return;
        }
        let is_in_force = self.has_level(level, &slots, deadline).await;
        let is_in_force =
            is_in_force.map_err(|why| Said::read(&why).failure().unwrap_or(Failure::NoLeader));
        for intent in intents.iter_mut().filter(|intent| slot_to_ask(intent).is_some()) {
            match (is_in_force, intent) {
                (Ok(false), Ok(intent)) => lower(&mut intent.request),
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

#[inline]
fn has_level_2_form(command: &Command) -> bool {
    command.attachments().is_some_and(|it| it.owner.is_some())
}

fn lower_to_level_2(request: &mut Request) {
    request.attach(|attachments| attachments.owner = None);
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
