//! This crate's tasks, timers and randomness.
//!
//! They all come from the `runtime` crate, and openraft gets them through [`Runtime`]. That is
//! tokio, or with the feature `simulated` a single thread with a simulated clock and a seeded RNG.
//! The `runtime` crate documents the rules that keep such runs deterministic.

use std::time::Duration;

#[cfg(feature = "simulated")]
pub(crate) use ::runtime::simulated::Runtime;
pub(crate) use ::runtime::{
    Instant, dns, random_between, sleep, sleep_until, spawn, timeout, timeout_at,
};

#[cfg(not(feature = "simulated"))]
pub(crate) type Runtime = openraft_rt_tokio::TokioRuntime;

#[allow(
    clippy::arithmetic_side_effects,
    reason = "deadlines are seconds away, and clocks run for centuries"
)]
pub(crate) fn instant_in(duration: Duration) -> Instant {
    let now = Instant::now();
    now.checked_add(duration).unwrap_or(now)
}

pub(crate) fn is_past(instant: Instant) -> bool {
    Instant::now() >= instant
}
