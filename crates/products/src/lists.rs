//! The lists that orders appear in, and their states. The numbers are stored, and never reused.

use ledger::ServiceOrderState;
use ledger::lists::{ListKind, ListState};

/// Charges, by merchant and payer.
pub const CHARGES: ListKind = ListKind(16);
/// Refunds, by merchant and payer.
pub const REFUNDS: ListKind = ListKind(17);
/// Red envelopes, by sender.
pub const ENVELOPES: ListKind = ListKind(18);

pub const CHARGE_UNPAID: ListState = ListState::Live(1);
/// A charge that ended without a payment.
pub const CHARGE_CLOSED: ListState = ListState::Final(2);
/// A charge that is paid but not settled.
pub const CHARGE_PAID: ListState = ListState::Live(3);
pub const CHARGE_SETTLED: ListState = ListState::Final(4);

/// Every refund: a rejected one leaves no record.
pub const REFUND_MADE: ListState = ListState::Final(1);

pub const ENVELOPE_UNPAID: ListState = ListState::Live(1);
pub const ENVELOPE_OPEN: ListState = ListState::Live(2);
pub const ENVELOPE_EMPTY: ListState = ListState::Final(3);
/// An envelope that was not paid or not emptied in time.
pub const ENVELOPE_EXPIRED: ListState = ListState::Final(4);

/// Service orders, by merchant and customer.
pub const SERVICE_ORDERS: ListKind = ListKind(140);
/// Authorizations of services, by customer and merchant.
pub const SERVICE_AUTHORIZATIONS: ListKind = ListKind(141);
/// Every authorization, granted or not.
pub const SERVICE_AUTHORIZATION_MADE: ListState = ListState::Final(1);

#[must_use]
pub const fn service_order_state(state: ServiceOrderState) -> ListState {
    match state {
        ServiceOrderState::Created => ListState::Live(1),
        ServiceOrderState::Confirmed => ListState::Live(2),
        ServiceOrderState::Completed => ListState::Live(3),
        ServiceOrderState::Done => ListState::Final(4),
        ServiceOrderState::Revoked => ListState::Final(5),
        ServiceOrderState::Expired => ListState::Final(6),
    }
}
