//! Payouts to bank accounts.
//!
//! A payout's *reference* is a hash of the mirror and the user's id, and is its end-to-end id at the bank. Its payee and
//! memo are in the metadata of its hold, which belongs to the payer's wallet and is erased with it. The rest of its state
//! is these bookmarks:
//!
//! | Bookmark | Says |
//! | --- | --- |
//! | `PAYOUT/terms/N` | Who pays how much. Attempt N + 1 exists only if the hold of attempt N was rejected. |
//! | `PAYOUT/order` | The one payment order that has it, and its hold |
//! | `PAYOUT/debit`, `PAYOUT/return` | The one statement entry that paid it, or brought it back |
//! | `PAYOUT/query` | What the first unclear status report has left open |
//! | `ORDER` | The order's header, and the payouts that it tries to claim |
//! | `ORDER/begun` | The draft that is renamed to be its file |
//! | `ORDER/written` | Its file has reached the disk |
//! | `ORDER/received`, `ORDER/accepted` | The bank has answered it, or means to pay it |
//! | `PAYOUT/rejected`, `PAYOUT/dismissed` | A status report has released it, or a person has confirmed that |

mod delivery;
mod filing;
mod holding;
mod ids;
mod order;
mod pain001;
mod party;
mod references;
mod remittance;
mod rows;
mod sepa;
mod standing;

pub use filing::{Filing, PayoutReport, pay_out};
pub(crate) use order::Milestone;
pub(crate) use party::Address;
pub(crate) use references::{
    is_of_our_form, is_order, may_be_purchase_order, reference_of_order, reference_of_row,
    references_in, references_of_our_form,
};
pub(crate) use remittance::is_structured_reference;
pub use rows::read_payouts;
pub(crate) use standing::{Progress, Standing, has_waited, mark_as_paid, paying_item};

/// The metadata key that marks a payout's hold and transfers. Its value is the reference.
pub(crate) const MARK: &str = "bank_payout";
