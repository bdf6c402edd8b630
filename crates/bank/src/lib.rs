//! The bank adapter, reconciliation, and a simulated bank.
//!
//! paycore speaks one small protocol to every bank (`protocol.rs`,
//! `docs/reference/bank-protocol.md`). TLS keeps card numbers confidential, and a MAC on each
//! request and response (`signature.rs`) keeps anyone in between from making or confirming a
//! payment.
//!
//! Shard leaders submit payments and poll their status (`external_calls.rs`). Gateways tokenize cards,
//! read bills and receive notifications (`cards.rs`). A notification only saves time: it may be lost,
//! repeated or early. On the next day `reconcile.rs` compares the bank's file with the ledger.
//! After a restore, a gateway reads what the bank has paid (`lists.rs`).
//! `sim/` is the other side of the protocol, with fault injection.

mod cards;
mod client;
mod clock;
mod day_file;
mod external_calls;
mod lists;
mod protocol;
mod reconcile;
mod signature;
pub mod sim;

pub use cards::card_banks;
pub use clock::Clock;
pub use day_file::{DayFile, FILE_BYTES_MAX, Listed, Unreadable};
pub use external_calls::Banks;
pub use reconcile::{Difference, DifferenceKind, Reconciled, Reconciler};
pub use signature::Secret;
