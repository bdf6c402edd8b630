//! The ledger's plain values: ids, amounts, keys, time and kinds. It imports no other module.
//!
//! These values are stored in logs and volumes, which every later release must read (A10). An enum
//! therefore grows only at its end, and a struct only in ways that keep its old bytes (`extended`).

pub(crate) mod account_kind;
pub(crate) mod amount;
pub(crate) mod annotation;
mod asset;
pub(crate) mod blockers;
mod card_numbers;
pub(crate) mod credential;
mod currencies;
pub(crate) mod date;
pub(crate) mod day_offset;
pub(crate) mod event;
pub(crate) mod extended;
pub(crate) mod freeze;
pub(crate) mod groups;
pub(crate) mod id;
pub(crate) mod key;
pub(crate) mod limit;
pub(crate) mod order_kind;
pub(crate) mod peer_set;
pub(crate) mod posting;
pub(crate) mod service_order_state;
pub(crate) mod service_stage;
pub(crate) mod slots;
pub(crate) mod transaction_state;
pub(crate) mod value_date;
