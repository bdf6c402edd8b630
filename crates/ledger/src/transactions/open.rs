//! The transactions that a shard coordinates or has prepared, and the indexes derived from them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use bincode::{Decode, Encode};

use crate::hash;
use crate::model::extended::extended;
use crate::model::id::{AccountId, Time, TransferId};
use crate::protocol::message::two_phase::{Flexible, Funds, LegAmounts, Part, Veto};
use crate::protocol::transaction::TransactionMode;

/// Transactions in one page of an image: at most 300 KiB.
const PAGE_TRANSACTIONS: usize = 32;

/// What a coordinator waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(super) enum Phase {
    /// The votes on a new transaction.
    Preparing,
    /// A request to post or void it.
    Held,
    /// The votes on posting it.
    Confirming,
    /// The other shards' confirmations that they have carried out the decision.
    Finishing,
    /// The funds for a new transaction's flexible legs.
    Sizing,
}

impl Phase {
    /// Whether the transaction has been neither accepted nor refused.
    pub(super) const fn is_undecided(self) -> bool {
        matches!(self, Self::Sizing | Self::Preparing)
    }
}

/// A transaction on its coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Coordinated {
    pub(super) whole: Part,
    pub(super) created_at: Time,
    pub(super) phase: Phase,
    /// The place of the latest request, whose key is pending unless the transaction is held.
    pub(super) request: TransferId,
    /// A bitmask of the shards that have not answered.
    pub(super) waiting: u64,
    /// The lowest leg that a shard has refused.
    pub(super) veto: Option<Veto>,
    /// For a reversal: how much of each of the original's legs the posted reversals have paid back.
    pub(super) reversed: Vec<u64>,
    pub(super) sizing: Option<Box<Sizing>>,
    /// What the latest request posts, if that is a part of a held transaction.
    pub(super) posting: Option<LegAmounts>,
}

extended!(codec Coordinated { whole, created_at, phase, request, waiting; veto + sizing + posting; reversed });

/// Without the fields of feature level 4, it keeps the digest of level 3.
impl Hash for Coordinated {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { whole, created_at, phase, request, waiting, veto, reversed, sizing, posting } =
            self;
        (whole, created_at, phase, request, waiting, veto, reversed).hash(state);
        if sizing.is_some() || posting.is_some() {
            (sizing, posting).hash(state);
        }
    }
}

/// What a coordinator keeps of a transaction with flexible legs.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(super) struct Sizing {
    pub(super) flexible: Flexible,
    /// It gets the events of a held transaction, even if its leg comes to nothing.
    pub(super) first_payer: AccountId,
    /// What the shards have reported, until the legs are sized.
    pub(super) funds: Funds,
    /// See [`crate::TransactionRecord::debtors`].
    pub(super) debtors: Vec<(u8, AccountId)>,
}

/// How long a coordinator waits for the votes on a new transaction. It outlasts several elections.
pub const PREPARE_MS_MAX: u64 = 30_000;

impl Coordinated {
    pub(super) const fn expires_at(&self) -> Option<Time> {
        match self.whole.mode {
            TransactionMode::Hold { timeout_ms } => Some(self.created_at.plus_ms(timeout_ms)),
            TransactionMode::Post | TransactionMode::DryRun => None,
        }
    }

    pub(super) const fn deadline(&self) -> Option<Time> {
        match self.phase {
            Phase::Sizing | Phase::Preparing => Some(self.created_at.plus_ms(PREPARE_MS_MAX)),
            Phase::Held | Phase::Confirming => self.expires_at(),
            Phase::Finishing => None,
        }
    }
}

/// A shard's part of a transaction, between its vote and the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Prepared {
    pub(super) part: Part,
    pub(super) at: Time,
    /// One for each account of this shard that the part names.
    pub(super) claims: Vec<Claim>,
}

/// What a part needs of an account, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(super) struct Claim {
    pub(super) account: AccountId,
    /// How far the legs take the account below its current balance, at the lowest point.
    pub(super) held: u64,
    /// The sum of its credits.
    pub(super) incoming: u64,
}

/// The sum of the claims on one account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Claims {
    parts: u64,
    /// How many held transactions debit it.
    pub(super) holds: u32,
    pub(super) held: u64,
    pub(super) incoming: u64,
}

pub(crate) type TransactionPage = (Vec<(TransferId, Coordinated)>, Vec<(TransferId, Prepared)>);

#[derive(Clone, Debug, Default)]
pub(crate) struct Transactions {
    coordinated: BTreeMap<TransferId, Coordinated>,
    prepared: BTreeMap<TransferId, Prepared>,
    deadlines: BTreeSet<(Time, TransferId)>,
    /// The undecided reversals, by their originals.
    reversals: BTreeSet<(TransferId, TransferId)>,
    claims: BTreeMap<AccountId, Claims>,
}

impl Transactions {
    pub(super) fn coordinated(&self, id: &TransferId) -> Option<&Coordinated> {
        self.coordinated.get(id)
    }

    /// The coordinated transactions that wait for other shards, each with the time of its request.
    pub(crate) fn in_progress(&self) -> impl Iterator<Item = (&Part, Time)> {
        let moving = self.coordinated.values().filter(|it| it.phase != Phase::Held);
        moving.map(|it| (&it.whole, it.created_at))
    }

    pub(super) fn put_coordinated(&mut self, id: TransferId, it: Coordinated) {
        self.deadlines.extend(it.deadline().map(|at| (at, id)));
        let undecided = it.whole.reverses.filter(|_| it.phase.is_undecided());
        self.reversals.extend(undecided.map(|original| (original, id)));
        self.coordinated.insert(id, it);
    }

    pub(super) fn take_coordinated(&mut self, id: TransferId) -> Option<Coordinated> {
        let it = self.coordinated.remove(&id)?;
        if let Some(at) = it.deadline() {
            self.deadlines.remove(&(at, id));
        }
        if let Some(original) = it.whole.reverses {
            self.reversals.remove(&(original, id));
        }
        Some(it)
    }

    /// Records a shard's answer, which is a vote or `Done`. Returns whether it was the last one.
    pub(super) fn note_answer(&mut self, id: &TransferId, from: u16, vote: Vote) -> bool {
        let Some(it) = self.coordinated.get_mut(id) else { return false };
        let bit = shard_bit(from);
        if it.waiting & bit == 0 || vote.is_some() == (it.phase == Phase::Finishing) {
            return false;
        }
        it.waiting &= !bit;
        it.veto = it.veto.into_iter().chain(vote.flatten()).min();
        it.waiting == 0
    }

    /// Keeps the funds that a shard has reserved. Returns whether the transaction waits for them.
    pub(super) fn note_funds(&mut self, id: &TransferId, funds: Funds) -> bool {
        let waiting = self.coordinated.get_mut(id).filter(|it| it.phase == Phase::Sizing);
        let Some(sizing) = waiting.and_then(|it| it.sizing.as_mut()) else { return false };
        sizing.funds.extend(funds);
        true
    }

    pub(super) fn reversals_of(&self, original: TransferId) -> impl Iterator<Item = TransferId> {
        let first = TransferId { shard: 0, index: 0, position: 0 };
        let later = self.reversals.range((original, first)..);
        later.take_while(move |(of, _)| *of == original).map(|(_, id)| *id)
    }

    /// Updates the undecided reversals of an original with the amounts already paid back.
    pub(super) fn note_reversed(&mut self, original: TransferId, reversed: &[u64]) {
        for id in self.reversals_of(original).collect::<Vec<_>>() {
            if let Some(it) = self.coordinated.get_mut(&id) {
                it.reversed = reversed.to_vec();
            }
        }
    }

    #[inline]
    pub(crate) fn next_deadline(&self) -> Option<(Time, TransferId)> {
        self.deadlines.first().copied()
    }

    pub(super) fn prepared(&self, id: &TransferId) -> Option<&Prepared> {
        self.prepared.get(id)
    }

    pub(super) fn all_prepared(&self) -> impl Iterator<Item = (&TransferId, &Prepared)> {
        self.prepared.iter()
    }

    pub(super) fn put_prepared(&mut self, id: TransferId, prepared: Prepared) {
        for claim in &prepared.claims {
            let all = self.claims.entry(claim.account).or_default();
            all.parts = all.parts.saturating_add(1);
            all.holds = all.holds.saturating_add(prepared.holds(claim));
            all.held = all.held.saturating_add(claim.held);
            all.incoming = all.incoming.saturating_add(claim.incoming);
        }
        self.prepared.insert(id, prepared);
    }

    pub(super) fn take_prepared(&mut self, id: TransferId) -> Option<Prepared> {
        let prepared = self.prepared.remove(&id)?;
        for claim in &prepared.claims {
            let all = self.claims.entry(claim.account).or_default();
            all.parts = all.parts.saturating_sub(1);
            all.holds = all.holds.saturating_sub(prepared.holds(claim));
            all.held = all.held.saturating_sub(claim.held);
            all.incoming = all.incoming.saturating_sub(claim.incoming);
            if all.parts == 0 {
                self.claims.remove(&claim.account);
            }
        }
        Some(prepared)
    }

    pub(super) fn claims(&self, account: &AccountId) -> Claims {
        self.claims.get(account).copied().unwrap_or_default()
    }

    /// Whether a prepared leg debits or credits the account.
    pub(crate) fn involves(&self, account: &AccountId) -> bool {
        self.claims.contains_key(account)
    }

    /// What prepared legs hold of each account, in minor units.
    pub(crate) fn held(&self) -> impl Iterator<Item = (AccountId, u64)> {
        self.claims.iter().map(|(id, claims)| (*id, claims.held)).filter(|(_, held)| *held > 0)
    }

    pub(crate) fn len(&self) -> usize {
        self.coordinated.len().saturating_add(self.prepared.len())
    }

    pub(crate) fn digest(&self) -> u128 {
        let coordinated = self.coordinated.iter().map(|it| hash::part(&it));
        let prepared = self.prepared.iter().map(|it| hash::part(&it));
        coordinated.chain(prepared).fold(0, u128::wrapping_add)
    }

    pub(crate) fn pages(&self) -> impl Iterator<Item = TransactionPage> {
        let mut coordinated = self.coordinated.iter().map(|(id, it)| (*id, it.clone()));
        let mut prepared = self.prepared.iter().map(|(id, it)| (*id, it.clone()));
        std::iter::from_fn(move || {
            let page: TransactionPage = (
                coordinated.by_ref().take(PAGE_TRANSACTIONS).collect(),
                prepared.by_ref().take(PAGE_TRANSACTIONS).collect(),
            );
            (!page.0.is_empty() || !page.1.is_empty()).then_some(page)
        })
    }

    pub(crate) fn restore(&mut self, (coordinated, prepared): TransactionPage) {
        coordinated.into_iter().for_each(|(id, it)| self.put_coordinated(id, it));
        prepared.into_iter().for_each(|(id, it)| self.put_prepared(id, it));
    }
}

impl Prepared {
    /// 1 if the claim is a held transaction's debit, else 0.
    fn holds(&self, claim: &Claim) -> u32 {
        u32::from(claim.held > 0 && matches!(self.part.mode, TransactionMode::Hold { .. }))
    }
}

/// `Some` for a vote, with its veto if it has one. `None` for a shard that is done.
pub(super) type Vote = Option<Option<Veto>>;

pub(super) fn shard_bit(shard: u16) -> u64 {
    1_u64.checked_shl(shard.into()).unwrap_or(0)
}

/// The numbers of the bits that are set.
pub(super) fn shards_in(bits: u64) -> impl Iterator<Item = u16> {
    let mut rest = bits;
    std::iter::from_fn(move || {
        let lowest = rest.trailing_zeros();
        rest &= rest.checked_sub(1)?;
        u16::try_from(lowest).ok()
    })
}
