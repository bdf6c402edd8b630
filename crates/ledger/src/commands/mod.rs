//! What each command does: check everything, then change everything.

mod accounts;
mod annotate;
mod cut;
mod deliver;
mod directory;
mod dispatch;
#[cfg(next_level)]
mod extend;
mod forget;
mod holds;
mod initial_tables;
mod level;
mod orders;
mod reports;
mod reverse;
mod transfer;

pub(crate) use dispatch::Dispatch;
#[cfg(next_level)]
pub use extend::{HOLD_MS_AT_ONCE_MAX, LEVEL_EXTEND};
pub(crate) use orders::due_beside;
pub use orders::{FinancedPayment, Financing};
