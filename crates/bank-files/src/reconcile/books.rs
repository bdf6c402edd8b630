//! What the mirror has that no statement has shown yet: postings, bookings from notifications, and payouts.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use app::exit::Failure;

use super::evidence::{RETURN_DAYS_MAX, may_be_payout};
use super::identity::Descriptions;
use crate::cluster::Posting;
use crate::day::Day;
use crate::mirror::{Mirror, each};
use crate::payouts::{self, Standing, references_in};
use crate::register::{Item, Known, Register};

/// The metadata key that marks a transfer made for an item. Its value is the item.
pub(super) const MARK: &str = "bank_booking";

pub(super) struct Books {
    /// The mirror's balance before the register's first day, and its change on each day since.
    opening: i128,
    changes: BTreeMap<Day, i128>,
    /// The postings that someone else made, and that no entry has yet.
    pub(super) strays: Vec<Posting>,
    /// The payouts of the open orders, and those that an open item may concern.
    pub(super) payouts: BTreeMap<String, Standing>,
    /// The payouts of each of those orders.
    pub(super) orders: BTreeMap<String, Vec<String>>,
}

impl Books {
    pub(super) async fn read(
        mirror: &Mirror,
        register: &Register<'_>,
        descriptions: &Descriptions<'_>,
    ) -> Result<Self, Failure> {
        let known = &register.known;
        let (opening, postings) = mirror.cluster.postings(register.from()).await?;
        let mut changes = BTreeMap::new();
        postings.iter().for_each(|it| *changes.entry(it.date).or_default() += it.amount);
        let (mut payouts, mut orders) = (BTreeMap::new(), BTreeMap::new());
        let references = concerned(known, descriptions);
        let found = each(&references, async |it| Standing::read_all(mirror, it).await).await?;
        for (reference, all) in references.iter().zip(found) {
            if all.iter().any(|it| it.payout.order == *reference) {
                orders.insert(
                    reference.clone(),
                    all.iter().map(|it| it.payout.reference.clone()).collect(),
                );
            }
            payouts.extend(all.into_iter().map(|it| (it.payout.reference.clone(), it)));
        }
        Ok(Self { opening, changes, strays: strays(postings, known), payouts, orders })
    }

    /// The mirror's balance at the end of a day by its postings' value dates, or else now.
    pub(super) fn balance(&self, day: Option<Day>) -> i128 {
        let changes = self.changes.iter().filter(|(date, _)| day.is_none_or(|day| **date <= day));
        self.opening + changes.map(|(_, amount)| amount).sum::<i128>()
    }

    pub(super) fn has(&self, reference: &str) -> bool {
        self.payouts.contains_key(reference) || self.orders.contains_key(reference)
    }

    /// The payout with this reference, or the payouts of the order with it.
    pub(super) fn named(&self, reference: &str) -> Vec<&Standing> {
        match self.orders.get(reference) {
            Some(members) => members.iter().filter_map(|it| self.payouts.get(it)).collect(),
            None => Vec::from_iter(self.payouts.get(reference)),
        }
    }
}

/// The items that a notification has booked, and that no statement's entry has yet.
pub(super) fn notified(known: &Known) -> Vec<Item<'_>> {
    let matched = known.matched();
    let early = known.items().filter(|it| it.is_notified() && known.decisions.contains_key(it.id));
    early.filter(|it| !matched.contains(it.id) && !known.dismissed.contains(it.id)).collect()
}

/// The references of the orders and payouts to read.
fn concerned(known: &Known, descriptions: &Descriptions<'_>) -> BTreeSet<String> {
    let entries: Vec<_> = known.open_items().filter_map(|it| descriptions.entry(it.id)).collect();
    // A closed order can still be returned, or debited although it was released.
    let dates: BTreeSet<_> = entries
        .iter()
        .filter(|it| it.amount > 0 || may_be_payout(it))
        .map(|it| it.date())
        .collect();
    let orders = known.orders.iter().filter(|(order, date)| {
        !known.closed.contains(*order)
            || dates.range(**date..=date.plus(RETURN_DAYS_MAX)).next().is_some()
    });
    let unknown = known.unsettled().map(|it| it.reference.clone());
    let named = entries.iter().flat_map(|it| references_in(it));
    orders.map(|(order, _)| order.clone()).chain(unknown).chain(named).collect()
}

fn strays(postings: Vec<Posting>, known: &Known) -> Vec<Posting> {
    let matched = known.matched();
    // A restore can keep a transfer and lose its decision. Then it is a stray, which its item finds by the mark.
    let is_ours = |it: &Posting| {
        let item = it.text.metadata.get(MARK);
        known.transfers.contains(&it.transfer)
            || it.text.metadata.contains_key(payouts::MARK)
            || item.and_then(|item| known.decisions.get(item)).is_some_and(|decision| {
                decision.shares().iter().any(|share| share.amount.abs() == it.amount.abs())
                    && !known.done.contains(&decision.item)
            })
    };
    let (mut originals, mut undone) = (HashMap::<_, Vec<_>>::new(), HashSet::new());
    let free = postings.iter().enumerate().filter(|(_, it)| !matched.contains(&it.name()));
    // A transfer that was reversed before it had an entry, or that another shard returned, never happened.
    for (at, it) in free.clone().filter(|(_, it)| it.undoes.is_none()) {
        originals.entry((&it.transfer, it.amount)).or_default().push((at, it));
    }
    for (at, it) in free {
        let original =
            it.undoes.as_ref().and_then(|id| originals.get_mut(&(id, -it.amount))?.pop());
        if let Some((first, _)) =
            original.filter(|(_, first)| first.transfer == it.transfer || !is_ours(first))
        {
            undone.extend([first, at]);
        }
    }
    let is_stray = |(at, it): &(usize, Posting)| {
        !undone.contains(at)
            && !is_ours(it)
            && !matched.contains(&it.name())
            && !known.dismissed.contains(&it.transfer)
    };
    postings.into_iter().enumerate().filter(is_stray).map(|(_, it)| it).collect()
}
