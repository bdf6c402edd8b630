//! A sample shard for tests: each step's image and history, how to write them, and a check that a
//! directory holds exactly one step.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use xxhash_rust::xxh3::xxh3_64;

use super::{
    Checkpoint, Checkpoints, Cold, FileStore, FilterItem, Interval, LogIndex, LogTimeMs, MadeMs,
    MemoryStore, Opened, Pages, Parts, Published, Sought, StoreError, Summary, encoding,
    sim_files::SimFiles,
};

pub(super) type Records = BTreeMap<Vec<u8>, Vec<u8>>;

/// Log entries between two checkpoints.
pub(super) const STEP: u64 = 4;

pub(super) const ACCOUNTS: u64 = 2;

/// The whole state after a step.
pub(super) fn image(step: u64) -> Records {
    let page = |n: u64| (format!("page {n}").into_bytes(), format!("{n} at {step}, ").repeat(20));
    (0..3 + step % 3).map(page).map(|(key, value)| (key, value.into_bytes())).collect()
}

/// A step's history: one posting per account and log entry.
pub(super) fn history(step: u64) -> Records {
    let entries = (step - 1) * STEP + 1..=step * STEP;
    let keys = entries.flat_map(|index| (0..ACCOUNTS).map(move |account| key(account, index)));
    keys.map(|key| (key.clone(), [b"posting ", key.as_slice()].concat())).collect()
}

pub(super) fn histories(steps: u64) -> Records {
    (1..=steps).flat_map(history).collect()
}

pub(super) fn key(account: u64, index: u64) -> Vec<u8> {
    [account.to_be_bytes(), index.to_be_bytes()].concat()
}

pub(super) fn interval(step: u64) -> Interval {
    let (first, last) = ((step - 1) * STEP + 1, step * STEP);
    Interval {
        first: LogIndex(first),
        last: LogIndex(last),
        first_ms: LogTimeMs(first * 1000),
        last_ms: LogTimeMs(last * 1000),
    }
}

pub(super) fn digest(records: &Records) -> u128 {
    records.iter().fold(7, |sum, (key, value)| sum.wrapping_add(encoding::record_sum(key, value)))
}

/// The filter item is the whole key, and the key's log index serves as its creation time.
pub(super) fn filter_of(key: &[u8], _: &[u8]) -> Option<Sought> {
    Some(item(key))
}

pub(super) fn item(key: &[u8]) -> Sought {
    let index = key.last_chunk().map(|index| MadeMs(u64::from_be_bytes(*index)));
    Sought { item: FilterItem(xxh3_64(key)), made: index, is_archivable: false }
}

pub(super) fn dir() -> PathBuf {
    PathBuf::from("/node/shard-3")
}

pub(super) fn sim_parts(disk: &SimFiles) -> Parts {
    let files: Arc<SimFiles> = Arc::new(disk.clone());
    Parts::new(files, Arc::new(FileStore(disk.clone())), filter_of, super::Runs::NONE)
}

pub(super) fn memory_parts(disk: &SimFiles, store: &MemoryStore) -> Parts {
    Parts { store: Arc::new(store.clone()), ..sim_parts(disk) }
}

/// Reads an image and checks it as the ledger would.
pub(super) fn read(checkpoint: &Checkpoint, pages: &mut Pages<'_>) -> Result<Records, StoreError> {
    let image: Records = pages.collect::<Result<_, _>>()?;
    if (image.len() as u64, digest(&image)) != (checkpoint.records, checkpoint.digest) {
        return Err(StoreError::Refused { what: "count or digest" });
    }
    Ok(image)
}

pub(super) fn open(parts: Parts, dir: &Path) -> Result<(Checkpoints, Opened<Records>), StoreError> {
    Checkpoints::open(dir, parts, read)
}

pub(super) fn write(checkpoints: &Checkpoints, step: u64) -> Result<Published, StoreError> {
    spill(checkpoints, step)?;
    write_image(checkpoints, step)
}

/// Writes a step's image without spilling its history.
pub(super) fn write_image(checkpoints: &Checkpoints, step: u64) -> Result<Published, StoreError> {
    let mut writer = checkpoints.begin()?;
    // Pages may come in any order, so write them in reverse.
    for (key, value) in image(step).into_iter().rev() {
        writer.page(key, value)?;
    }
    writer.finish(summary(step))
}

/// Writes the history of a step without its image.
pub(super) fn spill(checkpoints: &Checkpoints, step: u64) -> Result<(), StoreError> {
    spill_records(checkpoints, step, &history(step))
}

/// Writes other records as the history of a step.
pub(super) fn spill_records(
    checkpoints: &Checkpoints,
    step: u64,
    records: &Records,
) -> Result<(), StoreError> {
    checkpoints.spill(interval(step), super::Format::Plain, records.len() as u64, |volume| {
        records.iter().try_for_each(|(key, value)| volume.add(key, value))?;
        Ok(digest(records))
    })
}

pub(super) fn summary(step: u64) -> Summary {
    Summary {
        log_index: LogIndex(step * STEP),
        meta: format!("members at {step}").into_bytes(),
        records: image(step).len() as u64,
        digest: digest(&image(step)),
        level: 1,
    }
}

/// Asserts that the opened state is exactly one step's, and returns that step.
pub(super) fn step_of(checkpoints: &Checkpoints, opened: &Opened<Records>) -> u64 {
    let Some((checkpoint, found)) = &opened.image else {
        assert_eq!(all_of(&checkpoints.cold()), Records::new());
        return 0;
    };
    let step = checkpoint.log_index.0 / STEP;
    assert_eq!(*found, image(step));
    assert_eq!(checkpoint.meta, summary(step).meta);
    assert_eq!(all_of(&checkpoints.cold()), histories(step));
    step
}

/// Everything in the volumes.
pub(super) fn all_of(cold: &Cold) -> Records {
    let mut all = Records::new();
    for volume in cold.volumes().iter() {
        for record in volume.range(&[], &[0xff; 20]) {
            let (key, value) = record.expect("volumes are readable");
            assert!(all.insert(key, value).is_none(), "no key is in two volumes");
        }
    }
    all
}
