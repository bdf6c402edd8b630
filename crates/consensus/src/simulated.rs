//! Support for simulated nodes. Each node's tasks run in a simulated process of
//! `runtime::simulated`. The log uses [`storage::log::SimDisk`], the checkpoints use
//! [`storage::store::SimFiles`], and the network is [`SimNetwork`].

use std::cell::Cell;
use std::time::Duration;

pub use crate::transport::simulated::{FaultProfile, Passage, SimNetwork};

thread_local! {
    static STALL: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Makes the blocking work that calls this take longer, in simulated time.
pub fn stall(time: Duration) {
    STALL.set(STALL.get().saturating_add(time));
}

pub(crate) async fn after_stall<T>(result: T) -> T {
    let time = STALL.take();
    if !time.is_zero() {
        crate::runtime::sleep(time).await;
    }
    result
}
