//! Runs openraft's storage test suite against the log on simulated and real disks, and the state
//! machine on each state store.

use std::sync::Arc;

use ledger::{Books, GroupId, Ledger, Shards};
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};

use super::LogStore;
use crate::config::StoreKind;
use crate::group::machine::Machine;
use crate::group::memory::{GroupMemory, HistoryBudget};
use crate::group::state::GroupState;
use crate::offload::Offload;
use crate::peers::roster::Roster;
use crate::raft::Types;
use crate::shard::{Shard, cold, image};
use crate::stop::StopSwitch;
use storage::log::{Disk, Log, LogWriter, Options, RealDisk, SimDisk, Wal, WriterOptions};
use storage::store::{Files, Parts, RealFiles};

#[derive(Clone, Copy, Debug)]
enum LogOn {
    RealDisk,
    SimDisk,
}

struct Builder(LogOn, StoreKind);

/// What must outlive a store under test.
pub(crate) struct Guard {
    _dir: tempfile::TempDir,
    _log: Log,
}

fn start<D: Disk>(disk: D) -> Log {
    let options = Options { segment_bytes: 1 << 20, cache_bytes: 64 };
    let (wal, _recovered) = Wal::open(disk, options, [7; 16]).unwrap();
    LogWriter::start(wal, WriterOptions::default())
}

impl StoreBuilder<Types, LogStore, Machine, Guard> for Builder {
    async fn build(&self) -> Result<(Guard, LogStore, Machine), StorageError<Types>> {
        let dir = tempfile::tempdir().unwrap();
        let log = match self.0 {
            LogOn::RealDisk => start(RealDisk::new(dir.path().join("log")).unwrap()),
            LogOn::SimDisk => start(SimDisk::new(1)),
        };
        let files: Arc<dyn Files> = Arc::new(RealFiles);
        let store = self.1.on(&files);
        let shards = Shards::new(1).unwrap();
        let books = Books { shard: 0, shards };
        let parts = Parts::new(files, store, cold::filter_of, cold::RUNS);
        let (checkpoints, _new) = image::open(&dir.path().join("shard"), parts, books).unwrap();
        let shard = Shard::new(
            Ledger::new(books),
            checkpoints,
            &ledger::NoProducts,
            Offload::Threads,
            StopSwitch::new(),
        );
        let state = GroupState::new(GroupId::single(0), vec![shard], None, crate::Meter::default());
        let roster =
            Arc::new(Roster::new(1, [7; 16], (shards, Default::default()), Default::default()));
        let log_store = LogStore::new(log.group(0), Offload::Threads);
        let machine =
            Machine::new(state, roster, GroupMemory::new(HistoryBudget::new(0), Vec::new()));
        Ok((Guard { _dir: dir, _log: log }, log_store, machine))
    }
}

/// An empty log and state machine, for tests that run a Raft node.
pub(crate) async fn empty_stores() -> (Guard, LogStore, Machine) {
    Builder(LogOn::SimDisk, StoreKind::Memory).build().await.unwrap()
}

#[tokio::test]
async fn suite_on_a_real_disk_with_sled() {
    Suite::test_all(Builder(LogOn::RealDisk, StoreKind::Sled)).await.unwrap();
}

#[tokio::test]
async fn suite_on_a_real_disk_with_redb() {
    Suite::test_all(Builder(LogOn::RealDisk, StoreKind::Redb)).await.unwrap();
}

#[tokio::test]
async fn suite_on_a_simulated_disk_with_memory() {
    Suite::test_all(Builder(LogOn::SimDisk, StoreKind::Memory)).await.unwrap();
}
