//! Where a known movement lies relative to a new statement, by days and balances alone.
//!
//! A statement is a walk from its opening balance to its closing one, with a *cut* between any two entries. Two statements
//! overlap from where one's first cut meets a cut of the other, to where one's last cut does. Balances repeat, so there can
//! be several such overlaps, or none. A movement's place is certain if all of them agree on it.
//!
//! Banks also sort a day's entries, so a cut within a day may never have existed. A movement is therefore not outside while
//! one statement's part of its day could be within the other's in some other order.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use crate::day::{Day, Days};
use crate::register::{Known, Mark, Movement, Origin, Stretch};

/// Beyond this many meetings of two statements' cuts, their balances say nothing.
const MEETINGS_MAX: usize = 64;
/// How far from a statement the balances are followed. Only statements that share a day with it need a link.
const LINK_DAYS_MAX: i16 = 7;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Outside,
    /// The statement has it, and by the order of the entries among these.
    Inside(Range<usize>),
    /// The balances allow both.
    Either,
    /// The balances, days and numbers of the two statements disagree.
    Disputed,
    /// The balances do not meet, or there are none.
    Unknown,
}

#[derive(Clone, Copy)]
pub(super) struct Cut {
    pub(super) balance: i128,
    /// The sum of the credits before it, which does not change when a bank groups them.
    credits: i128,
    pub(super) days: Days,
}

/// Empty for a statement without balances.
pub(super) fn cuts(stretch: &Stretch) -> Vec<Cut> {
    let Some(balance) = stretch.opening else { return Vec::new() };
    let mut cut = Cut { balance, credits: 0, days: stretch.days };
    let mut cuts = Vec::new();
    for step in &stretch.steps {
        let days = stretch.days_of(step);
        cuts.push(Cut { days: Days(cut.days.0, days.1), ..cut });
        cut.balance += step.amount;
        cut.credits += step.amount.max(0);
        cut.days.0 = days.0;
    }
    cuts.push(cut);
    cuts
}

/// The entries of a known statement, and those of the new one, that cover the same time.
#[derive(Clone)]
struct Overlap {
    old: Range<usize>,
    new: Range<usize>,
}

const APART: Overlap = Overlap { old: 0..0, new: 0..0 };

pub(super) struct Chain<'a> {
    known: &'a Known,
    new: &'a Stretch,
    cuts: Vec<Cut>,
    /// The statements from which the balances lead to the new one, or to which they lead from it.
    linked: HashSet<Mark>,
    /// By the balances, a statement that lies within the new one's days follows it.
    is_overrun: bool,
    overlaps: HashMap<Mark, Vec<Overlap>>,
    nestings: HashMap<(Mark, Days), bool>,
    /// For each known statement, the first cut at which it has the new one's opening balance, and the reverse.
    openings: HashMap<Mark, (Option<usize>, Option<usize>)>,
}

impl<'a> Chain<'a> {
    pub(super) fn around(known: &'a Known, new: &'a Stretch) -> Self {
        let (overlaps, nestings, openings) = Default::default();
        let closing = new.closing();
        let is_overrun =
            known.stretches.values().filter(|it| !it.steps.is_empty()).any(|it| {
                it.opening == closing && new.days.0 < it.days.0 && it.days.0 < new.days.1
            });
        Self {
            known,
            new,
            cuts: cuts(new),
            linked: linked(known, new),
            is_overrun,
            overlaps,
            nestings,
            openings,
        }
    }

    pub(super) fn place(&mut self, movement: &Movement) -> Place {
        let Origin::Statement { stretch, step, .. } = movement.origin else {
            return Place::Outside;
        };
        let Days(from, to) = self.new.days;
        if !movement.days.meet(self.new.days) {
            return Place::Outside;
        }
        let Some(old) = self.known.stretches.get(&stretch) else { return Place::Unknown };
        if !self.overlaps.contains_key(&stretch) {
            self.overlaps.insert(stretch, self.overlaps_with(old));
        }
        let overlaps = self.overlaps.get(&stretch).map_or(&[][..], Vec::as_slice);
        let with_it = overlaps.iter().filter(|it| it.old.contains(&step));
        let is_within =
            self.new.opening.is_some() && from < movement.days.0 && movement.days.1 < to;
        let all = 0..self.new.steps.len();
        match (with_it.count(), overlaps) {
            (1, [only]) => Place::Inside(only.new.clone()),
            (0, _) if is_within && (self.is_overrun || old.is_numbered_apart(self.new)) => {
                Place::Disputed
            }
            _ if is_within => Place::Inside(all),
            (_, []) => Place::Unknown,
            (0, _) => {
                let nests = self.nestings.entry((stretch, movement.days));
                let nests = *nests.or_insert_with(|| may_nest(old, self.new, movement.days));
                if nests { Place::Either } else { Place::Outside }
            }
            (count, _) if count == overlaps.len() => Place::Inside(all),
            _ if old.is_numbered_apart(self.new) => Place::Disputed,
            _ => Place::Either,
        }
    }

    /// The first of the new statement's entries that the balances would allow to be this movement, booked again under
    /// another day. They rule that out if neither statement opens with a balance from before it in the other.
    pub(super) fn first_repeat(&mut self, movement: &Movement) -> Option<usize> {
        let Origin::Statement { stretch, step, .. } = movement.origin else { return None };
        let old = self.known.stretches.get(&stretch).filter(|it| it.opening.is_some());
        let Some(old) = old.filter(|_| self.new.opening.is_some()) else { return Some(0) };
        let (in_old, in_new) = *self.openings.entry(stretch).or_insert_with(|| {
            let position =
                |cuts: &[Cut], opening| cuts.iter().position(|it| Some(it.balance) == opening);
            (position(&cuts(old), self.new.opening), position(&self.cuts, old.opening))
        });
        if in_old.is_some_and(|it| it <= step) { Some(0) } else { in_new }
    }

    /// Whether a statement is near the new one, and yet no balances lead from the one to the other.
    pub(super) fn is_adrift(&self, old: &Stretch) -> bool {
        old.days.meet(self.new.days.widened(LINK_DAYS_MAX)) && !self.linked.contains(&old.id)
    }

    fn overlaps_with(&self, old: &Stretch) -> Vec<Overlap> {
        let (theirs, ours) = (cuts(old), &self.cuts);
        let (m, n) = (old.steps.len(), self.new.steps.len());
        let (starts, ends) = (meetings(&theirs, ours, (0, 0)), meetings(&theirs, ours, (m, n)));
        if starts.len().max(ends.len()) > MEETINGS_MAX {
            return vec![APART, Overlap { old: 0..m, new: 0..n }];
        }
        let pairs = starts.iter().flat_map(|start| ends.iter().map(move |end| (start, end)));
        let mut all: Vec<_> = pairs
            .filter(|(start, end)| start.0 <= end.0 && start.1 <= end.1)
            .map(|(start, end)| Overlap { old: start.0..end.0, new: start.1..end.1 })
            .chain(self.linked.contains(&old.id).then_some(APART))
            .collect();
        let credits = |cuts: &[Cut], range: &Range<usize>| {
            Some(cuts.get(range.end)?.credits - cuts.get(range.start)?.credits)
        };
        let is_plausible = |it: &Overlap| {
            credits(&theirs, &it.old) == credits(ours, &it.new) && share_a_date(old, self.new, it)
        };
        if all.iter().any(is_plausible) {
            all.retain(is_plausible);
        }
        all.iter_mut().for_each(|it| it.new = whole_days(self.new, &it.new));
        all
    }
}

/// The entries, with their neighbours of the same days.
fn whole_days(stretch: &Stretch, range: &Range<usize>) -> Range<usize> {
    let day = |at: usize| stretch.steps.get(at).map(|it| it.booked.unwrap_or(it.value));
    let Some(last) = range.clone().next_back() else { return range.clone() };
    let before = (0..range.start).rev().take_while(|at| day(*at) == day(range.start)).count();
    let after = (range.end..).take_while(|at| day(*at) == day(last)).count();
    range.start - before..range.end + after
}

/// Whether what one statement has on these days could be part of what the other has, in any order.
fn may_nest(old: &Stretch, new: &Stretch, days: Days) -> bool {
    // Statements that the bank has numbered one after the other do not overlap in part of a day.
    if old.is_numbered_apart(new) {
        return false;
    }
    let part = |it: &Stretch| {
        let start = it.steps.partition_point(|step| it.days_of(step).1 < days.0);
        let range = start..it.steps.partition_point(|step| it.days_of(step).0 <= days.1);
        let cuts = cuts(it);
        let (first, last) = (cuts.get(range.start)?, cuts.get(range.end)?);
        let credits = last.credits - first.credits;
        Some((range, [first.balance, credits, credits - (last.balance - first.balance)]))
    };
    // The outer one must have entries to spare that lead to the inner one's opening balance.
    let nests = |[opening, credits, debits]: [i128; 3], outer: [i128; 3]| {
        let (spare_credits, spare_debits) = (outer[1] - credits, outer[2] - debits);
        spare_credits.min(spare_debits) >= 0
            && (-spare_debits..=spare_credits).contains(&(opening - outer[0]))
    };
    let Some(((theirs, one), (ours, other))) = part(old).zip(part(new)) else { return false };
    nests(one, other) && share_a_date(old, new, &Overlap { old: theirs.clone(), new: ours.clone() })
        || nests(other, one) && share_a_date(new, old, &Overlap { old: ours, new: theirs })
}

/// The positions at which the given cut of one statement meets any cut of the other.
fn meetings(old: &[Cut], new: &[Cut], (at_old, at_new): (usize, usize)) -> Vec<(usize, usize)> {
    let meet = |(i, j): &(usize, usize)| match (old.get(*i), new.get(*j)) {
        (Some(one), Some(other)) => one.balance == other.balance && one.days.meet(other.days),
        _ => false,
    };
    let in_old = (0..old.len()).map(|i| (i, at_new));
    let in_new = (0..new.len()).filter(|j| *j != at_new).map(|j| (at_old, j));
    in_old.chain(in_new).filter(meet).collect()
}

/// Whether the new side has a date of the old side's first entry. A file may give either date as the value date.
fn share_a_date(old: &Stretch, new: &Stretch, overlap: &Overlap) -> bool {
    let Some([first, ..]) = old.steps.get(overlap.old.clone()) else { return true };
    let dates = [Some(first.value), first.booked];
    let mut others = new.steps.get(overlap.new.clone()).into_iter().flatten();
    others.any(|it| {
        dates.contains(&Some(it.value)) || it.booked.is_some() && dates.contains(&it.booked)
    })
}

fn linked(known: &Known, new: &Stretch) -> HashSet<Mark> {
    /// The balance and the latest day of its start, and the balance and day of its end.
    fn ends(it: &Stretch) -> Option<[(i128, Day); 2]> {
        let start = it.steps.first().and_then(|step| step.booked).unwrap_or(it.days.0);
        Some([(it.opening?, start), (it.closing()?, it.days.1)])
    }
    let near = known.stretches.values().filter(|it| it.days.meet(new.days.widened(LINK_DAYS_MAX)));
    let near: Vec<_> = near.filter_map(|it| Some((it.id, ends(it)?))).collect();
    let mut linked = HashSet::new();
    for is_forward in [false, true] {
        // The end by which the walk enters a statement, and the one by which it leaves.
        let oriented =
            |[start, end]: [(i128, Day); 2]| if is_forward { (start, end) } else { (end, start) };
        let mut by_balance = HashMap::<_, Vec<_>>::new();
        for (id, (enters, leaves)) in near.iter().map(|(id, it)| (*id, oriented(*it))) {
            by_balance.entry(enters.0).or_default().push((id, enters.1, leaves));
        }
        let mut reached = Vec::from_iter(ends(new).map(|it| oriented(it).1));
        while let Some((balance, day)) = reached.pop() {
            let Some(all) = by_balance.get_mut(&balance) else { continue };
            let next =
                all.extract_if(.., |(_, at, _)| if is_forward { day <= *at } else { *at <= day });
            for (id, _, leaves) in next {
                linked.insert(id);
                reached.push(leaves);
            }
        }
    }
    linked
}
