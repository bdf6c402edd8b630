//! Books a notified wire ahead of its statement, and finds it again there.
//!
//! A notification has no place in the chain. So a wire is booked early only if it has its sender's reference or is in a
//! batch with the bank's, a rule surely names its account, and nothing that is known may be the same wire. All else waits,
//! which costs nothing but time: the statement will have it.

use std::collections::{HashMap, HashSet};

use client::AccountId;

use super::batches;
use super::books::{self, Books};
use super::identity::{CANDIDATES_MAX, Description, Descriptions};
use super::plan::{Open, Planner, Verdict};
use super::report::{Doubt, Kind};
use super::rules::{Rules, Ruling};
use crate::day::{Day, Days};
use crate::payouts::references_in;
use crate::register::{Item, Known, Looks, Mark, Movement, Origin, Record, Share, Target};
use crate::statement::{Entry, Nature, Statement};

/// How far a notification and the statement may differ in a wire's day.
pub(super) const DAYS_APART_MAX: i16 = 7;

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
        let Some(reference) = Mark::of_reference(&entry.bank_reference) else { continue };
        let alike = sums.get(&(entry.amount, Some(reference))).into_iter().flatten();
        if let [(id, _)] =
            alike.filter(|(_, days)| days.meet(entry.date().into())).collect::<Vec<_>>()[..]
        {
            batches::describe(
                known,
                id,
                Description { file, format: statement.format, entry },
                descriptions,
            );
        }
    }
}

/// Decides what may be booked early. Returns how many payments wait for their statement.
pub(super) fn book_early<'a>(
    known: &mut Known,
    books: &Books,
    rules: &Rules<'_>,
    (file, statement): (&'a str, &'a Statement),
    descriptions: &mut Descriptions<'a>,
) -> usize {
    let stated = known.stretches.values().map(|it| it.days.1).max();
    let mut seen = Seen::of(known, books);
    let (mut serials, mut waiting) = (HashMap::new(), 0);
    for whole in statement.entries.iter().filter(|it| Some(it.date()) > stated) {
        let batch =
            (!whole.parts.is_empty()).then(|| (whole.amount, Looks::of(whole, statement.format)));
        let payments =
            if whole.parts.is_empty() { std::slice::from_ref(whole) } else { &whole.parts };
        for entry in payments {
            let (amount, date) = (entry.amount, entry.date());
            let looks = Looks::of(entry, statement.format);
            let looks = Looks { is_single: looks.is_single || batch.is_some(), ..looks };
            let is_recognisable = looks.reference.is_some()
                || batch.is_some_and(|(_, it)| it.bank_reference.is_some());
            let target = target(books, rules, entry).filter(|_| is_recognisable);
            let Some(target) = target.filter(|_| !seen.may_have(amount, date, &looks)) else {
                waiting += usize::from(!seen.has(date, &looks));
                continue;
            };
            seen.references.entry(looks.reference).or_default().push((date, looks));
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
            descriptions.offer(&id, Description { file, format: statement.format, entry });
        }
    }
    waiting
}

fn target(books: &Books, rules: &Rules<'_>, entry: &Entry) -> Option<Target> {
    if entry.amount <= 0 || entry.nature == Nature::Batch {
        return None;
    }
    if let Some(reference) = references_in(entry).first() {
        let payout = books.payouts.get(reference)?;
        let fits =
            payout.returned_by.is_none() && !payout.is_held() && entry.amount <= payout.amount();
        return fits.then(|| Target::Payout(reference.clone()));
    }
    // The statement may have a text that the notification lacks, so the fallback must be the only rule.
    let account = match rules.ruling(entry) {
        _ if entry.is_return => return None,
        Ruling::Named(account) => account,
        Ruling::Fallback(_) => rules.fallback(entry.amount, true).account()?,
        Ruling::Unclear(_) | Ruling::Silent => return None,
    };
    Some(Target::Account(account.to_string()))
}

/// The credits that a notified wire must not repeat.
struct Seen {
    references: HashMap<Option<Mark>, Vec<(Day, Looks)>>,
    /// For each amount and day, whether all such credits have an end-to-end id.
    amounts: HashMap<(i128, Day), bool>,
    /// The largest credit of each day that may be a batch.
    sums: HashMap<Day, i128>,
    strays: HashSet<i128>,
}

impl Seen {
    fn of(known: &Known, books: &Books) -> Self {
        let strays = books.strays.iter().map(|it| it.amount).collect();
        let mut seen = Self {
            references: HashMap::new(),
            amounts: HashMap::new(),
            sums: HashMap::new(),
            strays,
        };
        let credits = known.items().filter(|it| it.amount > 0);
        for it in credits.filter(|it| !it.is_notified() || known.decisions.contains_key(it.id)) {
            let date = it.movement.days.1;
            seen.references.entry(it.looks.reference).or_default().push((date, *it.looks));
            *seen.amounts.entry((it.amount, date)).or_insert(true) &= it.looks.is_exact;
            if !it.looks.is_single {
                let sum = seen.sums.entry(date).or_default();
                *sum = it.amount.max(*sum);
            }
        }
        seen
    }

    fn has(&self, date: Day, looks: &Looks) -> bool {
        let mut same = self.references.get(&looks.reference).into_iter().flatten();
        looks.reference.is_some()
            && same.any(|(day, _)| day.distance(date) <= DAYS_APART_MAX.unsigned_abs())
    }

    fn may_have(&self, amount: i128, date: Day, looks: &Looks) -> bool {
        let near = |days: i16| (-days..=days).map(move |step| date.plus(step));
        let mut alike = near(DAYS_APART_MAX).filter_map(|day| self.amounts.get(&(amount, day)));
        self.has(date, looks)
            || self.strays.contains(&amount)
            || alike.any(|are_exact| !(*are_exact && looks.is_exact))
            || near(3).any(|day| self.sums.get(&day).is_some_and(|sum| *sum >= amount))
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

    pub(super) fn confirm_by_reference(&mut self, planner: &mut Planner<'a>) {
        let mut marked = HashMap::<_, Vec<_>>::new();
        for it in &self.all {
            for mark in [it.looks.reference, it.looks.print].into_iter().flatten() {
                marked.entry((it.amount, mark)).or_default().push(*it);
            }
        }
        // Two senders may use one reference, so the entries that a rule gives to the same customer go first.
        for needs_rule in [true, false] {
            planner.step(|open| {
                if marked.is_empty() || needs_rule && !matches!(open.ruling, Ruling::Named(_)) {
                    return None;
                }
                let quoted = open.entry.into_iter().flat_map(|it| it.references());
                let marks = [open.item.looks.reference, open.item.looks.print].into_iter();
                let marks = marks.chain(quoted.map(Mark::of_reference)).flatten();
                let mut alike =
                    marks.filter_map(|mark| marked.get(&(open.item.amount, mark))).flatten();
                let found = *alike.find(|it| self.may_be(open, it))?;
                Some(self.confirm(&[found]))
            });
        }
    }

    pub(super) fn confirm_or_doubt(&mut self, planner: &mut Planner<'a>) {
        self.confirm_batches(planner);
        // Equal wires of one customer are interchangeable: whichever this is, the other one is booked when it comes.
        // That holds whatever their references, since an earlier entry without one may have taken the wrong twin.
        let mut booked = HashMap::<_, Vec<_>>::new();
        for it in self.all.iter().filter(|it| !self.taken.contains(it.id)) {
            booked.entry((it.amount, self.account_of(it))).or_default().push(*it);
        }
        planner.step(|open| {
            let mut alike = booked.get(&(open.item.amount, Some(open.ruling.account()?)))?.iter();
            let found = *alike.find(|it| is_due(open, it) && !self.taken.contains(it.id))?;
            Some(self.confirm(&[found]))
        });
        let (rules, left) =
            (planner.rules, self.all.iter().filter(|it| !self.taken.contains(it.id)));
        let left: Vec<_> = left.collect();
        planner.step(|open| {
            let is_another_customers = |it: &Item<'_>| {
                self.is_ruled_elsewhere(open, it)
                    && !open.item.looks.is_batch
                    && !(open.item.looks.is_exact && it.looks.is_exact)
                    && self
                        .account_of(it)
                        .is_some_and(|account| rules.recognise(account, it.amount))
            };
            let rivals = left.iter().filter(|it| {
                is_due(open, it)
                    && open.item.looks.may_overlap(open.item.amount, it.looks, it.amount)
                    && !is_another_customers(it)
            });
            let rivals: Vec<_> = rivals.take(CANDIDATES_MAX).map(|it| it.id).collect();
            let doubt = Doubt::new(
                Kind::Ambiguous,
                "it may be, or include, a wire that a notification has booked",
            );
            (!rivals.is_empty()).then(|| Verdict::Doubt(doubt.among(rivals)))
        });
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
            let fits = |it: &Item<'_>| is_due(open, it) && !self.taken.contains(it.id);
            let is_sum = item.looks.is_batch || !matches!(open.ruling, Ruling::Named(_));
            (is_whole && is_sum && parts.iter().all(fits)).then(|| self.confirm(parts))
        });
    }

    fn may_be(&self, open: &Open<'_>, early: &Item<'_>) -> bool {
        !self.taken.contains(early.id)
            && is_due(open, early)
            && !open.item.looks.contradict(early.looks)
            && !self.is_ruled_elsewhere(open, early)
    }

    fn is_ruled_elsewhere(&self, open: &Open<'_>, early: &Item<'_>) -> bool {
        matches!((&open.ruling, self.account_of(early)), (Ruling::Named(one), Some(other)) if *one != other)
    }

    fn account_of(&self, early: &Item<'_>) -> Option<AccountId> {
        self.known.account_of(early.id)?.parse().ok()
    }

    fn confirm(&mut self, early: &[Item<'a>]) -> Verdict {
        self.taken.extend(early.iter().map(|it| it.id));
        let share =
            |it: &Item<'_>| Share { amount: it.amount, target: Target::Notified(it.id.to_owned()) };
        Verdict::Is(early.iter().map(share).collect())
    }
}

/// A bank may book a notified wire however late, but not long before it notified it.
fn is_due(open: &Open<'_>, early: &Item<'_>) -> bool {
    Days::widened(open.item.movement.days, DAYS_APART_MAX).1 >= early.movement.date
}
