//! What the records add up to. It is complete from the day that the register was opened with.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use client::AccountId;

use super::earlier::Earlier;
use super::looks::{Looks, Mark};
use super::record::{
    Action, Decision, Movement, Origin, Part, Record, Share, Stretch, Target, Unknown,
};
use super::watch::Watch;
use crate::day::Day;

#[derive(Debug, Default)]
pub(crate) struct Known {
    pub(crate) stretches: BTreeMap<Mark, Stretch>,
    pub(crate) movements: BTreeMap<String, Movement>,
    parts: BTreeMap<String, Part>,
    pub(crate) decisions: BTreeMap<String, Decision>,
    attempts: HashMap<String, u32>,
    pub(crate) done: HashSet<String>,
    /// Those that decisions made. An erasure takes their metadata, so they cannot be told by it.
    pub(crate) transfers: HashSet<String>,
    pub(crate) orders: BTreeMap<String, Day>,
    pub(crate) closed: BTreeSet<String>,
    pub(crate) unknown: BTreeMap<String, Unknown>,
    pub(crate) dismissed: BTreeSet<String>,
    /// The first day that any statement covers. What the mirror has before it is the opening balance.
    pub(crate) first_day: Option<Day>,
    /// No doubt and no unpaid order is older.
    pub(crate) open_since: Option<Day>,
    pub(crate) watch: Watch,
    pub(super) earlier: Earlier,
    pub(super) uncommitted: Vec<Record>,
}

/// What is decided as one: a payment of a batch, or what a movement has beside its listed payments.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Item<'a> {
    pub(crate) id: &'a str,
    pub(crate) amount: i128,
    pub(crate) looks: &'a Looks,
    pub(crate) movement: &'a Movement,
}

impl<'a> Item<'a> {
    pub(crate) const fn is_notified(&self) -> bool {
        matches!(self.movement.origin, Origin::Notification { .. })
    }

    /// The movements that it may repeat.
    pub(crate) fn rivals(&self) -> &'a [String] {
        match &self.movement.origin {
            Origin::Statement { rivals, .. } => rivals,
            Origin::Notification { .. } => &[],
        }
    }

    /// Whether it stands for the payments of a batch that no file has listed, beside some that one has.
    pub(crate) fn is_rest(&self) -> bool {
        self.id == self.movement.id && self.amount != self.movement.amount
    }
}

impl Known {
    pub(crate) fn add(&mut self, record: Record) {
        self.uncommitted.push(record.clone());
        self.apply(record);
    }

    pub(crate) fn decide(&mut self, item: &str, amount: i128, action: Action) {
        let attempt = self.attempts.get(item).copied().unwrap_or(0);
        self.add(Record::Decided(Decision { item: item.to_owned(), attempt, amount, action }));
    }

    pub(crate) fn decide_shares(&mut self, item: &str, shares: Vec<Share>) {
        self.decide(item, shares.iter().map(|it| it.amount).sum(), Action::Shares(shares));
    }

    /// The id for the next movement of a day.
    pub(crate) fn next_id(&self, date: Day, serials: &mut HashMap<Day, usize>) -> String {
        let count = || self.movements.range(date.to_string()..format!("{date}/")).count();
        let serial = serials.entry(date).or_insert_with(count);
        *serial += 1;
        format!("{date}.{serial:04}")
    }

    pub(crate) fn parts_of(&self, movement: &str) -> impl Iterator<Item = &Part> + use<'_> {
        let ids = (!self.parts.is_empty()).then(|| format!("{movement}/")..format!("{movement}0"));
        ids.into_iter().flat_map(|ids| self.parts.range(ids)).map(|(_, part)| part)
    }

    pub(crate) fn items_of<'a>(&'a self, movement: &'a Movement) -> Vec<Item<'a>> {
        let parts = self.parts_of(&movement.id);
        let mut items: Vec<_> = parts
            .map(|it| Item { id: &it.id, amount: it.amount, looks: &it.looks, movement })
            .collect();
        let amount = movement.amount - items.iter().map(|it| it.amount).sum::<i128>();
        if amount != 0 {
            items.push(Item { id: &movement.id, amount, looks: &movement.looks, movement });
        }
        items
    }

    pub(crate) fn items(&self) -> impl Iterator<Item = Item<'_>> {
        self.movements.values().flat_map(|it| self.items_of(it))
    }

    /// The statements' items that have no decision.
    pub(crate) fn open_items(&self) -> impl Iterator<Item = Item<'_>> {
        self.items().filter(|it| !it.is_notified() && !self.decisions.contains_key(it.id))
    }

    pub(crate) fn is_repeat(&self, item: &str) -> bool {
        self.decisions.get(item).is_some_and(|it| it.action == Action::Repeat)
    }

    /// The postings and notified items that a statement's entry has taken.
    pub(crate) fn matched(&self) -> HashSet<String> {
        let shares = self.decisions.values().flat_map(Decision::shares);
        let names = shares.filter_map(|it| match it.target {
            Target::Posting(name) | Target::Notified(name) => Some(name),
            Target::Account(_) | Target::Payout(_) | Target::Claimed(_) => None,
        });
        names.collect()
    }

    /// The account that an item was booked to as a whole.
    pub(crate) fn account_of(&self, item: &str) -> Option<AccountId> {
        match self.decisions.get(item)?.shares().as_slice() {
            [Share { target: Target::Account(account), .. }] => account.parse().ok(),
            [Share { target: Target::Notified(early), .. }] => self.account_of(early),
            _ => None,
        }
    }

    /// The item with which this one cancels out, as a wire does with its reversal.
    pub(crate) fn cancelled_by(&self, item: &str) -> Option<String> {
        match self.decisions.get(item)?.shares().pop()?.target {
            Target::Posting(other) if self.decisions.contains_key(&other) => Some(other),
            _ => None,
        }
    }

    /// How many more bookings of this amount the account has than of its opposite.
    pub(crate) fn surplus(&self, account: AccountId, amount: i128) -> i128 {
        let own = Target::Account(account.to_string());
        let alike = self.decisions.values().filter(|it| it.amount.abs() == amount.abs());
        let shares = alike.flat_map(Decision::shares).filter(|it| it.target == own);
        shares.map(|it| it.amount / amount).sum()
    }

    /// The unknown references that nobody has settled.
    pub(crate) fn unsettled(&self) -> impl Iterator<Item = &Unknown> {
        self.unknown.values().filter(|it| {
            !self.dismissed.contains(&it.reference)
                && it.item.as_ref().is_none_or(|item| !self.decisions.contains_key(item))
        })
    }

    pub(super) fn apply(&mut self, record: Record) {
        let mut opens = |day: Day| self.open_since = self.open_since.map(|it| it.min(day));
        match record {
            Record::Stated(stretch) => {
                opens(stretch.days.0);
                // The opening balance is dated on the day before the first, or on that day itself.
                let first =
                    stretch.steps.first().and_then(|it| it.booked).unwrap_or(stretch.days.1);
                let first = first.min(stretch.days.0.plus(1));
                self.first_day = Some(self.first_day.map_or(first, |it| it.min(first)));
                self.stretches.insert(stretch.id, stretch);
            }
            Record::Moved(movement) => {
                opens(movement.date);
                self.movements.insert(movement.id.clone(), movement);
            }
            Record::Split(part) => drop(self.parts.insert(part.id.clone(), part)),
            Record::Decided(decision) => {
                let (id, amount) = (decision.item.clone(), decision.amount);
                // The earlier records have a batch's payments only as decisions.
                if id.contains('/') && !self.parts.contains_key(&id) {
                    self.parts.insert(
                        id.clone(),
                        Part { id: id.clone(), amount, looks: Looks::default() },
                    );
                }
                // A dismissal is taken back, so the item has something to carry out after all.
                if self.is_repeat(&id) {
                    self.done.remove(&id);
                    let day = Day::parse(&id).ok();
                    self.open_since = self.open_since.map(|it| it.min(day.unwrap_or(it)));
                }
                self.attempts.insert(id.clone(), decision.attempt + 1);
                self.decisions.insert(id, decision);
            }
            Record::Withdrawn(decision) => {
                if self.decisions.get(&decision.item) == Some(&decision) {
                    self.decisions.remove(&decision.item);
                }
            }
            Record::Done { item, transfers } => {
                self.done.insert(item);
                self.transfers.extend(transfers);
            }
            Record::Ordered { order, date } => {
                opens(date);
                self.orders.insert(order, date);
            }
            Record::Closed { order } => drop(self.closed.insert(order)),
            Record::Unknown(unknown) => {
                opens(unknown.date);
                self.unknown.insert(unknown.reference.clone(), unknown);
            }
            Record::Dismissed { id } => drop(self.dismissed.insert(id)),
            Record::OpenSince(day) => self.open_since = Some(day),
            Record::Watched(watch) => self.watch = watch,
            Record::Covered(coverage) => self.earlier.coverage.push(coverage),
            Record::Seen(sighting) => self.earlier.sightings.push(sighting),
        }
    }
}
