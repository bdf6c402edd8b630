//! The public API's services, and the routing of their requests over one stream to each group's
//! leader. The listeners are in the `ingress` crate, and the network towards the nodes is a
//! [`Dial`], so the simulator runs this code too.
//!
//! Unary calls, batches, sessions and HTTP requests all lead to one [`Writer`], whose stages are listed
//! in `write.rs`. Its router encodes a request once, in the log's record format, directly into the
//! queue for its group's leader. The leader returns a 24-byte reply at the same position of the same frame.
//!
//! ```text
//! unary ──┐                       ┌─▶ link of group 0 ══ stream of frames ══▶ its leader
//! batch ──┼─▶ writer ─▶ router ───┼─▶ link of group 8 ══ …
//! session ┤               ▲       └─▶ …
//! HTTP ───┘               │
//!                         └── replies, each to its place in its call
//! ```
//!
//! An idle link sends a request at once. Requests that arrive while a frame is in flight are
//! batched into the next frame. When the leader changes or the stream breaks, the link resends the
//! same records with the same keys until their deadlines. That is safe because the ledger, not the
//! network, provides exactly-once.
//!
//! Under overload, each queue on that way serves its lanes by priority (`priority.rs`) and by tenant: the `turnstile` before the work
//! on a call, the `budget`, and the links.
//!
//! Invariants:
//! - A gateway keeps nothing that a restart would miss (A9).
//! - A request that may have been proposed is never reported as not proposed. If its stream broke
//!   after it was sent, the reply is either the ledger's outcome or `OUTCOME_UNKNOWN`.
//! - A caller is authenticated before anything else, and acts only within its tenant.
//! - All waiting requests count against one bounded budget (A11).

mod admission;
mod api;
mod auth;
mod budget;
mod cached;
mod calls;
mod cluster_check;
mod config;
pub mod deadline;
mod dial;
mod directory;
mod ended_envelopes;
mod keys;
mod known_currencies;
mod leases;
mod link;
pub mod meter;
mod nodes;
mod outer;
mod pair_tags;
mod pool;
mod priority;
mod reads;
mod services;
mod session;
mod setup;
#[cfg(feature = "simulated")]
pub mod simulated;
mod trace;
mod traffic;
mod trial_balance;
mod turnstile;
mod unread;
mod write;

pub use api::{Api, check_batch, check_batch_with_reads, refused};
pub use auth::{AUTHORIZATION, Access, Admitted, Grant, SignedCall, TENANT};
pub use calls::{Calls, OwnCall};
pub use cluster_check::{ClusterCheck, Findings, Mismatch};
pub use config::{ConfigError, GatewayConfig, Limits, Topology};
pub use dial::{Dial, Wire};
pub use directory::DirectoryApi;
pub use meter::{Meter, Standing, Vitals};
pub use nodes::Nodes;
pub use outer::Outer;
pub use pool::{TenantPermit, TenantPool};
pub use reads::{ReadResults, Reads};
pub use services::bills::Parts;
pub use services::checkouts::web_address;
pub use services::cluster::ClusterApi;
pub use services::faults::{FaultInjector, FaultsApi};
pub use services::passwords::Passwords;
pub use setup::{Options, Setup};
pub use trace::{About, Sampling, TRACEPARENT, Traced};
pub use write::{
    Caller, Halt, OperatorWrite, PROOF, Payment, RiskEngine, Router, Sender, Transactions, Verdict,
    WriteError, Writer, Written,
};
