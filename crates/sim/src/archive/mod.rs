//! Runs with an archive: a store with faults, and a check that reads through it change nothing.

mod reads;
mod store;

pub(crate) use reads::Reads;
pub(crate) use store::Store;
