//! Bound and standing authorizations.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, OrderId, Time};

use crate::message::consent::{AuthorizationId, Method, Payee};
use crate::message::household::LinkId;

/// Maximum authorized payments waiting in one wallet: enough for the longest multi-leg transfer.
pub const AUTHORIZED_MAX: usize = ledger::batch::LEGS_MAX;

/// The maximum lifetime of a bound authorization: five minutes.
pub const AUTHORIZED_MS_MAX: u64 = 5 * 60 * 1_000;

/// Maximum standing authorizations per wallet, not counting scheduled repayments.
pub const STANDING_MAX: usize = 16;

/// The maximum lifetime of a standing authorization: 366 days.
pub const STANDING_MS_MAX: u64 = 366 * 24 * 60 * 60 * 1_000;

/// One unused payment of a bound authorization.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Authorized {
    pub id: AuthorizationId,
    pub method: Method,
    pub payee: Payee,
    /// The exact amount, without fees.
    pub amount: Amount,
    /// The expiry time, exclusive.
    pub expires: Time,
}

/// The payments that a standing authorization covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Scope {
    /// Charges that a merchant collects with the payer's code.
    PaymentCode,
    /// Payments to one account.
    Account(AccountId),
    /// Charges that a merchant collects with the payer's code, from this credit line.
    CreditCode(OrderId),
    /// A link's household bills, which the record pays by itself. `payment_max` caps a calendar month.
    Bills(LinkId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StandingTerms {
    /// What it covers. A wallet has at most one for each scope.
    pub scope: Scope,
    /// The largest single payment.
    pub payment_max: Amount,
    /// The total in a business day.
    pub day_max: Amount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Standing {
    pub id: AuthorizationId,
    pub terms: StandingTerms,
    /// The expiry time, exclusive.
    pub expires: Time,
}
