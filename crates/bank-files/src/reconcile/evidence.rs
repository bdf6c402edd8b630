//! Finds the payouts that an entry pays or returns.
//!
//! A reference is evidence. Without one, the amount must fit in exactly one way, the entry must bear that out, and no other
//! entry may fit. A debit that an open payout could explain is left to no rule.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::identity::CANDIDATES_MAX;
use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Kind};
use super::rules::{Rules, Ruling};
use crate::payouts::{Standing, references_in, references_of_our_form};
use crate::register::{Share, Target, Unknown};
use crate::statement::{Entry, Nature};
use crate::text::{are_other_accounts, squeeze};

/// How long after its execution date a payout is recognised without a reference.
pub(super) const RETURN_DAYS_MAX: i16 = 14;
/// Bounds the search for the payouts that add up to a debit. Beyond it, there may be several ways.
const SUMS_MAX: usize = 100_000;

/// Whether the entry is of a kind that can pay or return a payout.
pub(super) const fn may_be_payout(entry: &Entry) -> bool {
    entry.is_return == (entry.amount > 0)
        && !matches!(entry.nature, Nature::Collection | Nature::Charge)
}

pub(super) fn by_reference(planner: &mut Planner<'_>) {
    let Planner { books, rules, currency, known, .. } = *planner;
    let (mut taken, mut unknown) = (HashSet::new(), Vec::new());
    planner.step(|Open { item, entry, .. }| {
        let entry = entry.filter(|_| !item.is_rest())?;
        let mut named = references_in(entry);
        named.retain(|it| books.has(it));
        let free = |references: &[String]| -> Vec<_> {
            let all = references.iter().flat_map(|it| books.named(it));
            let mut seen = HashSet::new();
            all.filter(|it| it.is_free_for(item.id, item.amount) && seen.insert(it.reference()))
                .filter(|it| !taken.contains(&(it.reference(), item.amount > 0)))
                .collect()
        };
        // A batch may quote its first payout, but a payout that does not fit must not pass for another of its order.
        let (own, orders) = named.split_at(named.partition_point(|it| books.payouts.contains_key(it)));
        let is_one = own.contains(&entry.end_to_end);
        let shares = explain(rules, entry, &free(own)).or_else(|| {
            let shares = explain(rules, entry, &free(orders)).filter(|_| !is_one)?;
            (own.is_empty() || shares.len() > 1).then_some(shares)
        });
        if let Some(shares) = shares {
            let paid = shares.iter().filter_map(|it| match &it.target {
                Target::Payout(reference) => books.payouts.get(reference),
                _ => None,
            });
            // Booking the return would book the debit too, on the wrong day.
            if item.amount > 0 && paid.clone().any(Standing::is_held) {
                let doubt = Doubt::new(Kind::Different, "it returns a payout whose debit no statement has shown");
                return Some(Verdict::Doubt(doubt.among(paid.map(Standing::reference))));
            }
            taken.extend(paid.map(|it| (it.reference(), item.amount > 0)));
            return Some(Verdict::Is(shares));
        }
        if matches!(entry.nature, Nature::Collection | Nature::Charge) {
            return None;
        }
        // Another business that uses paycore sends its wires with such references, too.
        let mut lost = if may_be_payout(entry) { references_of_our_form(entry) } else { Vec::new() };
        lost.retain(|it| !books.has(it) && !known.dismissed.contains(it));
        if let Some(first) = lost.first() {
            let doubt = Doubt::new(Kind::UnknownPayout, format!("the cluster has no record of {first}"));
            let (date, item) = (item.movement.date, Some(item.id.to_owned()));
            unknown.extend(lost.into_iter().map(|reference| Unknown { reference, date, item: item.clone() }));
            return Some(Verdict::Doubt(doubt));
        }
        let first = named.first()?;
        let total = currency.display(books.named(first).iter().map(|it| it.amount()).sum());
        let why = format!("{first} is for {total}: the amount differs, another entry has settled it, or a pain.002 is missing");
        Some(Verdict::Doubt(Doubt::new(Kind::Different, why).among(free(&named).iter().map(|it| it.reference()))))
    });
    planner.plan.unknown = unknown;
}

/// The named payouts that make up the entry, with its itemised charges.
fn explain(rules: &Rules<'_>, entry: &Entry, named: &[&Standing]) -> Option<Vec<Share>> {
    let amount = entry.amount;
    // Banks take their charges out of a return.
    if let [only] = named
        && (1..=only.amount()).contains(&amount)
    {
        return Some(vec![Share { amount, target: Target::Payout(only.reference().to_owned()) }]);
    }
    let exactly = |amount: i128| {
        // A bank either debits an order without its rejected payments, or credits them back.
        let choices: [&dyn Fn(&Standing) -> bool; 2] =
            [&|_| true, &|it| it.is_released() == (amount > 0)];
        let chosen =
            choices.map(|choice| named.iter().copied().filter(|it| choice(it)).collect::<Vec<_>>());
        let whole = chosen.into_iter().find(|it| !it.is_empty() && sum(it) == amount.abs());
        let alone = || match named
            .iter()
            .copied()
            .filter(|it| it.amount() == amount.abs())
            .collect::<Vec<_>>()
        {
            only if only.len() == 1 && ways_to_make(amount, named) == 1 => Some(only),
            _ => None,
        };
        Some(shares(&whole.or_else(alone)?, amount.signum()))
    };
    exactly(amount).or_else(|| {
        let mut shares = exactly(amount - entry.charges).filter(|_| entry.charges != 0)?;
        let account = rules.ruling_for_charges(entry.charges).account()?;
        shares.push(Share { amount: entry.charges, target: Target::Account(account.to_string()) });
        Some(shares)
    })
}

pub(super) fn by_amount(planner: &mut Planner<'_>) {
    let books = planner.books;
    let fits = planner.open.iter().map(|open| {
        let all = books.payouts.values();
        let possible: Vec<_> = all.filter(|it| is_possible(open, it)).collect();
        (!possible.is_empty()).then(|| Fit::of(open, &possible, &books.orders)).flatten()
    });
    let fits: Vec<_> = fits.collect();
    let mut wanted = HashMap::<_, usize>::new();
    for (fit, open) in fits.iter().zip(&planner.open) {
        for it in fit.iter().filter(|fit| fit.adds_up).flat_map(|fit| &fit.candidates) {
            *wanted.entry((it.reference(), open.item.amount > 0)).or_default() += 1;
        }
    }
    let mut fits = fits.into_iter();
    planner.step(|Open { item, .. }| {
        let Fit { candidates, is_certain, .. } = fits.next()??;
        if is_certain
            && candidates
                .iter()
                .all(|it| wanted.get(&(it.reference(), item.amount > 0)) == Some(&1))
        {
            return Some(Verdict::Is(shares(&candidates, item.amount.signum())));
        }
        let why =
            if item.amount < 0 { "it may pay open payouts" } else { "it may return a payout" };
        let orders: BTreeSet<_> = candidates.iter().map(|it| it.payout.order.as_str()).collect();
        let doubt = Doubt::new(Kind::Ambiguous, why);
        Some(Verdict::Doubt(if candidates.len() > CANDIDATES_MAX {
            doubt.among(orders)
        } else {
            doubt.among(candidates.iter().map(|it| it.reference()))
        }))
    });
}

/// Whether nothing rules out that the item pays or returns the payout.
fn is_possible(Open { item, entry, .. }: &Open<'_>, it: &Standing) -> bool {
    let days = item.movement.days;
    let is_recent = days.0 <= it.due.plus(RETURN_DAYS_MAX);
    it.is_free_for(item.id, item.amount)
        && days.1 >= it.earliest
        && if item.amount < 0 { is_recent || !it.is_released() } else { is_recent }
        && entry.map_or(item.amount < 0, |entry| {
            let is_to_another = it
                .payee
                .as_ref()
                .is_some_and(|it| are_other_accounts(&entry.party_account, &it.account));
            may_be_payout(entry)
                && (!is_to_another || item.amount > 0 || entry.nature == Nature::Batch)
        })
}

struct Fit<'a> {
    candidates: Vec<&'a Standing>,
    /// Some of the candidates make up the amount exactly.
    adds_up: bool,
    /// All do, and the entry bears it out.
    is_certain: bool,
}

impl<'a> Fit<'a> {
    /// `None` if the payouts cannot explain the item.
    fn of(
        Open { item, entry, ruling }: &Open<'_>,
        possible: &[&'a Standing],
        orders: &BTreeMap<String, Vec<String>>,
    ) -> Option<Self> {
        let amount = item.amount.abs();
        let small: Vec<_> = possible.iter().copied().filter(|it| it.amount() <= amount).collect();
        let ways = ways_to_make(amount, &small);
        if ways == 0 {
            // The bank may have added charges without saying so.
            let is_anonymous =
                entry.is_some_and(|it| !has_reference(it)) && !matches!(ruling, Ruling::Named(_));
            let held = small.into_iter().filter(|it| !it.is_released());
            let candidates: Vec<_> = held
                .filter(|it| is_anonymous || entry.is_some_and(|entry| names_payee(entry, it)))
                .collect();
            let is_open = item.amount < 0 && !candidates.is_empty();
            return is_open.then_some(Self { candidates, adds_up: false, is_certain: false });
        }
        let of_order = |order: &String| {
            small
                .iter()
                .copied()
                .filter(|it| it.payout.order == *order && !it.is_released())
                .collect()
        };
        let units = small.iter().map(|it| vec![*it]).chain(orders.keys().map(of_order));
        let unit = units.into_iter().find(|it| sum(it) == amount).filter(|_| ways == 1);
        let is_certain = entry.zip(unit.as_ref()).is_some_and(|(entry, unit)| {
            let is_recent =
                unit.iter().all(|it| item.movement.days.0 <= it.due.plus(RETURN_DAYS_MAX));
            let is_borne_out = match unit[..] {
                [only] => names_payee(entry, only),
                _ => speaks_of_batch(entry),
            };
            // A blank debit may be anything, and a post cannot be undone if the bank then rejects the payout. So it
            // only confirms what the bank has reported as paid, which moves no money.
            let is_paid = item.amount < 0 && unit.iter().all(|it| it.paid_ahead() == it.amount());
            is_recent
                && (is_borne_out || is_blank(entry) && is_paid)
                && !has_reference(entry)
                && !matches!(ruling, Ruling::Named(_))
                && unit
                    .iter()
                    .all(|it| if item.amount > 0 { !it.is_held() } else { !it.is_released() })
        });
        Some(Self { candidates: unit.unwrap_or(small), adds_up: true, is_certain })
    }
}

const fn has_reference(entry: &Entry) -> bool {
    !entry.end_to_end.is_empty() || !entry.quoted_reference.is_empty()
}

const fn is_blank(entry: &Entry) -> bool {
    entry.text.is_empty() && entry.party.is_empty() && entry.party_account.is_empty()
}

fn speaks_of_batch(entry: &Entry) -> bool {
    let text = entry.text.to_lowercase();
    entry.nature == Nature::Batch || ["batch", "bulk", "sammler"].iter().any(|it| text.contains(it))
}

fn names_payee(entry: &Entry, payout: &Standing) -> bool {
    payout.payee.as_ref().is_some_and(|payee| match entry.party_account.as_str() {
        "" => {
            squeeze(&entry.text).contains(&payee.account)
                || squeeze(&entry.party) == squeeze(&payee.name)
        }
        account => !are_other_accounts(account, &payee.account),
    })
}

/// How many sets of the payouts add up to an amount: 0, 1, or 2 for several.
fn ways_to_make(amount: i128, payouts: &[&Standing]) -> u8 {
    let (amount, mut ways) = (amount.abs(), HashMap::from([(0, 1_u8)]));
    if sum(payouts) <= amount {
        return u8::from(sum(payouts) == amount);
    }
    let mut work = 0;
    for it in payouts {
        let next: Vec<_> = ways.iter().map(|(sum, count)| (sum + it.amount(), *count)).collect();
        for (sum, count) in next.into_iter().filter(|(sum, _)| *sum <= amount) {
            let total = ways.entry(sum).or_default();
            *total = (*total + count).min(2);
        }
        work += ways.len();
        if work > SUMS_MAX {
            return 2;
        }
    }
    ways.get(&amount).copied().unwrap_or(0)
}

fn sum(payouts: &[&Standing]) -> i128 {
    payouts.iter().map(|it| it.amount()).sum()
}

fn shares(payouts: &[&Standing], sign: i128) -> Vec<Share> {
    let share = |it: &&Standing| Share {
        amount: sign * it.amount(),
        target: Target::Payout(it.reference().to_owned()),
    };
    payouts.iter().map(share).collect()
}
