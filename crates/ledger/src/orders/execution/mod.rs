//! How the ledger runs orders.
//!
//! A trigger comes from a command (`calls`), a transfer (`paid`), another order (`messages`) or a deadline (`due`). `run` gets the
//! product's step, validates it and carries it out, with `post` for its journal and `made` for an
//! order that it creates. `shares` is the short path of an envelope's claim, and `budget` bounds the due orders of a step.

mod budget;
mod calls;
mod due;
mod financing;
mod made;
mod messages;
mod paid;
mod post;
mod run;
mod shares;

pub(crate) use calls::NewOrder;
pub use financing::FinancedPayment;
