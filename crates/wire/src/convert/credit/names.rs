//! The names of lines, and of their plans and activities.

use std::fmt;

use ledger::directory::is_name;
use ledger::{AccountId, OrderId, TenantId};
use products::credit::order::{ActivityId, line_id};
use products::tables::{CASH_LOAN, PAY_LATER};

use crate::convert::{Refusal, TenantContext, account_name, invalid, named_account};

const LINES: &str = "/credit-lines/";
const BILLS: &str = "/bills/";
const PLANS: &str = "/plans/";
const ACTIVITIES: &str = "/activities/";

/// A credit line. It is displayed as its name, `accounts/acc_…/credit-lines/PRODUCT`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LineId {
    /// The borrower's wallet.
    pub account: AccountId,
    pub product: String,
}

impl LineId {
    pub fn new(account: AccountId, product: impl Into<String>) -> Self {
        Self { account, product: product.into() }
    }

    pub fn pay_later(account: AccountId) -> Self {
        Self::new(account, PAY_LATER)
    }

    pub fn cash_loan(account: AccountId) -> Self {
        Self::new(account, CASH_LOAN)
    }

    pub fn order(&self, tenant: TenantId) -> OrderId {
        line_id(tenant, self.account, &self.product)
    }

    pub fn plan_name(&self, number: u32) -> String {
        format!("{self}{PLANS}{number}")
    }

    pub fn bill_name(&self, number: u32) -> String {
        format!("{self}{BILLS}{number}")
    }

    /// `id` is the id of the transfer that began the activity, or `autopay-BILL`.
    pub fn activity_name(&self, id: impl fmt::Display) -> String {
        format!("{self}{ACTIVITIES}{id}")
    }

    pub fn read(name: &str, context: TenantContext<'_>) -> Result<Self, Refusal> {
        let parts = name.split_once(LINES).filter(|(_, product)| is_name(product));
        let (account, product) = parts.ok_or_else(|| malformed(name, ""))?;
        Ok(Self::new(named_account("name", account, context)?, product))
    }

    pub fn read_plan(name: &str, context: TenantContext<'_>) -> Result<(Self, u32), Refusal> {
        let parts = name.rsplit_once(PLANS).and_then(|(line, it)| Some((line, it.parse().ok()?)));
        let (line, number) = parts.ok_or_else(|| malformed(name, "/plans/NUMBER"))?;
        Ok((Self::read(line, context)?, number))
    }

    pub fn read_bill(name: &str, context: TenantContext<'_>) -> Result<(Self, u32), Refusal> {
        let parts = name.rsplit_once(BILLS).and_then(|(line, it)| Some((line, it.parse().ok()?)));
        let (line, number) = parts.ok_or_else(|| malformed(name, "/bills/NUMBER"))?;
        Ok((Self::read(line, context)?, number))
    }

    pub fn read_activity(
        name: &str,
        context: TenantContext<'_>,
    ) -> Result<(Self, ActivityId), Refusal> {
        let parts = name.rsplit_once(ACTIVITIES);
        let parts = parts.and_then(|(line, id)| Some((line, ActivityId::read(id)?)));
        let (line, id) = parts.ok_or_else(|| malformed(name, "/activities/tr_…"))?;
        Ok((Self::read(line, context)?, id))
    }

    /// Extracts the line from the name of a line, a plan or an activity.
    pub fn within(name: &str, context: TenantContext<'_>) -> Result<Self, Refusal> {
        let plan = || Self::read_plan(name, context).map(|(line, _)| line);
        let activity = || Self::read_activity(name, context).map(|(line, _)| line);
        plan().or_else(|_| activity()).or_else(|_| Self::read(name, context))
    }
}

impl fmt::Display for LineId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{LINES}{}", account_name(self.account), self.product)
    }
}

pub(super) fn malformed(name: &str, child: &str) -> Refusal {
    let expected = format!("accounts/acc_…{LINES}PRODUCT{child}");
    Refusal::field("name", invalid::text(name, "is malformed", expected))
}
