//! A journal as it was booked: every leg with both accounts, their tenants and their balances.

use bincode::{Decode, Encode};

use super::{PostedLeg, Posting};
use crate::accounts::account::Account;
use crate::codec::Short;
use crate::model::account_kind::AccountKind;
use crate::model::amount::{Amount, Currency};
use crate::model::event::EventPlace;
use crate::model::extended::extended;
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::model::posting::{JournalKind, PostingKey};
use crate::model::value_date::ValueDate;
use crate::protocol::child::Sequence;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BookedSide {
    /// An account of this shard, possibly a system account.
    pub account: AccountId,
    /// Its tenant. System accounts have the operator's number.
    pub tenant: TenantId,
    /// Its balance after the leg, in minor units on its normal side.
    pub balance: i128,
}

impl BookedSide {
    pub(super) const fn of(account: &Account) -> Self {
        Self { account: account.id, tenant: account.tenant, balance: account.posted }
    }

    #[inline(always)]
    fn put(&self, to: &mut Short<'_>) {
        to.put_cold(self.account.to_u128());
        to.put_cold(self.tenant.0);
        to.put_cold_signed(self.balance);
    }

    /// The tenant that owns the account. `None` for a system account.
    #[must_use]
    pub const fn owner(&self) -> Option<TenantId> {
        if AccountKind::reserves(self.account) { None } else { Some(self.tenant) }
    }
}

/// One debit and one credit of the same amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BookedLeg {
    pub debit: BookedSide,
    pub credit: BookedSide,
    pub amount: Amount,
    pub currency: Currency,
    /// The order, or the account of another shard, that a system account stands for.
    pub counterparty: Option<AccountId>,
    /// The transfer that the leg continues: money from another shard, or returned by one.
    pub part_of: Option<TransferId>,
    /// The day on which it counts, if the request gave one.
    pub value_date: Option<ValueDate>,
}

extended!(codec BookedLeg { debit, credit, amount, currency, counterparty; part_of + value_date });

impl BookedLeg {
    #[inline]
    pub(super) fn of(leg: &PostedLeg) -> Self {
        Self {
            debit: BookedSide::of(&leg.debit),
            credit: BookedSide::of(&leg.credit),
            amount: leg.amount,
            currency: leg.debit.currency,
            counterparty: leg.remote.map(|remote| remote.account),
            part_of: leg.remote.and_then(|remote| remote.transfer),
            value_date: None,
        }
    }

    /// Appends its encoding, at most 124 bytes. It must have no value date.
    #[inline(always)]
    pub(super) fn put(&self, to: &mut Short<'_>) {
        self.debit.put(to);
        self.credit.put(to);
        to.put_cold(self.amount.minor());
        to.put_cold(self.currency.number());
        to.put([self.counterparty.is_some().into()]);
        if let Some(counterparty) = self.counterparty {
            to.put_cold(counterparty.to_u128());
        }
        put_transfer(self.part_of, to);
    }

    /// A side as statements name it: a system account is replaced by the counterparty.
    #[must_use]
    pub fn party(&self, side: &BookedSide) -> AccountId {
        self.counterparty.filter(|_| side.owner().is_none()).unwrap_or(side.account)
    }
}

#[inline(always)]
pub(super) fn put_transfer(transfer: Option<TransferId>, to: &mut Short<'_>) {
    to.put([transfer.is_some().into()]);
    if let Some(transfer) = transfer {
        to.put_transfer(transfer);
    }
}

/// A balanced set of postings at one place in a shard's log.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BookedJournal {
    pub id: TransferId,
    pub at: Time,
    pub kind: JournalKind,
    pub reverses: Option<TransferId>,
    pub legs: Vec<BookedLeg>,
}

impl BookedJournal {
    /// The posting on one of its lines.
    #[must_use]
    pub fn posting(&self, line: u8) -> Option<Posting> {
        self.postings().nth(line.into()).map(|(posting, ..)| posting)
    }

    /// Its postings in order, each with its account's owner and its currency.
    pub fn postings(&self) -> impl Iterator<Item = (Posting, Option<TenantId>, Currency)> {
        let TransferId { index, position, .. } = self.id;
        let legs = self.legs.iter();
        let sides =
            legs.flat_map(|leg| [(leg, leg.debit, leg.credit), (leg, leg.credit, leg.debit)]);
        sides.zip(0..=u8::MAX).map(move |((leg, own, other), line)| {
            let posting = Posting {
                key: PostingKey { account: own.account, index, position, line },
                counter: leg.party(&other),
                amount: leg.amount.minor(),
                balance: own.balance,
                at: self.at,
                kind: self.kind,
                reverses: self.reverses,
                part_of: leg.part_of,
            };
            (posting, own.owner(), leg.currency)
        })
    }
}

impl Posting {
    /// Its place in lists. The number is that of its event.
    #[must_use]
    pub fn sequence(&self) -> Sequence {
        let EventPlace { index, number } = EventPlace::of_posting(self.key);
        Sequence { at: self.at, index, number }
    }
}

impl Sequence {
    /// The sequence of the first posting of the journal at a log index and position.
    #[must_use]
    pub fn of_journal(at: Time, (index, position): (u64, u16)) -> Self {
        let key = PostingKey { account: AccountId::from_u128(0), index, position, line: 0 };
        Self { at, index, number: EventPlace::of_posting(key).number }
    }

    /// The log index and position of the journal that a posting's sequence belongs to.
    #[must_use]
    pub const fn journal(self) -> (u64, u16) {
        let [high, low, ..] = self.number.to_be_bytes();
        (self.index, u16::from_be_bytes([high, low]).saturating_sub(1))
    }
}
