//! Generates payments under limits. All callers pay from the same few customers until those reach
//! their limits, and then from the next.
//!
//! A daily limit can be reached only once, so a run has enough customers to keep one near a limit
//! at all times.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use rand::rngs::StdRng;

use super::{Kind as Any, OPENING, Workload};
use crate::history::{Call, End, LIMIT_EXCEEDED, Limits};

/// The customers' own daily limits, alternating: one below and one above the limit for static QR
/// codes.
const OWN_DAY_MAX: [i64; 2] = [45_000, 80_000];
/// The built-in limits: per day for static QR codes, and for the lifetime of a class 1 account.
const STATIC_CODE_DAY_MAX: i64 = 50_000;
const EVER_MAX: i64 = 100_000;
/// More than any limit allows.
const TOO_MUCH: i64 = 200_000;
/// A customer's opening balance. It is large enough that only limits reject payments.
const PAYERS_OPENING: i64 = 1_000_000;
/// The number of shops, `s…`.
const SHOPS: u64 = 4;
const PAYMENT_MAX: i64 = 4_000;
/// Customers who pay at the same time.
const RACING: usize = 2;
/// The rejections after which the next customer takes over.
const REFUSALS_MAX: u32 = 12;
/// The payments budgeted per customer. It is below the average of a turn, so that some customers
/// are left at the end.
const PAYMENTS_EACH: u64 = 32;
/// Maximum customers, limited because every `read-all` includes them.
const PAYERS_MAX: u64 = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Spend,
    Read,
}

/// The queue of customers, each with the rejections in its current turn.
#[derive(Default)]
pub(super) struct Payers(VecDeque<(String, u32)>);

impl Payers {
    /// Queues these customers in name order.
    pub(super) fn of<T>(limits: &BTreeMap<String, T>) -> Self {
        Self(limits.keys().map(|name| (name.clone(), 0)).collect())
    }

    /// One of the customers whose turn it is.
    pub(super) fn racing(&self, rng: &mut StdRng) -> String {
        self.0.get(rng.random_range(0..RACING)).map_or_else(|| payer(0), |(name, _)| name.clone())
    }

    /// The next call. `id` is the name of a new key.
    pub(super) fn next(&self, kind: Kind, id: String, rng: &mut StdRng) -> Call {
        let from = self.racing(rng);
        match kind {
            Kind::Read => Call::ReadCustomer { account: from },
            Kind::Spend => {
                let to = shop(rng.random_range(0..SHOPS));
                let amount = rng.random_range(1..=PAYMENT_MAX);
                Call::Spend { id, from, to, amount, is_scanned: rng.random_ratio(3, 4) }
            }
        }
    }

    pub(super) fn learn(&mut self, call: &Call, end: &End) {
        let (Call::Spend { from, .. } | Call::Buy { borrower: from, .. }, End::Fail(_, code)) =
            (call, end)
        else {
            return;
        };
        let place = self.0.iter().take(RACING).position(|(name, _)| name == from);
        let Some(place) = place.filter(|_| code.ends_with(LIMIT_EXCEEDED)) else { return };
        let Some((name, refusals)) = self.0.remove(place) else { return };
        match refusals.saturating_add(1) {
            REFUSALS_MAX => self.0.push_back((name, 0)),
            refusals => self.0.insert(place, (name, refusals)),
        }
    }
}

/// The customers `l…` of a run with this many calls, and their limits. Empty without the limits
/// workload.
pub(crate) fn payers(workloads: &[Workload], calls: u64) -> BTreeMap<String, Limits> {
    let count = customers_for(Any::Limit(Kind::Spend), workloads, calls);
    let limited = |(n, own_day): (u64, i64)| {
        (payer(n), Limits { own_day, static_code_day: STATIC_CODE_DAY_MAX, ever: EVER_MAX })
    };
    (0..count).zip(OWN_DAY_MAX.into_iter().cycle()).map(limited).collect()
}

/// How many customers one kind of payment uses up in this many calls. Zero if no workload has it.
pub(super) fn customers_for(payment: Any, workloads: &[Workload], calls: u64) -> u64 {
    let (mut all, mut spends) = (0_u64, 0_u64);
    for (kind, weight) in workloads.iter().flat_map(|workload| workload.mix()) {
        all = all.saturating_add(u64::from(*weight));
        if *kind == payment {
            spends = spends.saturating_add(u64::from(*weight));
        }
    }
    let payments = calls.saturating_mul(spends).checked_div(all).unwrap_or(0);
    if spends == 0 { 0 } else { payments.div_ceil(PAYMENTS_EACH).clamp(2, PAYERS_MAX) }
}

/// The wallets of these customers and of their shops, with their opening balances.
pub(crate) fn wallets(limits: &BTreeMap<String, Limits>) -> BTreeMap<String, i64> {
    let shops = if limits.is_empty() { 0 } else { SHOPS };
    let shops = (0..shops).map(|n| (shop(n), OPENING));
    limits.keys().map(|name| (name.clone(), PAYERS_OPENING)).chain(shops).collect()
}

/// The calls that reveal a customer's counters. Daily counters cannot be read, but an oversized
/// payment's rejection reports the remaining allowance.
pub(crate) fn last_calls(account: &str) -> [Call; 3] {
    let too_much = |way: &str, is_scanned: bool| Call::Spend {
        id: format!("{account}-{way}"),
        from: account.to_owned(),
        to: shop(0),
        amount: TOO_MUCH,
        is_scanned,
    };
    let read = Call::ReadCustomer { account: account.to_owned() };
    [too_much("named", false), too_much("scanned", true), read]
}

fn payer(n: u64) -> String {
    format!("l{n:03}")
}

fn shop(n: u64) -> String {
    format!("s{n}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::NoEffect;

    #[test]
    fn a_longer_run_has_more_customers_and_other_workloads_have_none() {
        let count = |calls| payers(&[Workload::Limits], calls).len();
        assert_eq!([0, 4_800, u64::MAX].map(count), [2, 120, 512]);
        assert!(wallets(&payers(&[Workload::Bank], 4_800)).is_empty());
    }

    #[test]
    fn a_repeatedly_rejected_customer_yields_to_the_next() {
        let mut turns = Payers::of(&payers(&[Workload::Limits], 4_800));
        let [call, ..] = last_calls("l000");
        let refused = End::Fail(NoEffect::default(), LIMIT_EXCEEDED.to_owned());
        for _ in 0..REFUSALS_MAX {
            assert_eq!(turns.0[0].0, "l000");
            turns.learn(&call, &refused);
        }
        assert_eq!([&turns.0[0].0, &turns.0[1].0], ["l001", "l002"]);
    }
}
