//! The state machine for openraft. It applies membership changes, seals and batches, and takes
//! checkpoints between entries.

use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::time::Instant;

use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};

use crate::failpoint::{MembershipTracker, Moment, Operation, Traffic};
use crate::group::apply::{Applier, Output};
use crate::group::checkpoint::{Builder, Meta};
use crate::group::memory::GroupMemory;
use crate::group::seal::{Seal, Sealed};
use crate::group::snapshot::Source;
use crate::group::state::GroupState;
use crate::peers::roster::Roster;
use crate::raft::{
    Answers, BatchBytes, Entry, LogId, Snapshot, SnapshotMeta, StoredMembership, Types, codec,
    start_level,
};

#[derive(Debug)]
pub(crate) struct Machine {
    state: Arc<GroupState>,
    applier: Applier,
    roster: Arc<Roster>,
    applied: Option<LogId>,
    membership: StoredMembership,
    /// The membership, for failpoints.
    crew: MembershipTracker,
    /// Whether a checkpoint was begun since the group was opened.
    has_frozen: bool,
}

impl Machine {
    /// A state machine that starts at the shards' checkpoint, or empty.
    pub(crate) fn new(state: Arc<GroupState>, roster: Arc<Roster>, memory: GroupMemory) -> Self {
        let at = state.mark().map(|mark| mark.meta).unwrap_or_default();
        let applier = Applier::new(Arc::clone(&state), memory);
        let (membership, crew) = Default::default();
        let mut machine =
            Self { state, applier, roster, applied: None, membership, crew, has_frozen: false };
        machine.stand_at(at);
        machine
    }

    /// Frees history that is already in a volume. Steps normally do this, but an idle shard takes
    /// none.
    pub(crate) fn evict(&self) {
        if !self.state.is_sealed() {
            self.state.shards.iter().for_each(|shard| shard.state.evict());
        }
    }

    fn stand_at(&mut self, at: Meta) {
        self.applied = at.last_log_id;
        let _shift = self.crew.next(at.last_membership.membership());
        self.take_membership(at.last_membership);
        if let Some(applied) = self.applied {
            self.state.stands_at(codec::term(applied), applied.index);
        }
    }

    fn take_membership(&mut self, membership: StoredMembership) {
        self.roster.record(self.state.id, &membership);
        self.state.set_voters(membership.voter_ids().collect());
        self.membership = membership;
    }

    /// `None` for an entry that came after the seal.
    async fn apply_entry(
        &mut self,
        Entry { log_id, payload }: Entry,
    ) -> io::Result<Option<Output>> {
        let (index, mut output) = (log_id.index, Some(Output::default()));
        match payload {
            EntryPayload::Blank => {}
            EntryPayload::Membership(membership) => {
                for shard in self.state.shards.iter().filter(|_| self.applied.is_none()) {
                    let started = shard.state.ledger().start_at_level(start_level(&membership));
                    started.map_err(|unknown| shard.too_old(index, unknown))?;
                }
                self.crew.next(&membership).committed();
                self.take_membership(StoredMembership::new(Some(log_id), membership));
            }
            EntryPayload::Normal(BatchBytes(bytes)) => match Seal::decode(&bytes) {
                Some(seal) if !self.state.is_sealed() => Box::pin(self.seal(seal, index)).await?,
                None if self.state.is_serving() => {
                    Traffic::of_batch(&bytes).reaches(Moment::Committed);
                    output = Some(self.applier.apply(index, &bytes).await?);
                }
                Some(_) | None => output = None,
            },
        }
        self.applied = Some(log_id);
        self.state.applied(codec::term(log_id), index);
        Ok(output)
    }

    async fn seal(&mut self, seal: Seal, index: u64) -> io::Result<()> {
        match seal {
            Seal::Yield { .. } => Operation::RegroupYielded.reached(),
            Seal::Replace(_) => Operation::RegroupSealed.reached(),
        }
        // A lagging replica can reach a group's seal before its first checkpoint, without which the predecessors cannot retire.
        if self.state.is_settling() && !self.has_frozen {
            self.get_snapshot_builder().await.build_snapshot().await?;
        }
        if self.state.id.epoch() == 0 {
            // In epoch 0, volumes are named by log index, and blank entries have moved that index
            // past the ledger's step.
            self.state.first().state.ledger().skip_to(index);
        }
        tracing::info!(group = %self.state.id, index, %seal, "the group is sealed");
        let membership = self.membership.membership().clone();
        self.state.sealed.send_replace(Some(Sealed { seal, index, membership }));
        Ok(())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Source;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        let state = Arc::clone(&self.state);
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            let begun = Instant::now();
            let applying = state.applying.lock().await;
            let output = self.apply_entry(entry).await?;
            drop(applying);
            if let Some(responder) = responder {
                responder.send(Answers { output, applied: Some((begun, Instant::now())) });
            }
            self.applier.share_thread().await;
        }
        Ok(())
    }

    /// Declines for a sealed group, which has given its shards away. A settling group takes only
    /// one checkpoint: a second would push its predecessor's out of the shards' folders.
    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Builder> {
        if !force && (self.state.is_sealed() || (self.state.is_settling() && self.has_frozen)) {
            self.state.checkpoint_ended.send_replace(());
            return None;
        }
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        self.has_frozen = true;
        let meta = Meta {
            last_log_id: self.applied,
            last_membership: self.membership.clone(),
            group: self.state.id,
            boundary: self.state.boundary(),
        };
        Builder::new(Arc::clone(&self.state), meta).await
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: Source) -> io::Result<()> {
        let installed = Box::pin(snapshot.install(&self.state)).await?;
        if installed.last_log_id != meta.last_log_id {
            return Err(io::Error::other("the snapshot is not the one that was announced"));
        }
        self.applier.reset();
        self.stand_at(installed);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.state.mark().map(|mark| mark.into_snapshot(&self.state)))
    }
}
