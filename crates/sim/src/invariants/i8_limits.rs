//! I8: a customer's limit counters equal the customer's payments, less those that were returned,
//! and stay within the limits.

use ledger::{AccountId, TenantId};
use products::BusinessDate;
use products::customer::{Body, Count};
use wire::convert::customer_of;

use super::View;

/// Each counter and its limit for a customer of the first level and class, in minor units. A run
/// stays within one day.
const LIMITS: &[(Count, u64)] = &[
    (Count::Ever, 100_000),
    (Count::Out, u64::MAX),
    (Count::Moved, 1_000_000),
    (Count::ByCard, u64::MAX),
    (Count::StaticCodes, 50_000),
    (Count::Codes, 100_000),
];

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let mut broken = Vec::new();
    for account in view.accounts {
        for (count, most) in LIMITS {
            let expected = effects.used(*account, *count);
            if expected > *most {
                broken.push(format!("I8: {account:?} has paid {expected} of {most} as {count:?}"));
            }
            broken.extend(compare(view, *account, *count, expected));
        }
    }
    broken
}

fn compare(view: &View<'_>, account: AccountId, count: Count, expected: u64) -> Vec<String> {
    let customer = customer_of(TenantId(0), account);
    let replicas = view.cluster.replicas(view.cluster.plan.shards.shard(account.slot()));
    let differs = replicas.into_iter().filter_map(|(node, replica)| {
        let counted = replica.with_ledger(|ledger| {
            let body = Body::of(ledger.order(&customer)?);
            Some(body.counters.used(count, BusinessDate::at(ledger.now())).sum())
        })?;
        (counted != expected).then(|| {
            format!("I8: {account:?} on node {node} has {counted} as {count:?}, not {expected}")
        })
    });
    differs.collect()
}
