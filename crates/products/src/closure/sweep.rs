//! The money of a closure: the sweep that closes a wallet, and later claims.

use ledger::{
    AccountId, AccountKind, Amount, Authority, Blocker, Blockers, Clearing, Closing, Draw, Effect,
    Feature, Making, Movement, OrderId, Posted, Rejection, Step,
};

use super::action::{Action, encode};
use super::order::Closure;
use crate::customer;
use crate::event::EventKind;
use crate::event::closure::ClosureEvent;
use crate::message::consent::RequestDigest;
use crate::model::closure::CardPayout;
use crate::model::ids::{Wallet, record_id};
use crate::model::restore::held_until;
use crate::repayment::{self, BankCard};

impl Closure<'_> {
    /// The blockers that a sweep does not remove.
    pub(super) fn obligations(&self) -> Blockers {
        self.present.blockers(self.wallet).without(Blocker::Balance)
    }

    /// The owner closes the wallet.
    pub(super) fn close(self, to_card: Option<CardPayout>) -> Result<Step, Rejection> {
        if self.wallet.freezes.stops_debit() {
            return Err(Rejection::AccountFrozen);
        }
        let leaves_money = to_card.is_some_and(|it| it.amount.minor() < self.wallet.available());
        let blockers =
            if leaves_money { self.present.blockers(self.wallet) } else { self.obligations() };
        if !blockers.is_empty() {
            return Err(Rejection::AccountInUse { blockers });
        }
        // A payout rewrites the customer record itself. That leaves the consent unused, which is
        // harmless once the wallet is closed.
        let consent = self.confirm(to_card)?.filter(|_| to_card.is_none());
        Ok(self.sweep(to_card)?.with(consent))
    }

    /// Closing a protected wallet needs its owner's consent. Where consent is unbound, a payout's
    /// authorization is enough.
    fn confirm(&self, to_card: Option<CardPayout>) -> Result<Option<Effect>, Rejection> {
        let is_unbound = !self.present.has(Feature::BoundConsent)
            || self.present.allows_unbound_consent(self.order.tenant);
        if !self.wallet.protected || (to_card.is_some() && is_unbound) {
            return Ok(None);
        }
        let record = self.present.open_order(record_id(self.order.tenant, self.wallet.id));
        let record = record.ok_or(Rejection::PasswordNotSet)?;
        let mut customer = customer::Body::of(record);
        let action = Action::Close { account: self.wallet.id, to_card }.encode();
        customer.use_consent(RequestDigest::new(self.order.id, &action), self.present)?;
        Ok(Some(Effect::Rewrite(record.id, encode(&customer))))
    }

    pub(super) fn sweep(self, to_card: Option<CardPayout>) -> Result<Step, Rejection> {
        let payer = self.wallet.id;
        let step = match (to_card, self.wallet.available()) {
            (Some(payout), _) => self.pay(payer, payout)?,
            (None, 0) => self.body.closed(),
            (None, balance) => {
                let amount = Amount::from_minor(balance)?;
                let draw = Movement::default().after_drawing(Some(Draw { payer, amount }));
                self.body.closed().post(draw).report(ClosureEvent::Unclaimed(amount).to(payer))
            }
        };
        Ok(step
            .with(Effect::Closing(payer, Closing::Close))
            .report(EventKind::AccountClosed.to(payer)))
    }

    pub(super) fn claim(self, payout: CardPayout, is_approved: bool) -> Result<Step, Rejection> {
        self.check_payable(payout.amount, is_approved)?;
        if self.has_late_debt() {
            return Err(Rejection::AccountInUse { blockers: Blockers::DEBT });
        }
        let payer = self.order.id.payee();
        self.pay(payer, payout)
    }

    /// Covers a payout that is in suspense, so that its money cannot be claimed again. A wallet's payouts and their
    /// cases are in its slot, so a case of another slot is another customer's.
    pub(super) fn pay_case(self, case: OrderId) -> Result<Step, Rejection> {
        if case.slot() != self.wallet.id.slot() {
            return Err(Rejection::AccountClosed);
        }
        let case = self.present.open_order(case).ok_or(Rejection::OrderNotPayable)?;
        if case.currency != self.order.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let amount = repayment::uncollected(case).ok_or(Rejection::OrderNotPayable)?;
        self.check_payable(amount, true)?;
        let (passes, told) = repayment::pay_through(case.id, self.wallet.id, amount);
        let wallet = Wallet { tenant: self.order.tenant, account: self.wallet.id };
        Ok(self
            .body
            .closed()
            .post(Movement::clear([passes]))
            .with(told)
            .with(customer::closed::review(wallet, self.present)))
    }

    /// A freeze also blocks the swept money. After a forced close, the operator's approval
    /// overrides any freeze except a court's.
    fn check_payable(&self, amount: Amount, is_approved: bool) -> Result<(), Rejection> {
        let (available, requested) = (self.order.balance, amount.minor());
        if available < requested {
            return Err(Rejection::Insufficient { available, requested });
        }
        let is_stopped = if is_approved && self.body.notice.is_some() {
            self.wallet.freezes.of(Authority::Judicial).is_some()
        } else {
            self.is_stopped()
        };
        if is_stopped { Err(Rejection::AccountFrozen) } else { Ok(()) }
    }

    /// A debt would have kept the wallet open, so one that has come back keeps its money here.
    fn has_late_debt(&self) -> bool {
        self.present.has(Feature::LastingOwners) && self.obligations().contains(Blockers::DEBT)
    }

    /// Gives a lender back what it had returned of a repayment that has since bounced, as far as it is still here.
    pub(super) fn repay_lender(self, returned: Amount) -> Step {
        let amount = Amount::from_minor(returned.minor().min(self.order.balance)).ok();
        match amount.filter(|_| self.wallet.freezes.of(Authority::Judicial).is_none()) {
            Some(amount) => {
                let back = Clearing { debit: None, credit: Some(AccountKind::Expense), amount };
                self.body.closed().post(Movement::clear([back]))
            }
            None => Step::unchanged(self.order),
        }
    }

    fn is_stopped(&self) -> bool {
        self.is_for_risk() || self.wallet.freezes.stops_debit()
    }

    /// Sends a late refund on to the card that had paid. Whatever stops a claim keeps it here, and so does a restore that may have lost it.
    pub(super) fn refund_card(self, payment: OrderId, refund: Amount, card: BankCard) -> Step {
        let amount = Amount::from_minor(refund.minor().min(self.order.balance)).ok();
        let may_be_lost =
            self.present.directory.is_gate_shut(card.bank) || held_until(self.present).is_some();
        let stays = self.is_stopped() || self.has_late_debt() || may_be_lost;
        let Some(amount) = amount.filter(|_| !stays) else {
            return Step::unchanged(self.order);
        };
        let paid = Draw { payer: self.order.id.payee(), amount };
        let terms =
            repayment::Terms::refund(payment, self.wallet.id, Some(card), amount, self.present);
        self.start_payout(terms, paid)
    }

    /// Starts a withdrawal.
    fn pay(self, payer: AccountId, payout: CardPayout) -> Result<Step, Rejection> {
        let Self { order, wallet, present, .. } = self;
        let record = present.open_order(record_id(order.tenant, wallet.id));
        let record = record.ok_or(Rejection::CardNotFound)?;
        let mut customer = customer::Body::of(record);
        let (terms, events) = match customer.approve_payout(payout, record, present)? {
            Ok(approved) => approved,
            Err(stopped) => return Ok(stopped.into_step(order, record)),
        };
        let step = self.start_payout(terms, Draw { payer, amount: payout.amount });
        Ok(step.with(Effect::Rewrite(record.id, encode(&customer))).with_all(events))
    }

    /// A payout has no fee. The closure is its payee if the bank declines it.
    fn start_payout(mut self, terms: repayment::Terms, paid: Draw) -> Step {
        let (id, present) = (self.order.id, self.present);
        let terms = repayment::Terms { fee: 0, payee: Some(id.payee()), ..terms }.encode();
        let kind = AccountKind::Repayment.into();
        let posted = Posted { transfer: present.transfer(), at: present.now };
        self.body.payout = Some(posted.made(kind, id.slot()));
        self.body.payouts_pending = self.body.payouts_pending.saturating_add(1);
        self.body.closed().with(Effect::Make(Making { kind, terms, paid: Some(paid) }))
    }

    /// Handles a payout that the bank has paid or declined, and reports what is left to claim.
    pub(super) fn end_payout(mut self) -> Step {
        self.body.payouts_pending = self.body.payouts_pending.saturating_sub(1);
        let left = Amount::from_minor(self.order.balance).ok();
        let wallet = Wallet { tenant: self.order.tenant, account: self.wallet.id };
        self.body
            .closed()
            .with(customer::closed::review(wallet, self.present))
            .report(left.and_then(|left| ClosureEvent::Unclaimed(left).to(self.wallet.id)))
    }
}
