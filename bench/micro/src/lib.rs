//! What one payment costs in each part of the hot path.
//!
//! Time on a shared machine varies too much to show a loss of 5 %, but the number of instructions does not. Each of the
//! `workloads` runs in its own process under `callgrind`, and `accepted` compares the counts with `instructions.txt`.
//! `benches/steps.rs` measures by the clock.

mod accepted;
mod callgrind;
mod cluster;
#[cfg(feature = "gateway")]
mod feed;
mod festival;
#[cfg(feature = "gateway")]
mod gateway;
mod history;
#[cfg(feature = "gateway")]
mod http;
#[cfg(feature = "gateway")]
mod leader;
mod risk;
mod tables;
mod work;
mod workloads;

pub use accepted::{accept, compare};
pub use callgrind::{Counts, count_all};
pub use cluster::bank;
pub use history::{RUNS, filter_of, write_volume};
pub use work::{NOW, TRANSFERS_PER_BATCH, records, transfers};
pub use workloads::WORKLOADS;
