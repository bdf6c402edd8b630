//! Finds a group's leader, and learns of splits and merges on the way.
//!
//! A round asks the last hinted node, then the voters in the directory, and if necessary a few
//! other nodes. It also follows every hint in the answers. So its cost does not grow with the
//! cluster.
//!
//! If a majority of the voters respond but keep naming an unreachable leader, one of them is asked
//! to take over.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use group_commit::Priority;
use ledger::directory::{Name, Record};
use ledger::{Directory, GroupId};
use runtime::{Instant, random_between, sleep, timeout};
use tokio::sync::watch;
use tonic::Status;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{CutQuestion, Leader, ReadReply, ReadRequest, StatusQuestion};
use wire::status;

use super::driver::OVERTAKING_FRAMES;
use super::routes::Routes;
use crate::dial::{Dial, Wire};

/// The timeout of a status request.
const STATUS_MAX: Duration = Duration::from_millis(500);

/// How long a node may take to open a stream.
const OPEN_MAX: Duration = Duration::from_secs(1);

/// The first pause and the longest, in milliseconds. A killed leader is replaced within the first few pauses, and a silent
/// one after two seconds.
const PAUSE_MS_FIRST: u64 = 10;
const PAUSE_MS_MAX: u64 = 200;

/// The number of initial rounds that are at most 40 ms apart. They last about 0.4 s, which covers a
/// split, a merge or a hand-over.
const QUICK_ROUNDS: u32 = 15;

/// After this many rounds (about three seconds), suspect that the group has split unnoticed and
/// that the nodes of its first part are gone.
const PROBE_AFTER_ROUNDS: u32 = 32;

/// A leader that stays unreachable for this long is reported. A new connection takes less.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(1);

/// The most nodes that a round asks without a hint. Later rounds ask the next ones.
const GUESSES_MAX: usize = 9;

/// The backoff after `failed` attempts, or zero for none. Half of it is jitter, so that gateways do
/// not retry in step.
pub(crate) fn pause(failed: u32) -> Duration {
    let Some(doublings) = failed.checked_sub(1) else { return Duration::ZERO };
    let most = PAUSE_MS_FIRST.checked_shl(doublings.min(16)).unwrap_or(PAUSE_MS_MAX);
    let most = most.min(PAUSE_MS_MAX);
    random_between(Duration::from_millis(most / 2)..=Duration::from_millis(most))
}

/// The voters of a shard's group, if the directory has them.
pub(crate) fn voters(directory: &Directory, shard: u16) -> Option<Vec<u64>> {
    let Record::Placement(placement) = directory.get(&Name::Shard(shard))? else { return None };
    Some(placement.voters.clone())
}

#[derive(Debug)]
pub(super) struct Search {
    pub(super) shard: u16,
    pub(super) routes: Arc<Routes>,
    pub(super) dial: Arc<dyn Dial>,
    pub(super) directory: watch::Receiver<Arc<Directory>>,
    pub(super) frames_in_flight: usize,
    /// The leader that the last round could not reach, and since when.
    pub(super) unreachable: Mutex<Option<(u64, Instant)>>,
}

/// The state of one round of status requests about a shard.
struct Round {
    shard: u16,
    asked: BTreeSet<u64>,
    /// The replicas that answered, each with the leader that it named.
    followers: BTreeMap<u64, Option<u64>>,
}

/// A node's answer.
enum NodeAnswer {
    Leads(u64, GroupId),
    /// The node has a replica, and may know the leader.
    Follows(u64, Option<Leader>),
    /// The node has no replica, but may know a node that does.
    NotHere(Option<Leader>),
}

impl Search {
    /// Runs one round, after `failed` earlier ones. `None` if it finds no leader of a group that
    /// begins with this driver's shard.
    pub(super) async fn leader(
        &self,
        hint: Option<Leader>,
        failed: u32,
    ) -> Option<(Wire, GroupId)> {
        let pause = pause(failed.min(3).saturating_add(failed.saturating_sub(QUICK_ROUNDS)));
        if !pause.is_zero() {
            sleep(pause).await;
        }
        let mut found = self.ask_around(self.shard, hint, failed).await;
        if found.is_none()
            && let Some(other) = self.shard_to_probe(failed)
        {
            found = self.ask_around(other, None, failed).await;
        }
        let (node, group) = found.filter(|(_, group)| group.first() == self.shard)?;
        let frames = self.frames_in_flight.saturating_mul(Priority::COUNT * OVERTAKING_FRAMES);
        let stream = timeout(OPEN_MAX, self.dial.open(node, frames)).await.ok()??;
        Some((stream, group))
    }

    /// Whether a node reports that it does not lead this driver's group.
    pub(super) async fn has_stepped_down(&self, node: u64) -> bool {
        matches!(self.ask(node, self.shard).await, Some(NodeAnswer::Follows(..)))
    }

    /// Once the search has gone on for long, picks each of the group's other shards in turn.
    fn shard_to_probe(&self, failed: u32) -> Option<u16> {
        let turn = usize::try_from(failed.checked_sub(PROBE_AFTER_ROUNDS)?).ok()?;
        let shards = self.routes.group(self.shard).shards();
        let turn = turn.checked_rem(shards.len().saturating_sub(1))?;
        shards.rev().nth(turn)
    }

    async fn ask_around(
        &self,
        shard: u16,
        hint: Option<Leader>,
        failed: u32,
    ) -> Option<(u64, GroupId)> {
        let mut round = Round { shard, asked: BTreeSet::new(), followers: BTreeMap::new() };
        let voters = voters(&self.directory.borrow(), shard);
        let mut found = None;
        if let Some(named) = hint {
            self.dial.learn(&named);
            found = self.ask_all(&mut round, vec![named.node_id]).await;
        }
        if let (None, Some(voters)) = (found, &voters) {
            found = self.ask_all(&mut round, voters.clone()).await;
        }
        let is_in_place = voters.is_some() && !round.followers.is_empty() && failed <= QUICK_ROUNDS;
        if found.is_none() && !is_in_place {
            found = self.ask_all(&mut round, self.guesses(failed)).await;
        }
        // Without the directory, the usual three voters are assumed.
        let has_majority = round.followers.len() > voters.map_or(3, |voters| voters.len()) / 2;
        self.report_unreachable(&round, found.is_none() && has_majority, failed).await;
        found
    }

    /// Reports a leader that has been unreachable for a while to one follower, a different one each
    /// round.
    async fn report_unreachable(&self, round: &Round, has_missed: bool, failed: u32) {
        let mut named: Vec<(u64, u64)> =
            round.followers.iter().filter_map(|(node, leader)| Some((*node, (*leader)?))).collect();
        named.retain(|(_, leader)| has_missed && !round.followers.contains_key(leader));
        let turn = usize::try_from(failed).unwrap_or(0).checked_rem(named.len());
        let chosen = turn.and_then(|turn| named.get(turn));
        let since = {
            let mut known = self.unreachable.lock().unwrap_or_else(PoisonError::into_inner);
            let still = known.filter(|(leader, _)| named.iter().any(|(_, named)| named == leader));
            *known = still.or_else(|| chosen.map(|(_, leader)| (*leader, Instant::now())));
            known.map(|(_, since)| since)
        };
        if let Some((&(follower, leader), since)) = chosen.zip(since)
            && Instant::now().saturating_duration_since(since) >= UNREACHABLE_AFTER
        {
            tracing::warn!(
                shard = round.shard,
                leader,
                follower,
                "the leader is out of reach: asking a follower to take over"
            );
            let question = Question::Status(StatusQuestion { unreachable_leader: leader });
            drop(self.read(follower, round.shard, question).await);
        }
    }

    fn guesses(&self, failed: u32) -> Vec<u64> {
        let nodes = self.dial.ids();
        let turn = usize::try_from(failed).unwrap_or(0).wrapping_add(usize::from(self.shard));
        let start = turn.wrapping_mul(GUESSES_MAX).checked_rem(nodes.len()).unwrap_or(0);
        nodes.iter().cycle().skip(start).take(GUESSES_MAX.min(nodes.len())).copied().collect()
    }

    /// Asks these nodes at once, and those that they name. Returns the first that leads.
    async fn ask_all(&self, round: &mut Round, nodes: Vec<u64>) -> Option<(u64, GroupId)> {
        let mut asking = FuturesUnordered::new();
        for node in nodes {
            if round.asked.insert(node) {
                asking.push(self.ask(node, round.shard));
            }
        }
        while let Some(said) = asking.next().await {
            let named = match said {
                Some(NodeAnswer::Leads(node, group)) => return Some((node, group)),
                Some(NodeAnswer::Follows(node, named)) => {
                    round.followers.insert(node, named.as_ref().map(|named| named.node_id));
                    named
                }
                Some(NodeAnswer::NotHere(named)) => named,
                None => None,
            };
            if let Some(named) = named
                && round.asked.insert(named.node_id)
            {
                self.dial.learn(&named);
                asking.push(self.ask(named.node_id, round.shard));
            }
        }
        None
    }

    async fn ask(&self, node: u64, shard: u16) -> Option<NodeAnswer> {
        let reply = match self
            .read(node, shard, Question::Status(StatusQuestion::default()))
            .await?
        {
            Ok(reply) => reply,
            Err(status) => {
                return Some(NodeAnswer::NotHere(status::DecodedStatus::read(&status).leader()));
            }
        };
        let Some(Answer::Status(status)) = reply.answer else { return None };
        let group = self.routes.learn(shard, status.group_id)?;
        if !status.leads {
            return Some(NodeAnswer::Follows(node, status.leader));
        }
        if self.routes.group(shard) != group {
            // The node leads an older group. Either the node is stale, or the cluster was restored
            // and its epochs restarted. A majority confirms a read only in the second case.
            self.read(node, shard, Question::Cut(CutQuestion { cut: 0 })).await?.ok()?;
            self.routes.adopt(group);
        }
        Some(NodeAnswer::Leads(node, group))
    }

    /// `None` if the node does not answer in time.
    async fn read(
        &self,
        node: u64,
        shard: u16,
        question: Question,
    ) -> Option<Result<ReadReply, Status>> {
        let request = ReadRequest {
            level: ledger::LEVEL_MAX,
            may_forward: false,
            shard: shard.into(),
            stale_ok: matches!(question, Question::Status(_)),
            timeout_ms: u32::try_from(STATUS_MAX.as_millis()).expect("half a second"),
            question: Some(question),
        };
        timeout(STATUS_MAX, self.dial.ask(node, request)).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_to_a_bound() {
        assert_eq!(pause(0), Duration::ZERO);
        for (failed, most) in
            [(1, 10), (2, 20), (3, 40), (4, 80), (5, 160), (6, 200), (u32::MAX, 200)]
        {
            for _ in 0..50 {
                let bounds = Duration::from_millis(most / 2)..=Duration::from_millis(most);
                assert!(bounds.contains(&pause(failed)), "{failed} failed");
            }
        }
    }
}
