//! `--trace`: gives every session frame a trace id that the report can refer to.

use std::fmt;
use std::num::NonZeroU64;

use serde::{Serialize, Serializer};

/// A W3C Trace Context id, made of the run's seed and a frame number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TraceId {
    pub(super) seed: u64,
    /// The number of the frame's first request plus one, because an all-zero id is invalid.
    pub(super) frame: NonZeroU64,
}

impl TraceId {
    /// The `traceparent` value, with the sampled flag set.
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
