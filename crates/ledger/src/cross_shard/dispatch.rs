//! Outgoing cross-shard payments. The payer is debited, and the key stays pending until the payee's
//! shard answers.

use smallvec::SmallVec;

use crate::accounts::account::Account;
use crate::cross_shard::channels::{Pending, SpentBy};
use crate::history::journal::{PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, TransferId};
use crate::model::key::ScopedKey;
use crate::model::posting::JournalKind;
use crate::model::value_date::ValueDate;
use crate::protocol::message::payment::{Financing, Origin, Payment};
use crate::protocol::rejection::Rejection;

/// One request's payments to other shards. Their money has already moved from the payers to the
/// due-to accounts.
#[derive(Debug)]
pub(crate) struct Dispatch {
    pub(crate) currency: Currency,
    pub(crate) kind: JournalKind,
    /// How many legs the request has, those on this shard included.
    pub(crate) legs: usize,
    pub(crate) away: SmallVec<RemoteLeg, 1>,
    /// The transfer that they reverse, by its id on the payees' shard.
    pub(crate) reverses: Option<TransferId>,
    pub(crate) spent_by: Option<Box<SpentBy>>,
    /// The paying side, if tenant isolation applies.
    pub(crate) origin: Option<Origin>,
    /// The borrower, if a credit line pays.
    pub(crate) financing: Option<Financing>,
    pub(crate) value_date: Option<ValueDate>,
}

impl Dispatch {
    /// The only leg of a transfer.
    #[inline]
    pub(crate) fn of_transfer(
        currency: Currency,
        kind: JournalKind,
        away: RemoteLeg,
        origin: Option<Origin>,
    ) -> Self {
        Self { kind, legs: 1, away: [away].into(), origin, ..Self::until_answered(currency) }
    }

    #[inline]
    pub(crate) const fn payment(
        &self,
        transfer: TransferId,
        sent_on: Option<ValueDate>,
        away: &RemoteLeg,
    ) -> Payment {
        let Self { currency, kind, legs, reverses, origin, financing, value_date, .. } = *self;
        let RemoteLeg { leg, debit, credit, amount } = *away;
        Payment {
            transfer,
            debit,
            credit,
            amount,
            currency,
            kind,
            leg,
            is_whole: legs == 1,
            reverses,
            origin,
            financing,
            value_date,
            sent_on,
        }
    }

    /// Sends no payment. The key waits for its transaction.
    pub(crate) fn for_transaction() -> Self {
        Self { kind: JournalKind::Transaction, ..Self::until_answered(Currency::CNY) }
    }

    /// Sends no payment. The key waits for [`crate::Effect::Answer`].
    pub(crate) fn until_answered(currency: Currency) -> Self {
        let (kind, away) = (JournalKind::Order, SmallVec::new());
        Self {
            currency,
            kind,
            legs: 0,
            away,
            reverses: None,
            spent_by: None,
            financing: None,
            value_date: None,
            origin: None,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteLeg {
    pub(crate) leg: u8,
    pub(crate) debit: AccountId,
    pub(crate) credit: AccountId,
    pub(crate) amount: Amount,
}

impl Ledger {
    pub(crate) fn shard_of(&self, id: &AccountId) -> u16 {
        self.books.shards.shard(id.slot())
    }

    /// A leg to an account on another shard. The due-to account is credited instead.
    pub(crate) fn remote_leg(
        &self,
        debit: Account,
        due: &Account,
        amount: Amount,
        credit: AccountId,
    ) -> Result<PostedLeg, Rejection> {
        // A system account cannot be a payee, on any shard.
        if AccountKind::reserves(credit) {
            return Err(Rejection::AccountNotFound);
        }
        let due = due.moved(Side::Credit, amount)?;
        let remote = Some(Remote { account: credit, transfer: None });
        Ok(PostedLeg { debit, credit: due, amount, remote })
    }

    pub(crate) fn due_to(&self, credit: &AccountId, currency: Currency) -> Account {
        self.system_account(AccountKind::DueTo(self.shard_of(credit)), currency)
    }

    /// Appends the payments to their channels, and marks the key as pending.
    pub(crate) fn dispatch(
        &mut self,
        position: u16,
        scoped: ScopedKey,
        fingerprint: u128,
        dispatch: Dispatch,
    ) {
        let (transfer, sent_on) = (self.transfer_at(position), self.sending_day());
        let mut open = 0_u64;
        for away in &dispatch.away {
            open |= 1_u64.checked_shl(u32::from(away.leg)).unwrap_or(0);
            self.channels
                .pay(self.shard_of(&away.credit), dispatch.payment(transfer, sent_on, away));
        }
        let Dispatch { reverses, spent_by, kind, .. } = dispatch;
        let returned = if kind == JournalKind::Transaction { Pending::TRANSACTION } else { 0 };
        let why = None;
        let pending = Pending { scoped, fingerprint, open, returned, why, reverses, spent_by };
        self.keep_pending(transfer, pending);
    }

    #[inline]
    pub(crate) fn keep_pending(&mut self, transfer: TransferId, pending: Pending) {
        if let Some(order) = pending.order() {
            self.orders.pin(order);
        }
        self.channels.wait(transfer, pending);
    }
}
