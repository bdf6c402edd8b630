//! `paycore cluster backup --incremental` and `--follow`: keeps a [store](crate::backup::store) up
//! to date with the cluster.
//!
//! Once a second, a *round* fetches the new entries from every group's leader, and stores them as
//! one segment. Another thread uploads a base meanwhile, because nodes do not retain their logs for
//! a backup. The command keeps no state: after any store failure, it reads the last segment and
//! resumes from there.

mod base;
mod nodes;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app::config::Topology;
use app::exit::{Failure, IO, TEMPORARY};
use app::output::{Paint, Screen, Show};
use serde::Serialize;

use super::admin_client::AdminClient;
use crate::backup::store::{Base, Location, Segment, Store};
use crate::backup::{hex, time_text};
use base::{Progress, Upload};
use nodes::Nodes;

const ROUND_EVERY: Duration = Duration::from_secs(1);

/// The pause after a round that missed a group, as during an election.
const RETRY_AFTER: Duration = Duration::from_millis(300);

/// An idle cluster gets an empty segment this often, which extends the times that can be restored.
const IDLE_SEGMENT_MS: u64 = 30_000;

/// A new base is due after this much log, which a restore would have to replay: about 100 million
/// transfers.
const LOG_BYTES_PER_BASE: u64 = 8 << 30;

/// A failed base is retried after this time, unless the store has no other base.
const BASE_RETRY_AFTER: Duration = Duration::from_secs(60);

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
    nodes: Nodes,
    screen: Screen,
    began: Instant,
    warned: Option<Instant>,
    uploaded_bytes: u64,
    new_bases: u64,
    /// Whether the store has caught up since the last failure.
    is_current: bool,
}

/// A store as this process last wrote it.
struct Writer {
    store: Arc<Store>,
    base: Option<Base>,
    /// The last segment, with the changes that the next one will store.
    last: Segment,
    upload: Option<Upload>,
    no_base_before: Instant,
    /// The time up to which the store can restore everything.
    safe_ms: u64,
}

/// Brings the store up to date. Without a timeout, keeps following the cluster.
pub(super) fn run(
    plan: &Plan,
    topology: &Topology,
    admin: AdminClient,
    screen: Screen,
) -> Result<(), Failure> {
    app::private_files::restrict_new();
    if let Location::Folder(dir) = &plan.location {
        std::fs::create_dir_all(dir).map_err(|why| Failure::io(dir.display(), &why))?;
    }
    let nodes = Nodes::new(topology.peers(), admin)?;
    let mut follower = Follower {
        plan,
        topology,
        nodes,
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
        let (location, shards) = (&self.plan.location, self.nodes.look()?);
        let store =
            Store::open_or_create(location, &self.topology.name, shards, &self.plan.recipients)?;
        let (base, last) = store.newest()?;
        let mut writer = Writer {
            store: Arc::new(store),
            base,
            last: last.unwrap_or_default(),
            upload: None,
            no_base_before: Instant::now(),
            safe_ms: 0,
        };
        self.check_cluster(&writer)?;
        if !writer.has_base() {
            writer.begin_chain();
        }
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

    fn disks(&self) -> BTreeSet<String> {
        self.nodes.statuses().map(|status| hex(&status.disk)).collect()
    }

    /// Refuses the store of another cluster, whose log would otherwise be continued with this
    /// cluster's entries.
    fn check_cluster(&self, Writer { store, last, .. }: &Writer) -> Result<(), Failure> {
        let is_known = last.disks.is_empty() || !last.disks.is_disjoint(&self.disks());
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
            self.nodes.look()?;
            self.check_cluster(writer)?;
        }
        let is_uploaded = self.tend_base(writer)?;
        let reported_ms = if self.plan.timeout.is_none() { writer.safe_ms } else { 0 };
        let round = self.nodes.read_logs(&writer.last.cursors, reported_ms);
        if round.is_gone {
            self.screen.say(format_args!(
                "the nodes no longer have the log that the backup needs; taking a new base"
            ));
            writer.begin_chain();
            return Ok(Duration::ZERO);
        }
        let complete_ms = round.complete_ms.filter(|_| is_uploaded || writer.has_base());
        let ends_base = is_uploaded && complete_ms.is_some();
        let is_due = |ms: u64| {
            ends_base || !self.is_current || ms >= writer.last.at_ms.saturating_add(IDLE_SEGMENT_MS)
        };
        if !round.pages.is_empty() || complete_ms.is_some_and(is_due) {
            let mut next =
                Segment { number: writer.last.number.saturating_add(1), ..writer.last.clone() };
            next.at_ms = round.at_ms.max(next.at_ms.saturating_add(1));
            next.complete_ms = complete_ms.unwrap_or(next.complete_ms);
            for page in &round.pages {
                next.cursors.insert(page.group_id, nodes::end_of(page));
                next.log_bytes = next.log_bytes.saturating_add(nodes::bytes_of(page));
            }
            next.disks.extend(self.disks());
            next.settings.extend(self.nodes.fixed_settings());
            self.count(writer.store.add_segment(&next, &round.pages)?);
            writer.last = next;
        }
        if let Some(upload) = writer.upload.take_if(|_| ends_base) {
            let base = upload.into_base(writer.last.chain, writer.last.at_ms);
            self.count(writer.store.add_base(&base)?);
            (writer.base, self.new_bases) = (Some(base), self.new_bases.saturating_add(1));
        }
        if let Some(why) = &round.failure {
            self.warn(why);
        }
        writer.safe_ms = complete_ms.unwrap_or(writer.safe_ms);
        if complete_ms.is_some()
            && !self.is_current
            && (writer.upload.is_none() || self.plan.timeout.is_none())
        {
            self.caught_up(writer)?;
        }
        Ok(match (round.is_behind, self.is_current) {
            (true, _) => Duration::ZERO,
            (false, false) => RETRY_AFTER,
            (false, true) => ROUND_EVERY,
        })
    }

    /// Starts a base if one is due, and polls its upload. Returns whether all its files are stored.
    fn tend_base(&mut self, writer: &mut Writer) -> Result<bool, Failure> {
        let groups = self.nodes.groups();
        let chain_groups = writer.upload.as_ref().map(|upload| upload.groups.clone());
        let chain_groups = chain_groups
            .or_else(|| writer.has_base().then(|| writer.last.cursors.keys().copied().collect()));
        if groups.as_ref().zip(chain_groups).is_some_and(|(now, then)| *now != then) {
            self.screen.say(format_args!("groups were split or merged; taking a new base"));
            writer.begin_chain();
        }
        if let Some(groups) =
            groups.filter(|_| writer.upload.is_none() && writer.is_base_due(self.plan.base_every))
        {
            writer.upload = Some(Upload::begin(
                &writer.store,
                &self.nodes,
                groups,
                writer.base.as_ref(),
                &writer.last,
            )?);
        }
        while let Some(progress) = writer.upload.as_mut().and_then(Upload::progress) {
            match progress {
                Progress::Opened { group, index } => {
                    writer
                        .last
                        .cursors
                        .entry(group)
                        .and_modify(|last| *last = index.min(*last))
                        .or_insert(index);
                }
                Progress::Stored { bytes } => self.count(bytes),
                Progress::Failed(why) if self.plan.timeout.is_some() && why.exit() == IO => {
                    return Err(why);
                }
                Progress::Failed(why) => {
                    self.warn(&why);
                    self.nodes.doubt();
                    writer.drop_upload();
                }
            }
        }
        Ok(writer.upload.as_ref().is_some_and(Upload::is_stored))
    }

    fn caught_up(&mut self, writer: &Writer) -> Result<(), Failure> {
        (self.is_current, self.warned) = (true, None);
        let (uploaded_bytes, new_bases) =
            (std::mem::take(&mut self.uploaded_bytes), std::mem::take(&mut self.new_bases));
        let (store, complete_until) = (self.plan.location.to_string(), time_text(writer.safe_ms));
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

impl Writer {
    /// Whether the chain can be restored.
    fn has_base(&self) -> bool {
        self.base.as_ref().is_some_and(|base| base.chain == self.last.chain)
    }

    fn is_base_due(&self, every: Duration) -> bool {
        let is_old = |base: &Base| {
            Duration::from_millis(self.last.at_ms.saturating_sub(base.from_ms)) >= every
                || self.last.log_bytes.saturating_sub(base.log_bytes) >= LOG_BYTES_PER_BASE
        };
        !self.has_base()
            || (self.base.as_ref().is_some_and(is_old) && Instant::now() >= self.no_base_before)
    }

    fn begin_chain(&mut self) {
        self.upload = None;
        self.last.chain = self.last.number.saturating_add(1);
        self.last.cursors.clear();
    }

    fn drop_upload(&mut self) {
        self.upload = None;
        self.no_base_before =
            Instant::now().checked_add(BASE_RETRY_AFTER).unwrap_or_else(Instant::now);
        if !self.has_base() {
            self.begin_chain();
        }
    }
}
