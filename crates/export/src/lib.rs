//! The engine of `paycore export`: a tenant's books as tables, in a folder or a bucket.
//!
//! **A row's file follows from history alone.** A shard's postings of one day are cut into *parts*
//! of a fixed size, and a file is named after its day, shard and part. The last part grows by being
//! replaced whole. So no kill, repeated run or second exporter can put a row into two files, and
//! frequent runs leave no more files than a single one. Scaling changes no shard's history.
//!
//! **Saved progress is only a hint.** A run checks it against the cluster, which may have been
//! restored, and against the files' sizes, which a killed or slower exporter may have changed. It
//! writes again from the first day that fails either check. After an erasure, it also writes again each
//! day whose text has become shorter.

mod destination;
mod error;
mod format;
mod progress;
mod read;
mod run;
mod shard;
mod source;
mod tables;
#[cfg(test)]
mod tests;

pub use error::Error;
pub use format::Format;
pub use read::{Leg, Transfers};
pub use run::Export;
pub use shard::Summary;
pub use source::Source;
