//! Cuts: consistent snapshots of all shards, taken while money moves (Chandy–Lamport).
//!
//! A cut starts on one shard, which records its running totals and sends a *marker* on every
//! channel. A shard that receives a marker of an unknown cut does the same. Money that arrives from
//! a peer before that peer's marker was in flight at the cut, and is recorded too. A shard's part
//! is finished when it has every peer's marker. For each pair of shards, the parts must satisfy:
//!
//! ```text
//! due-to(s → t) at s, less due-from(t ← s) at t  =  payments in flight from s to t, plus those that t has
//!                                                   refused and s has not yet returned
//! ```
//!
//! A *whole* cut has its own marker, and each shard also keeps its accounts and holds
//! ([`crate::snapshot::cut_image`]). The replicated state is the same for both kinds.
//!
//! A *state* cut is for a backup. Its markers also go to the meta group, and each ledger keeps an
//! image of all of its state from just before the first marker. Together these images lose no
//! message:
//! - A message that is applied in one image was sent in the other, because channels are FIFO and
//!   the marker precedes all later messages.
//! - A message that is dropped in one image was applied in the other, because messages before the
//!   marker acknowledge only what was applied before the cut ([`crate::Ledger::acked_beside`]).
//!
//! Invariants:
//! - Payments that a batch received before the cut are answered before the marker is sent.
//! - Cut numbers only increase, so a late marker of an expired cut starts nothing.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};

use crate::hash;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::Currency;
use crate::model::id::Time;
use crate::model::peer_set::PeerSet;

/// The most cuts that are retained. A new one evicts the oldest.
pub const CUTS_MAX: usize = 8;

/// A cut expires after this much log time, finished or not.
pub const CUT_MS_MAX: u64 = 10_000;

/// Sums of money by peer and currency, in minor units.
type Sums = BTreeMap<(u16, Currency), i128>;

/// One shard's part of a cut.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Cut {
    pub at: Time,
    /// The log index of the batch in which it was made.
    pub index: u64,
    /// The sum of all balances of a kind, per currency, each on its normal side. Negative balances of tenants' accounts
    /// are under [`AccountKind::Overdrawn`], except in the parts of a backup.
    pub totals: BTreeMap<(Currency, AccountKind), i128>,
    /// Payments that were in flight from each peer.
    pub arriving: Sums,
    /// Payments that a peer had refused, and whose refusal was in flight.
    pub returning: Sums,
    /// The peers whose marker has not arrived, in ascending order.
    waits_for: Vec<u16>,
}

impl Cut {
    pub(crate) const fn new(
        at: Time,
        index: u64,
        totals: BTreeMap<(Currency, AccountKind), i128>,
        waits_for: Vec<u16>,
    ) -> Self {
        Self { at, index, totals, arriving: Sums::new(), returning: Sums::new(), waits_for }
    }

    /// Adds money that was in flight from a peer.
    pub(crate) fn arrives(&mut self, peer: u16, currency: Currency, minor: impl Into<i128>) {
        add(&mut self.arriving, (peer, currency), minor);
    }

    /// Adds money whose refusal was in flight from a peer.
    pub(crate) fn returns(&mut self, peer: u16, currency: Currency, minor: u64) {
        add(&mut self.returning, (peer, currency), minor);
    }

    /// Whether every peer's marker has arrived.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.waits_for.is_empty()
    }
}

/// An inconsistency in a cut. Only a whole cut can detect the last two kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Discrepancy {
    #[error("the books of shard {shard} are off by {by} minor units of {currency}")]
    TrialBalance {
        shard: u16,
        currency: Currency,
        /// Debit balances less credit balances.
        by: i128,
    },
    /// I3: due-to less due-from differs from the money in flight.
    #[error(
        "shard {from} owes shard {to} {owed} minor units of {currency} more than shard {to} has booked, and {under_way} were in flight"
    )]
    Channel {
        from: u16,
        to: u16,
        currency: Currency,
        owed: i128,
        /// The money found in the channel.
        under_way: i128,
    },
    #[error(
        "the accounts of kind {kind:?} on shard {shard} have {accounts} minor units of {currency}, and the running total is {total}"
    )]
    Total { shard: u16, currency: Currency, kind: AccountKind, accounts: i128, total: i128 },
    #[error(
        "the accounts of shard {shard} hold {accounts} minor units of {currency}, but their holds sum to {holds}"
    )]
    Held { shard: u16, currency: Currency, accounts: i128, holds: i128 },
}

/// Checks a cut. `parts` must have every shard's finished part.
#[must_use]
pub fn compare(parts: &BTreeMap<u16, Cut>) -> Vec<Discrepancy> {
    let books = parts.iter().flat_map(|(shard, part)| trial_balance(*shard, part));
    let pairs = parts.keys().flat_map(|from| parts.keys().map(move |to| (*from, *to)));
    let channels = pairs.flat_map(|(from, to)| channel(parts, from, to));
    books.chain(channels).collect()
}

fn trial_balance(shard: u16, part: &Cut) -> Vec<Discrepancy> {
    let mut balances: BTreeMap<Currency, i128> = BTreeMap::new();
    for ((currency, kind), total) in &part.totals {
        let balance = balances.entry(*currency).or_default();
        *balance = match kind.side() {
            Side::Debit => balance.saturating_add(*total),
            Side::Credit => balance.saturating_sub(*total),
        };
    }
    let off = balances.into_iter().filter(|(_, by)| *by != 0);
    off.map(|(currency, by)| Discrepancy::TrialBalance { shard, currency, by }).collect()
}

fn channel(parts: &BTreeMap<u16, Cut>, from: u16, to: u16) -> Vec<Discrepancy> {
    let (Some(home), Some(away)) = (parts.get(&from), parts.get(&to)) else { return Vec::new() };
    let total =
        |part: &Cut, currency, kind| part.totals.get(&(currency, kind)).copied().unwrap_or(0);
    let sum = |sums: &Sums, peer, currency| sums.get(&(peer, currency)).copied().unwrap_or(0);
    let all = [home, away].into_iter().flat_map(|part| {
        let known = part.totals.keys().map(|(currency, _)| *currency);
        known.chain(part.arriving.keys().map(|(_, currency)| *currency))
    });
    let currencies: BTreeSet<Currency> = all.collect();
    let gap = |currency: Currency| {
        let due_to = total(home, currency, AccountKind::DueTo(to));
        let owed = due_to.saturating_sub(total(away, currency, AccountKind::DueFrom(from)));
        let arriving = sum(&away.arriving, from, currency);
        let under_way = arriving.saturating_add(sum(&home.returning, to, currency));
        let gap = Discrepancy::Channel { from, to, currency, owed, under_way };
        (owed != under_way).then_some(gap)
    };
    currencies.into_iter().filter_map(gap).collect()
}

/// How much of a shard a cut keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extent {
    /// The running totals, which are enough to check that the books balance.
    Sums,
    /// The totals, every account and every active hold.
    Whole,
    State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Marked {
    /// The cut is new, and the caller must begin it.
    Begins,
    /// The marker was recorded, or its cut has expired.
    Noted,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Cuts {
    by_number: BTreeMap<u64, Cut>,
    /// The greatest number of an expired or evicted cut.
    expired_through: u64,
}

impl Cuts {
    pub(crate) fn get(&self, number: u64) -> Option<&Cut> {
        self.by_number.get(&number)
    }

    /// Whether a cut of this number may still begin.
    pub(crate) fn is_new(&self, number: u64) -> bool {
        number > self.expired_through && !self.by_number.contains_key(&number)
    }

    /// Whether there has never been a cut.
    pub(crate) fn is_empty(&self) -> bool {
        self.by_number.is_empty() && self.expired_through == 0
    }

    pub(crate) fn begin(&mut self, number: u64, cut: Cut) {
        self.by_number.insert(number, cut);
        while self.by_number.len() > CUTS_MAX {
            if let Some((oldest, _)) = self.by_number.pop_first() {
                self.expired_through = self.expired_through.max(oldest);
            }
        }
    }

    /// Records a peer's marker.
    pub(crate) fn marked(&mut self, number: u64, peer: u16) -> Marked {
        match self.by_number.get_mut(&number) {
            Some(cut) => cut.waits_for.retain(|waited| *waited != peer),
            None if number > self.expired_through => return Marked::Begins,
            None => {}
        }
        Marked::Noted
    }

    /// Records an incoming payment in the cuts that still wait for that peer's marker.
    pub(crate) fn arrived(&mut self, peer: u16, currency: Currency, minor: impl Into<i128> + Copy) {
        self.note(peer, |cut| add(&mut cut.arriving, (peer, currency), minor));
    }

    /// Records a refused payment in the cuts that still wait for that peer's marker.
    pub(crate) fn returned(&mut self, peer: u16, currency: Currency, minor: u64) {
        self.note(peer, |cut| add(&mut cut.returning, (peer, currency), minor));
    }

    fn note(&mut self, peer: u16, note: impl Fn(&mut Cut)) {
        let open = self.by_number.values_mut().filter(|cut| cut.waits_for.contains(&peer));
        open.for_each(note);
    }

    /// Drops the expired cuts.
    pub(crate) fn pass(&mut self, now: Time) {
        let is_old = |cut: &Cut| cut.at.plus_ms(CUT_MS_MAX) <= now;
        let old = self.by_number.iter().filter(|(_, cut)| is_old(cut)).map(|(number, _)| *number);
        if let Some(newest_old) = old.max() {
            self.expired_through = self.expired_through.max(newest_old);
            self.by_number.retain(|number, cut| *number > newest_old && !is_old(cut));
        }
    }

    /// The contribution to the digest, which is zero if there has never been a cut.
    pub(crate) fn digest(&self) -> u128 {
        if self.is_empty() { 0 } else { hash::part(&(b'k', self)) }
    }
}

fn add(sums: &mut Sums, to: (u16, Currency), minor: impl Into<i128>) {
    let sum = sums.entry(to).or_default();
    *sum = sum.saturating_add(minor.into());
}

/// The peers that get a shard's markers: all other ledgers below `end`.
pub(crate) fn peers(shard: u16, end: u16) -> PeerSet {
    let mut peers = PeerSet::default();
    (0..end).filter(|peer| *peer != shard).for_each(|peer| peers.insert(peer));
    peers
}
