//! Purchases on credit. All callers buy for the same two borrowers until their limits are used up,
//! and then for the next two, so some line is always close to its limit.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;

use super::limits::{Payers, customers_for};
use super::{Kind, Workload};
use crate::history::Call;

/// Below the daily limit of static QR codes, so that only the credit limit rejects purchases.
const LIMIT: i64 = 40_000;
/// About 25 purchases fill a line.
const PURCHASE_MAX: i64 = 3_200;
/// Enough for most purchases to cross shards.
const SHOPS: u64 = 4;

/// The borrowers `b…` of a run with this many calls, and their limits.
pub(crate) fn limits(workloads: &[Workload], calls: u64) -> BTreeMap<String, i64> {
    (0..customers_for(Kind::Buy, workloads, calls)).map(|n| (format!("b{n:03}"), LIMIT)).collect()
}

/// The wallets of these borrowers and of their shops.
pub(crate) fn wallets(limits: &BTreeMap<String, i64>) -> Vec<String> {
    let shops = if limits.is_empty() { 0 } else { SHOPS };
    limits.keys().cloned().chain((0..shops).map(shop)).collect()
}

pub(super) fn buy(id: String, borrowers: &Payers, rng: &mut StdRng) -> Call {
    let (borrower, shop) = (borrowers.racing(rng), shop(rng.random_range(0..SHOPS)));
    Call::Buy { id, borrower, shop, amount: rng.random_range(1..=PURCHASE_MAX) }
}

fn shop(n: u64) -> String {
    format!("u{n}")
}
