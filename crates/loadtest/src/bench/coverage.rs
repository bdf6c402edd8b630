//! Checks that customers' money is covered (I11) by opening balances, the reserve and unsettled
//! amounts at banks.
//!
//! A bank that pays after declining leaves a gap of exactly that amount, and fees add a surplus.
//! Settling a bank's day only moves money between its accounts and the reserve, so it does not
//! change the gap.

use wire::proto::v1;

use super::template::CURRENCY;
use crate::verify::Check;

/// What customers are owed less its cover, in minor units of the run's currency. Negative for a
/// surplus. The part that credit explains is left out: loans that await the day's funding,
/// write-offs and collected income.
pub(super) fn gap(audit: &v1::AuditResponse) -> i64 {
    audit.sums.iter().find(|sum| sum.currency_code == CURRENCY).map_or(0, |sum| {
        let owed = sum.customers_minor.saturating_add(sum.under_way_minor);
        let there = sum.opening_minor.saturating_sub(sum.banks_minor);
        let credit = sum.credit.map_or(0, |credit| credit.net_minor);
        owed.saturating_add(sum.orders_minor).saturating_add(credit).saturating_sub(there)
    })
}

/// Compares the gap with the expected one: the gap before the run, or that caused by the bank's
/// faults and the fees.
pub(super) fn check(audit: &v1::AuditResponse, explained: i64) -> Check {
    let mut check = Check::of("customer funds are covered, except for what banks paid in error");
    check.looked_at(1);
    let found = gap(audit);
    if found != explained {
        check.broken(|| format!("the coverage gap is {found} fen, expected {explained}"));
    }
    check
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of 1,000, 10 are between shards and 90 in orders. The bank has paid 300, and settled 200 of
    /// that.
    fn is_sound(customers_minor: i64, explained: i64) -> bool {
        let sum = v1::AuditSum {
            currency_code: CURRENCY.to_owned(),
            customers_minor,
            under_way_minor: 10,
            orders_minor: 90,
            banks_minor: 300,
            reserve_minor: -200,
            opening_minor: 1_000,
            ..v1::AuditSum::default()
        };
        let audit = v1::AuditResponse { sums: vec![sum], ..v1::AuditResponse::default() };
        check(&audit, explained).violations == 0
    }

    #[test]
    fn the_gap_is_what_the_bank_has_paid_in_error_and_nothing_else() {
        assert!(is_sound(600, 0));
        assert!(is_sound(640, 40), "the bank paid 40 that were refunded");
        assert!(!is_sound(640, 0), "nothing explains it");
        assert!(!is_sound(680, 40), "refunded twice");
        assert!(!is_sound(600, 40), "the refund was taken back");
        assert!(!is_sound(599, 0), "customers are owed too little");
    }
}
