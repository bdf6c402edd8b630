//! What an open loop of a preset offered beside its claims, and what became of it.

use serde::{Deserialize, Serialize};

/// `crowd` in `summary.json`.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(in crate::bench) struct Crowd {
    /// Sends that were due.
    pub(super) sends_offered: u64,
    pub(super) sends_served: u64,
    /// Attempts that failed.
    pub(super) sends_shed: u64,
    /// Sends that were left out, because too many were in flight.
    pub(super) sends_unsent: u64,
    /// Claims that were meant to race for a share.
    pub(in crate::bench) racing_claims: u64,
    /// Those of them that went to an empty envelope, because theirs had not been sent.
    pub(in crate::bench) racing_missed: u64,
}

impl Crowd {
    pub(in crate::bench) fn add(&mut self, other: Self) {
        for (sum, more) in [
            (&mut self.sends_offered, other.sends_offered),
            (&mut self.sends_served, other.sends_served),
            (&mut self.sends_shed, other.sends_shed),
            (&mut self.sends_unsent, other.sends_unsent),
            (&mut self.racing_claims, other.racing_claims),
            (&mut self.racing_missed, other.racing_missed),
        ] {
            *sum = sum.saturating_add(more);
        }
    }

    pub(in crate::bench) fn line(self) -> String {
        let Self { sends_offered, sends_served, sends_shed, sends_unsent, .. } = self;
        format!(
            "offered    {sends_offered:>12}  sends: {sends_served} served, {sends_shed} shed, {sends_unsent} never sent"
        )
    }
}
