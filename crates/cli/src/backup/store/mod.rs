//! A continuous backup, in a folder or an S3 bucket.
//!
//! ```text
//! store                       what the store is: its id, the cluster, the keys that it encrypts to
//! bases/NUMBER                a checkpoint of every group, as a list of files; written last
//! files/NUMBER/DIGEST         pages and volumes, under the number of the base that brought them
//! log/NUMBER                  a segment: what all groups committed since the one before
//! ```
//!
//! A restore replays the segments on top of a base (`consensus::backup::Replay`). Segments that follow each other without a gap form a
//! *chain*. It runs through splits and merges. It ends when the nodes have purged entries that the store lacks, or have another
//! history. The next one needs a new base.
//!
//! - **Invariant:** an object's content never changes. A writer that is killed at any point leaves a usable store.
//! - **Invariant:** a base is listed only after its files, and enough log to make its checkpoints agree, are stored.
//! - **Invariant:** customers' data is only in files and in the segments' payloads. So writing and listing work without the private key.

mod catalog;
mod download;
mod encryption;
mod extract;
mod inventory;
mod location;
mod prefetch;
mod prune;

pub(crate) use catalog::{Base, BaseGroup, BaseShard, Segment, Store, Tail, file_name};
pub(crate) use encryption::recipients;
pub(crate) use inventory::Inventory;
pub(crate) use location::{is_store, locate};
pub(crate) use objects::Location;
pub(crate) use prune::Pruned;
