//! The terms and actions of a service order.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, OrderId, Rejection, Time};

use crate::message::service_order::{Source, decode, encode};
use crate::model::ids::is_service_order;
use crate::model::rate::Rate;
use crate::model::trade_no::is_trade_no;

/// Maximum items of an order, as in WeChat Pay.
pub const ITEMS_MAX: usize = 100;
/// Maximum discounts of an order, as in WeChat Pay.
pub const DISCOUNTS_MAX: usize = 30;
/// Maximum encoded size of an order's lines. With the other fields, they fit in a request of 4 KiB.
pub const LINES_BYTES_MAX: usize = 3_500;
/// Fits 20 Chinese characters.
pub const NAME_BYTES_MAX: usize = 64;
/// Fits 40 Chinese characters.
pub const DESCRIPTION_BYTES_MAX: usize = 128;
/// Fits 50 Chinese characters.
pub const REASON_BYTES_MAX: usize = 160;

/// The discount that sums up the returns of a pay-later order.
const RETURNS: &str = "Returned goods";

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// The service's record.
    pub service: OrderId,
    /// The service's merchant.
    pub merchant: AccountId,
    pub out_order_no: String,
    /// The deposit or the estimated cost.
    pub risk_fund: Amount,
    pub kind: RiskFundKind,
    pub description: String,
    /// The expected lines. Completion replaces them.
    pub lines: Lines,
    /// A customer who has authorized the service, and need not confirm.
    pub customer: Option<AccountId>,
    /// Whether collection waits for returns. Such an order has no deposit.
    pub is_pay_later: bool,
    /// The fee rate of its charge, unless a table sets another.
    pub fee: Rate,
}

/// What a risk fund 风险金 stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum RiskFundKind {
    /// A deposit 押金.
    Deposit,
    /// An advance payment 预付款.
    Advance,
    /// A cash guarantee 保证金.
    CashDeposit,
    /// The estimated cost 预估订单费用. It is never paid ahead.
    EstimatedCost,
}

/// An item or a discount.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Item {
    pub name: String,
    /// The amount of the whole line, in minor units.
    pub minor: u64,
    pub description: String,
    /// The quantity, or 0.
    pub count: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Lines {
    pub items: Vec<Item>,
    pub discounts: Vec<Item>,
}

/// An action on a service order. Totals are in minor units.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// This customer confirms it.
    Confirm(AccountId),
    /// Cancels it, with a reason that may be empty.
    Cancel(String),
    /// Sets its total.
    Complete {
        lines: Lines,
        /// The items less the discounts.
        total: u64,
    },
    /// Lowers its total.
    Modify {
        lines: Lines,
        /// The items less the discounts.
        total: u64,
        /// The reason, or empty.
        reason: String,
    },
    /// Returns goods of this value, or all of them.
    Return(Option<Amount>),
    /// Marks it as paid elsewhere.
    Sync,
    /// The merchant starts an extra attempt.
    Collect,
    /// The customer pays from this source.
    Pay(Source),
    /// As [`Self::Sync`], with the time of the payment.
    SyncPaidAt(Time),
    /// The customer asks to return goods of this value, or all of them.
    RequestReturn(Option<Amount>),
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// Whether the risk fund is waived or paid, and caps the total.
    #[must_use]
    pub fn has_deposit(&self) -> bool {
        self.kind != RiskFundKind::EstimatedCost
    }

    pub(super) fn read(bytes: &[u8]) -> Result<Self, Rejection> {
        let terms: Self = decode(bytes)?;
        let is_valid = is_trade_no(&terms.out_order_no)
            && terms.description.len() <= DESCRIPTION_BYTES_MAX
            && terms.lines.is_valid()
            && !(terms.is_pay_later && terms.has_deposit());
        if is_valid { Ok(terms) } else { Err(Rejection::InvalidCommand) }
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    pub fn read(bytes: &[u8]) -> Result<Self, Rejection> {
        let action = decode(bytes)?;
        let is_valid = match &action {
            Self::Cancel(reason) => reason.len() <= REASON_BYTES_MAX,
            Self::Complete { lines, .. } => lines.is_valid(),
            Self::Modify { lines, reason, .. } => {
                lines.is_valid() && reason.len() <= REASON_BYTES_MAX
            }
            Self::Confirm(_)
            | Self::Return(_)
            | Self::Sync
            | Self::SyncPaidAt(_)
            | Self::RequestReturn(_)
            | Self::Collect
            | Self::Pay(_) => true,
        };
        if is_valid { Ok(action) } else { Err(Rejection::InvalidCommand) }
    }
}

/// The customer in an encoded action, if that confirms a service order.
#[must_use]
pub fn confirming_customer(order: OrderId, action: &[u8]) -> Option<AccountId> {
    let action = is_service_order(order).then(|| Action::read(action))?;
    if let Ok(Action::Confirm(customer)) = action { Some(customer) } else { None }
}

impl Item {
    #[must_use]
    pub fn new(name: &str, minor: u64) -> Self {
        Self { name: name.to_owned(), minor, ..Self::default() }
    }

    fn is_valid(&self) -> bool {
        (1..=NAME_BYTES_MAX).contains(&self.name.len())
            && self.description.len() <= DESCRIPTION_BYTES_MAX
            && (self.minor == 0 || Amount::from_minor(self.minor).is_ok())
    }
}

impl Lines {
    /// The encoded size, which [`LINES_BYTES_MAX`] bounds.
    #[must_use]
    pub fn bytes(&self) -> usize {
        encode(self).len()
    }

    fn is_valid(&self) -> bool {
        self.items.len() <= ITEMS_MAX
            && self.discounts.len() <= DISCOUNTS_MAX
            && self.items.iter().chain(&self.discounts).all(Item::is_valid)
            && self.bytes() <= LINES_BYTES_MAX
    }

    pub(super) fn check_total(&self, total: u64) -> Result<(), Rejection> {
        let sum = |lines: &[Item]| lines.iter().map(|line| line.minor).fold(0, u64::saturating_add);
        let (items, discounts) = (sum(&self.items), sum(&self.discounts));
        if items.checked_sub(discounts) == Some(total) {
            return Ok(());
        }
        Err(Rejection::TotalMismatch { items, discounts })
    }

    /// All returns share one discount, so the list stays bounded.
    pub(super) fn add_return(&mut self, minor: u64) {
        match self.discounts.iter_mut().find(|discount| discount.name == RETURNS) {
            Some(returns) => returns.minor = returns.minor.saturating_add(minor),
            None => self.discounts.push(Item::new(RETURNS, minor)),
        }
    }
}
