//! Risk rules: a protected wallet's payments are scored where they are applied.
//!
//! The wallet's record keeps a [`Profile`] of its payments. The profile and a [`Payment`] give the [`Features`], which are whole
//! numbers. A tenant's [`Rules`] turn those into a [`Score`]. A rule is a conjunction of comparisons, and so is the leaf of a decision
//! tree, so a small trained model is a rule file too.
//!
//! Everything here is a pure function, which `paycore risk backtest` runs as well. `customer::wallet` applies the verdict.

mod features;
mod finding;
mod profile;
mod rule_file;
mod rules;

pub use features::{Feature, Features, Kind, Method, NEVER, PayeeReports, Payment, Source};
pub use finding::Finding;
pub use profile::Profile;
pub use rule_file::{DEFAULT_RULES, RULE_FILE_BYTES_MAX, RuleError};
pub use rules::{Rules, Score};

pub use crate::event::risk::{Reason, Verdict};
