//! Tells which entries of a statement are new.
//!
//! The chain says which known movements the statement has, or may have. Each must be found among its entries before any
//! other entry of that day counts as new. Looks only choose among entries of one amount. An entry that may still be a known
//! movement gets that as its rival, and waits for a person. So does one that `repeats` finds under another day.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::ops::Range;

use super::batches;
use super::chain::{Chain, Place};
use super::repeats::{Found, Repeats};
use crate::day::{Day, Days};
use crate::register::{Known, Looks, Mark, Movement, Origin, Record, Step, Stretch};
use crate::statement::{Entry, Format, Statement};
use crate::text::digest;

pub(super) const CANDIDATES_MAX: usize = 5;

/// A file's entry that surely describes an item.
#[derive(Clone, Copy, Debug)]
pub(super) struct Description<'a> {
    pub(super) file: &'a str,
    pub(super) format: Format,
    pub(super) entry: &'a Entry,
}

impl Description<'_> {
    pub(super) fn source(&self) -> String {
        format!("{}, line {}", self.file, self.entry.line)
    }
}

#[derive(Debug, Default)]
pub(super) struct Descriptions<'a> {
    /// The most detailed description of each item in a run's files.
    pub(super) best: HashMap<String, Description<'a>>,
    /// The movements that the files have, without showing which entry is which.
    pub(super) counted: HashSet<String>,
}

impl<'a> Descriptions<'a> {
    pub(super) fn offer(&mut self, item: &str, new: Description<'a>) {
        let rank = |it: &Description<'_>| {
            (it.entry.contradiction.is_none(), it.format != Format::Mt940, it.entry.text.len())
        };
        let best = self.best.entry(item.to_owned()).or_insert(new);
        if rank(&new) > rank(best) {
            *best = new;
        }
    }

    pub(super) fn entry(&self, item: &str) -> Option<&'a Entry> {
        self.best.get(item).map(|it| it.entry)
    }
}

/// Records what is new in a statement.
pub(super) fn identify<'a>(
    known: &mut Known,
    (file, statement): (&'a str, &'a Statement),
    descriptions: &mut Descriptions<'a>,
) {
    let Some((stretch, lines)) = read(statement) else { return };
    let mut chain = Chain::around(known, &stretch);
    let mut pairing = Pairing::new(known, &mut chain, &stretch, &lines);
    pairing.regroup(known, stretch.format);
    let (mut fates, counted) = pairing.fates();
    let stretch =
        Stretch { agrees_with: agreeing(known, &stretch, &lines, &fates), ..stretch.clone() };
    if fates.iter().any(|it| matches!(it, Fate::New { .. })) {
        find_repeats(known, &mut chain, &stretch, &lines, &mut fates, &counted);
    }
    descriptions.counted.extend(counted);
    if !known.stretches.contains_key(&stretch.id) {
        known.add(Record::Stated(stretch.clone()));
    }
    let (mut serials, mut firsts) = (HashMap::new(), HashMap::new());
    for (step, (Line { entry, date, days, looks }, fate)) in
        lines.into_iter().zip(fates).enumerate()
    {
        // Only two balances show that a file's equal entries are two, and not even they if the bank's reference is equal too.
        let twin = match looks.bank_reference {
            Some(_) if statement.has_opening => looks.print,
            None if statement.has_opening => None,
            own => own.or(looks.print),
        };
        let twin = twin.map(|it| (entry.amount, it));
        let id = match fate {
            Fate::Same(id) => id,
            Fate::Counted => continue,
            Fate::New { mut rivals } => {
                rivals.extend(twin.and_then(|it| firsts.get(&it)).cloned());
                let id = known.next_id(date, &mut serials);
                let origin = Origin::Statement { stretch: stretch.id, step, rivals };
                let amount = entry.amount;
                known.add(Record::Moved(Movement {
                    id: id.clone(),
                    amount,
                    date,
                    days,
                    looks,
                    origin,
                }));
                id
            }
        };
        if let Some(twin) = twin {
            firsts.entry(twin).or_insert_with(|| id.clone());
        }
        let description = Description { file, format: statement.format, entry };
        batches::describe(known, &id, description, descriptions);
    }
}

/// The known statements that have some of the entries, provided that the bank's references of all those are the same.
fn agreeing(known: &Known, own: &Stretch, lines: &[Line<'_>], fates: &[Fate]) -> Vec<Mark> {
    let mut all = BTreeSet::new();
    for (at, (line, fate)) in lines.iter().zip(fates).enumerate() {
        if let Fate::Same(id) = fate
            && let Some(old) = known.movements.get(id)
            && let Origin::Statement { stretch, step, .. } = old.origin
            && stretch != own.id
        {
            if !line.looks.share_bank_reference(&old.looks) {
                return Vec::new();
            }
            // At the same position, they may be serial numbers that begin anew in each file.
            all.extend((step != at).then_some(stretch));
        }
    }
    all.into_iter().collect()
}

/// Gives a rival to each new entry that may repeat a payment of another day.
fn find_repeats(
    known: &Known,
    chain: &mut Chain<'_>,
    stretch: &Stretch,
    lines: &[Line<'_>],
    fates: &mut [Fate],
    counted: &[String],
) {
    let payments = |line: &Line<'_>| {
        let parts = line.entry.parts.iter().map(|it| {
            let looks = Looks::of(it, stretch.format);
            (
                it.amount,
                Looks {
                    bank_reference: looks.bank_reference.or(line.looks.bank_reference),
                    ..looks
                },
            )
        });
        Vec::from_iter([(line.entry.amount, line.looks)].into_iter().chain(parts))
    };
    let mut found = Found { movements: counted.iter().cloned().collect(), ..Found::default() };
    for (line, fate) in lines.iter().zip(&*fates) {
        match fate {
            Fate::New { .. } => continue,
            Fate::Same(id) => found.movements.extend([id.clone()]),
            Fate::Counted => {}
        }
        for (amount, looks) in payments(line) {
            let marks = looks.bank_reference.into_iter().chain(looks.reference);
            found.references.extend(marks.map(|it| (amount, it)));
        }
    }
    let has_references = lines.iter().all(|it| it.looks.bank_reference.is_some());
    let repeats = Repeats::new(known, chain, stretch, &found, has_references);
    for (at, (line, fate)) in lines.iter().zip(fates).enumerate() {
        if let Fate::New { rivals } = fate
            && rivals.is_empty()
        {
            let mut all = payments(line).into_iter();
            rivals.extend(all.find_map(|(amount, looks)| {
                repeats.of(at, amount, line.days, line.entry.value_date, &looks)
            }));
        }
    }
}

struct Line<'a> {
    entry: &'a Entry,
    date: Day,
    days: Days,
    looks: Looks,
}

fn read(statement: &Statement) -> Option<(Stretch, Vec<Line<'_>>)> {
    let Statement { format, number, balances, .. } = *statement;
    let (days, opening) = (statement.days()?, balances.map(|[it, _]| it.amount));
    let mut entries: Vec<_> = statement.entries.iter().filter(|it| it.amount != 0).collect();
    // The days of some entries say too little about the order of all.
    let is_dated = entries.iter().all(|it| it.booking_date.is_some());
    if is_dated {
        entries.sort_by_key(|it| it.booking_date);
    }
    let steps = entries.iter().map(|it| Step {
        amount: it.amount,
        booked: it.booking_date.filter(|_| is_dated),
        value: it.value_date,
    });
    let steps: Vec<_> = steps.collect();
    let lines = entries.into_iter().map(|entry| Line {
        entry,
        date: entry.date().clamp(days.0, days.1),
        days: entry.booking_date.map_or(days, Days::from),
        looks: Looks::of(entry, format),
    });
    let lines: Vec<_> = lines.collect();
    let prints: Vec<_> = lines.iter().map(|it| it.looks.print).collect();
    let content = serde_json::to_string(&(format, number, days, opening, &steps, prints)).ok()?;
    let id = Mark::of_digest(&digest(&content));
    Some((Stretch { id, format, number, days, opening, steps, agrees_with: Vec::new() }, lines))
}

#[derive(Clone)]
enum Fate {
    Same(String),
    /// The known movements account for it, though not one by one.
    Counted,
    New {
        rivals: Vec<String>,
    },
}

struct Pairing<'a> {
    lines: &'a [Line<'a>],
    fates: Vec<Option<Fate>>,
    /// The movements that the statement has or may have, and that no entry stands for yet.
    sought: Vec<(&'a Movement, Place)>,
    counted: Vec<String>,
}

impl<'a> Pairing<'a> {
    fn new(
        known: &'a Known,
        chain: &mut Chain<'_>,
        stretch: &Stretch,
        lines: &'a [Line<'a>],
    ) -> Self {
        let (mut fates, mut others) = (vec![None; lines.len()], Vec::new());
        for movement in known.movements.values().filter(|it| it.days.meet(stretch.days)) {
            match movement.origin {
                Origin::Statement { stretch: own, step, .. } if own == stretch.id => {
                    fates
                        .get_mut(step)
                        .into_iter()
                        .for_each(|it| *it = Some(Fate::Same(movement.id.clone())));
                }
                _ if known.is_repeat(&movement.id) => {}
                _ => others.push(movement),
            }
        }
        let places = others.into_iter().map(|it| (it, chain.place(it)));
        let mut sought: Vec<_> = places.filter(|(_, place)| *place != Place::Outside).collect();
        sought.sort_by_key(|(_, place)| !matches!(place, Place::Inside(_)));
        Self { lines, fates, sought, counted: Vec::new() }
    }

    /// Also returns the movements that were only counted.
    fn fates(mut self) -> (Vec<Fate>, Vec<String>) {
        self.account_for_sought();
        // The order of the entries has helped to choose. It is not sure enough to clear any.
        for (_, place) in &mut self.sought {
            if let Place::Inside(range) = place {
                *range = 0..self.lines.len();
            }
        }
        self.account_for_sought();
        let is_exact = |looks: &Looks| looks.is_single && looks.is_exact;
        // Two single payments with different end-to-end ids need no comparison, which keeps large files linear.
        let (exact, vague): (Vec<_>, Vec<_>) = self
            .sought
            .iter()
            .partition(|(it, place)| is_exact(&it.looks) && *place == Place::Unknown);
        let mut by_reference = HashMap::<_, Vec<_>>::new();
        exact.iter().for_each(|it| by_reference.entry(it.0.looks.reference).or_default().push(*it));
        let fate = |(at, line): (usize, &Line<'_>)| {
            self.fates.get(at).cloned().flatten().unwrap_or_else(|| {
                let same = by_reference.get(&line.looks.reference).map_or(&[][..], Vec::as_slice);
                let others = vague.iter().chain(if is_exact(&line.looks) { same } else { &exact });
                let rivals = others.filter(|(it, place)| is_rival(it, place, line));
                Fate::New {
                    rivals: rivals.take(CANDIDATES_MAX).map(|it| it.0.id.clone()).collect(),
                }
            })
        };
        (self.lines.iter().enumerate().map(fate).collect(), self.counted)
    }

    /// One file may list a batch's payments in it, and another as entries of their own under the batch's reference.
    fn regroup(&mut self, known: &Known, format: Format) {
        let mut groups = HashMap::<Mark, (Vec<&Movement>, Vec<(usize, &Line<'_>)>)>::new();
        for (it, _) in self.sought.iter().filter(|(_, place)| *place != Place::Disputed) {
            if let Some(mark) = it.looks.bank_reference {
                groups.entry(mark).or_default().0.push(*it);
            }
        }
        for (at, line) in self.unpaired() {
            if let Some(group) = line.looks.bank_reference.and_then(|it| groups.get_mut(&it)) {
                group.1.push((at, line));
            }
        }
        for (movements, entries) in groups.into_values() {
            let (old, new): (Vec<_>, Vec<_>) = match (&movements[..], &entries[..]) {
                ([batch], [_, _, ..]) => (
                    known.parts_of(&batch.id).map(|it| (it.amount, it.looks)).collect(),
                    entries.iter().map(|(_, it)| (it.entry.amount, it.looks)).collect(),
                ),
                ([_, _, ..], [(_, batch)]) => (
                    movements.iter().map(|it| (it.amount, it.looks)).collect(),
                    batch.entry.parts.iter().map(|it| (it.amount, Looks::of(it, format))).collect(),
                ),
                _ => continue,
            };
            let sum: i128 = entries.iter().map(|(_, it)| it.entry.amount).sum();
            if sum == movements.iter().map(|it| it.amount).sum::<i128>()
                && movements.iter().all(|it| entries.iter().all(|(_, of)| of.days.meet(it.days)))
                && are_same_payments(&old, new)
            {
                self.counted.extend(movements.iter().map(|it| it.id.clone()));
                for (at, _) in entries {
                    self.fates.get_mut(at).into_iter().for_each(|it| *it = Some(Fate::Counted));
                }
            }
        }
        let counted: HashSet<_> = self.counted.iter().collect();
        self.sought.retain(|(it, _)| !counted.contains(&it.id));
    }

    fn account_for_sought(&mut self) {
        for is_by_day in [true, false] {
            self.pair(is_by_day, |it| it.print);
            self.pair(is_by_day, |it| it.text);
            self.pair(is_by_day, |it| it.reference);
        }
        for is_by_day in [true, false] {
            self.add_up(is_by_day);
            self.count(is_by_day);
            self.add_up(is_by_day);
        }
    }

    fn unpaired(&self) -> impl Iterator<Item = (usize, &'a Line<'a>)> {
        self.lines.iter().enumerate().filter(|(at, _)| matches!(self.fates.get(*at), Some(None)))
    }

    /// Pairs the entries and movements that have one amount and one mark.
    fn pair(&mut self, is_by_day: bool, mark: fn(&Looks) -> Option<Mark>) {
        if self.sought.is_empty() {
            return;
        }
        let mut entries = HashMap::<_, VecDeque<_>>::new();
        for (at, line) in self.unpaired() {
            if let Some(mark) = mark(&line.looks) {
                entries
                    .entry((line.entry.amount, mark, is_by_day.then_some(line.date)))
                    .or_default()
                    .push_back((at, line));
            }
        }
        self.sought.retain(|(it, place)| {
            let fits = |(at, line): &(usize, &Line<'_>)| {
                line.days.meet(it.days)
                    && !line.looks.contradict(&it.looks)
                    && match place {
                        Place::Inside(range) => range.contains(at),
                        // Where the balances allow a second, equal entry, only the bank can say that it is the first.
                        Place::Disputed => false,
                        Place::Either if !it.looks.is_single => false,
                        _ => line.looks.share_bank_reference(&it.looks),
                    }
            };
            let alike = mark(&it.looks)
                .and_then(|mark| entries.get_mut(&(it.amount, mark, is_by_day.then_some(it.date))));
            let found = alike.and_then(|alike| alike.remove(alike.iter().position(fits)?));
            let fate = found.and_then(|(at, _)| self.fates.get_mut(at));
            fate.map(|fate| *fate = Some(Fate::Same(it.id.clone()))).is_none()
        });
    }

    /// Two entries of 50.00 where the chain puts two movements of 50.00 are those movements, whatever they look like.
    fn count(&mut self, is_by_day: bool) {
        self.explain(
            is_by_day,
            |amount| amount,
            |movements, entries| {
                let contradicts =
                    |line: &Line<'_>| movements.iter().all(|it| it.looks.contradict(&line.looks));
                entries.retain(|(_, line)| !contradicts(line));
                let wording = |line: &'a Line<'a>| (&line.entry.wording, line.looks.party);
                if entries
                    .windows(2)
                    .all(|two| matches!(two, [a, b] if wording(a.1) == wording(b.1)))
                {
                    entries.truncate(movements.len());
                }
                // A batch may be among the entries as its payments, beside another wire of its amount.
                let batches = movements.iter().filter(|it| it.looks.is_batch).count();
                entries.len() == movements.len()
                    && entries.iter().filter(|(_, line)| line.looks.is_batch).count() == batches
            },
        );
    }

    /// One file may have a batch's sum where another has its payments.
    fn add_up(&mut self, is_by_day: bool) {
        self.explain(is_by_day, i128::signum, |movements, entries| {
            let has_batch = movements.iter().any(|it| it.looks.is_batch)
                || entries.iter().any(|(_, line)| line.looks.is_batch);
            let is_regrouped = (has_batch || movements.len() != entries.len())
                && (!movements.iter().all(|it| it.looks.is_single)
                    || !entries.iter().all(|(_, line)| line.looks.is_single));
            let sum: i128 = movements.iter().map(|it| it.amount).sum();
            is_regrouped && sum == entries.iter().map(|(_, it)| it.entry.amount).sum::<i128>()
        });
    }

    /// Groups the movements that the statement surely has, and asks whether the entries in their place account for them.
    fn explain(
        &mut self,
        is_by_day: bool,
        kind: fn(i128) -> i128,
        accounts_for: impl Fn(&[&Movement], &mut Vec<(usize, &'a Line<'a>)>) -> bool,
    ) {
        let (mut groups, mut rest) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        for (it, place) in std::mem::take(&mut self.sought) {
            if let Place::Inside(Range { start, end }) = place {
                groups
                    .entry((start, end, is_by_day.then_some(it.days), kind(it.amount)))
                    .or_default()
                    .push(it);
            } else {
                rest.push((it, place));
            }
        }
        let mut by_kind = HashMap::<_, Vec<_>>::new();
        self.unpaired().for_each(|it| by_kind.entry(kind(it.1.entry.amount)).or_default().push(it));
        for ((start, end, _, kind), movements) in groups {
            let days =
                movements.iter().map(|it| it.days).reduce(|a, b| Days(a.0.min(b.0), a.1.max(b.1)));
            let near = by_kind.get(&kind).into_iter().flatten().copied().filter(|(at, line)| {
                (start..end).contains(at)
                    && days.is_some_and(|days| days.meet(line.days))
                    && matches!(self.fates.get(*at), Some(None))
            });
            let mut entries: Vec<_> = near.collect();
            if !accounts_for(&movements, &mut entries) {
                self.sought.extend(movements.into_iter().map(|it| (it, Place::Inside(start..end))));
                continue;
            }
            // An amount is too little to lend a text by, but a sum has no other way to learn its payments.
            let fate = match (&movements[..], &entries[..]) {
                ([sum], [(_, line)]) if !sum.looks.is_single && !line.entry.parts.is_empty() => {
                    Fate::Same(sum.id.clone())
                }
                _ => Fate::Counted,
            };
            self.counted.extend(movements.iter().map(|it| it.id.clone()));
            for (at, _) in entries {
                self.fates.get_mut(at).into_iter().for_each(|it| *it = Some(fate.clone()));
            }
        }
        self.sought.append(&mut rest);
    }
}

/// Whether each payment has its own counterpart, with its amount and with its reference, text or sender.
fn are_same_payments(old: &[(i128, Looks)], mut new: Vec<(i128, Looks)>) -> bool {
    let marks = |it: &Looks| [it.reference, it.text];
    old.len() == new.len()
        && old.iter().all(|(amount, one)| {
            let found = new.iter().position(|(own, other)| {
                let mut both = marks(one).into_iter().zip(marks(other));
                own == amount
                    && !one.contradict(other)
                    && (one.party.is_some() && one.party == other.party
                        || both.any(|(a, b)| a.is_some() && a == b))
            });
            found.map(|at| new.swap_remove(at)).is_some()
        })
}

fn is_rival(movement: &Movement, place: &Place, line: &Line<'_>) -> bool {
    let amount = line.entry.amount;
    let is_near = line.days.meet(movement.days);
    match place {
        // The statement should have had the movement, so the bank's files contradict each other.
        Place::Inside(_) => {
            amount == movement.amount || is_near && amount.signum() == movement.amount.signum()
        }
        Place::Unknown => {
            is_near && line.looks.may_overlap(amount, &movement.looks, movement.amount)
        }
        // It covers the movement's day, so the bank may have moved that to another.
        Place::Disputed if !is_near => {
            amount == movement.amount && !line.looks.are_for_other_customers(&movement.looks)
        }
        // The bank may have cut the sender's reference, so another one proves nothing.
        _ => {
            is_near
                && Looks { is_exact: false, ..line.looks }.may_overlap(
                    amount,
                    &movement.looks,
                    movement.amount,
                )
        }
    }
}
