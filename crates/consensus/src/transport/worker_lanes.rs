//! A worker thread's own connections for entries and cross-shard batches. They let the worker send
//! requests and read replies on its own thread.
//!
//! A lane is dialled when the worker first needs it, and closed when it is idle. The number of
//! connections therefore depends on the groups that a node leads, and not on its cores. Until the
//! lane is up, the node's shared link carries the traffic. The peer cannot tell the two apart.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;

use super::{Lane, Link, Roads};
use crate::peers::roster::Roster;
use crate::runtime;

/// A lane closes after a whole period without use. The period is longer than any request's timeout.
const IDLE_PERIOD: Duration = Duration::from_secs(30);

/// The lanes of one worker. Only that thread uses them.
#[derive(Debug)]
pub(crate) struct WorkerLanes {
    roads: Roads,
    roster: Arc<Roster>,
    going_down: watch::Receiver<bool>,
    dialled: Mutex<BTreeMap<(u64, Lane), Dialled>>,
}

#[derive(Debug)]
struct Dialled {
    link: Arc<Link>,
    was_used: bool,
}

impl WorkerLanes {
    pub(crate) fn new(
        roads: Roads,
        roster: Arc<Roster>,
        going_down: watch::Receiver<bool>,
    ) -> Arc<Self> {
        Arc::new(Self { roads, roster, going_down, dialled: Mutex::default() })
    }

    /// The worker's link for a lane to a peer, if that is up.
    pub(crate) fn link(self: &Arc<Self>, peer: u64, lane: Lane) -> Option<Arc<Link>> {
        let mut dialled = self.dialled();
        let Dialled { link, was_used } = dialled.entry((peer, lane)).or_insert_with(|| {
            let link = Arc::new(Link::new(peer));
            runtime::spawn(Arc::clone(self).keep_up(Arc::clone(&link), lane));
            Dialled { link, was_used: true }
        });
        *was_used = true;
        link.is_up(lane).then(|| Arc::clone(link))
    }

    async fn keep_up(self: Arc<Self>, link: Arc<Link>, lane: Lane) {
        let (roster, key) = (Arc::clone(&self.roster), (link.peer, lane));
        let dialling = self.roads.keep_up(Arc::clone(&link), lane, roster, self.going_down.clone());
        let idle = async {
            while self.take_use(key) {
                runtime::sleep(IDLE_PERIOD).await;
            }
        };
        tokio::select! {
            biased;
            () = dialling => {}
            () = idle => {}
        }
        link.disconnect(lane);
        self.dialled().remove(&key);
    }

    /// Whether a lane was used since the last call.
    fn take_use(&self, key: (u64, Lane)) -> bool {
        self.dialled().get_mut(&key).is_some_and(|lane| std::mem::take(&mut lane.was_used))
    }

    fn dialled(&self) -> MutexGuard<'_, BTreeMap<(u64, Lane), Dialled>> {
        self.dialled.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use ledger::Shards;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_lane_stays_while_it_is_used_and_then_closes() {
        // The peer has no address, so nothing is really dialled.
        let configured = (Shards::new(1).unwrap(), BTreeMap::new());
        let roster = Arc::new(Roster::new(1, [1; 16], configured, Default::default()));
        let (_running, going_down) = watch::channel(false);
        let lanes = WorkerLanes::new(Roads::grpc(None), roster, going_down);
        for _ in 0..6 {
            assert!(lanes.link(2, Lane::Bulk).is_none(), "it is not up");
            runtime::sleep(IDLE_PERIOD / 2).await;
            assert_eq!(lanes.dialled().len(), 1);
        }
        runtime::sleep(IDLE_PERIOD * 2).await;
        assert!(lanes.dialled().is_empty());
    }
}
