//! Lets the simulator observe its nodes' internals. In other builds a report compiles to nothing.

use ledger::{GroupId, Time};

use super::Operation;

#[derive(Clone, Copy, Debug)]
pub enum Observed {
    Reached(Operation),
    /// The node opened a replica of a group.
    Opened(GroupId),
    /// The node is applying a batch to a shard.
    Stepped(ShardStep),
}

/// One step of a shard. It is equal on all replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardStep {
    pub group: GroupId,
    pub shard: u16,
    pub index: u64,
    pub at: Time,
    /// How many requests and messages the batch has.
    pub requests: usize,
}

#[cfg(feature = "simulated")]
type Observer = Option<Box<dyn Fn(Observed)>>;

#[cfg(feature = "simulated")]
thread_local! {
    static OBSERVER: std::cell::RefCell<Observer> = std::cell::RefCell::default();
}

/// Sets or removes the observer of all nodes on this thread.
#[cfg(feature = "simulated")]
pub fn observe(observer: Observer) {
    OBSERVER.set(observer);
}

impl Observed {
    #[inline]
    pub(crate) fn report(self) {
        #[cfg(feature = "simulated")]
        OBSERVER.with_borrow(|observer| observer.iter().for_each(|observer| observer(self)));
    }
}
