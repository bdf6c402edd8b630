//! Names the subject of a rejection. The ledger calls every product's object an order, but callers know a webhook endpoint or a
//! credit line by its own name.

use ledger::{AccountKind, OrderId, OrderKind, Rejection, SubKind};
use tonic::Status;

use super::{Said, coded};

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

/// Rewords `ORDER_NOT_FOUND` to say what kind of object `order` is. Other statuses are returned unchanged.
#[must_use]
pub fn naming(order: OrderId, status: Status) -> Status {
    if let Some((_, noun)) = NOUNS.iter().find(|(kind, _)| order.product() == Some(*kind))
        && status.code() == tonic::Code::NotFound
        && let Said::Coded { entry, metadata, .. } = Said::read(&status)
        && entry.code == Rejection::OrderNotFound.code()
    {
        return coded(entry, format!("no such {noun}"), metadata.into_iter().collect(), &[]);
    }
    status
}
