//! The directory: what a cluster knows of itself.
//!
//! It is kept by the *meta group*, one more ledger beside those of the shards, with channels to all of them and no
//! accounts: nodes and who keeps what, as these report it; tenants, their API keys' hashes and their aliases; tables
//! that take effect at a time of their own; and the feature level. Gateways follow the whole of it. What decides inside a
//! shard's ledger (tables, the level, tenant isolation) goes to every shard over its channel, so that each shard's log says itself what
//! was in force at each of its entries; and so does who the nodes are and who keeps
//! what, so that each can tell whoever asks the wrong one.
//!
//! A table is published at least an hour before it takes effect, and the meta group tells every shard the time every ten
//! minutes. So a shard that has heard from it within the hour knows every table that is in force: which tables a journal
//! was made under is a function of its log time, and needs no bytes of its own. A shard that has heard nothing for an hour
//! refuses what asks a table.
//!
//! Invariants:
//! - Each change has a version of its own, greater than all before it: whoever has seen everything up to one version needs
//!   only what came later.
//! - A table that is in force, or will be within the hour, never changes. Only a new cluster can replace the built-in values at once.
//! - The feature level is set when the cluster is created. It then only rises, one at a time, and never above what every node's release knows.

mod changes;
mod initial_tables;
mod level;
mod state;

#[cfg(next_level)]
pub use crate::feature::LEVEL_NEXT;
pub use crate::feature::{LEVEL_2, LEVEL_3, LEVEL_FIRST, LEVEL_MAX};
pub use crate::protocol::directory::{
    ADDRESS_BYTES_MAX, ApiKeyRecord, MEMBERS_MAX, NAME_BYTES_MAX, Name, NodeRecord, Placement,
    Record, TABLE_BYTES_MAX, TenantRecord, is_name,
};
pub use level::LevelUnknown;
pub use state::{
    ALIASES_MAX, ALIASES_OF_TENANT_MAX, Directory, Heard, RECORDS_MAX, TABLE_NOTICE_MS,
    TABLES_AGE_MS_MAX, TELL_EVERY_MS,
};
pub(crate) use state::{Head, Row};
