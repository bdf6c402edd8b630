//! Matches items with the postings that someone else made on the mirror.
//!
//! A match needs an item with one candidate that no other item wants, and more than their amount in common. An item with a
//! candidate is never booked by a rule.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::books::Books;
use super::identity::CANDIDATES_MAX;
use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Kind};
use super::restore;
use crate::cluster::Posting;
use crate::day::{Day, Days};
use crate::register::{Known, Target};
use crate::text::squeeze;

/// Covers a weekend between the books and the bank.
const DAYS_APART_MAX: i16 = 3;
/// A shorter reference would match by chance.
const REFERENCE_CHARS_MIN: usize = 4;

pub(super) struct Postings<'a> {
    all: &'a [Posting],
    first_day: Day,
    by_word: HashMap<String, Vec<usize>>,
    by_amount: HashMap<i128, Vec<usize>>,
    taken: HashSet<usize>,
    /// Those that an item in doubt may be.
    contested: HashSet<usize>,
}

impl<'a> Postings<'a> {
    pub(super) fn new(known: &Known, books: &'a Books) -> Self {
        let (mut by_word, mut by_amount) =
            (HashMap::<_, Vec<_>>::new(), HashMap::<_, Vec<_>>::new());
        for (at, it) in books.strays.iter().enumerate() {
            words(it).into_iter().for_each(|word| by_word.entry(word).or_default().push(at));
            by_amount.entry(it.amount).or_default().push(at);
        }
        let (first_day, taken, contested) =
            (known.first_day.unwrap_or_default(), HashSet::new(), HashSet::new());
        Self { all: &books.strays, first_day, by_word, by_amount, taken, contested }
    }

    /// For a transfer that was given the item's id.
    pub(super) fn match_by_id(&mut self, planner: &mut Planner<'_>) {
        let known = planner.known;
        self.pass(
            planner,
            |this, it| this.quoting([it.item.id], Some(it.item.amount)),
            |it, _| {
                let why = "a transfer names it, but not the rows that the restore may have lost";
                restore::may_be_lost(known, &it.item).then(|| Doubt::new(Kind::UnknownPayout, why))
            },
        );
    }

    pub(super) fn match_by_reference(&mut self, planner: &mut Planner<'_>) {
        self.match_batches(planner);
        let quoting = |this: &Self, it: &Open<'_>, amount| {
            this.quoting(
                it.entry.into_iter().flat_map(|it| it.references()).chain([it.item.id]),
                amount,
            )
        };
        self.pass(
            planner,
            |this, it| quoting(this, it, Some(it.item.amount)),
            |it, posting| {
                // Two senders may use one reference. The bank's and our own are unique.
                let is_unique = it.entry.is_some_and(|entry| {
                    let reference = squeeze(&entry.bank_reference);
                    entry.is_verbatim
                        || entry.amount < 0
                        || words(posting).contains(&reference) && !reference.is_empty()
                });
                objection(it, posting, "reference")
                    .filter(|doubt| doubt.kind != Kind::Proposed || !is_unique)
            },
        );
        let currency = planner.currency;
        self.pass(
            planner,
            |this, it| quoting(this, it, None),
            |_, posting| {
                let amount = currency.display(posting.amount);
                Some(Doubt::new(
                    Kind::Different,
                    format!("{} has its reference, but is {amount}", posting.transfer),
                ))
            },
        );
    }

    pub(super) fn match_by_amount(&mut self, planner: &mut Planner<'_>) {
        let near = |this: &Self, it: &Open<'_>| {
            this.of_amount(it.item.amount, |posting| is_near(it, posting))
        };
        self.pass(planner, near, |it, posting| objection(it, posting, "amount"));
        let far = |this: &Self, it: &Open<'_>| {
            this.of_amount(it.item.amount, |posting| {
                posting.date >= this.first_day && !it.ruling.names_other_than(posting.account)
            })
        };
        self.pass(planner, far, |_, _| {
            Some(Doubt::new(Kind::Ambiguous, "a posting of another day has its amount"))
        });
    }

    /// The books may have a batch as one sum, although the file lists its payments.
    fn match_batches(&mut self, planner: &mut Planner<'_>) {
        let mut batches = HashMap::<&str, Vec<&Open<'_>>>::new();
        for it in planner.open.iter().filter(|it| it.item.amount != it.item.movement.amount) {
            batches.entry(&it.item.movement.id).or_default().push(it);
        }
        let (mut sums, mut wanted) = (HashMap::new(), HashMap::<usize, usize>::new());
        for (id, parts) in batches {
            let Some(first) = parts.first() else { continue };
            let amount = first.item.movement.amount;
            let mut found = self.quoting([id], Some(amount));
            let is_named = !found.is_empty();
            if !is_named {
                found = self.of_amount(amount, |posting| is_near(first, posting));
            }
            if parts.iter().map(|it| it.item.amount).sum::<i128>() == amount {
                found.iter().for_each(|(at, _)| *wanted.entry(*at).or_default() += 1);
                sums.insert(id.to_owned(), (found, is_named));
            }
        }
        let singles: HashSet<_> = planner.open.iter().map(|it| it.item.amount).collect();
        planner.step(|it| {
            let (found, is_named) = sums.get(&it.item.movement.id)?;
            let (why, &(at, first)) = ("a posting has the amount of its batch", found.first()?);
            let names = found.iter().map(|(_, it)| &it.transfer);
            if found.len() > 1 || wanted.get(&at) != Some(&1) || singles.contains(&first.amount) {
                return Some(Verdict::Doubt(Doubt::new(Kind::Ambiguous, why).among(names)));
            }
            self.taken.insert(at);
            let verdict = Verdict::whole(&it.item, Target::Posting(first.name()));
            Some(if *is_named { verdict } else { verdict.proposed(why, names) })
        });
    }

    /// Matches each item with its only candidate, unless `objection` has a doubt about the two.
    fn pass(
        &mut self,
        planner: &mut Planner<'_>,
        candidates: impl Fn(&Self, &Open<'_>) -> Vec<(usize, &'a Posting)>,
        objection: impl Fn(&Open<'_>, &Posting) -> Option<Doubt>,
    ) {
        if self.all.is_empty() {
            return;
        }
        let found: Vec<_> = planner.open.iter().map(|it| candidates(self, it)).collect();
        let mut wanted = HashMap::<usize, usize>::new();
        found.iter().flatten().for_each(|(at, _)| *wanted.entry(*at).or_default() += 1);
        // A list that was cut short may want postings that it does not show.
        let crowded: HashSet<_> =
            found.iter().filter_map(|it| it.get(CANDIDATES_MAX)).map(|(_, it)| it.amount).collect();
        let mut found = found.into_iter();
        planner.step(|it| {
            let found = found.next()?;
            let &(at, first) = found.first()?;
            let is_wanted = wanted.get(&at) != Some(&1)
                || self.contested.contains(&at)
                || crowded.contains(&first.amount);
            let why = if found.len() > 1 {
                "several postings fit"
            } else {
                "another entry fits this posting too"
            };
            let rivalry = (found.len() > 1 || is_wanted).then(|| Doubt::new(Kind::Ambiguous, why));
            let verdict = Verdict::whole(&it.item, Target::Posting(first.name()));
            let doubt = match objection(it, first) {
                Some(doubt) if doubt.kind != Kind::Proposed => Some(doubt),
                milder => rivalry.or(milder),
            };
            let Some(doubt) = doubt else {
                self.taken.insert(at);
                return Some(verdict);
            };
            self.contested.extend(found.iter().map(|(at, _)| at));
            let names = found.iter().map(|(_, it)| &it.transfer);
            Some(if doubt.kind == Kind::Proposed {
                verdict.proposed(doubt.why, names)
            } else {
                Verdict::Doubt(doubt.among(names))
            })
        });
    }

    fn quoting<'r>(
        &self,
        references: impl IntoIterator<Item = &'r str>,
        amount: Option<i128>,
    ) -> Vec<(usize, &'a Posting)> {
        let words =
            references.into_iter().map(squeeze).filter(|it| it.len() >= REFERENCE_CHARS_MIN);
        let all: BTreeSet<_> = words.filter_map(|word| self.by_word.get(&word)).flatten().collect();
        self.free(all, |it| amount.is_none_or(|amount| it.amount == amount))
    }

    fn of_amount(
        &self,
        amount: i128,
        fits: impl Fn(&Posting) -> bool,
    ) -> Vec<(usize, &'a Posting)> {
        self.free(self.by_amount.get(&amount).into_iter().flatten(), fits)
    }

    fn free<'p>(
        &self,
        among: impl IntoIterator<Item = &'p usize>,
        fits: impl Fn(&Posting) -> bool,
    ) -> Vec<(usize, &'a Posting)> {
        let free = among.into_iter().filter(|at| !self.taken.contains(at));
        let found = free.filter_map(|at| Some((*at, self.all.get(*at).filter(|it| fits(it))?)));
        found.take(CANDIDATES_MAX + 1).collect()
    }
}

fn is_near(open: &Open<'_>, posting: &Posting) -> bool {
    let dates = [open.item.movement.date].into_iter().chain(open.entry.map(|it| it.value_date));
    dates.into_iter().any(|date| Days::from(date).widened(DAYS_APART_MAX).meet(posting.date.into()))
}

fn words(Posting { text, .. }: &Posting) -> BTreeSet<String> {
    let values = text.metadata.values().chain([&text.memo]).map(String::as_str);
    values.chain(text.memo.split_whitespace()).map(squeeze).collect()
}

/// The entry must name the posting's account. Otherwise that customer's own wire could still come, and be credited again.
fn objection(open: &Open<'_>, posting: &Posting, shared: &str) -> Option<Doubt> {
    let (kind, why) = match open.ruling.named() {
        Some(account) if account == posting.account => return None,
        Some(_) => (Kind::Ambiguous, "but the entry names another account"),
        None if open.entry.is_none() => (Kind::Ambiguous, "so run its file again"),
        None => (Kind::Proposed, "but the entry names no account"),
    };
    Some(Doubt::new(kind, format!("a posting with {} has its {shared}, {why}", posting.account)))
}
