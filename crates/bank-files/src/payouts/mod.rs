//! Payouts to bank accounts.
//!
//! A payout's *reference* is a hash of the mirror and the user's id, and is its end-to-end id at the bank. Its state is
//! its hold and these bookmarks:
//!
//! | Bookmark | Says |
//! | --- | --- |
//! | `PAYOUT/terms/N` | Who pays what to whom. Attempt N + 1 exists only if the hold of attempt N was rejected. |
//! | `PAYOUT/order` | The one payment order that has it, and its hold |
//! | `PAYOUT/debit`, `PAYOUT/return` | The one statement entry that paid it, or brought it back |
//! | `ORDER` | The order's header, and the payouts that it tries to claim |
//! | `ORDER/written` | Its file has reached the disk |

mod filing;
mod order;
mod pain001;
mod rows;
mod settlement;

pub use filing::{Filing, PayoutReport, pay_out};
pub(crate) use order::{Payout, references_in};
pub use rows::read_payouts;
pub(crate) use settlement::{Progress, claim_name, select};

/// The metadata key that marks a payout's hold and transfers. Its value is the reference.
pub(crate) const MARK: &str = "bank_payout";
