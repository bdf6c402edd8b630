//! Finds the known payments that an entry may repeat under another day, as when a bank books Saturday's wires again on Monday.

use std::collections::{HashMap, HashSet};

use super::chain::Chain;
use crate::day::Days;
use crate::register::{Known, Looks, Mark, Movement, Origin, Stretch};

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
}

/// The payments that the balances do not tell from a statement's entries. Each has its movement, and the first entry that it may be.
pub(super) struct Repeats<'a>(HashMap<Key, Vec<(&'a Looks, &'a Movement, usize)>>);

impl<'a> Repeats<'a> {
    /// `found` has the movements that the statement lists anyway. `has_references` says that each entry has the bank's.
    pub(super) fn new(
        known: &'a Known,
        chain: &mut Chain<'_>,
        new: &Stretch,
        found: &HashSet<String>,
        has_references: bool,
    ) -> Self {
        let mut all = HashMap::<_, Vec<_>>::new();
        let others = known.movements.values().filter(|it| !found.contains(&it.id));
        for it in others.filter(|it| !known.is_repeat(&it.id)) {
            let Origin::Statement { stretch, .. } = it.origin else { continue };
            let Some(first) = chain.first_repeat(it) else { continue };
            let old = known.stretches.get(&stretch);
            // Another format may have other references.
            let is_comparable = has_references
                && it.looks.bank_reference.is_some()
                && old.is_some_and(|it| it.format == new.format);
            let is_apart = is_comparable || old.is_some_and(|it| it.is_numbered_apart(new));
            let is_near = it.days.meet(new.days.widened(DAYS_APART_MAX));
            let parts = Vec::from_iter(known.parts_of(&it.id).map(|it| (it.amount, &it.looks)));
            let is_sum = it.looks.is_batch && parts.is_empty();
            for (amount, looks) in parts.into_iter().chain([(it.amount, &it.looks)]) {
                let near = [
                    looks.reference.map(|it| Key::Words(amount, it)),
                    looks.text.filter(|_| !is_comparable).map(|it| Key::Words(amount, it)),
                    (!is_apart).then_some(Key::Amount(amount)),
                    (!is_apart && is_sum).then_some(Key::Sum(amount.signum())),
                ];
                let own = looks.bank_reference.map(|it| Key::BankReference(amount, it));
                for key in near.into_iter().flatten().filter(|_| is_near).chain(own) {
                    all.entry(key).or_default().push((looks, it, first));
                }
            }
        }
        Self(all)
    }

    /// The id of a movement that a payment of the entry at this position may repeat.
    pub(super) fn of(&self, at: usize, amount: i128, days: Days, looks: &Looks) -> Option<String> {
        let alike = |key| self.0.get(&key).into_iter().flatten().filter(move |it| it.2 <= at);
        let same =
            looks.bank_reference.into_iter().flat_map(|it| alike(Key::BankReference(amount, it)));
        let words = looks.reference.into_iter().chain(looks.text).map(|it| Key::Words(amount, it));
        let near = words.chain([Key::Amount(amount), Key::Sum(amount.signum())]).flat_map(alike);
        let near = near.filter(|(old, it, _)| {
            it.days.meet(days.widened(DAYS_APART_MAX)) && !old.contradict(looks)
        });
        same.chain(near).next().map(|(_, it, _)| it.id.clone())
    }
}
