//! Transactions in dollars and points. Their accounts, the *traders*, open with a zero balance and
//! are funded by external accounts.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::Workload;
use crate::history::{Call, End, Leg, Trader, TraderKind};

/// A real currency, and an asset.
pub(crate) const DOLLARS: &str = "USD";
pub(crate) const POINTS: &str = "PTS/0";

/// The traders of each currency that transactions choose from. `x…` are external, and `d…` have overdrafts.
const IN_DOLLARS: &[&str] = &["xd", "d0", "d1", "w0", "w1", "w2", "w3", "w4", "w5"];
const IN_POINTS: &[&str] = &["xp", "v0", "v1", "v2", "v3", "v4"];

/// Limits in minor units. No run reaches an external account's.
const OVERDRAFT_LIMIT: i64 = 2_000;
const EXTERNAL_LIMIT: i64 = 1_000_000_000_000;

/// The initial funding of each non-external trader. Without it, most early transactions would be
/// rejected.
const FUNDS: i64 = 3_000;

/// The maximum amount of a typical leg. One leg in 16 moves up to 20 times as much, so that payers
/// run out of money.
const LEG_MAX: i64 = 300;

/// The longest that a transaction is held, in milliseconds.
const TTL_MS_MAX: u64 = 4_000;

/// Transactions that are remembered, to be ended or reversed.
const KNOWN_MAX: usize = 8;

/// Maximum empty accounts `z…` in a run. Each can be closed once.
const EMPTY_MAX: u64 = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Create,
    Post,
    Void,
    Reverse,
}

/// The traders of a run of this many seconds. Empty without the workload.
pub(crate) fn traders(workloads: &[Workload], seconds: u64) -> BTreeMap<String, Trader> {
    let named = [(IN_DOLLARS, DOLLARS), (IN_POINTS, POINTS)].into_iter();
    let named = named.flat_map(|(names, of)| names.iter().map(move |it| ((*it).to_owned(), of)));
    let empty = (0..seconds.min(EMPTY_MAX)).map(|n| (format!("z{n:03}"), DOLLARS));
    let all = named.chain(empty).filter(|_| workloads.contains(&Workload::Transactions));
    all.map(|(name, currency)| {
        let (kind, limit) = match name.chars().next() {
            Some('x') => (TraderKind::External, EXTERNAL_LIMIT),
            Some('d') => (TraderKind::Overdraft, OVERDRAFT_LIMIT),
            _ => (TraderKind::Wallet, 0),
        };
        (name, Trader { currency: currency.to_owned(), kind, limit })
    })
    .collect()
}

/// The first transaction of a run: each external account pays the others of its currency.
pub(crate) fn funding() -> Call {
    let mut legs = Vec::new();
    for (from, others) in [IN_DOLLARS, IN_POINTS].into_iter().filter_map(<[&str]>::split_first) {
        for to in others {
            legs.push(Leg { from: (*from).to_owned(), to: (*to).to_owned(), amount: FUNDS });
        }
    }
    Call::Transaction { id: "funding".to_owned(), legs, ttl_ms: None }
}

/// Generates transactions, and follow-up calls on the acknowledged ones.
#[derive(Default)]
pub(super) struct Transactions {
    held: VecDeque<String>,
    posted: VecDeque<(String, Vec<Leg>)>,
}

impl Transactions {
    pub(super) fn next(&mut self, kind: Kind, id: String, rng: &mut StdRng) -> Call {
        match (kind, self.held.front().cloned(), self.posted.back().cloned()) {
            (Kind::Post | Kind::Void, Some(of), _) => {
                // Otherwise the next call races this one.
                if rng.random_ratio(3, 4) {
                    self.held.pop_front();
                }
                match kind {
                    Kind::Post => Call::PostTransaction { id, of },
                    _ => Call::VoidTransaction { id, of },
                }
            }
            (Kind::Reverse, _, Some((of, legs))) => {
                if rng.random_ratio(1, 3) {
                    self.posted.pop_back();
                }
                let part = |Leg { from, to, amount }| {
                    let most = (amount / 4).saturating_mul(3).max(1);
                    Leg { from: to, to: from, amount: rng.random_range(1..=most) }
                };
                Call::ReverseTransaction { id, of, legs: legs.into_iter().map(part).collect() }
            }
            _ => {
                let legs = (0..rng.random_range(1..=4)).map(|_| leg(rng)).collect();
                let is_held = matches!(kind, Kind::Post | Kind::Void) || rng.random_ratio(1, 2);
                let ttl_ms = is_held.then(|| rng.random_range(100..=TTL_MS_MAX));
                Call::Transaction { id, legs, ttl_ms }
            }
        }
    }

    pub(super) fn learn(&mut self, call: &Call, end: &End) {
        let (Call::Transaction { id, legs, ttl_ms }, End::Ok(_)) = (call, end) else { return };
        if ttl_ms.is_some() {
            remember(&mut self.held, id.clone());
        } else {
            remember(&mut self.posted, (id.clone(), legs.clone()));
        }
    }
}

fn remember<T>(known: &mut VecDeque<T>, new: T) {
    known.push_back(new);
    if known.len() > KNOWN_MAX {
        known.pop_front();
    }
}

fn leg(rng: &mut StdRng) -> Leg {
    let names = if rng.random() { IN_DOLLARS } else { IN_POINTS };
    let mut pick = || names.choose(rng).copied().unwrap_or_default().to_owned();
    let (from, mut to) = (pick(), pick());
    while to == from {
        to = pick();
    }
    let most = if rng.random_ratio(1, 16) { LEG_MAX * 20 } else { LEG_MAX };
    Leg { from, to, amount: rng.random_range(1..=most) }
}
