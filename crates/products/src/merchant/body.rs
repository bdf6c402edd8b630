//! The stored state of a charge.

use ledger::{
    AccountId, Amount, Feature, Order, OrderId, Present, Rejection, Report, Step, Time, TransferId,
    codec,
};

use super::bill::Bill;
use super::deposit::Deposit;
use super::funded::Funded;
use super::terms::{PAY_MS, Terms, encode};
use super::{Payment, TRANSFERS_MAX};
use crate::event::EventKind;
use crate::event::charge::EventDetails;
use crate::model::calendar::BusinessDate;
use crate::model::trade_no::Numbered;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Unpaid,
    /// Closed or expired without payment.
    Closed,
    /// Paid. The charge holds the money.
    Paid,
    Settled,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub terms: Terms,
    /// The payment deadline, exclusive.
    pub until: Time,
    /// The payer and the payment.
    pub paid: Option<(AccountId, Payment)>,
    /// The fee that was taken and not returned, in minor units.
    pub fee_taken: u64,
    /// Up to [`super::PARTNERS_MAX`] partners and their shares, in minor units.
    pub partners: Vec<(AccountId, u64)>,
    pub(super) out_trade_no: String,
    pub(super) funded: Funded,
    /// Whether it has taken a step with [`Feature::ChargeDetails`]. Until then the next four fields stay empty.
    pub(super) has_details: bool,
    /// The time to pay, if the terms set one.
    pub(super) ttl_ms: Option<u64>,
    pub(super) paid_at: Option<Time>,
    pub(super) deposit: Option<Deposit>,
    pub(super) lender: Option<OrderId>,
    pub(super) transfers: Vec<TransferId>,
    /// Whether a payer's scan created it and has not paid it. It then has no events and is not listed.
    pub(super) is_unannounced: bool,
    pub(super) bill: Option<Box<Bill>>,
}

impl Body {
    pub(super) fn new(
        terms: Terms,
        out_trade_no: String,
        ttl_ms: Option<u64>,
        present: Present<'_>,
    ) -> Self {
        let has_details = present.has(Feature::ChargeDetails);
        Self {
            terms,
            until: present.now.plus_ms(ttl_ms.unwrap_or(PAY_MS)),
            paid: None,
            fee_taken: 0,
            partners: Vec::new(),
            out_trade_no,
            funded: Funded::default(),
            has_details,
            ttl_ms: ttl_ms.filter(|_| has_details),
            paid_at: None,
            deposit: None,
            lender: None,
            transfers: Vec::new(),
            is_unannounced: false,
            bill: None,
        }
    }

    /// Reads the charge in an order.
    ///
    /// # Panics
    /// When the order is not a charge.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        Self::read(&order.body)
    }

    pub(super) fn read(bytes: &[u8]) -> Self {
        codec::get_hot(bytes).expect("a stored charge body decodes")
    }

    /// Decodes only the first three fields of an order's body. The ledger's indexes need them
    /// several times in each step.
    pub(super) fn head(order: &Order) -> (Terms, Time, Option<(AccountId, Payment)>) {
        codec::peek_hot(&order.body).expect("a stored charge body decodes")
    }

    /// Reads the charge for a step, upgraded to the current feature level.
    pub(super) fn upgraded(order: &Order, present: Present<'_>) -> Self {
        let mut body = Self::of(order);
        body.has_details = body.has_details || present.has(Feature::ChargeDetails);
        body
    }

    /// The charge's state at a log time.
    #[must_use]
    pub fn state(&self, order: &Order, now: Time) -> State {
        match &self.paid {
            Some((_, payment)) if payment.is_finished() => State::Settled,
            Some(_) => State::Paid,
            // It expires at its deadline, even if the timer is late.
            None if order.ended_at.is_some() || self.until <= now => State::Closed,
            None => State::Unpaid,
        }
    }

    /// The merchant's order number, or empty.
    #[must_use]
    pub fn out_trade_no(&self) -> &str {
        &self.out_trade_no
    }

    /// The time from its creation to its payment deadline.
    #[must_use]
    pub fn ttl_ms(&self) -> u64 {
        self.ttl_ms.unwrap_or(PAY_MS)
    }

    #[must_use]
    pub fn created_at(&self) -> Time {
        self.until.minus_ms(self.ttl_ms())
    }

    /// When it was paid. A payment at feature level 1 has only its date.
    #[must_use]
    pub fn paid_at(&self) -> Option<Time> {
        self.paid_at
    }

    /// The credit line that paid it for its payer, if one did.
    #[must_use]
    pub fn lender(&self) -> Option<OrderId> {
        self.lender
    }

    /// The transfers that moved money into or out of it, oldest first, starting with the payment.
    /// Empty if it is unpaid, or was paid below feature level 3.
    #[must_use]
    pub fn transfers(&self) -> &[TransferId] {
        &self.transfers
    }

    /// Adds a transfer. A full list drops its oldest transfer other than the payment.
    pub(super) fn add_transfer(&mut self, transfer: TransferId) {
        if self.transfers.len() >= TRANSFERS_MAX {
            self.transfers.remove(1);
        }
        self.transfers.push(transfer);
    }

    /// Where refunds go: back to the source of the money.
    pub(super) fn refunded(&self, payer: AccountId) -> AccountId {
        self.lender.map_or(payer, OrderId::payee)
    }

    /// The funded refunds that the payer is owed, in minor units.
    pub(super) fn owed(&self) -> u64 {
        self.funded.owed()
    }

    /// Takes up to `wanted` minor units out of the deposit, and returns how many.
    pub(super) fn take_deposit(&mut self, wanted: u64) -> u64 {
        let Some(held) = self.deposit else { return 0 };
        let minor = held.minor.saturating_sub(wanted);
        self.deposit = (minor > 0).then_some(Deposit { minor, ..held });
        held.minor.min(wanted)
    }

    /// What the charge holds of its payment, in minor units.
    pub(super) fn pending(&self, order: &Order) -> u64 {
        let deposit = self.deposit.map_or(0, |held| held.minor);
        order.balance.saturating_sub(self.owed()).saturating_sub(deposit)
    }

    /// The merchant, unless the charge is in a remote bucket. This compares slots, so it does not
    /// depend on the number of shards.
    #[must_use]
    pub fn merchant_beside(&self, charge: OrderId) -> Option<AccountId> {
        Some(self.terms.merchant).filter(|merchant| merchant.slot() == charge.slot())
    }

    /// Pending money belongs to the merchant, so a freeze applies to it as it does to the balance.
    pub(super) fn check_unfrozen(
        &self,
        order: &Order,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let freeze = present.freeze(self.terms.merchant, order.tenant);
        freeze.map_or(Ok(()), |_| Err(Rejection::AccountFrozen))
    }

    /// Counts a refund. Returns the fee that goes back with it and the total refunded, in minor units.
    pub(super) fn count_refund(
        &mut self,
        amount: Amount,
        now: Time,
    ) -> Result<(u64, u64), Rejection> {
        let (payer, payment) = self.paid.ok_or(Rejection::ChargeUnpaid)?;
        // Money that could not be settled can be refunded however late it is.
        let today = if payment.is_finished() { BusinessDate::at(now) } else { payment.paid_on() };
        let after = payment.refund(amount, today)?;
        let fee = after.fee_back().saturating_sub(payment.fee_back());
        let fee = fee.min(self.fee_taken).min(amount.minor());
        (self.paid, self.fee_taken) = (Some((payer, after)), self.fee_taken.saturating_sub(fee));
        Ok((fee, after.refunded()))
    }

    /// An event for the merchant, with the order number.
    pub(super) fn report(&self, event_kind: EventKind) -> Option<Report> {
        self.report_numbered(event_kind, None)
    }

    /// An event with details, which feature level 1 leaves out.
    pub(super) fn report_with(
        &self,
        event_kind: EventKind,
        details: EventDetails,
    ) -> Option<Report> {
        self.report_numbered(event_kind, self.has_details.then_some(details))
    }

    fn report_numbered(
        &self,
        event_kind: EventKind,
        details: Option<EventDetails>,
    ) -> Option<Report> {
        if self.is_unannounced {
            return None;
        }
        let mut report = event_kind.to(self.terms.merchant)?;
        codec::put_hot(&Numbered(&self.out_trade_no, details), &mut report.what);
        Some(report)
    }

    /// Ends an unpaid charge.
    pub(super) fn close(&self, order: &Order, now: Time) -> Step {
        self.end_bill(self.step(now).report(self.report(EventKind::ChargeClosed)).end(), order)
    }

    #[inline]
    pub(super) fn end_bill(&self, step: Step, order: &Order) -> Step {
        let Some(bill) = &self.bill else { return step };
        bill.end(step, self, order)
    }

    /// Stores the body. It is due at `due`, or earlier if a deposit must go back.
    pub(super) fn step(&self, due: impl Into<Option<Time>>) -> Step {
        let deadlines = [due.into(), self.deposit.map(|held| held.until)];
        Step::new(encode(self), deadlines.into_iter().flatten().min())
    }
}
