//! Reconciles the mirror with the bank's files. An entry is listed unless it proves what it is:
//!
//! 1. Free text proposes, and never proves (`rules`, `senders`, `proposals`).
//! 2. What is not understood is listed (`Rules::caveat`, `statuses`).
//! 3. What may be a repeat is listed, unless the balances decide it (`chain`, `identity`, `repeats`, `batches`,
//!    `notifications`). The bank's balance bounds what customers can spend (`balance`, `reversals`).
//! 4. A payout ends only on proof about that payout (`evidence`, `statuses`, `restore`).
//!
//! `books` reads the mirror and the payouts. `plan` decides from that without IO, with the help of `postings` for what the
//! books have already. Its decisions are committed to the register before `booking` moves any money. `run` repeats these
//! steps until nothing more is proven. `findings` lists the rest, and `settle` takes a person's answer.

mod balance;
mod batches;
mod booking;
mod books;
mod chain;
mod evidence;
mod findings;
mod gaps;
mod identity;
mod notifications;
mod plan;
mod postings;
mod proposals;
mod repeats;
mod report;
mod restore;
mod reversals;
mod rules;
mod run;
mod senders;
mod settle;
mod statuses;

pub use proposals::Acceptance;
pub use report::{Kind, Report};
pub use run::reconcile;
pub use settle::{Answer, settle};
