//! Suspense: converts an operator's requests to clear or correct a bank payment to ledger commands.

use ledger::{AccountId, Command, Key, Order, OrderId, Rejection, TenantId, Time};
use products::closure;
use products::customer::{self, CardAction};
use products::repayment::{
    Action, Awaited, Bank, BankCard, Body, Kind, Terms, clearing, correction,
};

use super::answers::{Made, timestamp};
use super::context::TenantContext;
use super::customers::customer_intent;
use super::derive::{clearing_id, correction_ids, customer_of, doubt_id, late_id, unasked_id};
use super::envelopes::money;
use super::fields::Fields;
use super::names::{RepaymentId, account_name, counter_name, key};
use super::refusal::Refusal;
use super::repayments::{Banks, repayment_id};
use super::requests::{Intent, intent};
use super::write_down::{bank_reference, repayment_with_reference};
use crate::proto::v1;

/// A validated request to clear a bank payment from suspense. The order that booked it has yet to
/// be found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewClearing {
    /// The orders that may have booked it.
    pub bookings: Vec<(TenantId, OrderId)>,
    key: Key,
    tenant: TenantId,
    bank: u16,
    account: AccountId,
    is_collected: bool,
}

impl NewClearing {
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
        let side = if asked.is_collected { Bank::Cards } else { Bank::Payers };
        let repayment = repayment_id("reference", &asked.reference).ok().map(RepaymentId::order);
        let repayment =
            repayment.or_else(|| repayment_with_reference(&asked.reference, !asked.is_collected));
        let orders = |of| match repayment {
            Some(id) => vec![(of, id), (of, late_id(id, side))],
            None => vec![(of, unasked_id(of, bank, &asked.reference))],
        };
        // Reconciliation books an unknown payment under the operator's tenant, whichever tenant it
        // belongs to.
        let bookings = [tenant, TenantId(0)].into_iter().flat_map(orders).collect();
        Ok(Self { bookings, key, tenant, bank, account, is_collected: asked.is_collected })
    }

    /// The requests that tell the doubt of a recovered payment without a note whose it is. The doubt belongs to one of their tenants.
    #[must_use]
    pub fn assign(&self, booked: &Order) -> Option<[Intent; 2]> {
        let side = if self.is_collected { Bank::Cards } else { Bank::Payers };
        let terms = Body::of(booked).terms;
        let lost =
            repayment_with_reference(bank_reference(booked.id, &terms)?, !self.is_collected)?;
        let action =
            Action::Assign { account: self.account, case: clearing_id(booked.id) }.encode();
        let command = Command::Act { order: doubt_id(lost, side), action };
        Some([self.tenant, TenantId(0)].map(|tenant| intent(self.key, tenant, command.clone())))
    }

    /// The same for a cluster that was restored without gates, at `restored`: the requests that stop the account's schedules and retries.
    /// The first creates the customer record, which may have been lost too.
    #[must_use]
    pub fn stop(&self, booked: &Order, restored: Time, now: Time) -> Option<[Intent; 2]> {
        // A lost payment has a reference that paycore made. A stray one has the bank's own.
        let terms = Body::of(booked).terms;
        let lost = bank_reference(booked.id, &terms)
            .and_then(|it| repayment_with_reference(it, !self.is_collected));
        let is_lost = lost.is_some() && products::may_be_lost(restored, now);
        is_lost.then(|| {
            let order = customer_of(self.tenant, self.account);
            let lost =
                if self.is_collected { CardAction::LostPayout } else { CardAction::LostDebit };
            let action = customer::Action::Card(lost).encode();
            let make = customer_intent(self.key, self.tenant, self.account, booked.currency);
            [make, intent(self.key, self.tenant, Command::Act { order, action })]
        })
    }

    /// The request that collects a payout from a closed wallet's unclaimed money.
    #[must_use]
    pub fn by_closure(&self, case: OrderId) -> Option<Intent> {
        let Self { key, tenant, account, is_collected, .. } = *self;
        let order = closure::Wallet { tenant, account }.closure();
        let act = Command::Act { order, action: closure::Action::PayCase(case).encode() };
        let made = Some(Made::Repayment(case.into()));
        is_collected.then(|| Intent { made, ..intent(key, tenant, act) })
    }

    /// The requests that create the clearing order and move the money. `None` unless `booked` put
    /// such a payment into suspense.
    #[must_use]
    pub fn after(&self, booked: &Order, now: Time) -> Option<[Intent; 2]> {
        let Self { key, tenant, bank, account, is_collected, .. } = *self;
        if booked.tenant != tenant {
            bank_reference(booked.id, &Body::of(booked).terms)?;
        }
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

/// A validated request to correct a payment to the amount in its bank's files. The repayment has
/// yet to be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewCorrection {
    pub repayment: OrderId,
    /// The id of its first correction, which may exist already.
    pub first: OrderId,
    second: OrderId,
    key: Key,
    bank: (u16, Bank),
    listed: u64,
}

impl NewCorrection {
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

    /// The request that creates the order that books the difference. Concurrent callers that read
    /// the same state derive the same order, so only one succeeds.
    ///
    /// # Errors
    /// If no such payment is booked, or nothing is left to book.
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

/// The API's view of a payment in suspense, from the posting that booked it. `booked` is its order,
/// if the caller may read that.
#[must_use]
pub fn suspense_case(
    id: RepaymentId,
    line: &v1::Posting,
    booked: Option<&Order>,
    banks: &Banks,
) -> v1::SuspenseCase {
    let known = booked.map(|order| case_of(order, banks));
    v1::SuspenseCase {
        amount: line.amount.clone(),
        is_collected: line.side() == v1::Side::Debit,
        book_time: line.post_time,
        ..known
            .unwrap_or_else(|| v1::SuspenseCase { reference: id.to_string(), ..Default::default() })
    }
}

/// What recovery has put into suspense with this order, if anything.
#[must_use]
pub fn recovered_case(booked: &Order, banks: &Banks) -> Option<v1::SuspenseCase> {
    let body = Body::of(booked);
    let is_unassigned = body.terms.kind == Kind::Unasked && body.terms.payee.is_none();
    let amount =
        body.shortfall().map(|it| it.amount).or(is_unassigned.then_some(body.terms.amount))?;
    let at = body.progress.first().map(|(_, at)| *at).or(booked.ended_at);
    Some(v1::SuspenseCase {
        amount: Some(money(booked.currency, amount.minor())),
        is_collected: body.terms.to.is_some(),
        book_time: at.map(timestamp),
        ..case_of(booked, banks)
    })
}

/// A recovered payment, if it waits for something that was lost too, or has stayed in its wallet since this restore.
#[must_use]
pub fn stranded_payment(booked: &Order, restored_at: Time) -> Option<v1::StrandedPayment> {
    let body = Body::of(booked);
    let Terms { account, amount, payee, .. } = body.terms;
    let (target, amount, waits_until) = match body.awaited() {
        Some((Awaited::Wallet, until)) => (account_name(account), amount, Some(until)),
        Some((Awaited::Line(_), until)) => {
            (format!("{}/credit-lines", account_name(account)), amount, Some(until))
        }
        Some((Awaited::Payee(payee), until)) => (counter_name(payee), amount, Some(until)),
        None if body.recovered_at().and(body.progress.last())?.1 >= restored_at => {
            (counter_name(payee?), body.kept()?, None)
        }
        None => return None,
    };
    Some(v1::StrandedPayment {
        reference: RepaymentId::from(booked.id).to_string(),
        tenant: booked.tenant.0,
        account: account_name(account),
        target,
        amount: Some(money(booked.currency, amount.minor())),
        wait_end_time: waits_until.map(timestamp),
    })
}

fn case_of(booked: &Order, banks: &Banks) -> v1::SuspenseCase {
    let body = Body::of(booked);
    let card = body.terms.to.as_ref().or(body.terms.from.as_ref());
    // Show the bank's reference, by which the payment can be cleared for any tenant.
    let written = bank_reference(booked.id, &body.terms);
    let named = card
        .zip(body.lost_token())
        .map(|(it, token)| BankCard { card: token.to_owned(), ..it.clone() });
    v1::SuspenseCase {
        reference: written.map_or_else(|| RepaymentId::from(booked.id).to_string(), str::to_owned),
        bank: card.map(|card| banks.name(card.bank)).unwrap_or_default(),
        card: banks.card_name(named.as_ref().or(card)),
        account: body.recovered_for().map(account_name).unwrap_or_default(),
        tenant: body.recovered_tenant(booked).0,
        awaits_refund: body.shortfall().is_some_and(|it| it.awaits_refund),
        ..Default::default()
    }
}
