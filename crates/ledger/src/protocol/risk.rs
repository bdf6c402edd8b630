//! The directory's records about risk: a tenant's published rules, and its reports of fraud.

use bincode::{Decode, Encode};

use crate::hash;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, OrderId, Time, TransferId};

/// The most parts of a rule file. Each must fit into a log record.
pub const RULE_PARTS_MAX: u8 = 48;

/// How long a report stays on its list: 30 days. Older fraud says little about a payee's next payment.
pub const REPORT_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

/// Says which parts make up a tenant's rule file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct RuleFile {
    /// The hash of the whole text.
    pub digest: u128,
    pub parts: u8,
    /// Which of the tenant's two sets of parts has the text. The meta group chooses it.
    pub set: bool,
}

impl RuleFile {
    #[must_use]
    pub fn new(text: &str, parts: u8) -> Self {
        Self { digest: hash::name(text.as_bytes()), parts, set: false }
    }
}

/// Who has reported a payment. Each has a list of its own, so that customers cannot push the tenant's reports out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Reporter {
    /// Rules see these reports.
    Tenant,
    /// These wait for the tenant.
    Customer,
}

/// A payment that was reported as fraud.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct FraudReport {
    pub transfer: TransferId,
    pub payer: AccountId,
    /// An account. For a charge it is the merchant.
    pub payee: AccountId,
    pub amount: Amount,
    pub currency: Currency,
    pub paid_at: Time,
    /// The meta group sets it.
    pub reported_at: Time,
}

impl FraudReport {
    #[must_use]
    pub fn is_live(&self, now: Time) -> bool {
        now < self.reported_at.plus_ms(REPORT_MS)
    }

    #[must_use]
    pub fn is_of_same_payment(&self, other: &Self) -> bool {
        (self.transfer, self.payer, self.payee) == (other.transfer, other.payer, other.payee)
    }
}

/// What a gateway has read of an order whose payee is on the tenant's list. The payer's shard sees only the order's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ReportedPayee {
    pub order: OrderId,
    pub payee: AccountId,
    pub amount: Amount,
}
