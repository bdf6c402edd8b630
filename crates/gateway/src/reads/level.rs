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
use ledger::feature::{Feature, LEVEL_FIRST};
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
    /// Whether a feature is known to be in force without asking. `false` does not mean that it is not.
    pub(crate) fn is_proven(&self, feature: Feature) -> bool {
        self.known.get().has(feature)
    }

    /// Like [`Self::is_proven`], for [`ledger::Directory::has_only_local_envelopes`].
    pub(crate) fn has_only_local_envelopes(&self) -> bool {
        self.known.get().has_only_local_envelopes()
    }

    /// A level that correctly tells whether `feature` is in force. Unless the feature is already
    /// proven, this is the first answer from the meta group or the slots' shards.
    pub(crate) async fn level(
        &self,
        feature: Feature,
        slots: &[Slot],
        deadline: Instant,
    ) -> Result<u32, Status> {
        let known = self.known.get().level();
        if feature.is_on_at(known) {
            return Ok(known);
        }
        let shards = self.router.shards();
        let groups: BTreeSet<u16> =
            slots.iter().map(|slot| shards.shard(*slot)).chain([shards.meta()]).collect();
        let asks: Vec<_> =
            groups.into_iter().map(|group| Box::pin(self.level_of(group, deadline))).collect();
        Ok(select_ok(asks).await?.0)
    }

    pub(crate) async fn has(
        &self,
        feature: Feature,
        slots: &[Slot],
        deadline: Instant,
    ) -> Result<bool, Status> {
        Ok(feature.is_on_at(self.level(feature, slots, deadline).await?))
    }

    /// Fails with `LEVEL_TOO_LOW` unless a feature is in force.
    pub(crate) async fn require(&self, feature: Feature, deadline: Instant) -> Result<(), Status> {
        if self.has(feature, &[], deadline).await? {
            return Ok(());
        }
        Err(status::failure(Failure::LevelTooLow, None))
    }

    /// Whether any request could need [`Self::fit_to_level`]. Owners are the newest thing that it removes.
    pub(crate) fn may_need_fitting(&self) -> bool {
        !self.is_proven(Feature::Owners)
    }

    /// Whether a request must pass through [`Self::fit_to_level`].
    #[inline]
    pub(crate) fn needs_fitting(&self, request: &Request) -> bool {
        (has_optional_attachments(&request.command) && !self.is_proven(Feature::Attachments))
            || (has_owner(&request.command) && !self.is_proven(Feature::Owners))
    }

    /// Converts requests to the form that the cluster's level accepts. If no group answers, only
    /// the requests that depend on the level fail.
    pub(crate) async fn fit_to_level(
        &self,
        intents: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        if !self.may_need_fitting() {
            return;
        }
        self.lower(intents, Feature::Owners, has_owner, remove_owner, deadline).await;
        if !self.is_proven(Feature::Attachments) {
            self.lower(
                intents,
                Feature::Attachments,
                has_optional_attachments,
                remove_optional_attachments,
                deadline,
            )
            .await;
        }
    }

    /// Lowers the requests that have an older form, unless a feature is in force.
    async fn lower(
        &self,
        intents: &mut [Result<Intent, Halt>],
        feature: Feature,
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
        let is_in_force = self.has(feature, &slots, deadline).await;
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
        let of_older_node =
            if reply.level_2_since_ms.is_some() { Feature::Lists.level() } else { LEVEL_FIRST };
        Ok(reply.level.max(of_older_node))
    }
}

#[inline]
fn has_owner(command: &Command) -> bool {
    command.attachments().is_some_and(|it| it.owner.is_some())
}

fn remove_owner(request: &mut Request) {
    request.attach(|attachments| attachments.owner = None);
}

#[inline]
fn has_optional_attachments(command: &Command) -> bool {
    matches!(command, Command::OperatorFreeze { .. })
        || command.attachments().is_some_and(|it| it.attribution.is_some() || it.batch.is_some())
}

/// Removes what a node of the first release cannot decode.
fn remove_optional_attachments(request: &mut Request) {
    if let Some(plain) = request.command.bare().plain_freeze() {
        *request.command.bare_mut() = plain;
    }
    request.attach(|attachments| {
        attachments.attribution = None;
        attachments.batch = None;
    });
}
