//! Converts the shards' parts of a cut to the API's audit response.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{AccountKind, Currency, Cut, Discrepancy, Funding};

use super::answers::timestamp;
use crate::proto::v1;

/// The totals of a cut, and the discrepancies between its parts.
#[must_use]
pub fn audit(cut: u64, parts: &BTreeMap<u16, Cut>) -> v1::AuditResponse {
    audited(cut, parts, &[])
}

/// As [`audit`], with further discrepancies that the caller found.
pub(super) fn audited(
    cut: u64,
    parts: &BTreeMap<u16, Cut>,
    found: &[Discrepancy],
) -> v1::AuditResponse {
    let part = |(shard, part): (&u16, &Cut)| v1::AuditPart {
        shard: (*shard).into(),
        log_index: part.index,
        cut_time: Some(timestamp(part.at)),
    };
    let currencies: BTreeSet<Currency> =
        parts.values().flat_map(|part| part.totals.keys()).map(|(currency, _)| *currency).collect();
    v1::AuditResponse {
        cut,
        parts: parts.iter().map(part).collect(),
        sums: currencies.into_iter().map(|currency| sum(currency, parts)).collect(),
        discrepancies: ledger::compare(parts).iter().chain(found).map(discrepancy).collect(),
    }
}

fn sum(currency: Currency, parts: &BTreeMap<u16, Cut>) -> v1::AuditSum {
    let of = |wanted: fn(AccountKind) -> bool| {
        let totals = parts.values().flat_map(|part| &part.totals);
        let totals = totals.filter(|((of, kind), _)| *of == currency && wanted(*kind));
        minor(totals.map(|(_, total)| *total))
    };
    let under_way = parts.values().flat_map(|part| part.arriving.iter().chain(&part.returning));
    let under_way = under_way.filter(|((_, of), _)| *of == currency).map(|(_, sum)| *sum);
    let overdrawn_minor = of(|kind| kind == AccountKind::Overdrawn);
    let paid_out_minor = of(|kind| kind == AccountKind::IncomePaid);
    let collected_minor =
        minor(parts.values().map(|part| ledger::collected_income(&part.totals, currency)));
    let payable_minor = collected_minor.saturating_sub(paid_out_minor);
    let income = v1::IncomeSum { collected_minor, paid_out_minor, payable_minor };
    v1::AuditSum {
        currency_code: currency.code().to_owned(),
        customers_minor: of(|kind| !kind.is_system()).saturating_sub(overdrawn_minor),
        under_way_minor: minor(under_way),
        suspense_minor: of(|kind| kind == AccountKind::Suspense)
            .saturating_sub(of(|kind| kind == AccountKind::Late)),
        opening_minor: of(|kind| kind == AccountKind::Opening),
        orders_minor: of(|kind| kind.control().is_some()),
        banks_minor: of(|kind| matches!(kind, AccountKind::BankOut(_))).saturating_sub(of(
            |kind| {
                matches!(
                    kind,
                    AccountKind::BankIn(_) | AccountKind::Reserve(_) | AccountKind::FundingReserve
                )
            },
        )),
        reserve_minor: of(|kind| {
            matches!(kind, AccountKind::Reserve(_) | AccountKind::FundingReserve)
        }),
        fees_minor: of(|kind| kind == AccountKind::Fees).saturating_sub(paid_out_minor),
        overdrawn_minor,
        income: (income != v1::IncomeSum::default()).then_some(income),
        credit: credit_sum(currency, parts),
    }
}

fn credit_sum(currency: Currency, parts: &BTreeMap<u16, Cut>) -> Option<v1::CreditSum> {
    let totals = |kind| parts.values().filter_map(move |part| part.totals.get(&(currency, kind)));
    let signs =
        [AccountKind::PrincipalReceivable, AccountKind::CreditClearing, AccountKind::OwnFunds];
    signs.into_iter().flat_map(totals).next()?;
    let of = |kind| minor(totals(kind).copied());
    let due = parts.values().map(|part| Funding::due(&part.totals, currency));
    Some(v1::CreditSum {
        principal_minor: of(AccountKind::PrincipalReceivable),
        interest_minor: of(AccountKind::InterestReceivable),
        fees_minor: of(AccountKind::FeeReceivable),
        interest_income_minor: of(AccountKind::InterestIncome),
        penalty_income_minor: of(AccountKind::PenaltyIncome),
        written_off_minor: of(AccountKind::Expense),
        lender_funding_minor: of(AccountKind::LenderFunding),
        own_funds_minor: of(AccountKind::OwnFunds),
        clearing_minor: of(AccountKind::CreditClearing),
        net_minor: minor(parts.values().map(|part| ledger::credit_net(&part.totals, currency))),
        funding_due_minor: minor(due.flat_map(|due| [due.lender, due.own])),
    })
}

/// Adds up totals for the API. A sum beyond 64 bits is shown as `i64::MAX`.
pub(super) fn minor(sums: impl Iterator<Item = i128>) -> i64 {
    i64::try_from(sums.fold(0_i128, i128::saturating_add)).unwrap_or(i64::MAX)
}

fn discrepancy(found: &Discrepancy) -> v1::AuditDiscrepancy {
    let (shard, peer, currency) = match found {
        Discrepancy::TrialBalance { shard, currency, .. }
        | Discrepancy::Total { shard, currency, .. }
        | Discrepancy::Held { shard, currency, .. } => (*shard, None, *currency),
        Discrepancy::Channel { from, to, currency, .. } => (*from, Some(u32::from(*to)), *currency),
    };
    v1::AuditDiscrepancy {
        shard: shard.into(),
        peer,
        currency_code: currency.code().to_owned(),
        detail: found.to_string(),
    }
}
