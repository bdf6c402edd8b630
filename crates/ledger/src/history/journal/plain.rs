//! Books a *plain* leg in place: the only leg of its journal, between accounts that exist and have no protection or payment meter.
//!
//! The general path copies both accounts, checks the copies, and finds the accounts again to write them. Here each is found once, and
//! only its balance and version change. A system account is hashed only when the digest is read.
//!
//! **Invariant:** the ledger ends the step exactly as after [`Ledger::write`], so the short paths need no feature level of their own.
//! They reject nothing: whatever is unusual is left to the general path, which is the definition.

use super::{BlockMode, BookedLeg, BookedSide, LinePlace, Links, Remote, Row};
use crate::accounts::account::Account;
use crate::feature::Feature;
use crate::hash;
use crate::ledger::{Ledger, StoredAccount};
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, TenantId};
use crate::model::posting::JournalKind;
use crate::protocol::message::payment::Origin;

/// The part of an account that `accounts_digest` leaves out.
const UNHASHED: u64 = 0;

/// An account that was checked for one side of a plain leg, by its row in the table of accounts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Party {
    row: u32,
    kind: AccountKind,
    is_system: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct PlainLeg {
    pub(crate) debit: Party,
    pub(crate) credit: Party,
    pub(crate) amount: Amount,
    pub(crate) currency: Currency,
    pub(crate) remote: Option<Remote>,
}

#[allow(clippy::inline_always, reason = "each caller knows which sides are system accounts")]
impl Ledger {
    /// Books every payment by the general path. The results are the same, which tests check with it.
    #[must_use]
    pub const fn without_plain_legs(mut self) -> Self {
        self.is_general_only = true;
        self
    }

    #[inline(always)]
    pub(crate) fn books_plain_legs(&self) -> bool {
        matches!(self.blocks.mode, BlockMode::Plain)
            && self.has(Feature::DerivedPostings)
            && !self.is_general_only
    }

    /// A tenant's account that can pay without an overdraft or an approval.
    #[inline(always)]
    pub(crate) fn plain_payer(
        &self,
        id: AccountId,
        tenant: TenantId,
        amount: Amount,
        currency: Currency,
    ) -> Option<Party> {
        let (party, payer) = self.plain_customer(id, currency)?;
        (payer.tenant == tenant && !payer.protected && payer.after_debit(amount).is_ok())
            .then_some(party)
    }

    /// A customer's account that accepts the payment.
    #[inline(always)]
    pub(crate) fn plain_payee(
        &self,
        id: AccountId,
        origin: Option<Origin>,
        amount: Amount,
        currency: Currency,
    ) -> Option<Party> {
        let (party, payee) = self.plain_customer(id, currency)?;
        (self.check_visible(origin, payee).is_ok() && payee.after_credit(amount).is_ok())
            .then_some(party)
    }

    #[inline(always)]
    fn plain_customer(&self, id: AccountId, currency: Currency) -> Option<(Party, &Account)> {
        let (row, StoredAccount { account, .. }) = self.accounts.find(&id)?;
        (!account.kind.is_system() && account.currency == currency && account.payments.is_none())
            .then_some((Party { row, kind: account.kind, is_system: false }, account))
    }

    /// A system account, unless this would be its first leg.
    #[inline(always)]
    pub(crate) fn plain_system(&self, kind: AccountKind, currency: Currency) -> Option<Party> {
        let hint = self.system_rows.get(kind);
        let is_hit = matches!(self.accounts.in_row(hint), Some(StoredAccount { account, .. })
            if account.currency == currency && account.kind.is(kind));
        let row = if is_hit { hint } else { self.system_row(kind, currency)? };
        Some(Party { row, kind, is_system: true })
    }

    #[inline(never)]
    fn system_row(&self, kind: AccountKind, currency: Currency) -> Option<u32> {
        let id = kind.system_id(currency, self.books.shards.first_slot(self.books.shard));
        self.accounts.find(&id).map(|(row, _)| row)
    }

    /// The due-to account that stands in for a payee on another shard.
    #[inline(always)]
    pub(crate) fn plain_due_to(&self, payee: AccountId, currency: Currency) -> Option<Party> {
        if AccountKind::reserves(payee) {
            return None;
        }
        self.plain_system(AccountKind::DueTo(self.shard_of(&payee)), currency)
    }

    /// [`Self::write`] for a journal of one plain leg, if the ledger [books those](Self::books_plain_legs). Its accounts must differ.
    #[inline(always)]
    pub(crate) fn write_plain(&mut self, position: u16, kind: JournalKind, leg: PlainLeg) {
        debug_assert!(self.is_unused(position), "a transfer id names one journal");
        let (PlainLeg { amount, currency, remote, .. }, number) = (leg, self.recent.next_row());
        let (debit, debit_before) = self.post_side(&leg, Side::Debit, LinePlace::debit(number));
        let (credit, credit_before) = self.post_side(&leg, Side::Credit, LinePlace::credit(number));
        let row = Row {
            debit: debit.account,
            credit: credit.account,
            debit_balance: debit.balance,
            credit_balance: credit.balance,
            amount,
            at: self.now,
            index: self.index,
            debit_before,
            credit_before,
            remote: None,
            position,
            leg: 0,
            kind,
        };
        self.recent.keep_row(row, Links { reverses: None, remote }, true);
        self.output.numbering.pass(position);
        let booked = BookedLeg {
            debit,
            credit,
            amount,
            currency,
            counterparty: remote.map(|it| it.account),
            part_of: remote.and_then(|it| it.transfer),
            value_date: None,
        };
        self.append_legs(position, kind, None, std::iter::once(booked));
    }

    /// Moves one account's balance. Returns the account after the leg, and its previous line.
    #[inline(always)]
    fn post_side(
        &mut self,
        leg: &PlainLeg,
        side: Side,
        line: LinePlace,
    ) -> (BookedSide, LinePlace) {
        let Party { row, kind, is_system } =
            if side == Side::Debit { leg.debit } else { leg.credit };
        let minor = i128::from(leg.amount.minor());
        let change = if kind.side() == side { minor } else { minor.wrapping_neg() };
        let stored = self.accounts.in_row_mut(row).expect("the account was found in this row");
        // A customer's balance was checked, and 2^64 legs would not overflow a system account's.
        stored.account.posted = stored.account.posted.wrapping_add(change);
        stored.account.version = stored.account.version.saturating_add(1);
        let before = std::mem::replace(&mut stored.last_line, line);
        let booked = BookedSide::of(&stored.account);
        let part = if is_system { UNHASHED } else { hash::word(&stored.account) };
        if !is_system || stored.part != UNHASHED {
            let before = std::mem::replace(&mut stored.part, part);
            self.accounts_digest =
                self.accounts_digest.wrapping_sub(before.into()).wrapping_add(part.into());
            if is_system {
                self.system_rows.note_changed_in_place(row);
            }
        }
        if is_system && self.system_rows.get(kind) != row {
            self.system_rows.set(kind, row);
        }
        if leg.debit.is_system || leg.credit.is_system || !leg.debit.kind.is(leg.credit.kind) {
            self.total_changes.add((leg.currency, kind), change, &mut self.totals);
        }
        self.note_posting(booked.account, booked.tenant);
        (booked, before)
    }

    /// What the system accounts that were changed in place add to the digest.
    pub(crate) fn unhashed_digest(&self) -> u128 {
        let changed = self.system_rows.changed_in_place().filter_map(|it| self.accounts.in_row(it));
        let parts = changed.filter(|it| it.part == UNHASHED).map(|it| hash::part(&it.account));
        parts.fold(0, u128::wrapping_add)
    }
}
