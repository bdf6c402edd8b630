//! Watches the archive for a node: that it is still the same store, and that it has every object
//! whose records the node has dropped.
//!
//! Each object is looked up after a start, since the archive may have been moved, and then daily.
//! One that a read has found lost is read whole. For a lost object, the node adopts another
//! replica's copy. Until there is one, or the operator gives the object up, the status names it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use storage::store::{Checkpoints, Depth, Finding, Object, ObjectStore, Pace, at_once};

use super::Site;
use crate::group::archiver;
use crate::replica::Replica;
use crate::runtime::{self, Instant};
use crate::shard::spill;

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How often the store itself is checked while nothing else needs it.
const STORE_EVERY: Duration = Duration::from_secs(30);

const SOUND_EVERY: Duration = Duration::from_secs(24 * 60 * 60);

/// A lost object is looked for again after this long, or after [`LOST_SHARE`] times as long as the
/// last look took. A damaged one is downloaded each time.
const LOST_EVERY_MIN: Duration = Duration::from_secs(2);
const LOST_SHARE: u32 = 20;

/// The objects of one look. Each takes a thread.
const OBJECTS_AT_ONCE: usize = 16;

struct Seen {
    again: Instant,
    depth: Depth,
    /// How the object is lost, for the status.
    loss: Option<String>,
}

struct Watch {
    site: Arc<Site>,
    store: Arc<dyn ObjectStore>,
    /// By object name.
    seen: BTreeMap<String, Seen>,
    store_again: Instant,
    store_failure: Option<String>,
}

impl Site {
    pub(super) fn begin_archive_watch(self: &Arc<Self>) {
        let Some(archive) = self.config.archive.as_ref().filter(|it| it.is_external()) else {
            return;
        };
        let (site, store) = (Arc::clone(self), Arc::clone(&archive.store));
        let (seen, store_again) = (BTreeMap::new(), Instant::now());
        let mut watch = Watch { site, store, seen, store_again, store_failure: None };
        let mut going_down = self.going_down.subscribe();
        runtime::spawn(async move {
            let watching = async {
                loop {
                    watch.look().await;
                    runtime::sleep(LOOK_EVERY).await;
                }
            };
            tokio::select! {
                () = watching => {}
                _ = going_down.wait_for(|is_going| *is_going) => {}
            }
        });
    }
}

impl Watch {
    async fn look(&mut self) {
        let replicas = Vec::from_iter(self.site.replicas.borrow().values().cloned());
        let objects = Vec::from_iter(replicas.iter().map(|it| it.dropped_objects()));
        let mut due = Vec::new();
        for (replica, objects) in replicas.iter().zip(&objects) {
            for object in objects {
                let new = || Seen { again: Instant::now(), depth: Depth::LastByte, loss: None };
                let seen = self.seen.entry(object.name.clone()).or_insert_with(new);
                if replica.take_suspect(&object.name) && seen.depth != Depth::Whole {
                    (seen.again, seen.depth) = (Instant::now(), Depth::Whole);
                }
                due.extend(runtime::is_past(seen.again).then_some((seen.again, replica, object)));
            }
        }
        due.sort_by_key(|(again, ..)| *again);
        due.truncate(OBJECTS_AT_ONCE);

        if runtime::is_past(self.store_again) || (!due.is_empty() && self.store_failure.is_none()) {
            self.check_store(&replicas, &objects).await;
        }
        if self.store_failure.is_none() {
            let looks = due.iter().map(|(_, replica, object)| self.inspect(replica, object));
            let seen = join_all(looks.collect::<Vec<_>>()).await;
            self.seen.extend(due.iter().map(|(.., object)| object.name.clone()).zip(seen));
        }
        for (replica, objects) in replicas.iter().zip(&objects) {
            let mut losses = objects.iter().filter_map(|it| self.seen.get(&it.name)?.loss.as_ref());
            let loss = losses.next().map(|first| match losses.count() {
                0 => format!("{first}; run `paycore cluster check-archive`"),
                more => format!("{first}, and {more} more; run `paycore cluster check-archive`"),
            });
            replica.set_archive_fault(self.store_failure.clone().or(loss));
        }
    }

    async fn check_store(&mut self, replicas: &[Arc<Replica>], objects: &[Vec<Object>]) {
        let mut known = Vec::from_iter(objects.iter().filter_map(|it| it.last().cloned()));
        for replica in replicas.iter().filter(|_| objects.iter().all(Vec::is_empty)) {
            known.extend(replica.last_archived().await.ok().flatten());
        }
        let known = Vec::from_iter(known.into_iter().map(|object| object.name));
        let store = Arc::clone(&self.store);
        let bound = self.site.offload.run_detached(move || store.bind(&known)).await;
        let pause = if bound.is_ok() { STORE_EVERY } else { LOST_EVERY_MIN };
        self.store_again = runtime::instant_in(pause);
        self.store_failure = bound.err().map(|why| format!("the archive cannot be used: {why}"));
    }

    async fn inspect(&self, replica: &Replica, object: &Object) -> Seen {
        let before = self.seen.get(&object.name);
        let (depth, begun) = (before.map_or(Depth::LastByte, |it| it.depth), Instant::now());
        let (checkpoints, own) = (Arc::clone(&replica.shard.checkpoints), object.clone());
        let inspect = move || checkpoints.tiers().inspect(&own, depth, &mut at_once);
        let finding = self.site.offload.run_detached(inspect).await;
        let took = Instant::now().saturating_duration_since(begun);
        let soon = runtime::instant_in(took.saturating_mul(LOST_SHARE).max(LOST_EVERY_MIN));
        let settled = |depth| Seen { again: runtime::instant_in(SOUND_EVERY), depth, loss: None };
        replica.set_given_up(&object.name, matches!(finding, Ok(Finding::GivenUp(_))));
        let loss = match finding {
            Ok(Finding::Sound) => return settled(Depth::LastByte),
            Ok(Finding::GivenUp(_)) => return settled(depth),
            Ok(Finding::Copied(copy)) => {
                if self.adopt(replica, object, copy).await {
                    return settled(Depth::LastByte);
                }
                format!("archive object {} is lost, and its copy is not in use yet", object.name)
            }
            Ok(Finding::Lost(error)) => error.to_string(),
            Err(error) => {
                let text = error.to_string();
                replica.failed(error);
                text
            }
        };
        Seen { again: soon, depth, loss: Some(loss) }
    }

    async fn adopt(&self, replica: &Replica, lost: &Object, copy: Object) -> bool {
        let (name, bytes) = (copy.name.clone(), copy.facts.len);
        let adopt = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
            checkpoints.adopt(&copy, spill::repack, pace)
        };
        let is_adopted =
            archiver::work(replica, &self.site.turns.archive, bytes, adopt).await.is_ok();
        if is_adopted {
            tracing::warn!(
                shard = replica.shard(),
                object = lost.name,
                copy = name,
                "copy adopted"
            );
            replica.archive_recovered();
        }
        is_adopted
    }
}
