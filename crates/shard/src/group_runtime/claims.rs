//! Reads the ledgers and the volumes for the claims that wait in the leader state.

use std::sync::Arc;

use consensus::Replica;
use futures::future::join_all;
use ledger::{ColdName, ColdValue, Ledger};

use super::{End, GroupRuntime};
use crate::account::AccountActor;
use crate::leader_state::LeaderState;

type Found = Vec<(ColdName, ColdValue)>;

impl<A: AccountActor> GroupRuntime<A> {
    pub(super) fn continue_claims(&mut self) {
        if let Some(state) = self.leader_state.as_mut().filter(|it| it.has_envelope_news()) {
            let effects = state.resume_claims(self.group.clock().now(), &self.shards);
            self.count();
            self.perform(effects);
        }
        let Some(search) = self.leader_state.as_mut().and_then(LeaderState::next_search) else {
            return;
        };
        let read = |(shard, names)| look_up(Arc::clone(&self.shards[shard].replica), names);
        let (reads, leader_term) = (join_all(search.into_iter().map(read)), self.leader_terms);
        self.work(async move {
            let found: Option<Vec<Found>> = reads.await.into_iter().collect();
            End::Searched { leader_term, found: found.map(|it| it.concat()) }
        });
    }

    /// A failed read stops the node, and the end of its leader term answers the claims.
    pub(super) fn searched(&mut self, leader_term: u64, found: Option<Found>) {
        let state = self.leader_state.as_mut().filter(|it| it.leader_term() == leader_term);
        let Some((state, found)) = state.zip(found) else { return };
        let effects = state.searched(found, self.group.clock().now(), &self.shards);
        self.count();
        self.perform(effects);
    }
}

/// Like apply, it does not find an envelope that is past retention.
async fn look_up(replica: Arc<Replica>, names: Vec<ColdName>) -> Option<Found> {
    let mut found = replica.look_up(names).await.ok()?;
    let cut_off = Some(replica.with_ledger(Ledger::cut_off));
    found.retain(|(_, value)| !matches!(value, ColdValue::Order(it) if it.ended_at < cut_off));
    Some(found)
}
