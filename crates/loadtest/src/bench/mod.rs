//! `paycore bench`: generates load through the public API, and verifies the result.
//!
//! A run opens accounts, and then sends requests for a duration or up to a count. [`load`]
//! schedules them, and [`session`] or [`unary`] sends them. The measurement ends with the last
//! response. Finally the run reads the ledger back ([`statements`]), and compares it with the
//! outcomes that callers received. Every measurement is reported with that verdict.
//!
//! - Request `n` is a function of the run's seed ([`intents`]), so requests need not be stored.
//! - The [`connections`] run on a few threads, directly on the `h2` crate ([`grpc`]). A full gRPC
//!   client would cost more CPU than the gateway under test.
//! - [`peak`] repeats a run at other rates.
//! - [`rush`] has the envelope workloads, [`flow`] the checkouts, offers and repayments, and
//!   [`marketplace`] the transactions.
//! - An open loop follows a [`rhythm`]. `spring-festival` has a [`live`] view with keyboard
//!   [`steering`].
//! - [`midnight`] and [`mass`] make many deadlines fall due during the transfers. `mass` uses a
//!   test clock.
//! - The [`trickle`] of checkouts and repayments, and the consumers of the [`feed`], run beside the
//!   load. [`recovery`] times the return to normal after a surge.
//! - [`flood`] overloads one account, and [`failover`] times each leader kill.
//! - [`cluster`] starts the nodes and the gateway as child processes, which never outlive the run.
//!   [`production`] gives them TLS, API keys, a [`risk`] engine and a backup.

mod accounts;
mod answers;
mod args;
mod baseline;
mod batches;
mod books;
mod browser;
mod chaos;
mod cluster;
mod coalescing;
mod codes;
mod command;
mod config;
mod connections;
mod counters;
mod coverage;
mod demand;
mod devices;
mod environment;
mod events;
mod failover;
mod feed;
mod files;
mod flood;
mod flow;
mod gate;
mod grpc;
mod history;
mod http;
mod https;
mod intents;
mod keyboard;
mod keys;
mod lane;
mod live;
mod load;
mod marketplace;
mod mass;
mod midnight;
mod page;
mod pauses;
mod peak;
mod plan;
mod production;
mod reads;
mod record;
mod recovery;
mod replays;
mod replicas;
mod rhythm;
mod risk;
mod run;
mod rush;
mod scaling;
mod session;
mod slo;
mod stages;
mod statements;
mod status;
mod steering;
mod summary;
mod tally;
mod template;
#[cfg(test)]
mod tests;
mod threads;
mod timings;
mod trace;
mod trial;
mod trickle;
mod unary;
mod usage;
mod watch;
mod work;

pub use args::{Args, Workload};
pub use command::run;
pub(crate) use files::Files;
pub(crate) use intents::Intents;
pub(crate) use record::RunRecord;
pub(crate) use rush::Claim;
#[cfg(test)]
pub(crate) use rush::Rush;
pub(crate) use summary::merge::merge;
