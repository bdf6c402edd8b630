//! Customers 客户: an account's bound cards, limits, autopay, verified identity and payment password.
//!
//! A customer *record* is a ledger order that never holds money and never ends. Payments and
//! repayments go through it. One log entry debits the money, counts it against the limits and sends
//! it on, or does none of these.

pub mod access;
mod action;
mod autopay;
mod bill_links;
mod body;
mod cards;
pub(crate) mod closed;
mod counters;
pub(crate) mod credit;
mod cycle;
mod findings;
mod handles;
mod identity;
mod level;
mod money;
pub(crate) mod old_access;
mod order;
mod owner;
mod password;
mod payment;
pub(crate) mod person;
mod privileged;
mod recovery;
mod reminder;
mod restore;
mod services;
mod stored;
pub mod wallet;

pub use action::{Action, Portion, Terms, Wanted};
pub use autopay::{Autopay, Bill, End, Part, Schedule, TRIES_MAX, TRY_AGAIN_MS};
pub use bill_links::{BillLink, LinkAction, OpenBill};
pub use body::{Body, CARDS_MAX, Card, LABEL_BYTES_MAX, bills};
pub use cards::{
    BankVerdict, CODE_ATTEMPTS_MAX, CardAction, CardFunding, CheckId, EntryState, NewPlan,
    PLAN_ENTRIES_MAX, PLAN_MS_MAX, Plan, PlanEntry, SHARED_ACCOUNTS_MAX, VERIFICATION_MS,
    VERIFICATIONS_A_DAY_MAX, Verification,
};
pub use counters::{Count, Counters};
pub use cycle::DECLINES_MAX;
pub(crate) use findings::Findings;
pub use handles::LOOKUPS_A_DAY_MAX;
pub use identity::{CLASS_MAX, Identity};
pub use money::FeeQuote;
pub use old_access::OldKey;
pub(crate) use order::Customers;
pub(crate) use owner::wallets_of_owner;
pub use owner::{OWNER_ACCOUNTS_MAX, Owner};
pub use password::{LOCKED_MS, Password, Proof, SHOWN_MS, TRIES_MAX as PASSWORD_TRIES_MAX};
pub use payment::{Payment, Way};
pub use reminder::REMIND_DAYS_MAX;
pub use services::{PREFERRED_SOURCES_MAX, ServiceAction};

pub use crate::model::calendar::MINUTES_A_DAY;
pub use crate::model::card::{CardId, NoCard};
pub use crate::tables::tariff::DAY_MAX;
