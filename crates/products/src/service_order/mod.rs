//! Service orders 先享后付: the customer uses a service first, and pays afterwards.
//!
//! ```text
//! created ──confirm──▶ confirmed ──complete──▶ completed ──collect, sync, or lower to 0──▶ done
//!    ├──30 days──▶ expired  └──cancel──▶ revoked ◀──cancel, return all─┘
//!    └──cancel──▶ revoked
//! ```
//!
//! An order is in a bucket of its merchant, and makes all decisions about its own state. It sends
//! other orders one request at a time, so each race is settled by the order of one log.
//!
//! | Request to | For |
//! | --- | --- |
//! | the customer's record | the password, the funding order, and money from the wallet or a card |
//! | the [`authorization`] | permission to skip confirmation, and keeping the wallet open |
//! | the service | its stage, threshold and risk cap |
//! | the score | the benefit |
//! | the credit line | money |
//!
//! The order itself is the payee. It accepts exactly its total, and only during an attempt. It then
//! hands the money to a new charge, which is settled, billed and refunded like any other.

mod body;
mod clearing;
mod collection;
mod completion;
mod confirmation;
mod order;
mod plan;
mod returns;
mod stored;
mod terms;
mod transition;

pub use body::Body;
pub(crate) use order::ServiceOrders;
pub use plan::Collection;
pub use terms::{
    Action, DESCRIPTION_BYTES_MAX, DISCOUNTS_MAX, ITEMS_MAX, Item, LINES_BYTES_MAX, Lines,
    NAME_BYTES_MAX, REASON_BYTES_MAX, RiskFundKind, Terms, confirming_customer,
};

pub use crate::event::service_order::{Change, PaidBy, ServiceOrderEvent};
pub use crate::message::service_order::Source;
pub use crate::model::ids::{authorization_id, charge_of, is_service_order, order_id};
pub use crate::service::authorization;
