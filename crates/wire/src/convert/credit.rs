//! Consumer credit: requests, quotes and views.
//!
//! A command depends only on its request, never on the date or the line, so a retry replays on any
//! day. A quote applies the line's own rules to a copy of it, so it cannot differ from the result.

mod applications;
mod cases;
mod events;
mod history;
mod instalments;
mod marks;
mod names;
mod quote;
mod requests;
mod servicing;
mod views;

pub(crate) use applications::APPLICATION_STATES;
pub use applications::{ApplicationId, application, assess, new_application};
pub use cases::ActivityTotals;
pub(super) use events::{event, event_word};
pub use instalments::instalment_quote;
pub(super) use instalments::{
    optional as optional_instalments, required as required_instalments, shown_instalments,
};
pub use names::LineId;
pub use quote::Quoted;
pub use requests::{is_lenders, is_purchase, new_purchase};
pub use servicing::PurchaseRefund;
pub(crate) use views::LINE_STATES;
pub(super) use views::money;
pub use views::{LineView, debts};
