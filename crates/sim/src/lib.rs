//! A whole cluster in one thread, from one seed.
//!
//! Gateways, consensus, shards, relays and ledgers are the code that runs in production. The network, the disks and the
//! clocks are simulated (`runtime` and `consensus::simulated`), and the actors' part is played by a loop (`driver.rs`). A seed
//! draws how large the cluster is, what is done in it and what goes wrong (`draw.rs`). A run has two phases: one of faults,
//! and one without, in which everything has to finish. Then the invariants are looked at, each of them in a file of its own.
//!
//! Between clients and nodes is what production has there: the SDK's sessions (`sdk.rs`), and a gateway's session door, router,
//! budget and links (`gateway::simulated`), each gateway in a life of its own (`gateways.rs`). What joins them keeps its order,
//! loses and breaks (`lines.rs`, `wires.rs`). Some clients call gateways without a session, and some go to the nodes themselves,
//! so that all ways meet on the same keys.
//!
//! ```text
//! client ─▶ session ─▶ gateway ─▶ wire ─▶ driver (in place of an actor) ─▶ Office ─▶ Replica ─▶ openraft ─▶ log ─▶ SimDisk
//!    │         └──────── frames ─────────▶  ▲                               │                          checkpoints ─▶ SimFiles
//!    │                                      └────────── letters ◀── SimNetwork ◀───┘
//!    ▼
//! oracle: what was promised ─▶ effects: what that comes to ─▶ invariants     nemesis: what goes wrong
//!                                                                            operator: who replaces what is dead
//! ```
//!
//! - **Invariant:** the same seed gives the same trace, in any process: nothing here asks a clock, a map without order or
//!   another source of chance.
//! - **Invariant:** a failure that says "certainly not done" is a promise: what was given up on its word never shows.
//! - **Invariant:** a fault counts only when it bit: a message lost, a lane broken, bytes gone, a node that stopped.
//! - **Invariant:** no harm is done that the cluster does not promise to bear; `nemesis/mod.rs` says what that is.
#![cfg(feature = "run")]

mod accounts;
mod bank;
mod client;
mod cluster;
mod credit;
mod debts;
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
mod nights;
mod operator;
mod oracle;
mod outside;
mod owners;
mod receiver;
mod report;
mod rng;
mod run;
mod sdk;
mod session;
mod trace;
mod traders;
mod weather;
mod wires;
mod work;

pub use draw::{BadLine, Draw};
pub use faults::Fault;
pub use lasting::Lasting;
pub use report::{Report, Summary};
pub use run::run;
pub use work::Work;
