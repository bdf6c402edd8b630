//! The ledger's own books, by the live audit: whether they add up, and where the money is.

use std::cell::RefCell;
use std::time::Duration;

use serde::Serialize;
use wire::proto::v1;

use super::coverage;
use super::statements::Reader;
use super::watch::Seen;
use crate::verify::{Check, Verdict};

/// How long after one audit the next is made while a run goes on: seldom enough to be no part of its load.
const AUDIT_AFTER: Duration = Duration::from_secs(2);

/// Where the money of one currency is in the whole cluster, in minor units. All but the opening make the opening.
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

/// Has the books compared again and again while money moves, if there is somebody to ask, until dropped.
pub(super) async fn watch(reader: Option<Reader>, seen: &RefCell<Seen>) {
    let Some(reader) = reader else { return std::future::pending().await };
    loop {
        // One that cannot be made says nothing of the books; the one at the end has to be made.
        if let Ok(found) = reader.audit().await {
            seen.borrow_mut().audited(&found);
        }
        tokio::time::sleep(AUDIT_AFTER).await;
    }
}

/// Has the books compared, and adds to the verdict what is wrong with them. Says where the money is, if it could be asked.
/// `gap` is how much of what customers are owed must be without cover, where that is known.
pub(super) async fn audit(
    reader: &Reader,
    gap: Option<i64>,
    verdict: &mut Verdict,
) -> Vec<Conserved> {
    let mut audited = Check::of("the live audit could be made");
    audited.looked_at(1);
    let mut sums = Check::of("by the live audit, the books of all shards add up");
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
