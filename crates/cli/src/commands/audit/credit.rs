//! Consumer credit in the output of `paycore audit`.

use ledger::Currency;
use serde::Serialize;
use wire::proto::v1::CreditSum;

use crate::commands::views::Amount;

#[derive(Debug, Serialize)]
pub(super) struct CreditBooks {
    principal: Amount,
    interest: Amount,
    fees: Amount,
    clearing: Amount,
    interest_income: Amount,
    penalty_income: Amount,
    written_off: Amount,
    lender_funding: Amount,
    own_funds: Amount,
    funding_due: Amount,
    net: Amount,
}

impl CreditBooks {
    pub(super) fn new(sum: &CreditSum, currency: Currency) -> Self {
        let amount = |minor| Amount::new(minor, currency);
        Self {
            principal: amount(sum.principal_minor),
            interest: amount(sum.interest_minor),
            fees: amount(sum.fees_minor),
            clearing: amount(sum.clearing_minor),
            interest_income: amount(sum.interest_income_minor),
            penalty_income: amount(sum.penalty_income_minor),
            written_off: amount(sum.written_off_minor),
            lender_funding: amount(sum.lender_funding_minor),
            own_funds: amount(sum.own_funds_minor),
            funding_due: amount(sum.funding_due_minor),
            net: amount(sum.net_minor),
        }
    }

    pub(super) fn text(&self) -> String {
        let Self { principal, interest, fees, clearing, .. } = self;
        let Self { interest_income, penalty_income, written_off, .. } = self;
        let Self { lender_funding, own_funds, funding_due, .. } = self;
        format!(
            "\n  receivable: principal {principal} · interest {interest} · fees {fees} · in clearing {clearing}\
             \n  income: interest {interest_income} · penalties {penalty_income} · written off {written_off}\
             \n  funding: lender {lender_funding} · own funds {own_funds} · due at day end {funding_due}"
        )
    }
}
