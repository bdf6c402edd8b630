//! The directory: the cluster's replicated metadata.
//!
//! It is kept by the *meta group*, one more ledger that has no accounts and a channel to every
//! shard. It holds the nodes and replica placements, the tenants with their API key hashes and
//! aliases, tables with an effective time, and the feature level. Gateways follow all of it.
//!
//! Records that affect apply (tables, the level, tenant isolation) go to every shard over its
//! channel, so each shard's own log determines what was in force at each entry. Nodes and
//! placements are sent too, so that any node can redirect a misrouted request.
//!
//! A table is published at least an hour before it takes effect, and the meta group sends every
//! shard a heartbeat every ten minutes. So a shard with a heartbeat from the last hour knows every
//! table in force, and a journal's log time determines which tables applied to it. A shard without
//! one refuses requests that need a table.
//!
//! Invariants:
//! - Each change has a greater version than all earlier ones, so a follower needs only the changes
//!   after the last version it has seen.
//! - A table that is in force, or will be within the hour, never changes. Only a new cluster can
//!   replace the built-in values at once.
//! - The feature level is set when the cluster is created. It then only rises, step by step, and
//!   never above what every node's release knows.

mod aliases;
mod billers;
mod card_gates;
mod changes;
mod dated;
mod envelope_move;
mod fraud_reports;
mod initial_tables;
mod leaked_keys;
mod level;
mod restore;
mod rule_files;
mod settings;
mod state;

#[cfg(next_level)]
pub use crate::feature::LEVEL_NEXT;
pub use crate::feature::{LEVEL_2, LEVEL_3, LEVEL_FIRST, LEVEL_MAX};
pub use crate::protocol::directory::{
    ADDRESS_BYTES_MAX, ApiKeyRecord, CardGate, ERASED_TRAIL, GateState, Loss, MEMBERS_MAX,
    NAME_BYTES_MAX, Name, NodeRecord, Placement, Record, SUPPORT_URL_BYTES_MAX, TABLE_BYTES_MAX,
    TenantRecord, is_name,
};
pub use crate::protocol::risk::{
    FraudReport, REPORT_MS, RULE_PARTS_MAX, ReportedPayee, Reporter, RuleFile,
};
pub use fraud_reports::{FraudReports, REPORTS_MAX};
pub use leaked_keys::CUT_OFF_DELAY_MS;
pub use level::LevelUnknown;
pub use state::{
    ALIASES_MAX, ALIASES_OF_TENANT_MAX, Directory, HEARTBEAT_EVERY_MS, Heard, RECORDS_MAX,
    TABLE_NOTICE_MS, TABLES_AGE_MS_MAX,
};
pub(crate) use state::{Head, Row};
