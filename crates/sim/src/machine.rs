//! A simulated machine: its disks, which survive the process that uses them, and its clocks.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use consensus::simulated::SimNetwork;
use consensus::{Ground, NodeConfig, Offload, OpenError, Reading, TimeSource};
use runtime::simulated;
use storage::log::sim_disk::{Keep, Operation};
use storage::log::{DiskId, LogError, LogWriter, Options, SimDisk, Wal, WriterOptions};
use storage::store::{Fault, FileStore, Lost, SimFiles};
use strum::VariantArray as _;
use tokio::sync::{Notify, watch};

use crate::nights;
use crate::rng::Rng;

pub(crate) fn data_dir() -> PathBuf {
    PathBuf::from("/node")
}

/// A run starts this long before the autopays are due.
const BEFORE_DUE_MS: u64 = 7_000;

/// The date on which a run takes place.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Calendar {
    /// When autopays are due: 00:01 UTC on the first of a month, which falls within the fault
    /// phase.
    pub(crate) due_ms: u64,
    /// Whether a test clock skips from midnight to midnight.
    pub(crate) skips: bool,
}

impl Calendar {
    /// January 2026.
    pub(crate) const USUAL: Self = Self { due_ms: 1_767_225_660_000, skips: false };

    /// The first quarter of 2026: see [`nights`].
    pub(crate) const NIGHTS: Self = Self { skips: true, ..Self::USUAL };

    /// March 2018, when part of each month's repayments was free. A fee table could set that too,
    /// but takes effect only after an hour.
    pub(crate) const WITH_QUOTA: Self = Self { due_ms: 1_519_862_460_000, skips: false };

    /// The true time.
    pub(crate) fn honest_ms(self) -> u64 {
        let skipped = self.skips.then(|| nights::time_at(uptime_ms())).flatten();
        skipped.map_or_else(|| self.wall_ms(), |time| time.0)
    }

    /// The true time without the test clock's skips, which the machines' own clocks do not make.
    fn wall_ms(self) -> u64 {
        self.due_ms.saturating_sub(BEFORE_DUE_MS).saturating_add(uptime_ms())
    }
}

/// A machine's clocks, with their offset and drift. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Clocks(Arc<ClockState>);

#[derive(Debug)]
struct ClockState {
    calendar: Calendar,
    ahead_ms: u64,
    /// The drift, in parts per million.
    fast_ppm: AtomicI64,
    /// The injected jump.
    jumped_ms: AtomicI64,
}

impl Clocks {
    fn new(rng: &mut Rng, calendar: Calendar) -> Self {
        let state = ClockState {
            calendar,
            ahead_ms: rng.below(400),
            fast_ppm: AtomicI64::new(i64::try_from(rng.below(400)).unwrap_or(0).wrapping_sub(200)),
            jumped_ms: AtomicI64::new(0),
        };
        Self(Arc::new(state))
    }

    /// Sets the drift in parts per million, counted from the start of the run.
    pub(crate) fn drift(&self, fast_ppm: i64) {
        self.0.fast_ppm.store(fast_ppm, Ordering::Relaxed);
    }

    /// Sets the injected jump, replacing an earlier one.
    pub(crate) fn jump(&self, by_ms: i64) {
        self.0.jumped_ms.store(by_ms, Ordering::Relaxed);
    }

    /// The wall clock without the injected jump.
    pub(crate) fn honest_ms(&self) -> u64 {
        let uptime_ms = uptime_ms();
        let fast_ppm = self.0.fast_ppm.load(Ordering::Relaxed);
        let gained = i64::try_from(uptime_ms).unwrap_or(0).saturating_mul(fast_ppm) / 1_000_000;
        let wall_ms = self.0.calendar.wall_ms().saturating_add(self.0.ahead_ms);
        wall_ms.saturating_add_signed(gained)
    }
}

fn uptime_ms() -> u64 {
    u64::try_from(simulated::elapsed().as_millis()).unwrap_or(u64::MAX)
}

impl TimeSource for Clocks {
    fn read(&self) -> Reading {
        let jumped = self.0.jumped_ms.load(Ordering::Relaxed);
        let wall_ms = self.honest_ms().saturating_add_signed(jumped);
        Reading { wall_ms, uptime_ms: uptime_ms() }
    }
}

pub(crate) struct Machine {
    log: SimDisk,
    files: SimFiles,
    pub(crate) clocks: Clocks,
    pub(crate) has_room: watch::Sender<bool>,
    /// The maximum extra latency of the log's disk, in milliseconds.
    slow_ms: Arc<AtomicU64>,
    /// The log's disk completes no operation.
    is_stalled: Arc<AtomicBool>,
    /// The last opening of the log truncated its tail, or created it anew.
    pub(crate) was_cut: bool,
    /// The number of frames that the last opening recovered.
    pub(crate) frames: u64,
    rng: Rng,
}

pub(crate) struct DiskCopy {
    log: SimDisk,
    files: SimFiles,
}

impl DiskCopy {
    /// Each group's last entry on the copy. A running node may report later entries that are not
    /// written yet.
    pub(crate) fn last_entries(&self, options: Options) -> Result<BTreeMap<u32, u64>, LogError> {
        let (wal, _) = Wal::open(self.log.fork(0).kill(), options, DiskId::default())?;
        let (log, _writer) = LogWriter::inline(wal, WriterOptions::default());
        let last = |group: u32| Some((group, log.group(group).last_index()?));
        Ok(log.groups().into_iter().filter_map(last).collect())
    }
}

impl Machine {
    pub(crate) fn new(mut rng: Rng, calendar: Calendar) -> Self {
        let clocks = Clocks::new(&mut rng, calendar);
        let (log, files) = (SimDisk::new(rng.draw()), SimFiles::default());
        let (has_room, slow_ms) = (watch::Sender::new(true), Arc::default());
        Self {
            log,
            files,
            clocks,
            has_room,
            slow_ms,
            is_stalled: Arc::default(),
            was_cut: false,
            frames: 0,
            rng,
        }
    }

    /// Opens the machine's disks, clocks and network for a node. The log's writer runs in the
    /// current simulated process, with this machine's latency.
    pub(crate) fn ground(
        &mut self,
        config: &NodeConfig,
        network: &SimNetwork,
    ) -> Result<Ground, OpenError> {
        let birth = [self.rng.draw().to_le_bytes(), self.rng.draw().to_le_bytes()].concat();
        let birth = birth.try_into().expect("twice eight bytes");
        let (wal, recovered) = Wal::open(self.log.clone(), config.log, birth)?;
        self.was_cut = recovered.cut.is_some() || recovered.is_new;
        self.frames = recovered.frames;
        let work = Arc::new(Notify::new());
        let tell = Arc::clone(&work);
        let on_work: Option<Box<dyn Fn() + Send + Sync>> =
            Some(Box::new(move || tell.notify_one()));
        let (log, mut writer) =
            LogWriter::inline(wal, WriterOptions { on_work, ..WriterOptions::default() });
        let mut rng = Rng::of(self.rng.draw(), "disk");
        let (slow_ms, is_stalled) = (Arc::clone(&self.slow_ms), Arc::clone(&self.is_stalled));
        simulated::spawn(async move {
            loop {
                work.notified().await;
                while writer.has_work() {
                    let usual = if rng.happens(10) { 60 } else { 3 };
                    let slow = slow_ms.load(Ordering::Relaxed).max(usual);
                    simulated::sleep(rng.time(0, slow)).await;
                    while is_stalled.load(Ordering::Relaxed) {
                        simulated::sleep(Duration::from_millis(100)).await;
                    }
                    writer.drain();
                }
            }
        });
        let store = Arc::new(FileStore(self.files.clone()));
        Ok(Ground {
            log,
            is_new_log: recovered.is_new,
            disk_id: recovered.disk_id,
            parts: Ground::parts(Arc::new(self.files.clone()), store),
            clocks: Arc::new(self.clocks.clone()),
            roads: network.roads(),
            offload: Offload::Inline,
            has_room: self.has_room.clone(),
        })
    }

    /// Schedules a power cut at one of the disks' next operations.
    pub(crate) fn fail_soon(&mut self) {
        let soon = self.log.operations().saturating_add(self.rng.below(6));
        self.log.power_off_at(soon);
        let soon = usize::try_from(self.rng.below(24)).unwrap_or(0);
        self.files.set_fault(self.files.ops().saturating_add(soon), Fault::PowerCut);
    }

    /// Makes the next operation of this kind fail on the log's disk.
    pub(crate) fn fail_log(&self, operation: Operation) {
        self.log.fail_next(operation);
    }

    /// Makes one of the next operations fail on the checkpoints' disk.
    pub(crate) fn fail_files(&mut self) {
        let soon = usize::try_from(self.rng.below(24)).unwrap_or(0);
        self.files.set_fault(self.files.ops().saturating_add(soon), Fault::Once);
    }

    /// Whether the failure set by [`Self::fail_log`] is still pending.
    pub(crate) fn awaits_failure(&self) -> bool {
        self.log.awaits_failure()
    }

    /// How many operations have changed the log's disk.
    pub(crate) fn log_operations(&self) -> u64 {
        self.log.operations()
    }

    /// Sets the maximum extra latency of the log's disk.
    pub(crate) fn slow_down(&self, most_ms: u64) {
        self.slow_ms.store(most_ms, Ordering::Relaxed);
    }

    pub(crate) fn set_stalled(&self, is_stalled: bool) {
        self.is_stalled.store(is_stalled, Ordering::Relaxed);
    }

    /// Kills the process, or cuts the power if `with_power`. Returns the number of log bytes lost.
    pub(crate) fn crash(&mut self, with_power: bool) -> usize {
        let before = size(&self.log);
        if with_power {
            let keep = self.rng.pick(Keep::VARIANTS).unwrap_or(Keep::Nothing);
            self.log = self.log.power_on(keep);
            let lost = match self.rng.below(4) {
                0 => Lost::All,
                1 => Lost::Halves,
                2 => Lost::Nothing,
                _ => Lost::Some(self.rng.draw()),
            };
            self.files = self.files.after_power_cut(lost);
        } else {
            self.log = self.log.kill();
            self.files = self.files.kill();
        }
        self.has_room.send_replace(true);
        before.saturating_sub(size(&self.log))
    }

    pub(crate) fn copy(&mut self) -> DiskCopy {
        let files = self.files.fork();
        DiskCopy { log: self.log.fork(self.rng.draw()).reopened(), files }
    }

    /// Replaces the disks with a copy. No process may be using them.
    pub(crate) fn restore(&mut self, copy: &DiskCopy) {
        (self.log, self.files) = (copy.log.kill(), copy.files.kill());
    }

    /// Replaces the disks with empty ones.
    pub(crate) fn lose_disks(&mut self) {
        (self.log, self.files) = (SimDisk::new(self.rng.draw()), SimFiles::default());
    }

    /// The number of frames that opening the log would recover. No process may be using it.
    pub(crate) fn frames_kept(&self, options: Options) -> Option<u64> {
        let opened = Wal::open(self.log.fork(0).kill(), options, DiskId::default());
        opened.ok().map(|(_, recovered)| recovered.frames)
    }

    /// Flips one bit in a non-zero byte of the log. Returns the file's name, if there was such a
    /// byte.
    pub(crate) fn flip_log(&mut self) -> Option<String> {
        let files = self.log.files();
        let names: Vec<&String> = files.keys().collect();
        let name = (*self.rng.pick(&names)?).clone();
        let bytes = files.get(&name)?;
        let said: Vec<usize> =
            bytes.iter().enumerate().filter(|(_, byte)| **byte != 0).map(|(at, _)| at).collect();
        let at = self.rng.pick(&said)?;
        let bit = u32::try_from(self.rng.below(8)).unwrap_or(0);
        self.log.flip(&name, at, 1_u8.wrapping_shl(bit)).then_some(name)
    }

    /// Flips one bit in a file of a shard's checkpoints. Returns the file, if there is one.
    pub(crate) fn flip_checkpoint(&mut self) -> Option<PathBuf> {
        let content = self.files.content();
        let of_shards = content
            .iter()
            .filter(|(path, bytes)| !bytes.is_empty() && path.components().count() > SHARD_DEPTH);
        let paths: Vec<&PathBuf> = of_shards.map(|(path, _)| path).collect();
        let path = (*self.rng.pick(&paths)?).clone();
        self.files.flip(&path, usize::try_from(self.rng.below(1 << 20)).unwrap_or(0));
        Some(path)
    }
}

/// Components of a shard's directory: the root, `node`, `shard-00`.
const SHARD_DEPTH: usize = 3;

/// The number of non-zero bytes on a disk, which excludes preallocated space.
fn size(disk: &SimDisk) -> usize {
    let files = disk.files();
    files.values().map(|file| file.iter().filter(|byte| **byte != 0).count()).sum()
}

/// The latest time on any of these clocks, ignoring injected jumps.
pub(crate) fn latest_ms(clocks: &[Clocks]) -> u64 {
    clocks.iter().map(Clocks::honest_ms).max().unwrap_or(0)
}

/// The clocks of all machines of a run, including removed ones. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClockRegistry(Arc<Mutex<Vec<Clocks>>>);

impl ClockRegistry {
    /// Registers a machine's clocks.
    pub(crate) fn knows(&self, clocks: &Clocks) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(clocks.clone());
    }

    /// The latest time on any clock, ignoring injected jumps.
    pub(crate) fn latest_ms(&self) -> u64 {
        latest_ms(&self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
