//! Names the subject of a rejection. The ledger calls every product's object an order, but callers know a webhook endpoint or a
//! credit line by its own name.

use ledger::{AccountKind, OrderId, OrderKind, Rejection, SubKind};
use tonic::Status;

use super::{rejection, worded_rejection};

const NOUNS: [(OrderKind, &str); 15] = [
    (OrderKind::Main(AccountKind::Envelope), "red envelope"),
    (OrderKind::Main(AccountKind::Unclaimed), "unclaimed amount"),
    (OrderKind::Main(AccountKind::Offer), "offer"),
    (OrderKind::Main(AccountKind::Repayment), "repayment or card payment"),
    (OrderKind::Main(AccountKind::Charge), "charge"),
    (OrderKind::Main(AccountKind::Customer), "customer record"),
    (OrderKind::Main(AccountKind::Endpoint), "webhook endpoint"),
    (OrderKind::Sub(SubKind::Bookmark), "bookmark"),
    (OrderKind::Sub(SubKind::Closure), "closure"),
    (OrderKind::Sub(SubKind::CreditLine), "credit line"),
    (OrderKind::Sub(SubKind::CreditApplication), "credit application"),
    (OrderKind::Sub(SubKind::Score), "Pay Score"),
    (OrderKind::Sub(SubKind::ServiceOrder), "service order"),
    (OrderKind::Sub(SubKind::ServiceAuthorization), "service authorization"),
    (OrderKind::Sub(SubKind::Service), "service"),
];

/// A rejection of a request on an order. `ORDER_NOT_FOUND` says what kind of object that is.
#[must_use]
pub fn rejection_of(order: OrderId, why: &Rejection, replayed: bool) -> Status {
    match NOUNS.iter().find(|(kind, _)| order.product() == Some(*kind)) {
        Some((_, noun)) if *why == Rejection::OrderNotFound => {
            worded_rejection(why, replayed, format!("no such {noun}"))
        }
        Some(_) | None => rejection(why, replayed),
    }
}
