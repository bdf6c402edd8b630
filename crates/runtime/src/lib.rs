//! Tasks, time and randomness for all code that must also run in the simulator.
//!
//! In production these are tokio's. With the feature `simulated` they run on one thread with a
//! virtual clock and a seeded RNG (`simulated`), so the same seed gives the same run. Code that
//! uses this crate must follow four rules:
//!
//! - Spawn, sleep and draw random numbers only through this crate.
//! - Base no decision on any other clock.
//! - Make every `select!` biased.
//! - Iterate only over ordered collections.
//!
//! In production, a call here adds no overhead to tokio's.

mod blocking;
pub mod dns;
mod late;
#[cfg(not(feature = "simulated"))]
mod real;
#[cfg(feature = "simulated")]
pub mod simulated;
mod wall;

pub use blocking::block_on;
pub use late::Late;
#[cfg(not(feature = "simulated"))]
pub use real::{
    Instant, JoinHandle, random_between, random_bits, sleep, sleep_until, spawn, timeout,
    timeout_at,
};
#[cfg(feature = "simulated")]
pub use simulated::seam::{
    Instant, JoinHandle, random_between, random_bits, sleep, sleep_until, spawn, timeout,
    timeout_at,
};
pub use wall::{wall_ms, wall_time};
