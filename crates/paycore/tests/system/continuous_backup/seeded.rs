//! Whenever the follower says "complete until T", a restore has every payment acknowledged before T.
//!
//! A seed chooses the store's faults and the order of events. Timing is real, so it does not repeat a run exactly.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use jiff::Timestamp;

use super::{Running, SHARDS, document, follow, lag_s, restore};
use crate::support::bucket::{Bucket, Fault, LOCATION};
use crate::support::payments::{Payers, account_on_each};
use crate::support::sample::{self, Dice};
use crate::support::{Builder, Cluster, until};

#[derive(Clone, Copy, Debug)]
enum Event {
    Scale,
    LoseObject,
    KillFollower,
}

/// What the follower said, and what the store held just afterwards.
type Claim = (Timestamp, BTreeMap<String, Bytes>);

struct Run {
    dice: Dice,
    follower: Option<Running>,
    bucket: Bucket,
    cluster: Cluster,
    groups: u16,
}

#[test]
fn what_is_called_complete_restores() {
    let seeds = Mutex::new((sample::seed()..).take(sample::size(3, 200)));
    let next = || seeds.lock().unwrap().next();
    // A run mostly waits.
    std::thread::scope(|scope| {
        for _ in 0..6 {
            scope.spawn(|| {
                while let Some(seed) = next() {
                    assert!(std::panic::catch_unwind(|| run(seed)).is_ok(), "seed {seed} failed");
                }
            });
        }
    });
}

/// A cluster whose commands use a bucket that mistreats up to a third of the requests.
fn with_bad_bucket(seed: u64, groups: u16) -> (Bucket, Builder) {
    let (bucket, mut dice) = (Bucket::start(), Dice(seed));
    let one_in = 3 + dice.below(6);
    bucket.script(move |_| {
        let time = Duration::from_millis(dice.below(300));
        let faults = [
            Fault::Delay(time),
            Fault::Throttle(time),
            Fault::Refuse(503, "SlowDown"),
            Fault::Refuse(409, "ConditionalRequestConflict"),
            Fault::FailAfter,
            Fault::LoseAnswer,
            Fault::Cut(dice.below(500).try_into().unwrap()),
        ];
        dice.one_of(&faults).filter(|_| dice.below(one_in) == 0)
    });
    let builder = Cluster::builder().shards(SHARDS).groups(groups).env(&bucket.environment());
    (bucket, builder)
}

fn run(seed: u64) {
    let mut dice = Dice(seed);
    let groups = dice.one_of(&[1, 2, 3, SHARDS]).unwrap();
    let (bucket, builder) = with_bad_bucket(seed, groups);
    let cluster = builder.start();
    let payers =
        Payers::start(&cluster, &account_on_each(&cluster, SHARDS), Duration::from_millis(1_300));
    let follower = Some(follow(&cluster, LOCATION));
    let mut run = Run { dice, follower, bucket, cluster, groups };
    // Otherwise the events meet the first base.
    if run.dice.below(3) > 0 {
        run.next_claim();
    }
    let mut events = [Event::Scale, Event::Scale, Event::LoseObject, Event::KillFollower];
    events.sort_by_cached_key(|_| run.dice.below(u64::MAX));
    let events = &events[1..];
    events.iter().for_each(|event| run.cause(*event));
    payers.wait_for(2);
    let (complete, objects) = run.next_claim();
    let acknowledged = payers.stop(&mut run.cluster);
    let said = run.cluster.log_of("follow");
    drop(run);

    let (bucket, builder) = with_bad_bucket(!seed, 1);
    bucket.state().objects = objects;
    let (new, _) = restore(builder, LOCATION, "");
    for (at, payment) in acknowledged.iter().filter(|(at, _)| *at < complete) {
        assert!(payment.is_replayed_by(&new), "{payment:?} of {at} is lost: {events:?}\n{said}");
    }
    assert!(!said.contains("rollback"), "{said}");
    eprintln!("seed {seed}: {} payments, {events:?}", acknowledged.len());
}

impl Run {
    fn cause(&mut self, event: Event) {
        match event {
            Event::Scale => {
                let others: Vec<_> = (1..=SHARDS).filter(|it| *it != self.groups).collect();
                self.groups = self.dice.one_of(&others).unwrap();
                self.cluster.json(&format!(
                    "cluster scale --groups {} --topology cluster.toml --yes",
                    self.groups
                ));
            }
            Event::KillFollower => self.follower = None,
            Event::LoseObject => self.lose_object(),
        }
    }

    /// Deletes an object that the newest state needs. No follower can know that at once, so its
    /// word counts again after a restart, or once it has reacted.
    fn lose_object(&mut self) {
        let (_, objects) = self.next_claim();
        let (name, base) = objects.iter().rfind(|(name, _)| name.starts_with("bases/")).unwrap();
        let (files, first) = (document(base).to_string(), name.replace("bases", "log"));
        let is_needed = |it: &&String| *it == name || **it >= first || files.contains(*it);
        let lost = self.dice.one_of(&Vec::from_iter(objects.keys().filter(is_needed))).unwrap();
        if lost != "store" && self.dice.below(2) == 0 {
            self.follower = None;
        }
        let said = self.cluster.log_of("follow").len();
        self.bucket.state().objects.remove(lost);
        until("the loss is noticed", || {
            let is_noticed = self.cluster.log_of("follow")[said..].contains("taking a new base")
                || self.bucket.state().objects.contains_key(lost);
            (self.follower.is_none() || is_noticed).then_some(())
        });
    }

    /// Waits until the follower reports that it has everything up to now.
    fn next_claim(&mut self) -> Claim {
        self.follower.get_or_insert_with(|| follow(&self.cluster, LOCATION));
        let began = Timestamp::now();
        let complete = until("the backup catches up", || {
            // Rendering the metrics is costly.
            std::thread::sleep(Duration::from_millis(200));
            let now = Timestamp::now() - Duration::from_millis(2);
            Some(now - Duration::from_secs_f64(lag_s(&self.cluster)?)).filter(|it| *it > began)
        });
        (complete, self.bucket.state().objects.clone())
    }
}
