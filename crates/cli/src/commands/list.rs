//! `paycore list`: a tenant's objects across all shards.

pub mod flags;
mod transfers;
