//! The work that a raise of the feature level starts, once for each shard. It brings what was
//! written at a lower level up to what the new one keeps. `Ledger::begin_features` starts each part,
//! except `unattributed`, which the leader proposes.

pub(crate) mod backfill;
mod freezes;
pub(crate) mod migration;
mod old_lists;
mod unattributed;
