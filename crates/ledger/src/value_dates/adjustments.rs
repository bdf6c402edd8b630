//! Balances by value date, read in a time that does not depend on the length of the history.
//!
//! An account's balance by value date is its booked balance plus an *adjustment*. A dated posting adds its
//! amount to the adjustment from its value date on, and takes it out again from its booking date on. These
//! changes are summed in a tree of three levels: by day, by 32 days and by 1,024 days. The adjustment of any
//! day is then a sum over three nodes.
//!
//! Nodes are child records, so the tree takes no memory. Apply can only read what was fetched before the step,
//! and many commands do not name the accounts that they post to. Dated postings therefore wait in memory for
//! one step. The next one fetches their nodes and rewrites each once. A read adds the postings that wait.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use crate::codec;
use crate::history::children::{Child, ChildScan};
use crate::history::cold::{ColdName, Corrupt};
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::event::EventPlace;
use crate::model::id::{AccountId, Time};
use crate::model::posting::PostingKey;
use crate::model::value_date::ValueDate;
use crate::protocol::child::{Family, Parent, Sequence};

/// A node's entry covers `1 << shift` days. The shifts are listed from the root to a leaf.
const SHIFTS: [u32; 3] = [10, 5, 0];

/// A dated posting of the last step, which is not in its account's tree yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Unindexed {
    pub(super) date: ValueDate,
    /// What it added to the balance.
    pub(super) change: i128,
    /// The account's version after it.
    pub(super) version: u64,
}

impl Unindexed {
    /// The posting's changes to the adjustment, each with the day from which it applies.
    fn changes(&self, booked_at: Time) -> [(ValueDate, i128); 2] {
        [(self.date, self.change), (ValueDate::at(booked_at), self.change.wrapping_neg())]
    }
}

/// Identifies a node of an account's tree: the account, the node's first day and its level.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode)]
struct NodeName(AccountId, u16, u32);

impl NodeName {
    fn root(account: AccountId) -> Self {
        let [shift, ..] = SHIFTS;
        Self(account, 0, shift)
    }

    /// The nodes from the root to a day, each with the entry that covers the day.
    fn path(account: AccountId, date: ValueDate) -> [(Self, u16); 3] {
        let mut first = 0;
        SHIFTS.map(|shift| {
            let (name, entry) =
                (Self(account, first, shift), date.days().wrapping_sub(first) >> shift);
            first = date.days() >> shift << shift;
            (name, entry)
        })
    }

    fn parent(self) -> Parent {
        Parent::named(Family(194), &self)
    }
}

#[derive(Default, Encode, Decode)]
struct Node {
    sums: BTreeMap<u16, i128>,
    /// In the root, the account's newest run.
    run: Option<Run>,
}

impl Node {
    fn add(&mut self, entry: u16, change: i128) {
        let sum = self.sums.remove(&entry).unwrap_or(0).wrapping_add(change);
        if sum != 0 {
            self.sums.insert(entry, sum);
        }
    }
}

/// Dated postings of an account with no other posting between them. A statement by value date skips
/// a run in one step, however long an import has made it.
#[derive(Clone, Copy, Encode, Decode)]
struct Run {
    first: EventPlace,
    last_version: u64,
}

/// The parent of an account's runs. A child's sequence is that of the run's latest posting, and its
/// value is the place of the run's first.
pub(super) fn runs_of(account: AccountId) -> Parent {
    Parent { family: Family(193), owner: account.to_u128() }
}

impl Ledger {
    /// What the waiting postings add to each node that they need.
    fn node_changes(&self, booked_at: Time) -> BTreeMap<NodeName, Node> {
        let mut nodes = BTreeMap::<NodeName, Node>::new();
        for (key, posting) in &self.unindexed {
            for (date, change) in posting.changes(booked_at) {
                for (name, entry) in NodeName::path(key.account, date) {
                    nodes.entry(name).or_default().add(entry, change);
                }
            }
        }
        nodes.retain(|name, node| !node.sums.is_empty() || *name == NodeName::root(name.0));
        nodes
    }

    /// Asks for the nodes that [`Self::index_dated_postings`] will rewrite.
    #[cold]
    pub(crate) fn missing_nodes(&self, ask: &mut impl FnMut(ColdName)) {
        for name in self.node_changes(self.now).into_keys() {
            self.missing_newest(name.parent(), ask);
        }
    }

    /// Adds the last step's dated postings to their accounts' trees. `booked_at` is the time of that step.
    #[cold]
    pub(crate) fn index_dated_postings(&mut self, booked_at: Time, fetched: &Fetched) {
        for (name, changes) in self.node_changes(booked_at) {
            let stored = self.newest_child(name.parent(), fetched).map(codec::get_cold);
            let mut node: Node =
                stored.transpose().expect("only apply writes nodes").unwrap_or_default();
            for (entry, change) in changes.sums {
                node.add(entry, change);
            }
            if name == NodeName::root(name.0) {
                node.run = self.extend_runs(name.0, node.run, booked_at);
            }
            let mut bytes = Vec::new();
            codec::put_cold(&node, &mut bytes);
            self.add_child(name.parent(), &bytes);
        }
        self.unindexed.clear();
    }

    /// Stores the runs that the account's waiting postings extend, and returns the newest.
    fn extend_runs(&mut self, account: AccountId, mut run: Option<Run>, at: Time) -> Option<Run> {
        let mut ends = BTreeMap::new();
        for (key, posting) in self.unindexed_of(account) {
            let place = EventPlace::of_posting(*key);
            let extended = run.filter(|run| run.last_version.saturating_add(1) == posting.version);
            let first = extended.map_or(place, |run| run.first);
            run = Some(Run { first, last_version: posting.version });
            if first != place {
                ends.insert(first, place);
            }
        }
        for (first, EventPlace { index, number }) in ends {
            let mut bytes = Vec::new();
            codec::put_cold(&first, &mut bytes);
            self.put_child(runs_of(account), Sequence { at, index, number }, &bytes);
        }
        run
    }

    fn unindexed_of(&self, account: AccountId) -> impl Iterator<Item = (&PostingKey, &Unindexed)> {
        let first = PostingKey { account, index: 0, position: 0, line: 0 };
        self.unindexed.range(first..).take_while(move |(key, _)| key.account == account)
    }

    /// Begins a read of an account's balances at the end of a day, as they are after the last step.
    #[must_use]
    pub fn balance_query(&self, account: AccountId, date: ValueDate) -> BalanceQuery {
        let changes = self.unindexed_of(account).flat_map(|(_, posting)| posting.changes(self.now));
        let waiting = changes.filter(|(from, _)| *from <= date).map(|(_, change)| change);
        let before = Sequence { at: self.now, index: self.index.saturating_add(1), number: 0 };
        BalanceQuery { account, date, before, waiting: waiting.fold(0, i128::wrapping_add) }
    }
}

/// A read of the adjustment of one day. Steps that are applied while it reads do not change its result.
#[derive(Clone, Copy, Debug)]
pub struct BalanceQuery {
    pub(super) account: AccountId,
    pub(super) date: ValueDate,
    pub(super) before: Sequence,
    waiting: i128,
}

impl BalanceQuery {
    /// The first posting that the read must not see.
    #[must_use]
    pub const fn end(&self) -> PostingKey {
        PostingKey { account: self.account, index: self.before.index, position: 0, line: 0 }
    }

    /// The scans whose results [`Self::adjustment`] takes.
    #[must_use]
    pub fn scans(&self) -> [ChildScan; 3] {
        NodeName::path(self.account, self.date)
            .map(|(name, _)| ChildScan { before: self.before, ..ChildScan::newest(name.parent()) })
    }

    /// The balance by value date less the booked balance, both at the end of the day.
    pub fn adjustment(&self, found: &[Vec<Child>]) -> Result<i128, Corrupt> {
        let mut sum = self.waiting;
        for ((name, entry), found) in NodeName::path(self.account, self.date).into_iter().zip(found)
        {
            let Some(child) = found.first() else { continue };
            let node: Node = codec::get_cold(&child.value)
                .map_err(|error| Corrupt::new("node of balances", error.to_string()))?;
            // Above a leaf, the day's own entry also covers later days. The next node divides it.
            let end = entry.saturating_add((name.2 == 0).into());
            sum = node.sums.range(..end).map(|(_, change)| *change).fold(sum, i128::wrapping_add);
        }
        Ok(sum)
    }
}
