//! Checks the ledger's books with the live audit, and reports where the money is.

use std::cell::RefCell;
use std::time::Duration;

use serde::Serialize;
use wire::proto::v1;

use super::coverage;
use super::statements::Reader;
use super::watch::Seen;
use crate::verify::{Check, Verdict};

/// The pause between audits during a run. It is long enough that they add no noticeable load.
const AUDIT_AFTER: Duration = Duration::from_secs(2);

/// Where one currency's money is across the cluster, in minor units. The other amounts add up to
/// `opening`.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Conserved {
    currency: String,
    customers: i64,
    under_way: i64,
    orders: i64,
    suspense: i64,
    banks: i64,
    fees: i64,
    credit: i64,
    opening: i64,
}

impl Conserved {
    fn of(sum: v1::AuditSum) -> Self {
        Self {
            currency: sum.currency_code,
            customers: sum.customers_minor,
            under_way: sum.under_way_minor,
            orders: sum.orders_minor,
            suspense: sum.suspense_minor,
            banks: sum.banks_minor,
            fees: sum.fees_minor,
            credit: sum.credit.map_or(0, |credit| credit.net_minor),
            opening: sum.opening_minor,
        }
    }
}

/// Audits repeatedly during the load, until it is dropped. Does nothing without a reader.
pub(super) async fn watch(reader: Option<Reader>, seen: &RefCell<Seen>) {
    let Some(reader) = reader else { return std::future::pending().await };
    loop {
        // A failed audit is ignored here. Only the final audit must succeed.
        if let Ok(found) = reader.audit().await {
            seen.borrow_mut().audited(&found);
        }
        tokio::time::sleep(AUDIT_AFTER).await;
    }
}

/// Runs the final audit, and adds its findings to the verdict. Returns where the money is, or
/// nothing if the audit failed. `gap` is the expected coverage gap, if it is known.
pub(super) async fn audit(
    reader: &Reader,
    gap: Option<i64>,
    verdict: &mut Verdict,
) -> Vec<Conserved> {
    let mut audited = Check::of("the live audit completed");
    audited.looked_at(1);
    let mut sums = Check::of("the live audit finds the books of all shards balanced");
    let mut conserved = Vec::new();
    match reader.audit().await {
        Ok(found) => {
            if let Some(gap) = gap {
                verdict.add(coverage::check(&found, gap), |verdict| &mut verdict.broken_books);
            }
            sums.looked_at(u64::try_from(found.parts.len()).unwrap_or(u64::MAX));
            for discrepancy in found.discrepancies {
                sums.broken(|| discrepancy.detail);
            }
            verdict.add(sums, |verdict| &mut verdict.broken_books);
            conserved.extend(found.sums.into_iter().map(Conserved::of));
        }
        Err(why) => audited.broken(|| format!("{why:#}")),
    }
    verdict.add(audited, |verdict| &mut verdict.undecided);
    conserved
}
