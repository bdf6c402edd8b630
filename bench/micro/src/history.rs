//! Writes a ledger's history into a volume.
//!
//! The calls are those of `consensus::spill::write` and `consensus::checkpoint::filter_of`. They are repeated here so that
//! counting need not build Raft.

use std::sync::Arc;

use ledger::History;
use ledger::runs::{self, Stored};
use ledger::{AccountId, Ledger, made_at, parent_key, posting_filter};
use storage::store::{
    Checkpoints, FilterItem, Interval, LogIndex, LogTimeMs, MadeMs, MemoryStore, Parts, RealFiles,
    Sought,
};
use storage::store::{Format, Run, Runs};
use xxhash_rust::xxh3::xxh3_64;

use crate::callgrind::count;

/// Counts freezing, writing and evicting the history. Returns the number of records in the volume.
pub(crate) fn spill(ledger: &mut Ledger) -> u64 {
    let dir = tempfile::tempdir().expect("a temporary directory");
    // The store holds only checkpoint images, so a spill never uses it.
    let store = Arc::new(MemoryStore::default());
    let parts = Parts::new(Arc::new(RealFiles), store, filter_of, RUNS);
    let opened = Checkpoints::open(&dir.path().join("shard"), parts, |_, _| Ok(()));
    let (checkpoints, _) = opened.expect("a new directory");
    count(|| {
        let history = ledger.freeze_history();
        let Some((first_at, last_at)) = history.times() else { return };
        let interval = Interval {
            first: LogIndex(0),
            last: LogIndex(ledger.index()),
            first_ms: LogTimeMs(first_at.0),
            last_ms: LogTimeMs(last_at.0),
        };
        write_volume(&checkpoints, interval, &history);
        ledger.evict(history.number());
    });
    checkpoints.cold().volumes().iter().map(|volume| volume.facts().records).sum()
}

pub const RUNS: Runs = Runs { records: runs::unpack, filter_keys: runs::filter_keys };

pub fn write_volume(checkpoints: &Checkpoints, interval: Interval, history: &History) {
    let spilled =
        checkpoints.spill(interval, Format::Packed, history.filter_items_max(), |volume| {
            history.store(|stored| match stored {
                Stored::Record { key, value } => volume.add(key, value),
                Stored::Run { first, last, records, packed, keys } => {
                    volume.add_run_with_keys(Run { first, last, records, packed }, keys)
                }
            })?;
            Ok(history.digest())
        });
    spilled.expect("the disk works");
}

/// A record's item in its volume's filter.
#[must_use]
pub fn filter_of(key: &[u8], _value: &[u8]) -> Option<Sought> {
    let history = key.strip_prefix(b"p").or_else(|| key.strip_prefix(b"e"));
    if let Some(account) = history.and_then(|rest| rest.first_chunk()) {
        let account = AccountId::from_u128(u128::from_be_bytes(*account));
        return Some(Sought {
            item: FilterItem(posting_filter(account)),
            made: None,
            is_archivable: true,
        });
    }
    let key = parent_key(key).unwrap_or(key);
    Some(Sought {
        item: FilterItem(xxh3_64(key)),
        made: made_at(key).map(|made| MadeMs(made.0)),
        is_archivable: ledger::archive::is_archivable(key),
    })
}
