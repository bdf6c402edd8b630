//! Single-leg and multi-leg transfers.

use smallvec::SmallVec;

use crate::accounts::account::Account;
use crate::accounts::protection::Approval;
use crate::cross_shard::dispatch::{Dispatch, RemoteLeg};
use crate::history::fetched::Fetched;
use crate::history::journal::{Journal, PostedLeg};
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, OrderId, TenantId, Time};
use crate::model::posting::JournalKind;
use crate::protocol::batch::{LEGS_MAX, Leg, Request};
use crate::protocol::message::payment::Origin;
use crate::protocol::rejection::Rejection;

/// A payment whose payer is on this shard and has already been looked up.
pub(crate) struct LocalPayment {
    pub(crate) payer: Account,
    pub(crate) credit: AccountId,
    pub(crate) amount: Amount,
    pub(crate) currency: Currency,
    pub(crate) origin: Option<Origin>,
    pub(crate) approval: Approval,
}

impl Ledger {
    /// Checks everything, then changes everything. Nothing can fail after the first write.
    pub(crate) fn transfer(
        &mut self,
        position: u16,
        tenant: TenantId,
        agreed_at: Option<Time>,
        approval: Approval,
        currency: Currency,
        leg: Leg,
    ) -> Result<Option<Dispatch>, Rejection> {
        let Leg { debit, credit, amount } = leg;
        if debit == credit {
            return Err(Rejection::SameAccount);
        }
        let payer = self.owned(&debit, tenant)?;
        // A payment that was agreed earlier is the card's own.
        if agreed_at.is_none() {
            self.check_sole_payment(debit, credit)?;
        }
        let origin = self.origin_in(tenant, agreed_at, currency);
        let payment = || LocalPayment { payer, credit, amount, currency, origin, approval };
        if !self.is_here(&credit) {
            return self.transfer_remote(position, &payment()).map(Some);
        }
        if let Some(order) = OrderId::of_payee(credit) {
            return self.pay_order(position, order, &payment()).map(|()| None);
        }
        let payee = self.payee(&credit)?;
        self.check_visible(origin, &payee)?;
        if payer.currency != currency || payee.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let debit = self.debited(&payer, amount)?;
        let credit = payee.after_credit(amount)?;
        let legs = [PostedLeg::new(debit, credit, amount)];
        self.approve_legs(position, &legs, approval)?;

        self.write(position, &Journal::new(JournalKind::Transfer, &legs));
        Ok(None)
    }

    /// Debits the payer of a cross-shard transfer. The payee's shard later credits or refuses it.
    fn transfer_remote(
        &mut self,
        position: u16,
        payment: &LocalPayment,
    ) -> Result<Dispatch, Rejection> {
        let LocalPayment { ref payer, credit, amount, currency, origin, approval } = *payment;
        if payer.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let debit = self.debited(payer, amount)?;
        let legs = [self.remote_leg(debit, &self.due_to(&credit, currency), amount, credit)?];
        self.approve_legs(position, &legs, approval)?;

        let kind = if let Some(order) = OrderId::of_payee(credit) {
            self.keep_payer(payer.id, order);
            JournalKind::Order
        } else {
            JournalKind::Transfer
        };
        self.write(position, &Journal::new(kind, &legs));
        let away = RemoteLeg { leg: 0, debit: payer.id, credit, amount };
        Ok(Dispatch::of_transfer(currency, kind, away, origin))
    }

    /// Applies several legs in order, all or none. A later leg may spend what an earlier one
    /// credited.
    pub(crate) fn multi_transfer(
        &mut self,
        position: u16,
        request: &Request,
        initiator: AccountId,
        currency: Currency,
        legs: &[Leg],
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let tenant = request.tenant;
        let others = self.check_other_payers(request, fetched)?;
        if legs.is_empty() || !legs.iter().any(|leg| leg.debit == initiator) {
            return Err(Rejection::InvalidCommand);
        }
        let same_slot = legs.iter().all(|leg| leg.debit.slot() == initiator.slot());
        if legs.len() > LEGS_MAX || !same_slot {
            return Err(Rejection::LegsTooFar);
        }
        let origin = self.origin_in(tenant, None, currency);
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut posted = Vec::with_capacity(legs.len());
        let mut away = SmallVec::new();
        for (Leg { debit, credit, amount }, leg) in legs.iter().zip(0_u8..) {
            if debit == credit {
                return Err(Rejection::SameAccount);
            }
            draft.ledger.owned(debit, tenant)?;
            let payer = draft.account(debit)?;
            if !draft.ledger.is_here(credit) {
                if payer.currency != currency {
                    return Err(Rejection::CurrencyMismatch);
                }
                let debited = draft.put(self.debited(&payer, *amount)?);
                let peer = draft.ledger.shard_of(credit);
                let due = draft.system(AccountKind::DueTo(peer), currency);
                let sent = draft.ledger.remote_leg(debited, &due, *amount, *credit)?;
                draft.put(sent.credit);
                posted.push(sent);
                away.push(RemoteLeg { leg, debit: *debit, credit: *credit, amount: *amount });
                continue;
            }
            let payee = draft.account(credit)?;
            draft.ledger.check_visible(origin, &payee)?;
            if payer.currency != currency || payee.currency != currency {
                return Err(Rejection::CurrencyMismatch);
            }
            let debit = draft.put(self.debited(&payer, *amount)?);
            let credit = draft.put(payee.after_credit(*amount)?);
            posted.push(PostedLeg::new(debit, credit, *amount));
        }
        self.approve_legs(position, &posted, Approval::Needed)?;

        let kind = JournalKind::Transfer;
        self.fence(request.scoped_key(), others);
        self.write(position, &Journal::new(kind, &posted));
        if away.is_empty() {
            return Ok(None);
        }
        Ok(Some(Dispatch {
            currency,
            kind,
            legs: legs.len(),
            away,
            reverses: None,
            spent_by: None,
            financing: None,
            value_date: None,
            origin,
        }))
    }
}

/// The accounts after the legs so far, not yet written.
pub(crate) struct Draft<'a> {
    pub(crate) ledger: &'a Ledger,
    pub(crate) accounts: Vec<Account>,
}

impl Draft<'_> {
    /// An account that a request names. Requests cannot name system accounts, even drafted ones.
    pub(crate) fn account(&self, id: &AccountId) -> Result<Account, Rejection> {
        let is_it = |account: &&Account| account.id == *id && !account.kind.is_system();
        let drafted = self.accounts.iter().find(is_it);
        drafted.map_or_else(|| self.ledger.payee(id), |account| Ok(*account))
    }

    /// A system account of this shard.
    pub(crate) fn system(&self, kind: AccountKind, currency: Currency) -> Account {
        let account = self.ledger.system_account(kind, currency);
        let drafted = self.accounts.iter().find(|drafted| drafted.id == account.id);
        drafted.copied().unwrap_or(account)
    }

    pub(crate) fn put(&mut self, after: Account) -> Account {
        match self.accounts.iter_mut().find(|account| account.id == after.id) {
            Some(account) => *account = after,
            None => self.accounts.push(after),
        }
        after
    }
}
