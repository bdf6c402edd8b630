//! `paycore bench`: real load through the public door, and a verdict on what it left behind.
//!
//! A run is four things in a row: accounts are opened, requests are made for a while or a number of times
//! ([`load`] decides which, [`session`] and [`unary`] carry them), the clock stops when the last answer is in, and then
//! the ledger's own record is read back ([`statements`]) and compared with what callers were told. A number counts
//! only with the verdict beside it.
//!
//! - Request `n` is a function of the run's seed ([`intents`]): nothing has to be remembered to know what was asked.
//! - The loader is one thread on the `h2` crate ([`grpc`]): a ready-made client costs more than the gateway it measures.
//! - Where envelopes are claimed, [`rush`] has what differs; where merchants are paid or cards repaid, [`flow`]; for transactions, [`marketplace`].
//! - Requests that do not wait for each other have a [`rhythm`]; on New Year's Eve a person sees it [`live`], and may steer it ([`steering`]).
//! - Beside the transfers, many things can come due at once: [`midnight`], and [`mass`] on a test clock.
//! - One account can be flooded beside the others ([`flood`]), and each leader kill is timed ([`failover`]).
//! - What it starts, it stops ([`cluster`]): nodes and gateway are children that do not outlive it.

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
mod counters;
mod coverage;
mod environment;
mod events;
mod failover;
mod files;
mod flood;
mod flow;
mod gate;
mod grpc;
mod history;
mod http;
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
mod plan;
mod record;
mod replays;
mod replicas;
mod rhythm;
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
mod trace;
mod trial;
mod unary;
mod usage;
mod watch;

pub use args::{Args, Workload};
pub use command::run;
pub(crate) use files::Files;
pub(crate) use intents::Intents;
pub(crate) use record::RunRecord;
pub(crate) use rush::Claim;
#[cfg(test)]
pub(crate) use rush::Rush;
