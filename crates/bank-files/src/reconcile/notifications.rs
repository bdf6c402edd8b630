//! Books a notified wire ahead of its statement, and finds it again there.
//!
//! A notification has no place in the chain. So a wire is booked early only if its account is proven, and nothing that is
//! known may be the same wire. All else waits, which costs nothing but time: the statement will have it.

use std::collections::{HashMap, HashSet};

use client::AccountId;

use super::batches;
use super::books::{self, Books};
use super::evidence::may_come_back;
use super::identity::{CANDIDATES_MAX, Description, Descriptions};
use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Kind};
use super::rules::{Rules, Ruling};
use crate::day::{Day, Days};
use crate::payouts::references_in;
use crate::register::{Item, Known, Looks, Mark, Movement, Origin, Record, Share, Target};
use crate::statement::{Entry, Statement};

/// How far a notification and the statement may differ in a wire's day.
const DAYS_APART_MAX: i16 = 7;
const WEEKEND_DAYS: i16 = 3;

/// Lets a notification describe the statement's entries that it surely details.
pub(super) fn lend_details<'a>(
    known: &mut Known,
    (file, statement): (&'a str, &'a Statement),
    descriptions: &mut Descriptions<'a>,
) {
    let mut sums = HashMap::<_, Vec<_>>::new();
    for it in known.movements.values().filter(|it| !it.looks.is_single) {
        if matches!(it.origin, Origin::Statement { .. }) {
            sums.entry((it.amount, it.looks.bank_reference))
                .or_default()
                .push((it.id.clone(), it.days));
        }
    }
    for entry in &statement.entries {
        let reference = Mark::of_reference(&entry.bank_reference);
        let fits = |(id, days): &&(String, Days)| {
            if reference.is_some() {
                return days.widened(WEEKEND_DAYS).meet(entry.date().into());
            }
            // A short reference may be a serial number, so it tells only within its day, and only for a batch.
            let stated = descriptions.entry(id).filter(|it| !it.bank_reference.is_empty());
            !entry.parts.is_empty()
                && *days == Days::from(entry.date())
                && stated.is_some_and(|it| it.bank_reference == entry.bank_reference)
        };
        let alike = sums.get(&(entry.amount, reference)).into_iter().flatten();
        if let [(id, _)] = alike.filter(fits).collect::<Vec<_>>()[..] {
            batches::describe(
                known,
                id,
                Description { file, format: statement.format, entry },
                descriptions,
            );
        }
    }
}

/// An entry, or the payments of its batch.
pub(super) fn payments(whole: &Entry) -> &[Entry] {
    if whole.parts.is_empty() { std::slice::from_ref(whole) } else { &whole.parts }
}

/// Decides what may be booked early. Returns how many payments wait for their statement.
pub(super) fn book_early<'a>(
    known: &mut Known,
    books: &Books,
    rules: &Rules<'_>,
    today: Day,
    notices: &[(&'a str, &'a Statement)],
    descriptions: &mut Descriptions<'a>,
) -> usize {
    let stated = known.stretches.values().map(|it| it.days.1).max();
    let all = notices
        .iter()
        .flat_map(|&(file, it)| it.entries.iter().map(move |whole| (file, it.format, whole)));
    let all = all.filter(|(.., whole)| Some(whole.date()) > stated);
    let mut seen = Seen::of(known, books);
    // A debit may reverse a wire of its amount.
    let debits = all.clone().flat_map(|(.., it)| payments(it)).filter(|it| it.amount < 0);
    seen.barred.extend(debits.map(|it| -it.amount));
    let (mut serials, mut waiting) = (HashMap::new(), 0);
    for (file, format, whole) in all {
        let batch = (!whole.parts.is_empty()).then(|| (whole.amount, Looks::of(whole, format)));
        let is_known = batch.is_some_and(|(amount, it)| seen.has_mark(amount, it.bank_reference));
        for entry in payments(whole) {
            let (amount, date) = (entry.amount, entry.date());
            let looks = Looks::of(entry, format);
            let looks = Looks { is_single: looks.is_single || batch.is_some(), ..looks };
            let target = target(known, books, rules, entry).filter(|(_, account)| {
                date <= today.plus(1) && !is_known && !seen.may_have(amount, date, &looks, *account)
            });
            let Some((target, account)) = target else {
                waiting += usize::from(!seen.has(amount, &looks));
                continue;
            };
            seen.add(amount, date, &looks, account);
            let id = known.next_id(date, &mut serials);
            let origin = Origin::Notification { batch };
            known.add(Record::Moved(Movement {
                id: id.clone(),
                amount,
                date,
                days: date.into(),
                looks,
                origin,
            }));
            known.decide_shares(&id, vec![Share { amount, target }]);
            descriptions.offer(&id, Description { file, format, entry });
        }
    }
    waiting
}

/// What a wire, its reversal or a returned payout is booked as, and its account unless it is a payout.
fn target(
    known: &Known,
    books: &Books,
    rules: &Rules<'_>,
    entry: &Entry,
) -> Option<(Target, Option<AccountId>)> {
    if let Some(reference) = references_in(entry).first() {
        let payout = books.payouts.get(reference).filter(|it| it.amount() == entry.amount)?;
        let fits = entry.is_return && payout.returned_by.is_none() && !payout.is_held();
        return (fits && rules.caveat(entry).is_none())
            .then(|| (Target::Payout(reference.clone()), None));
    }
    let Ruling::Proven(account) = rules.ruling(entry) else { return None };
    let fits = match entry.amount {
        1.. => {
            !entry.is_return
                && !books.payouts.values().any(|it| may_come_back(entry, Some(account), it))
        }
        0 => false,
        amount => entry.is_return && known.surplus(account, -amount) > 0,
    };
    fits.then(|| (Target::Account(account.to_string()), Some(account)))
}

/// What a notified payment must not repeat. A reference can show that it may, but never that it does not.
#[derive(Default)]
struct Seen {
    /// With the sign of their amounts, which the bank may correct.
    references: HashSet<(i128, Mark)>,
    /// The amount and day of each item, and its account if it is booked to one.
    bookings: HashSet<(i128, Day, Option<AccountId>)>,
    /// The same without the day, and with whether it has its sender's reference.
    undated: HashSet<(i128, Option<AccountId>, bool)>,
    /// The largest credit of each day that may be a batch.
    sums: HashMap<Day, i128>,
    /// The amounts that something else may explain or undo.
    barred: HashSet<i128>,
}

impl Seen {
    fn of(known: &Known, books: &Books) -> Self {
        let mut seen =
            Self { barred: books.strays.iter().map(|it| it.amount).collect(), ..Self::default() };
        for it in
            known.items().filter(|it| !it.is_notified() || known.decisions.contains_key(it.id))
        {
            let (date, account) = (it.movement.days.1, known.account_of(it.id));
            seen.add(it.amount, date, it.looks, account);
            let whole = match it.movement.origin {
                Origin::Notification { batch: Some((_, looks)) } => looks,
                _ => it.movement.looks,
            };
            seen.references.extend(whole.bank_reference.map(|mark| (it.amount.signum(), mark)));
            if !it.looks.is_single {
                let sum = seen.sums.entry(date).or_default();
                *sum = it.amount.max(*sum);
            }
        }
        seen
    }

    fn add(&mut self, amount: i128, date: Day, looks: &Looks, account: Option<AccountId>) {
        self.references.extend(Self::marks(looks).map(|it| (amount.signum(), it)));
        self.bookings.insert((amount, date, account));
        self.undated.insert((amount, account, looks.reference.is_some()));
    }

    fn marks(looks: &Looks) -> impl Iterator<Item = Mark> {
        [looks.bank_reference, looks.reference, looks.print].into_iter().flatten()
    }

    fn has_mark(&self, amount: i128, mark: Option<Mark>) -> bool {
        mark.is_some_and(|it| self.references.contains(&(amount.signum(), it)))
    }

    fn has(&self, amount: i128, looks: &Looks) -> bool {
        Self::marks(looks).any(|it| self.has_mark(amount, Some(it)))
    }

    fn may_have(&self, amount: i128, date: Day, looks: &Looks, account: Option<AccountId>) -> bool {
        let near = |days: i16| (-days..=days).map(move |step| date.plus(step));
        self.has(amount, looks)
            || self.barred.contains(&amount)
            // Without two references to compare, only a day would tell them apart.
            || self.undated.contains(&(amount, account, false)) && account.is_some()
            || self.undated.contains(&(amount, account, true)) && looks.reference.is_none()
            || near(DAYS_APART_MAX).any(|day| self.bookings.contains(&(amount, day, account)))
            || near(WEEKEND_DAYS).any(|day| {
                self.bookings.contains(&(amount, day, None))
                    || self.sums.get(&day).is_some_and(|sum| (1..=*sum).contains(&amount))
            })
    }
}

/// The early bookings that wait for their statement's entry.
pub(super) struct Early<'a> {
    known: &'a Known,
    all: Vec<Item<'a>>,
    taken: HashSet<&'a str>,
}

impl<'a> Early<'a> {
    pub(super) fn new(known: &'a Known) -> Self {
        Self { known, all: books::notified(known), taken: HashSet::new() }
    }

    /// By the bank's reference or, for a returned payout, by ours.
    pub(super) fn confirm_by_identity(&mut self, planner: &mut Planner<'a>) {
        let mut marked = HashMap::<_, Vec<_>>::new();
        for it in &self.all {
            let own = it.looks.reference.filter(|_| self.known.account_of(it.id).is_none());
            for mark in [it.looks.bank_reference, own].into_iter().flatten() {
                marked.entry((it.amount, mark)).or_default().push(*it);
            }
        }
        planner.step(|open| {
            let entry = open.entry.filter(|_| !marked.is_empty() && !open.item.looks.is_batch)?;
            let marks = references_in(entry).into_iter().filter_map(|it| Mark::of_reference(&it));
            let marks = marks.chain(open.item.looks.bank_reference);
            let mut alike =
                marks.filter_map(|mark| marked.get(&(open.item.amount, mark))).flatten();
            let found = *alike.find(|it| {
                self.is_free(it)
                    && !open.item.looks.contradict(it.looks)
                    && !self.is_ruled_elsewhere(open, it)
            })?;
            Some(self.confirm(&[found]))
        });
    }

    pub(super) fn confirm_or_doubt(&mut self, planner: &mut Planner<'a>) {
        self.confirm_batches(planner);
        // Equal wires of one customer are interchangeable: whichever this is, the other one is booked when it comes.
        let mut booked = HashMap::<_, Vec<_>>::new();
        for it in &self.all {
            booked.entry((it.amount, self.known.account_of(it.id))).or_default().push(*it);
        }
        planner.step(|open| {
            let mut alike = booked.get(&(open.item.amount, Some(open.ruling.named()?)))?.iter();
            let found = *alike.find(|it| self.is_free(it))?;
            Some(self.confirm(&[found]))
        });
        let rules = planner.rules;
        let left: Vec<_> = self.all.iter().filter(|it| !self.taken.contains(it.id)).collect();
        let total: i128 = left.iter().map(|it| it.amount).sum();
        planner.step(|open| {
            // A statement may sum the wires up and show only one of them.
            let is_sum = left.len() > 1 && open.item.amount == total;
            let rivals = left
                .iter()
                .filter(|it| self.is_free(it) && (is_sum || self.is_rival(rules, open, it)));
            let rivals: Vec<_> = rivals.take(CANDIDATES_MAX).map(|it| it.id).collect();
            let doubt = Doubt::new(
                Kind::Ambiguous,
                "it may be, or include, a wire that a notification has booked",
            );
            (!rivals.is_empty()).then(|| Verdict::Doubt(doubt.among(rivals)))
        });
    }

    fn is_rival(&self, rules: &Rules<'_>, open: &Open<'_>, early: &Item<'_>) -> bool {
        let Item { amount, looks, .. } = open.item;
        let account = self.known.account_of(early.id);
        let is_another_customers = self.is_ruled_elsewhere(open, early)
            && !(looks.is_exact && early.looks.is_exact)
            && account.is_some_and(|it| !rules.is_fallback(it));
        // The bank may have taken its charges from the wire since.
        let is_reduced = (early.amount * 3 / 4..early.amount).contains(&amount)
            && account.is_some()
            && open.ruling.named() == account;
        let is_its_batch = matches!(early.movement.origin, Origin::Notification { batch: Some((sum, _)) } if sum == amount);
        is_reduced
            || is_its_batch
            || looks.share_bank_reference(early.looks) && amount.signum() == early.amount.signum()
            || looks.may_overlap(amount, early.looks, early.amount) && !is_another_customers
    }

    /// The statement has only the sum of a batch whose payments were all booked early.
    fn confirm_batches(&mut self, planner: &mut Planner<'a>) {
        let mut batches = HashMap::<_, Vec<_>>::new();
        for it in self.all.iter().filter(|it| !self.taken.contains(it.id)) {
            let batch = match it.movement.origin {
                Origin::Notification { batch: Some((amount, looks)) } => {
                    (amount, looks.bank_reference)
                }
                _ => (it.movement.amount, it.movement.looks.bank_reference),
            };
            batches.entry(batch).or_default().push(*it);
        }
        planner.step(|open @ Open { item, .. }| {
            let key =
                (item.amount, Some(item.looks.bank_reference.filter(|_| !item.looks.is_single)?));
            let parts = batches.get(&key)?;
            let is_whole = parts.iter().map(|it| it.amount).sum::<i128>() == item.amount;
            let fits = |it: &Item<'_>| self.is_free(it);
            let is_sum = item.looks.is_batch || open.ruling.named().is_none();
            (is_whole && is_sum && parts.iter().all(fits)).then(|| self.confirm(parts))
        });
    }

    /// The days do not count, since a notification's may be wrong.
    fn is_free(&self, early: &Item<'_>) -> bool {
        !self.taken.contains(early.id)
    }

    fn is_ruled_elsewhere(&self, open: &Open<'_>, early: &Item<'_>) -> bool {
        self.known.account_of(early.id).is_some_and(|it| open.ruling.names_other_than(it))
    }

    fn confirm(&mut self, early: &[Item<'a>]) -> Verdict {
        self.taken.extend(early.iter().map(|it| it.id));
        let share =
            |it: &Item<'_>| Share { amount: it.amount, target: Target::Notified(it.id.to_owned()) };
        Verdict::Is(early.iter().map(share).collect())
    }
}
