//! Closing a wallet (销户): by its owner with a sweep of the balance, or by force after a notice.
//!
//! A wallet has at most one *closure*, an order on its shard.
//!
//! ```text
//! open ──the owner sweeps──────────────────────────────────────────────▶ closed
//! open ──dormancy or risk──▶ notified ──30 days──▶ closing ──no blocker──▶ closed
//!                            notified or closing ──objection──▶ objected ──▶ open, or back
//! ```
//!
//! The sweep and the close are one step, so a wallet never waits for a bank. Money that no card
//! takes, or that a bank declines, stays in the closure as unclaimed money until the owner claims it. So does
//! a refund that arrives after the close, unless a card had paid.
//!
//! Invariants:
//! - A wallet is closed only if nothing but its balance blocks it. Debt is never dropped.
//! - An open wallet has the closing freeze exactly while its closure has a notice.
//! - Money leaves a closure only as a withdrawal to the owner's own card, under the wallet's rules,
//!   as a refund to the card that had paid, to a lender who had returned a repayment that then bounced,
//!   or to suspense for a payout that the bank has made and the ledger had not booked.

mod action;
mod deadline;
mod erasure;
mod forced;
mod order;
mod sweep;

pub use action::{Action, IDLE_DAYS, IDLE_DAYS_DEFAULT, STATEMENT_BYTES_MAX, Terms};
pub(crate) use order::Closures;

pub use crate::event::closure::ClosureEvent;
pub use crate::model::closure::{
    Body, CardPayout, Cause, Dormancy, NOTICE_DAYS, Notice, Objection, REVIEW_DAYS, State,
    is_paid_out,
};
pub use crate::model::ids::Wallet;
