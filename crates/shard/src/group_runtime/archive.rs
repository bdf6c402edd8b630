//! The leader's part in archiving: it proposes the uploaded ranges, and looks up the originals of
//! reversals.

use std::sync::Arc;

use consensus::ReadError;
use ledger::archive::OriginalLookup;
use ledger::{Command, Plant};
use wire::Failure;

use super::{End, GroupRuntime};
use crate::account::AccountActor;
use crate::leader_state::{LeaderState, Reversal};
use crate::{cross_shard_batch, reads};

impl<A: AccountActor> GroupRuntime<A> {
    /// The archiver offers a range again until it finds it in the ledger, so the answer is not needed.
    pub(super) fn propose_archived(&mut self, shard: u16) {
        let replica = &self.shards[shard].replica;
        if let Some(request) = replica.take_archive_request().filter(|_| !self.draining) {
            let (works, _answer) = self.deliver(&cross_shard_batch::audit(replica, request));
            self.works.extend(works);
        }
    }

    pub(super) fn continue_reversals(&mut self) {
        while let Some(reversal) = self.leader_state.as_mut().and_then(LeaderState::next_reversal) {
            let replica = Arc::clone(&self.shards[reversal.shard].replica);
            let (reversal, leader_term) = (Box::new(reversal), self.leader_terms);
            self.work(async move {
                let Command::Reverse { credit, transfer } = *reversal.request.command.bare() else {
                    unreachable!("only a reversal needs an original");
                };
                let original = match replica.original(credit, transfer).await {
                    Err(_) if Plant::MissOriginal.is_on() => Ok(OriginalLookup(None)),
                    Err(ReadError::ArchiveSlow) => Err(Failure::ArchiveUnavailable),
                    original => original.map_err(reads::failure),
                };
                End::LookedUp { leader_term, reversal, original }
            });
        }
    }

    pub(super) fn looked_up(
        &mut self,
        leader_term: u64,
        reversal: Reversal,
        original: Result<OriginalLookup, Failure>,
    ) {
        let state = self.leader_state.as_mut().filter(|it| it.leader_term() == leader_term);
        let Some(state) = state else { return };
        let effects = state.looked_up(reversal, original, self.group.clock().now(), &self.shards);
        self.count();
        self.perform(effects);
    }
}
