//! Finds the known movements that an entry may repeat under another day, as when a bank books Saturday's wires again on Monday.

use std::collections::{HashMap, HashSet};

use super::chain::Chain;
use crate::day::Days;
use crate::register::{Known, Looks, Mark, Movement, Origin, Stretch};

/// A weekend and two holidays.
const DAYS_APART_MAX: i16 = 4;

/// The movements that the balances do not tell from a statement's entries, each with the first entry that it may be. They are
/// filed by amount and by the bank's or the sender's reference, or by none where the bank's references cannot be compared.
pub(super) struct Repeats<'a>(HashMap<(i128, Option<Mark>), Alike<'a>>);

type Alike<'a> = Vec<(&'a Movement, usize)>;

impl<'a> Repeats<'a> {
    /// `found` has the movements that the statement lists anyway. `is_numbered` says that each entry has a bank reference.
    pub(super) fn new(
        known: &'a Known,
        chain: &mut Chain<'_>,
        new: &Stretch,
        found: &HashSet<String>,
        is_numbered: bool,
    ) -> Self {
        let mut all = HashMap::<_, Vec<_>>::new();
        for it in known
            .movements
            .values()
            .filter(|it| !found.contains(&it.id) && !known.is_repeat(&it.id))
        {
            let Origin::Statement { stretch, .. } = it.origin else { continue };
            let Some(first) = chain.first_repeat(it) else { continue };
            if it.looks.bank_reference.is_some() {
                all.entry((it.amount, it.looks.bank_reference)).or_default().push((it, first));
            }
            // Another format may have other references, and other numbers for its statements.
            let is_told_apart = known.stretches.get(&stretch).is_some_and(|old| {
                let is_next = old.number.zip(new.number).is_some_and(|(one, other)| one != other);
                old.format == new.format
                    && (is_next || is_numbered && it.looks.bank_reference.is_some())
            });
            let mark = if is_told_apart { it.looks.reference.map(Some) } else { Some(None) };
            if let Some(mark) = mark.filter(|_| it.days.meet(new.days.widened(DAYS_APART_MAX))) {
                all.entry((it.amount, mark)).or_default().push((it, first));
            }
        }
        Self(all)
    }

    /// The ids of the movements that the entry at this position may repeat.
    pub(super) fn of(
        &self,
        at: usize,
        amount: i128,
        days: Days,
        looks: &Looks,
    ) -> impl Iterator<Item = String> {
        let alike = move |mark| {
            self.0.get(&(amount, mark)).into_iter().flatten().filter(move |it| it.1 <= at)
        };
        let same = looks.bank_reference.into_iter().flat_map(move |it| alike(Some(it)));
        let quoting = looks.reference.into_iter().flat_map(move |it| alike(Some(it)));
        let near = quoting.chain(alike(None)).filter(move |(it, _)| {
            it.days.meet(days.widened(DAYS_APART_MAX))
                && !it.looks.contradict(looks)
                && !it.looks.share_bank_reference(looks)
        });
        same.chain(near).map(|(it, _)| it.id.clone())
    }
}
