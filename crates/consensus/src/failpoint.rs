//! Failpoints, at which a test kills a process as with `kill -9`: between any two steps of a
//! cross-shard transfer or of a cluster operation.
//!
//! Only builds with the feature `planted` have them. In other builds [`Traffic`] is zero-sized, and
//! reaching a step compiles to nothing.
//!
//! At each step, the process looks in the directory `PAYCORE_FAIL_DIR` for a file with the step's
//! name, such as `payment.applied`. A file such as `payment.applied@n2` targets the process whose
//! `PAYCORE_FAIL_AS` is `n2`. The process removes the file and kills itself. Only one process can
//! remove a file, so each file kills one process.
//!
//! ```text
//!            payer's shard                              payee's shard
//! request    taken proposed logged committed applied
//! payment    written ─────────────────────────────────▶ taken proposed logged committed applied told
//!            heard ◀────────────────────────────────────┘
//! answer     taken proposed logged committed applied told ◀─────────────────────────────── written
//!                                                    └──────────────────────────────────▶ heard
//! ```
//!
//! Followers also reach `logged` and `committed`. [`Operation`] lists the steps of cluster
//! operations. Those of a membership change are:
//!
//! ```text
//! learner    introduced reached logged committed made
//! joint                         logged committed
//! uniform                       logged committed made (as `voters.made`)
//! removal                       logged committed made
//! ```
//!
//! A file `lose-payment` plants a bug for the audit to find. The relay replaces the next payment
//! with another message, so its sequence number arrives without the money.

#[cfg(not(feature = "planted"))]
mod absent;
mod observer;
mod operation;
#[cfg(feature = "planted")]
mod planted;

use std::fmt;

use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};

#[cfg(not(feature = "planted"))]
pub(crate) use absent::{MembershipTracker, Shift};
#[cfg(not(feature = "planted"))]
pub use absent::{Traffic, arm, loses_payment};
pub use ledger::Plant;
#[cfg(feature = "simulated")]
pub use observer::observe;
pub use observer::{Observed, ShardStep};
pub use operation::Operation;
#[cfg(feature = "planted")]
pub(crate) use planted::{MembershipTracker, Shift};
#[cfg(feature = "planted")]
pub use planted::{Traffic, arm, loses_payment};

/// One of the three messages of a cross-shard transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Part {
    /// The client's request to the payer's shard.
    Request,
    /// The payment to the payee's shard.
    Payment,
    /// The result from the payee's shard.
    Answer,
}

/// How far a message has progressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Moment {
    /// The cross-shard batch is built but not sent.
    Written,
    /// The shard's leader has received it but not processed it.
    Taken,
    /// Its entry has been handed to Raft.
    Proposed,
    /// This node has synced its entry, but has not notified Raft.
    Logged,
    /// Its entry is committed, and this node is about to apply it.
    Committed,
    /// The leader's ledger has applied it, but the leader state has not seen the result.
    Applied,
    /// The leader state has processed the result, but the sender has no acknowledgement yet.
    Told,
    /// The sender has the acknowledgement, but its leader state has not processed it.
    Heard,
}

/// A failpoint of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Step {
    pub part: Part,
    pub moment: Moment,
}

impl Part {
    /// A client's request skips the moments that concern cross-shard batches.
    const fn passes(self, moment: Moment) -> bool {
        match moment {
            Moment::Written | Moment::Told | Moment::Heard => !matches!(self, Self::Request),
            Moment::Taken
            | Moment::Proposed
            | Moment::Logged
            | Moment::Committed
            | Moment::Applied => true,
        }
    }
}

impl Step {
    /// Every step, in the order in which a transfer passes them.
    pub fn all() -> impl Iterator<Item = Self> {
        let of = |part: Part| {
            let moments = Moment::iter().filter(move |moment| part.passes(*moment));
            moments.map(move |moment| Self { part, moment })
        };
        Part::iter().flat_map(of)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.part.into_str(), self.moment.into_str())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_step_has_a_name_of_its_own() {
        let names: BTreeSet<String> = Step::all().map(|step| step.to_string()).collect();
        assert_eq!(names.len(), Step::all().count());
        assert_eq!(names.len(), 21);
        assert!(names.contains("payment.heard") && !names.contains("request.heard"));
        let operations = Operation::ALL.iter().map(ToString::to_string);
        let all: BTreeSet<String> = names.into_iter().chain(operations).collect();
        assert_eq!(all.len(), 21 + Operation::ALL.len());
    }
}
