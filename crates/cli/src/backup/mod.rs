//! A backup on a disk: what lies in its folder, and what proves it. No cluster is needed to read one.
//! A [`store`] holds a continuous backup, from which such a folder is made for each restore.
//!
//! ```text
//! manifest.json       what the backup is, and every file with its length and its SHA-256; written last
//! shard-00/ …, meta/  each group's state, as `consensus::backup` writes it
//! ```
//!
//! - **Invariant:** a folder is a backup only once its manifest has its name. It gets it after everything was synced, read
//!   back and proven; before that, an empty `manifest.json.new` says that somebody has begun.
//! - **Invariant:** every byte of every file is covered: files by the manifest, the manifest by its own last line.

mod manifest;
mod proof;
pub(crate) mod store;
mod work;

pub(crate) use manifest::{Group, Manifest, begin, group_folder, hex, read, time_text};
pub(crate) use proof::{Problem, Proof, check, complete};
pub(crate) use work::{is_work, work_in};
