//! Finds the payouts that an entry pays or returns.
//!
//! Proof is a payout's reference together with its amount. An amount alone only proposes. A debit that an open payout could
//! explain is left to no rule.

use std::collections::{BTreeSet, HashMap, HashSet};

use client::AccountId;

use super::identity::CANDIDATES_MAX;
use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Kind};
use super::rules::{Rules, Ruling};
use crate::formats::UNMARKED_RETURN;
use crate::payouts::{Standing, references_in, references_of_our_form};
use crate::register::{Share, Target, Unknown};
use crate::statement::{Entry, Nature};
use crate::text::are_other_accounts;

/// How long after its execution date a payout is recognised without a reference.
pub(super) const RETURN_DAYS_MAX: i16 = 14;

/// Whether the entry is of a kind that can pay or return a payout.
pub(super) const fn may_be_payout(entry: &Entry) -> bool {
    entry.is_return == (entry.amount > 0)
        && !matches!(entry.nature, Nature::Collection | Nature::Charge)
}

pub(super) fn by_reference(planner: &mut Planner<'_>) {
    let Planner { books, rules, currency, known, .. } = *planner;
    let (mut taken, mut unknown) = (HashSet::new(), Vec::new());
    planner.step(|Open { item, entry, ruling }| {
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
        let is_drawn = matches!(entry.nature, Nature::Collection | Nature::Charge);
        match shares {
            Some(shares) if !is_drawn && (item.amount > 0 || !entry.is_return) => {
                let paid = shares.iter().filter_map(|it| match &it.target {
                    Target::Payout(reference) => books.payouts.get(reference),
                    _ => None,
                });
                let names: Vec<_> = paid.clone().map(Standing::reference).collect();
                // Booking the return would book the debit too, on the wrong day.
                if item.amount > 0 && paid.clone().any(Standing::is_held) {
                    let doubt = Doubt::new(Kind::Different, "it returns a payout whose debit no statement has shown");
                    return Some(Verdict::Doubt(doubt.among(names)));
                }
                taken.extend(names.iter().map(|it| (*it, item.amount > 0)));
                let caveat = if item.amount > 0 {
                    let is_foreign = ruling.named().is_some() || paid.clone().all(|it| pays_another(entry, it));
                    (!entry.is_return && is_foreign).then_some("it is not marked as a return, and names a customer or another sender than the payee")
                } else if paid.clone().any(Standing::is_released) {
                    Some("it pays a payout that was released; if its row has had a new id since, it is paid twice")
                } else {
                    let is_misdirected = names.len() == 1 && paid.clone().all(|it| pays_another(entry, it));
                    is_misdirected.then_some("it went to another account than the payee's")
                };
                return Some(match caveat_of_payout(rules, entry).or(caveat.map(str::to_owned)) {
                    Some(why) => Verdict::Is(shares).proposed(why, names),
                    None => Verdict::Is(shares),
                });
            }
            // A fee may quote its payout, and is smaller.
            None if is_drawn && free(&named).iter().all(|it| it.amount() > item.amount.abs()) => return None,
            _ => {}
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
        let why = format!("{first} is for {total}: the amount or the code differs, another entry has settled it, or a pain.002 is missing");
        Some(Verdict::Doubt(Doubt::new(Kind::Different, why).among(free(&named).iter().map(|it| it.reference()))))
    });
    planner.plan.unknown = unknown;
}

/// Words of a return are no surprise beside a payout's reference.
fn caveat_of_payout(rules: &Rules<'_>, entry: &Entry) -> Option<String> {
    if entry.contradiction == Some(UNMARKED_RETURN) {
        return rules.caveat(&Entry { contradiction: None, ..entry.clone() });
    }
    rules.caveat(entry)
}

/// The named payouts that make up the entry, with its itemised charges.
fn explain(rules: &Rules<'_>, entry: &Entry, named: &[&Standing]) -> Option<Vec<Share>> {
    let Entry { amount, charges, .. } = *entry;
    let exactly = |amount: i128| {
        // A bank either debits an order without its rejected payments, or credits them back.
        let rest = named.iter().copied().filter(|it| it.is_released() == (amount > 0));
        let whole = [named.to_vec(), rest.collect()]
            .into_iter()
            .find(|it| !it.is_empty() && sum(it) == amount.abs());
        let alone = || {
            let small: Vec<_> = named.iter().copied().filter(|it| it.amount() <= -amount).collect();
            let equal = small.iter().copied().filter(|it| it.amount() == -amount);
            let equal: Vec<_> = equal.filter(|it| !pays_another(entry, it)).collect();
            // Smaller payouts may add up to the same amount.
            let is_single = !entry.party_account.is_empty() || sum(&small) < -2 * amount;
            (equal.len() == 1 && is_single).then_some(equal)
        };
        Some(shares(&whole.or_else(alone)?, amount.signum()))
    };
    exactly(amount).or_else(|| {
        let mut shares =
            exactly(amount - charges).filter(|_| (amount - charges).signum() == amount.signum())?;
        if let ([only], 1..) = (&mut shares[..], amount) {
            // The payer bears the charges of a return.
            only.amount = amount;
        } else if let Ruling::Proven(account) = rules.ruling(&Entry::of_charges(charges)) {
            shares.push(Share { amount: charges, target: Target::Account(account.to_string()) });
        } else {
            return None;
        }
        Some(shares)
    })
}

pub(super) fn by_amount(planner: &mut Planner<'_>) {
    let books = planner.books;
    let fits = planner.open.iter().map(|open| {
        let possible: Vec<_> = books.payouts.values().filter(|it| is_possible(open, it)).collect();
        (only_fit(open, &possible), possible)
    });
    let fits: Vec<_> = fits.collect();
    let mut wanted = HashMap::<_, usize>::new();
    for ((fit, _), open) in fits.iter().zip(&planner.open) {
        for it in fit.iter().flatten() {
            *wanted.entry((it.reference(), open.item.amount > 0)).or_default() += 1;
        }
    }
    let mut fits = fits.into_iter();
    planner.step(|Open { item, .. }| {
        let (fit, possible) = fits.next().filter(|(_, possible)| !possible.is_empty())?;
        let is_unrivalled =
            |it: &&Standing| wanted.get(&(it.reference(), item.amount > 0)) == Some(&1);
        if let Some(fit) = fit.filter(|fit| fit.iter().all(is_unrivalled)) {
            let why = "it has no reference, and only the amount fits";
            return Some(
                Verdict::Is(shares(&fit, item.amount.signum())).proposed(why, names(&fit)),
            );
        }
        let why =
            if item.amount < 0 { "it may pay open payouts" } else { "it may return a payout" };
        Some(Verdict::Doubt(Doubt::new(Kind::Ambiguous, why).among(names(&possible))))
    });
}

/// Whether nothing rules out that the item pays or returns the payout.
fn is_possible(Open { item, entry, ruling }: &Open<'_>, it: &Standing) -> bool {
    let days = item.movement.days;
    let is_like = days.0 <= it.due.plus(RETURN_DAYS_MAX) && it.amount() == item.amount.abs();
    let fits = is_like || !it.is_released() && it.amount() <= -item.amount;
    it.is_free_for(item.id, item.amount)
        && days.1 >= it.earliest
        && entry.map_or(fits && item.amount < 0, |entry| {
            fits && may_be_payout(entry) && (item.amount > 0 || !pays_another(entry, it))
                || is_like && item.amount < 0 && is_with_payee(entry, it)
                || may_come_back(entry, ruling.named(), it)
        })
}

/// Whether a credit that no code marks as a return may be one, and would go to another account than the payer's. What names
/// that account may be the payout's own payee or memo.
pub(super) fn may_come_back(entry: &Entry, named: Option<AccountId>, payout: &Standing) -> bool {
    // Banks take their charges out of a return.
    (payout.amount() / 2 + 1..=payout.amount()).contains(&entry.amount)
        && !entry.is_return
        && payout.returned_by.is_none()
        && (payout.earliest..=payout.due.plus(RETURN_DAYS_MAX)).contains(&entry.date())
        && is_with_payee(entry, payout)
        && named.is_none_or(|it| it.to_string() != payout.payout.terms.payer)
}

fn is_with_payee(entry: &Entry, payout: &Standing) -> bool {
    !entry.party_account.is_empty() && payout.payee.is_some() && !pays_another(entry, payout)
}

fn pays_another(entry: &Entry, payout: &Standing) -> bool {
    payout.payee.as_ref().is_some_and(|it| are_other_accounts(&entry.party_account, &it.account))
}

/// The one payout, or the one order, that has the amount of an entry without a reference.
fn only_fit<'a>(open: &Open<'_>, possible: &[&'a Standing]) -> Option<Vec<&'a Standing>> {
    open.entry.filter(|it| {
        may_be_payout(it) && it.end_to_end.is_empty() && it.quoted_reference.is_empty()
    })?;
    let is_due =
        |it: &&Standing| if open.item.amount > 0 { !it.is_held() } else { !it.is_released() };
    let (mut orders, mut units) = (HashMap::<_, Vec<_>>::new(), Vec::new());
    for it in possible.iter().copied().filter(is_due) {
        orders.entry(&it.payout.order).or_default().push(it);
        units.push(vec![it]);
    }
    units.extend(orders.into_values().filter(|it| it.len() > 1));
    units.retain(|it| sum(it) == open.item.amount.abs());
    units.pop().filter(|_| units.is_empty())
}

/// The payouts' references or, if they are too many to show, those of their orders.
fn names<'a>(payouts: &[&'a Standing]) -> BTreeSet<&'a str> {
    let is_few = payouts.len() <= CANDIDATES_MAX;
    payouts
        .iter()
        .map(|it| if is_few { it.reference() } else { it.payout.order.as_str() })
        .collect()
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
