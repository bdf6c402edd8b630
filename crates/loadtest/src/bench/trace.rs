//! With `--trace` every frame of a session asks to be traced, under a name that the report can say again.

use std::fmt;
use std::num::NonZeroU64;

use serde::{Serialize, Serializer};

/// A trace's id, by W3C's Trace Context: the run's seed, and which frame it was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TraceId {
    pub(super) seed: u64,
    /// One more than the number of its first request: an id of nothing but zeros is none.
    pub(super) frame: NonZeroU64,
}

impl TraceId {
    /// The `traceparent` that asks for it.
    pub(super) fn parent(self) -> String {
        format!("00-{self}-{:016x}-01", self.frame)
    }
}

impl fmt::Display for TraceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}", self.seed, self.frame)
    }
}

impl Serialize for TraceId {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}
