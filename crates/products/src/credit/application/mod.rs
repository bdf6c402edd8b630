//! Applying for credit: a first limit from the applicant's own history.
//!
//! ```text
//! assessing ─▶ granted | refused
//!     └──────▶ referred ─▶ granted | refused, by the lender
//! ```
//!
//! An application is an order without money on its wallet's shard. Apply cannot read six months of a
//! statement, so a gateway adds those up and logs the sums as a second step. That step decides, and a
//! grant opens the line within it. So the exposure cap is checked once, in the entry that uses it.

mod assessment;
mod body;
mod history;
mod limit;
mod order;

pub use body::{Action, Body, Reason, Terms, application_id, is_application};
pub use history::{History, Turnover};
pub use order::{APPLICATIONS, list_state};
pub(crate) use order::{Applications, POLICY_DECISION};

pub use crate::event::credit::State;
pub use crate::tables::policy::{Band, Policy};
