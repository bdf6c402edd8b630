//! The durable store below the ledger: checkpoints, volumes and snapshots.
//!
//! It is independent of consensus and of the ledger. Keys and values are bytes, digests are
//! computed by the caller, and a checkpoint's label is opaque.
//!
//! ```text
//! Checkpoints ── CURRENT names ──▶ generations (a ledger's image, in a StateStore: sled, redb)
//!      │                     └───▶ volumes     (history: sorted, immutable, merged in the background)
//!      │                              └───▶ objects (the archived records of old volumes)
//!      ├── Cold: lookups and scans over all volumes, from any thread, through the key index
//!      └── Snapshot ─ chunks ─▶ Install: the same files, on another replica
//! ```
//!
//! **Nothing is ever changed in place.** A file is written once, synced, named in the manifest
//! `CURRENT`, and read. Later it is dropped from `CURRENT` and removed. So a crash can leave only
//! unnamed files beside an intact checkpoint, and every byte read is verified by a checksum that
//! derives from `CURRENT`.
//!
//! All functions block, and the caller chooses the thread. All crash-sensitive IO passes through
//! [`Files`], where tests cut the power.

mod archive;
mod aside;
mod cache;
mod checkpoint_writer;
mod checkpoints;
mod cold;
mod current;
mod disk_store;
mod encoding;
mod erase;
mod error;
mod file_store;
mod files;
mod inspection;
mod install;
mod key_index;
mod memory;
mod merging;
mod pages;
mod read_ahead;
mod redb;
mod scrub;
mod sled;
mod snapshot;
mod spill;
mod state_store;
mod sums;
mod sweep;
mod tiers;
mod volume;

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod conformance;
#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod crash_tests;
#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod sample;
#[allow(
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "what it counts is small, and what it looks up is its own"
)]
mod sim_files;

pub use archive::{Object, Periods};
pub use checkpoint_writer::{CheckpointWriter, Summary};
pub use checkpoints::{Checkpoints, Opened, Parts, PassedOver, Published};
pub use cold::Cold;
pub use current::{Checkpoint, META_LEN_MAX, PagesFacts, named, named_in, roll_back};
pub use disk_store::{Backend, DiskStore};
pub use encoding::{seal, unseal};
pub use erase::erase;
pub use error::ADVICE_NEWER;
pub use error::StoreError;
pub use file_store::FileStore;
pub use files::read_through;
pub use files::{Entry, FileReader, FileWriter, Files, Pace, RealFiles};
pub use inspection::{Depth, Finding};
pub use install::{Install, Wanted};
pub use memory::MemoryStore;
pub use pages::FRAME_HEAD_LEN;
pub use pages::Pages;
pub use read_ahead::ReadAhead;
pub use redb::RedbStore;
pub use sim_files::{Fault, Lost, SimFiles};
pub use sled::SledStore;
pub use snapshot::{CHUNK_LEN_MAX, Chunk, FileNumber, Offer, OfferedFile, Snapshot};
pub use snapshot::{frame, frame_lens};
pub use spill::Earlier;
pub use state_store::{
    BATCH_LEN_MAX, GenerationReader, GenerationWriter, PAGE_LEN_MAX, Page, StateStore,
};
pub use tiers::{Fill, Keep, ObjectStore, Tiers};
pub use volume::{
    FilterItem, FilterOf, Format, Interval, Left, LogIndex, LogTimeMs, MadeMs, Pack, Range,
    RangeRev, Run, Runs, Sought, Stretch, Unpack, Volume, VolumeFacts, VolumePlan, VolumeWriter,
    at_once,
};
