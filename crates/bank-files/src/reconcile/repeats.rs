//! Finds the known payments that an entry may repeat under another day, as when a bank books Saturday's wires again on Monday.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::chain::Chain;
use crate::day::{Day, Days};
use crate::register::{Known, Looks, Mark, Movement, Origin, Stretch};
use crate::statement::Format;

/// A weekend and two holidays.
const DAYS_APART_MAX: i16 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Key {
    BankReference(i128, Mark),
    /// The sender's reference, or the whole text.
    Words(i128, Mark),
    Amount(i128),
    /// A batch of this sign whose payments are not listed.
    Sum(i128),
    /// All that its file says, with a reference among it.
    Print(i128, Mark),
    ValueDate(i128, Day),
}

/// A format, and whether the statement is numbered or a download.
type Source = (Format, bool);

fn source(stretch: &Stretch) -> Source {
    (stretch.format, stretch.number.is_some())
}

/// Whether the bank has numbered two statements apart, and they share at most the day at which one ends.
fn are_apart(one: &Stretch, other: &Stretch) -> bool {
    one.is_numbered_apart(other) && one.days.0.max(other.days.0) >= one.days.1.min(other.days.1)
}

/// The pairs of sources that have been seen to give one entry the same reference of the bank's.
fn agreeing_sources(known: &Known, new: &Stretch) -> BTreeSet<[Source; 2]> {
    let mut all = BTreeSet::new();
    for one in known.stretches.values().chain([new]) {
        for other in one.agrees_with.iter().filter_map(|it| known.stretches.get(it)) {
            let (a, b) = (source(one), source(other));
            all.extend([[a, b], [b, a], [a, a], [b, b]]);
        }
    }
    // Two statements of one number may be an original and its correction.
    all.retain(|[a, b]| a != b || !a.1);
    all
}

/// What a statement lists that is known.
#[derive(Default)]
pub(super) struct Found {
    pub(super) movements: HashSet<String>,
    /// The amounts and references of the entries that stand for them.
    pub(super) references: HashSet<(i128, Mark)>,
}

/// The payments that the balances do not tell from a statement's entries. Each has its movement, and the first entry that it may be.
pub(super) struct Repeats<'a>(HashMap<Key, Vec<(&'a Looks, &'a Movement, usize)>>);

impl<'a> Repeats<'a> {
    /// `has_references` says that each entry has the bank's.
    pub(super) fn new(
        known: &'a Known,
        chain: &mut Chain<'_>,
        new: &Stretch,
        found: &Found,
        has_references: bool,
    ) -> Self {
        let (mut all, agreeing) = (HashMap::<_, Vec<_>>::new(), agreeing_sources(known, new));
        for it in known.movements.values().filter(|it| !known.is_repeat(&it.id)) {
            let Origin::Statement { stretch, step, .. } = it.origin else { continue };
            let (old, first) = (known.stretches.get(&stretch), chain.first_repeat(it));
            let (is_near, is_found) =
                (it.days.meet(new.days.widened(DAYS_APART_MAX)), found.movements.contains(&it.id));
            // A program that exports a file may have worked its balances out from the entries.
            let is_named = it.looks.bank_reference.or(it.looks.reference).is_some();
            if let Some(print) = it.looks.print.filter(|_| is_named && is_near && !is_found) {
                all.entry(Key::Print(it.amount, print)).or_default().push((&it.looks, it, 0));
            }
            // Only balances that follow one another outweigh the bank's own reference.
            let first_by_reference =
                if old.is_some_and(|it| chain.is_adrift(it)) { Some(0) } else { first };
            let Some(first_by_reference) = first_by_reference else { continue };
            // Downloads and other formats may have other references.
            let is_apart =
                new.format == Format::TradeBill || old.is_some_and(|it| are_apart(it, new));
            let agrees = old.is_some_and(|old| {
                agreeing.contains(&[source(old), source(new)])
                    && (new.agrees_with.contains(&old.id) || !chain.is_adrift(old))
            });
            let is_comparable =
                (is_apart || agrees) && has_references && it.looks.bank_reference.is_some();
            let value =
                old.and_then(|it| it.steps.get(step)).filter(|_| !is_found).map(|it| it.value);
            let parts = Vec::from_iter(known.parts_of(&it.id).map(|it| (it.amount, &it.looks)));
            let is_sum = it.looks.is_batch && parts.is_empty();
            for (amount, looks) in parts.into_iter().chain([(it.amount, &it.looks)]) {
                // It may have been taken for another entry of its amount.
                let is_open =
                    |mark: &Mark| !is_found || !found.references.contains(&(amount, *mark));
                let own = looks.bank_reference.or(it.looks.bank_reference).filter(is_open);
                let vague = [
                    looks.text.filter(|_| !is_comparable).map(|it| Key::Words(amount, it)),
                    (!is_apart && !is_comparable).then_some(Key::Amount(amount)),
                    (!is_apart && is_sum).then_some(Key::Sum(amount.signum())),
                ];
                let near = vague.into_iter().flatten().filter(|_| !is_found);
                let near =
                    near.chain(looks.reference.filter(is_open).map(|it| Key::Words(amount, it)));
                let near = near.filter_map(|key| Some((key, first.filter(|_| is_near)?)));
                let own = own.map(|it| (Key::BankReference(amount, it), first_by_reference));
                let valued = value.map(|it| Key::ValueDate(amount, it)).zip(first);
                for (key, first) in near.chain(own).chain(valued) {
                    all.entry(key).or_default().push((looks, it, first));
                }
            }
        }
        Self(all)
    }

    /// The id of a movement that a payment of the entry at this position may repeat.
    pub(super) fn of(
        &self,
        at: usize,
        amount: i128,
        days: Days,
        value: Day,
        looks: &Looks,
    ) -> Option<String> {
        let alike = |key| self.0.get(&key).into_iter().flatten().filter(move |it| it.2 <= at);
        let same =
            looks.bank_reference.into_iter().flat_map(|it| alike(Key::BankReference(amount, it)));
        let words = looks.reference.into_iter().chain(looks.text).map(|it| Key::Words(amount, it));
        let near = words.chain(looks.print.map(|it| Key::Print(amount, it)));
        let near = near.chain([Key::Amount(amount), Key::Sum(amount.signum())]).flat_map(alike);
        let near = near.filter(|(old, it, _)| {
            it.days.meet(days.widened(DAYS_APART_MAX))
                && !old.contradict(looks)
                && !old.are_for_other_customers(looks)
        });
        // A bank that moves an entry to another day may renumber it and cut its texts, but keeps its value date.
        let moved = alike(Key::ValueDate(amount, value)).filter(|(old, it, _)| {
            let vague = Looks { is_exact: false, ..*looks };
            !it.days.meet(days) && !old.contradict(&vague) && !old.are_for_other_customers(looks)
        });
        same.chain(near).chain(moved).next().map(|(_, it, _)| it.id.clone())
    }
}
