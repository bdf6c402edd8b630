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
//! *chain*. A chain ends when groups are split or merged, or when a node has purged entries that the store lacks. The next one needs a
//! new base.
//!
//! - **Invariant:** an object is written once and never changed. A writer that is killed at any point leaves a usable store.
//! - **Invariant:** a base is listed only after its files, and enough log to make its checkpoints agree, are stored.
//! - **Invariant:** customers' data is only in files and in the segments' payloads. So all but a restore work without the private key.

mod catalog;
mod encryption;
mod extract;
mod inventory;
mod location;
mod prune;

pub(crate) use catalog::{Base, BaseGroup, BaseShard, Segment, Store};
pub(crate) use encryption::recipients;
pub(crate) use location::{is_store, locate};
pub(crate) use objects::Location;
pub(crate) use prune::Pruned;
