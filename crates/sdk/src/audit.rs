//! Audits of a consistent snapshot of all shards.

use ledger::Currency;
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;

/// The result of an audit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Audit {
    /// The snapshot's sequence number.
    pub cut: u64,
    /// The number of shards audited.
    pub shards: usize,
    /// Totals by currency.
    pub sums: Vec<AuditSum>,
    /// Descriptions of the discrepancies found. Empty in a healthy cluster.
    pub discrepancies: Vec<String>,
}

/// Totals for one currency across all shards, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditSum {
    /// The currency.
    pub currency: Currency,
    /// Customer balances.
    pub customers: i64,
    /// Money in transit between shards.
    pub under_way: i64,
    /// The suspense balance.
    pub suspense: i64,
    /// Money in envelopes, offers, repayments and charges, plus unclaimed funds.
    pub orders: i64,
    /// Bank payouts less bank collections, whether settled or not.
    pub banks: i64,
    /// Bank settlements into the reserve, less settlements out of it. This plus `banks` is still owed to banks.
    pub reserve: i64,
    /// Fee income.
    pub fees: i64,
    /// The sum of the opening balances.
    pub opening: i64,
}

impl AuditSum {
    /// The shortfall: what customers are owed, less the reserve, opening balances and unsettled bank funds. It is 0
    /// unless the day's loans, or banks' unfunded payouts, exceed income. Loans are funded when the day ends.
    #[must_use]
    pub fn uncovered(&self) -> i64 {
        let owed = self.customers.saturating_add(self.under_way).saturating_add(self.orders);
        owed.saturating_sub(self.opening.saturating_sub(self.banks)).max(0)
    }
}

impl Client {
    /// Audits the cluster without pausing payments. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails. An imbalance is not an error; see [`Audit::discrepancies`].
    pub async fn audit(&self) -> Result<Audit, Error> {
        Audit::read(&self.audit_books().await?).ok_or(Error::Unreadable("audit"))
    }

    /// As [`Self::audit`], but returns the API's whole response, which includes the books of consumer credit.
    ///
    /// # Errors
    /// As [`Self::audit`].
    pub async fn audit_books(&self) -> Result<v1::AuditResponse, Error> {
        self.read_at_length(Call::of(&v1::AuditRequest {}), |request| self.unary(request)).await
    }
}

impl Audit {
    /// Converts the API's response. `None` if it is malformed.
    #[must_use]
    pub fn read(answer: &v1::AuditResponse) -> Option<Self> {
        let sum = |sum: &v1::AuditSum| {
            Some(AuditSum {
                currency: Currency::from_code(&sum.currency_code).ok()?,
                customers: sum.customers_minor,
                under_way: sum.under_way_minor,
                suspense: sum.suspense_minor,
                orders: sum.orders_minor,
                banks: sum.banks_minor,
                reserve: sum.reserve_minor,
                fees: sum.fees_minor,
                opening: sum.opening_minor,
            })
        };
        Some(Self {
            cut: answer.cut,
            shards: answer.parts.len(),
            sums: answer.sums.iter().map(sum).collect::<Option<_>>()?,
            discrepancies: answer.discrepancies.iter().map(|found| found.detail.clone()).collect(),
        })
    }
}
