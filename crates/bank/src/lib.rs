//! Banks: how they are asked to pay, and one that is simulated.
//!
//! A bank is asked over HTTP, in a few words that any bank's own interface can be translated into:
//!
//! ```text
//! POST /payments               makes a payment, or says what became of the one of this name       protocol.rs
//! GET  /payments/REFERENCE     says what became of it, and makes none
//! GET  /files/YYYY-MM-DD       what was paid on a business day, a line each, from 10:00 of the next
//! POST /cards                  says what the bank calls the card with a number
//! GET  /bills/TOKEN            says what it wants to be repaid for a card
//! ```
//!
//! A payment may say where the bank can tell by itself what became of it (`notify_url`): at a gateway, which tells the ledger. Nothing
//! depends on that, and it may come twice, or before the bank has answered.
//!
//! Each request and each answer is signed (`signature.rs`), so that whoever stands between can neither pay nor say that something was
//! paid. The shard's leader asks (`external_calls.rs`, `client.rs`), and gateways ask about cards (`cards.rs`); `paycore bank-sim` answers (`sim/`), and as badly as it is told to. The next
//! day the bank's file and the ledger's books are compared (`reconcile.rs`).

mod cards;
mod client;
mod clock;
mod external_calls;
mod protocol;
mod reconcile;
mod signature;
pub mod sim;

pub use cards::card_banks;
pub use clock::Clock;
pub use external_calls::Banks;
pub use reconcile::{Difference, DifferenceKind, Reconciled, Reconciler};
pub use signature::Secret;
