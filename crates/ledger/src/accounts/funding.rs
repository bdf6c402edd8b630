//! The funding of consumer credit, which keeps customers' money fully covered by the reserve (I11).
//!
//! A loan credits a customer with money that was never deposited. So when a business day has ended,
//! the shard posts the day's net change in one journal for each currency:
//!
//! ```text
//! Dr funding reserve, Cr lender funding   until that equals the principal
//! Dr funding reserve, Cr own funds        until those equal the write-offs that collected, undistributed income does not cover
//! ```
//!
//! After repayments and recoveries, the legs run the other way. Between two such journals, credit
//! leaves at most [`Funding::due`] uncovered.

use std::collections::BTreeSet;

use crate::history::journal::{Journal, PostedLeg};
use crate::ledger::{Ledger, Totals};
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{AMOUNT_MAX, Amount, Currency};
use crate::model::posting::JournalKind;
use crate::protocol::batch::LEGS_MAX;

/// The position of an entry's first funding journal, far beyond those of requests and timers.
const FIRST_POSITION: u16 = 1 << 14;

/// What must be paid into a shard's reserve, in minor units. A negative amount is paid back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Funding {
    /// By the lender.
    pub lender: i128,
    /// From the operator's own funds.
    pub own: i128,
}

impl Funding {
    /// The funding that is due if a day ends with these totals.
    #[must_use]
    pub fn due(totals: &Totals, currency: Currency) -> Self {
        let net = |kinds: &[AccountKind]| net_debit(totals, currency, kinds);
        let distributed = net(&[AccountKind::DistributedIncome]);
        let loss = distributed.saturating_sub(collected_income(totals, currency)).max(0);
        Self { lender: net(&LENT), own: loss.saturating_add(net(&[AccountKind::OwnFunds])) }
    }
}

/// The principal, booked or in flight, and its funding.
const LENT: [AccountKind; 3] =
    [AccountKind::PrincipalReceivable, AccountKind::CreditClearing, AccountKind::LenderFunding];

/// Write-offs and income. Income that is still receivable covers nothing.
const RESULT: [AccountKind; 5] = [
    AccountKind::Expense,
    AccountKind::InterestIncome,
    AccountKind::PenaltyIncome,
    AccountKind::InterestReceivable,
    AccountKind::FeeReceivable,
];

/// All income from fees and interest, less what is still receivable or was written off. Payouts do not change it.
#[must_use]
pub fn collected_income(totals: &Totals, currency: Currency) -> i128 {
    let nets = [&RESULT[..], &[AccountKind::Fees]].map(|kinds| net_debit(totals, currency, kinds));
    nets.into_iter().fold(0, i128::saturating_sub)
}

/// Consumer credit's share of the trial balance: funding and income, less receivables and
/// write-offs.
#[must_use]
pub fn credit_net(totals: &Totals, currency: Currency) -> i128 {
    let nets = [&RESULT[..], &LENT, &[AccountKind::OwnFunds]]
        .map(|kinds| net_debit(totals, currency, kinds));
    nets.into_iter().fold(0, i128::saturating_sub)
}

/// Debit balances less credit balances.
fn net_debit(totals: &Totals, currency: Currency, kinds: &[AccountKind]) -> i128 {
    kinds.iter().fold(0, |net, &kind| {
        let total = totals.get(&(currency, kind)).copied().unwrap_or_default();
        match kind.side() {
            Side::Debit => net.saturating_add(total),
            Side::Credit => net.saturating_sub(total),
        }
    })
}

impl Ledger {
    /// The funding due for the business day that has just ended, if any.
    pub(crate) fn funding_due(&self) -> Vec<(Currency, Funding)> {
        if !self.is_new_day(self.now) {
            return Vec::new();
        }
        let is_funded = |kind| LENT.contains(kind) || *kind == AccountKind::DistributedIncome;
        let lent = self.totals.keys().filter(|(_, kind)| is_funded(kind));
        let currencies: BTreeSet<Currency> = lent.map(|(currency, _)| *currency).collect();
        currencies.into_iter().map(|it| (it, Funding::due(&self.totals, it))).collect()
    }

    /// Writes the last journals of an entry.
    pub(crate) fn post_funding(&mut self, due: &[(Currency, Funding)]) {
        for (&(currency, funding), position) in due.iter().zip(FIRST_POSITION..) {
            if let Some(legs) = self.funding_legs(currency, funding).filter(|it| !it.is_empty()) {
                self.write(position, &Journal::new(JournalKind::Order, &legs));
            }
        }
    }

    /// An amount that does not fit into one journal is due again the next day.
    fn funding_legs(&self, currency: Currency, funding: Funding) -> Option<Vec<PostedLeg>> {
        let mut reserve = self.system_account(AccountKind::FundingReserve, currency);
        let mut legs = Vec::new();
        for (kind, due) in
            [(AccountKind::LenderFunding, funding.lender), (AccountKind::OwnFunds, funding.own)]
        {
            let mut source = self.system_account(kind, currency);
            let (debit, credit) =
                if due > 0 { (&mut reserve, &mut source) } else { (&mut source, &mut reserve) };
            let mut left = u64::try_from(due.unsigned_abs()).unwrap_or(u64::MAX);
            while left > 0 && legs.len() < LEGS_MAX {
                let amount = Amount::from_minor(left.min(AMOUNT_MAX)).ok()?;
                *debit = debit.moved(Side::Debit, amount).ok()?;
                *credit = credit.moved(Side::Credit, amount).ok()?;
                legs.push(PostedLeg::new(*debit, *credit, amount));
                left = left.saturating_sub(amount.minor());
            }
        }
        Some(legs)
    }
}
