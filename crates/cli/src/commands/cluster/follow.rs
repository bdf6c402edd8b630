//! `paycore cluster backup --incremental` and `--follow`: keeps a [store](crate::backup::store) up
//! to date with the cluster.
//!
//! Once a second, a *round* fetches the new entries from every group's leader, and stores them as
//! one segment. Another thread uploads a base meanwhile, because nodes do not retain their logs for
//! a backup. The command keeps no state: after any store failure, it reads the last segment and
//! resumes from there.
//!
//! **Invariant:** the backup is called complete only after the store was seen to hold the base and
//! its log, and only while every group continues the history that is stored.

mod base;
mod checkpoint;
mod nodes;
mod round;
mod watch;
mod writer;

use std::sync::Arc;
use std::time::{Duration, Instant};

use app::config::Topology;
use app::exit::{Failure, IO, TEMPORARY};
use app::output::{Paint, Screen, Show};
use serde::Serialize;

use crate::backup::store::{Location, Store};
use crate::backup::time_text;
use nodes::{Dial, Nodes};
use round::Round;
use writer::Writer;

const ROUND_EVERY: Duration = Duration::from_secs(1);

/// The pause after a round that missed a group, as during an election.
const RETRY_AFTER: Duration = Duration::from_millis(300);

/// An idle cluster gets an empty segment this often, which extends the times that can be restored.
const IDLE_SEGMENT_MS: u64 = 30_000;

/// How long a group's log is looked for after another group has taken its shards.
const LOST_GROUP_WAIT: Duration = Duration::from_secs(3);

/// After the whole cluster was out of sight, its disks may have been rolled back. For this long,
/// nothing is stored unless every group has shown that it continues the backup.
const ALL_GROUPS_WAIT: Duration = Duration::from_secs(10);

/// What the nodes are told while nothing can be restored. Its lag raises the alert; 0 would mean no backup.
const NEVER_MS: u64 = 1;

/// A persistent failure is reported this often.
const WARN_EVERY: Duration = Duration::from_secs(30);

pub(super) struct Plan {
    pub(super) location: Location,
    pub(super) recipients: Vec<String>,
    pub(super) base_every: Duration,
    /// `None` to follow until the process is stopped.
    pub(super) timeout: Option<Duration>,
}

/// The result once the store has caught up.
#[derive(Debug, Serialize)]
struct CaughtUp {
    store: String,
    complete_until: String,
    uploaded_bytes: u64,
    new_bases: u64,
}

impl Show for CaughtUp {
    fn text(&self, paint: Paint) -> String {
        let Self { store, complete_until, uploaded_bytes, new_bases } = self;
        let what = if *new_bases > 0 { "a base and its log" } else { "log only" };
        format!(
            "{} {store} · complete until {complete_until} · {uploaded_bytes} bytes uploaded ({what})",
            paint.good("backup")
        )
    }
}

/// The state that survives a store failure.
struct Follower<'a> {
    plan: &'a Plan,
    topology: &'a Topology,
    nodes: Nodes<'a>,
    store: Option<Arc<Store>>,
    /// The time up to which the store can restore everything.
    safe_ms: u64,
    /// When no group last answered, unless all have answered since.
    unseen_at: Option<Instant>,
    lacks_group_since: Option<Instant>,
    screen: Screen,
    began: Instant,
    warned: Option<Instant>,
    uploaded_bytes: u64,
    new_bases: u64,
    /// Whether the store has caught up since the last failure.
    is_current: bool,
}

/// Brings the store up to date. Without a timeout, keeps following the cluster.
pub(super) fn run(
    plan: &Plan,
    topology: &Topology,
    dial: Dial<'_>,
    screen: Screen,
) -> Result<(), Failure> {
    app::private_files::restrict_new();
    if let Location::Folder(dir) = &plan.location {
        std::fs::create_dir_all(dir).map_err(|why| Failure::io(dir.display(), &why))?;
    }
    let nodes = Nodes::new(topology.peers(), dial)?;
    let mut follower = Follower {
        plan,
        topology,
        nodes,
        store: None,
        safe_ms: NEVER_MS,
        unseen_at: None,
        lacks_group_since: None,
        screen,
        began: Instant::now(),
        warned: None,
        uploaded_bytes: 0,
        new_bases: 0,
        is_current: false,
    };
    loop {
        match follower.session() {
            Err(why)
                if plan.timeout.is_none()
                    && (why.exit() == IO || why.code() == Some("NODE_UNREACHABLE")) =>
            {
                follower.warn(&why);
            }
            ended => return ended,
        }
        std::thread::sleep(ROUND_EVERY);
    }
}

impl Follower<'_> {
    /// Runs rounds until the store fails, or a single backup is complete.
    fn session(&mut self) -> Result<(), Failure> {
        let shards = self.nodes.look(self.reported_ms())?;
        let store = self.open_store(shards)?;
        store.claim()?;
        let mut writer = Writer::resume(store)?;
        self.check_cluster(&writer)?;
        self.unseen_at = Some(Instant::now());
        loop {
            let began = Instant::now();
            let pause = self.round(&mut writer)?;
            if self.is_current && self.plan.timeout.is_some() {
                return Ok(());
            }
            if self.plan.timeout.is_some_and(|timeout| self.began.elapsed() > timeout) {
                return Err(Failure::new(TEMPORARY, "the backup timed out")
                    .with_hint("run it again with a longer --timeout"));
            }
            std::thread::sleep(pause.saturating_sub(began.elapsed()));
        }
    }

    /// Only the first call may create a backup. From then on the process is bound to it and to its keys.
    fn open_store(&mut self, shards: u16) -> Result<Arc<Store>, Failure> {
        if let Some(store) = &self.store {
            return store.check_identity().map(|()| Arc::clone(store));
        }
        let Plan { location, recipients, .. } = self.plan;
        let store = Store::open_or_create(location, &self.topology.name, shards, recipients)?;
        Ok(Arc::clone(self.store.insert(Arc::new(store))))
    }

    /// A backup that ends by itself reports nothing, or the alert would fire afterwards.
    const fn reported_ms(&self) -> u64 {
        if self.plan.timeout.is_none() { self.safe_ms } else { 0 }
    }

    /// Refuses the store of another cluster, whose log would otherwise be continued with this
    /// cluster's entries.
    fn check_cluster(&self, Writer { store, last, .. }: &Writer) -> Result<(), Failure> {
        let is_known = last.disks.is_empty() || !last.disks.is_disjoint(&self.nodes.disks());
        if is_known
            && self.nodes.statuses().all(|status| status.shards == u32::from(store.about.shards))
        {
            return Ok(());
        }
        let what = format!(
            "{} is the backup of another cluster, named {:?}",
            store.location(),
            store.about.cluster
        );
        Err(Failure::coded("BACKUP_MISMATCH", what)
            .with_hint("use a new location; a restored cluster needs one too"))
    }

    /// Stores the new entries. Returns how long to pause.
    fn round(&mut self, writer: &mut Writer) -> Result<Duration, Failure> {
        if self.nodes.is_stale() {
            self.nodes.look(self.reported_ms())?;
            self.check_cluster(writer)?;
        }
        self.watch_store(writer)?;
        match writer.poll_upload() {
            Err(why) if self.plan.timeout.is_some() && why.exit() == IO => return Err(why),
            Err(why) => {
                self.warn(&why);
                self.nodes.doubt();
            }
            Ok(()) => {}
        }
        let Some(round) = self.read(writer) else { return Ok(RETRY_AFTER) };
        let before = writer.last.clone();
        self.store(writer, &round)?;
        // A base begins after the round, because its checkpoints let the nodes purge log. It begins
        // from the cursors before the round, which a healthy replica has passed by now.
        let needs_no_more = self.plan.timeout.is_some() && self.new_bases > 0;
        let every = if needs_no_more { Duration::MAX } else { self.plan.base_every };
        writer.begin_base_if_due(&self.nodes, &before, every);

        if let Some(complete_ms) = round.complete_ms.filter(|_| writer.is_restorable()) {
            self.safe_ms = complete_ms;
            if !self.is_current && (!writer.is_uploading() || self.plan.timeout.is_none()) {
                self.caught_up()?;
            }
        }
        Ok(match (round.is_behind, self.is_current) {
            (true, _) => Duration::ZERO,
            (false, false) => RETRY_AFTER,
            (false, true) => ROUND_EVERY,
        })
    }

    fn watch_store(&mut self, writer: &mut Writer) -> Result<(), Failure> {
        if let Some(name) = writer.find_lost()? {
            let location = &self.plan.location;
            self.screen.warn(format_args!("{location} has lost {name}; taking a new base"));
            self.is_current = false;
        }
        Ok(())
    }

    /// Reads the logs. `None` if there is nothing that may be added to the chain.
    fn read(&mut self, writer: &mut Writer) -> Option<Round> {
        if writer.last.cursors.is_empty() {
            writer.begin_chain(self.nodes.applied()?);
        }
        let reported_ms = self.reported_ms();
        let round = Round::read(&mut self.nodes, &writer.last, reported_ms);
        self.lacks_group_since =
            round.lacks_group.then(|| self.lacks_group_since.unwrap_or_else(Instant::now));
        let lost_group = self.lacks_group_since.take_if(|since| since.elapsed() >= LOST_GROUP_WAIT);
        if let Some(why) = round.broken.or(lost_group.map(|_| round::REGROUPED)) {
            self.screen.say(format_args!("{why}; taking a new base"));
            self.is_current = false;
            self.nodes.doubt();
            writer.end_chain();
            return None;
        }
        match &round.failure {
            Some(why) => self.warn(why),
            None => self.unseen_at = None,
        }
        if round.at_ms == 0 {
            self.unseen_at = Some(Instant::now());
        }
        self.unseen_at.is_none_or(|at| at.elapsed() >= ALL_GROUPS_WAIT).then_some(round)
    }

    fn store(&mut self, writer: &mut Writer, round: &Round) -> Result<(), Failure> {
        let is_due = |ms: u64| {
            writer.can_publish()
                || (writer.is_restorable() && !self.is_current)
                || ms >= writer.last.at_ms.saturating_add(IDLE_SEGMENT_MS)
        };
        if !round.pages.is_empty() || round.complete_ms.is_some_and(is_due) {
            self.count(writer.add_segment(round, &self.nodes)?);
        }
        if round.complete_ms.is_some()
            && let Some(bytes) = writer.publish()?
        {
            self.count(bytes);
            self.new_bases = self.new_bases.saturating_add(1);
        }
        Ok(())
    }

    fn caught_up(&mut self) -> Result<(), Failure> {
        (self.is_current, self.warned) = (true, None);
        let (uploaded_bytes, new_bases) =
            (std::mem::take(&mut self.uploaded_bytes), std::mem::take(&mut self.new_bases));
        let (store, complete_until) = (self.plan.location.to_string(), time_text(self.safe_ms));
        let record = CaughtUp { store, complete_until, uploaded_bytes, new_bases };
        match self.plan.timeout {
            Some(_) => self.screen.show(&record),
            None => self.screen.stream(&record),
        }
    }

    const fn count(&mut self, bytes: u64) {
        self.uploaded_bytes = self.uploaded_bytes.saturating_add(bytes);
    }

    fn warn(&mut self, why: &Failure) {
        self.is_current = false;
        if self.warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            self.warned = Some(Instant::now());
            self.screen.warn(format_args!("the backup is behind, and keeps trying: {why}"));
        }
    }
}
