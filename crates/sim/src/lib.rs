//! A deterministic simulator: it runs a whole cluster in one thread, from one seed.
//!
//! The SDK's sessions, the gateways' services, consensus, the shard runtime, relays and ledgers are
//! the production code. These parts are simulated:
//!
//! - Tasks, time and randomness (`runtime::simulated`), and each machine's clocks (`machine.rs`).
//! - Disks (`SimDisk` and `SimFiles` in `storage`).
//! - The network: between nodes (`consensus::simulated`), from gateways to nodes (`wires.rs`), and
//!   from clients to gateways (`lines.rs`). There are no real listeners, and no TLS or
//!   authentication.
//! - The actors, which a plain loop replaces (`driver.rs`).
//! - The bank and the webhook receiver (`outside.rs`).
//!
//! The seed chooses the cluster's size, the workloads and the faults (`draw.rs`). A run (`run.rs`)
//! starts a cluster, injects faults while clients work, heals the faults, and waits for everything
//! to finish. It then checks the invariants (`invariants/`). Clients, `owners.rs` and
//! `leader_terms.rs` check some of them during the run. With a `Lasting` fault, payments must
//! also complete while the fault is in force.
//!
//! A client uses an SDK session (`sdk.rs`), calls gateways, or sends frames directly to the nodes
//! (`session.rs`). All three kinds work on the same accounts.
//!
//! ```text
//! client ─▶ SDK session ─▶ gateway ─▶ driver ─▶ GroupRuntime ─▶ Group ─▶ openraft ─▶ log ─▶ SimDisk
//!    │  └────────────── frames ────────▶ ▲           │            └─▶ checkpoints ─▶ SimFiles
//!    │                                   └─ SimNetwork ◀─ cross-shard batches
//!    ▼
//! oracle: requests and outcomes ─▶ effects: a naive model of the ledger ─▶ invariants
//!
//! nemesis: injects faults          operator: moves replicas, replaces dead nodes
//! ```
//!
//! - **Invariant:** the same seed and draw give the same trace in any process. Within a run,
//!   nothing may depend on a real clock, a hash map's order or unseeded randomness.
//! - **Invariant:** a request that was reported as certainly not done, and then abandoned, never
//!   takes effect.
//! - **Invariant:** a fault counts only if it took effect, for example by losing a message or
//!   bytes, breaking a lane or stopping a node.
//! - **Invariant:** only faults that the cluster promises to survive are injected. `nemesis/mod.rs`
//!   gives the limits.
#![cfg(feature = "run")]

mod accounts;
mod archive;
mod bank;
mod client;
mod cluster;
mod credit;
mod debts;
mod distance;
mod draw;
mod driver;
mod effects;
mod faults;
mod gateways;
mod host;
mod invariants;
mod lasting;
mod leader_terms;
mod lines;
mod machine;
mod nemesis;
mod network_faults;
mod nights;
mod operator;
mod oracle;
mod outside;
mod overload;
mod owners;
mod quiet;
mod receiver;
mod report;
mod rng;
mod run;
mod sdk;
mod session;
mod stalled;
mod trace;
mod traders;
mod wires;
mod work;
mod zones;

pub use distance::{StaleReads, round_trips, stale_reads};
pub use draw::{BadLine, Draw};
pub use faults::Fault;
pub use lasting::Lasting;
pub use report::{Report, Summary};
pub use run::run;
pub use stalled::{BesideStall, pay_beside_stalled_group};
pub use work::Work;
pub use zones::Zones;
