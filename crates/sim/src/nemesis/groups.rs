//! Splits and merges groups, concurrently with the network and machine faults.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use consensus::Regroup;
use futures::future::join;
use ledger::GroupId;
use runtime::simulated;

use super::Nemesis;
use crate::draw::Draw;
use crate::faults::Fault;

/// How long the operator waits for an answer, and for replicas to move before a merge.
const PATIENCE: Duration = Duration::from_secs(2);

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A request to a group's leader.
type Request = (GroupId, Regroup);

impl Nemesis {
    /// Requests splits and merges until `until`. Many are refused, because a replica is down or the
    /// last change has not settled.
    pub(super) async fn regroup(&mut self, draw: &Draw, until: Duration) {
        while draw.faults.contains(&Fault::Regroup) && simulated::elapsed() < until {
            simulated::sleep(self.rng.time(20, 400)).await;
            let Some(request) = self.draw_request() else { continue };
            if let (_, Regroup::Merge(shards)) = &request {
                self.align(shards.clone()).await;
            }
            let has_rival = draw.faults.contains(&Fault::RegroupRace) && self.rng.happens(600);
            let (rival, delay) = (self.draw_request().filter(|_| has_rival), self.rng.time(0, 6));
            let competing = async {
                simulated::sleep(delay).await;
                Some(self.ask(rival?).await)
            };
            if join(self.ask(request), competing).await == (true, Some(true)) {
                self.bites.bit(Fault::RegroupRace);
            }
        }
    }

    /// Requests a split or a merge, and does not wait for the answer.
    pub(super) fn begin_regrouping(&mut self) {
        if let Some(request) = self.draw_request() {
            let nemesis = self.clone();
            simulated::spawn(async move { _ = nemesis.ask(request).await });
        }
    }

    /// A random split of one group, or a merge of a random range of groups.
    fn draw_request(&mut self) -> Option<Request> {
        let mut groups = self.cluster.owners.current();
        groups.retain(|group| group.first() != self.cluster.plan.shards.meta());
        let group = self.rng.pick(&groups)?;
        let mut places: Vec<u16> = group.shards().skip(1).collect();
        if let Some(place) = self.rng.pick(&places)
            && (groups.len() == 1 || self.rng.happens(500))
        {
            places.retain(|other| *other == place || self.rng.happens(400));
            return Some((group, Regroup::Split(places)));
        }
        let others: Vec<GroupId> = groups.iter().copied().filter(|other| *other != group).collect();
        let other = self.rng.pick(&others)?;
        let (first, last) = (group.first().min(other.first()), group.last().max(other.last()));
        groups.retain(|donor| first < donor.first() && donor.last() <= last);
        Some((self.rng.pick(&groups)?, Regroup::Merge(first..=last)))
    }

    /// Gives these shards the same voters, unless other replicas are moving.
    async fn align(&self, shards: RangeInclusive<u16>) {
        if self.operator.align(shards) {
            let moved = async {
                while !self.operator.is_done() {
                    simulated::sleep(LOOK_EVERY).await;
                }
            };
            simulated::timeout(PATIENCE, moved).await;
        }
    }

    /// Returns whether the group is known to be sealed.
    async fn ask(&self, (id, regroup): Request) -> bool {
        let Some((host, replica)) = self.cluster.leader(id.first()) else { return false };
        let asking = host.life.live(host.node.regroup(id, regroup.clone()));
        let answer = simulated::timeout(PATIENCE, asking).await;
        self.note(format_args!("group {id} of epoch {}: {regroup:?}: {answer:?}", id.epoch()));
        if answer != Some(Ok(())) {
            return false;
        }
        self.bites.bit(Fault::Regroup);
        // A reader that still holds the old replica must be refused.
        let (group, oracle) = (Arc::clone(replica.group()), self.oracle.clone());
        host.life.spawn(async move {
            if group.read_index().await.is_ok() {
                oracle.report_violation(format!("I17: group {id} confirms a read after its seal"));
            }
        });
        true
    }
}
