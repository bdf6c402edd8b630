//! Snapshots of the state, taken while payments continue.
//!
//! An `image` is one shard at one log index. It shares its pages with the ledger, so it is quick to
//! take and can be written in the background.
//!
//! Images of different shards do not add up, because money is in transit between them. `cuts` do:
//! `markers` travel through the channels and separate the messages before a cut from those after it
//! (Chandy–Lamport). The live audit and backups use them, and `consistency` checks that the states
//! in a backup agree.

pub(crate) mod consistency;
pub(crate) mod cut_image;
pub(crate) mod cuts;
pub(crate) mod image;
mod markers;
