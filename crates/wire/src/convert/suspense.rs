//! Money in suspense: what the operator wrote → where it may be booked, and what the ledger is asked.

use ledger::{AccountId, Command, Key, Order, OrderId, Rejection, TenantId, Time};
use products::repayment::{Action, Bank, Body, clearing, correction};

use super::answers::Made;
use super::context::TenantContext;
use super::derive::{clearing_id, correction_ids, late_id, unasked_id};
use super::fields::Fields;
use super::names::{RepaymentId, key};
use super::refusal::Refusal;
use super::repayments::{Banks, repayment_id};
use super::requests::{Intent, intent};
use crate::proto::v1;

/// A bank's payment that is to leave suspense, and whose booking has to be found first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewClearing {
    /// The orders that may have booked it.
    pub bookings: [(TenantId, OrderId); 2],
    key: Key,
    tenant: TenantId,
    bank: u16,
    account: AccountId,
    is_collected: bool,
}

impl NewClearing {
    /// Reads a request.
    ///
    /// # Errors
    /// When a field is wrong, the bank is not known or the key is missing.
    pub fn read(
        asked: &v1::ClearSuspenseRequest,
        context: TenantContext<'_>,
        banks: &Banks,
    ) -> Result<Self, Refusal> {
        let (key, tenant) = (key(&asked.idempotency_key)?, context.tenant);
        let mut fields = Fields::of(context);
        let bank = banks.named(&mut fields, "bank", &asked.bank).map(|bank| bank.number);
        let account = fields.account("account", &asked.account);
        let (bank, account) = fields.done(bank.zip(account))?;
        let bookings = match repayment_id("reference", &asked.reference) {
            Ok(id) => [(tenant, id.order()), (tenant, late_id(id.order(), Bank::Cards))],
            // Reconciliation writes down for the operator, whichever tenant's it turns out to be.
            Err(_) => [tenant, TenantId(0)].map(|of| (of, unasked_id(of, bank, &asked.reference))),
        };
        Ok(Self { bookings, key, tenant, bank, account, is_collected: asked.is_collected })
    }

    /// Makes the order that clears it, and moves the money; `None` unless `booked` has put such a payment into suspense.
    #[must_use]
    pub fn after(&self, booked: &Order, now: Time) -> Option<[Intent; 2]> {
        let Self { key, tenant, bank, account, is_collected, .. } = *self;
        let terms = clearing(booked, now)?;
        let side = if is_collected { Bank::Cards } else { Bank::Payers };
        terms.card(side).filter(|card| card.bank == bank)?;
        let (order, currency, amount) = (clearing_id(booked.id), booked.currency, terms.amount);
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        let clear = if is_collected {
            let (debit, credit) = (account, order.payee());
            intent(key, tenant, Command::Transfer { debit, credit, amount, currency })
        } else {
            let action = Action::Release(account).encode();
            intent(key, booked.tenant, Command::Act { order, action })
        };
        let made = Some(Made::Repayment(order.into()));
        Some([intent(key, booked.tenant, make), Intent { made, ..clear }])
    }
}

/// What a bank's files list of a payment, whose booking has to be read first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewCorrection {
    /// The repayment.
    pub repayment: OrderId,
    /// Its first correction, which may be there already.
    pub first: OrderId,
    second: OrderId,
    key: Key,
    bank: (u16, Bank),
    listed: u64,
}

impl NewCorrection {
    /// Reads a request.
    ///
    /// # Errors
    /// When a field is wrong, the bank is not known or the key is missing.
    pub fn read(
        asked: &v1::CorrectRepaymentRequest,
        context: TenantContext<'_>,
        banks: &Banks,
    ) -> Result<Self, Refusal> {
        let key = key(&asked.idempotency_key)?;
        let mut fields = Fields::of(context);
        let bank = banks.named(&mut fields, "bank", &asked.bank).map(|bank| bank.number);
        let repayment = fields.repayment("name", &asked.name).map(|id| id.order());
        let (bank, repayment) = fields.done(bank.zip(repayment))?;
        let side = if asked.is_funding { Bank::Payers } else { Bank::Cards };
        let [first, second] = correction_ids(repayment, side);
        Ok(Self { repayment, first, second, key, bank: (bank, side), listed: asked.listed_minor })
    }

    /// Makes the order that books the difference. Two who have read the same make the same order, so one of them succeeds.
    ///
    /// # Errors
    /// When no such payment is booked, or there is no more to book.
    pub fn after(&self, booked: &Order, first: Option<&Order>) -> Result<Intent, Rejection> {
        let (bank, side) = self.bank;
        let terms = correction(booked, bank, side, self.listed, first)?;
        let terms = terms.ok_or(Rejection::OrderExists)?.encode();
        let order = if first.is_some() { self.second } else { self.first };
        let make = Command::Make { order, currency: booked.currency, terms, seed: [0; 32] };
        let made = Some(Made::Repayment(order.into()));
        Ok(Intent { made, ..intent(self.key, booked.tenant, make) })
    }
}

/// A payment in suspense as the operator sees it: by the line that has put it there, and by its order if he may read that.
#[must_use]
pub fn suspense_case(
    id: RepaymentId,
    line: &v1::Posting,
    booked: Option<&Order>,
    banks: &Banks,
) -> v1::SuspenseCase {
    let terms = booked.map(|order| Body::of(order).terms);
    let card = terms.and_then(|terms| terms.to.or(terms.from));
    let card = card.as_ref();
    // By its bank's name for it, what was written down can be cleared for any tenant.
    let written = card.filter(|card| unasked_id(TenantId(0), card.bank, &card.card) == id.order());
    v1::SuspenseCase {
        reference: written.map_or_else(|| id.to_string(), |card| card.card.clone()),
        bank: card.map(|card| banks.name(card.bank)).unwrap_or_default(),
        card: banks.card_name(card),
        amount: line.amount.clone(),
        is_collected: line.side() == v1::Side::Debit,
        book_time: line.post_time,
    }
}
