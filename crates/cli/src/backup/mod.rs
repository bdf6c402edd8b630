//! The layout of a backup folder, and its verification. Reading a backup needs no cluster. A
//! [`store`] holds a continuous backup, from which each restore builds such a folder.
//!
//! ```text
//! manifest.json       describes the backup, with each file's length and SHA-256; written last
//! shard-00/ …, meta/  each group's state, as `consensus::backup` writes it
//! left-out.csv        after a recovery from disks, a report for the operator; no part of the backup
//! ```
//!
//! - **Invariant:** a folder is a backup only once `manifest.json` exists. That file is renamed
//!   into place after all data has been synced, read back and verified. Until then, an empty
//!   `manifest.json.new` marks the backup as unfinished.
//! - **Invariant:** a checksum covers every byte. The manifest covers the files, and its last field
//!   covers the manifest.

mod manifest;
mod proof;
pub(crate) mod store;
mod work;

pub(crate) use manifest::{Group, LEFT_OUT_NAME, Manifest, begin, group_folder, read, time_text};
pub(crate) use proof::{Problem, Proof, audit, check, complete, shards_of};
pub(crate) use work::{is_work, work_in};
