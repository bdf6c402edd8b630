//! A closure as an order of the ledger.

use ledger::{
    Account, AccountId, AccountKind, Amount, AuditAction, Currency, Effect, Feature, Input, Order,
    Present, Privileged, Product, Rejection, Step, Trigger, codec,
};

use super::action::{Action, Terms};
use crate::event::closure::ClosureEvent;
use crate::message::recovery::case_to_pay;
use crate::model::closure::{Body, Cause};
use crate::model::ids::Wallet;

pub(crate) struct Closures;

/// A closure while it takes one step.
pub(super) struct Closure<'a> {
    pub(super) order: &'a Order,
    pub(super) body: Body,
    pub(super) wallet: &'a Account,
    pub(super) present: Present<'a>,
}

impl Product for Closures {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let closure = || Closure::read(order, present).ok_or(Rejection::InvalidCommand);
        match trigger {
            Trigger::Made { terms, .. } => {
                let Terms { account } =
                    codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
                if order.id != (Wallet { tenant: order.tenant, account }).closure() {
                    return Err(Rejection::InvalidCommand);
                }
                // A wallet that was closed without a closure needs one to be erased.
                let is_erasable = present.has(Feature::Erasure)
                    && present.account(account).is_some_and(|it| {
                        it.closed
                            && it.is_wallet()
                            && (it.tenant, it.currency) == (order.tenant, order.currency)
                    });
                let check = (!is_erasable).then_some(Effect::RequireOwner(account));
                Ok(Body::new(account).waiting(present.now).with(check))
            }
            Trigger::Asked(action) => {
                closure()?.act(codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?)
            }
            Trigger::Due => closure()?.reach_deadline(),
            Trigger::Received { from, .. } if from == order.id => closure()?.review(),
            Trigger::Received { from, message } if from.kind() == Some(AccountKind::Unclaimed) => {
                let account = codec::get_hot(message).map_err(|_| Rejection::InvalidCommand)?;
                let body = Body::read(order).unwrap_or_else(|| Body::new(account));
                let arrived = present.open_order(from).map_or(0, |it| it.balance);
                let left = Amount::from_minor(order.balance.saturating_add(arrived)).ok();
                Ok(body
                    .closed()
                    .report(left.and_then(|it| ClosureEvent::Unclaimed(it).to(account))))
            }
            Trigger::Received { from, message } if from.kind() == Some(AccountKind::Repayment) => {
                if let Some(case) = case_to_pay(message) {
                    return closure()?.pay_case(case);
                }
                let (amount, card) =
                    codec::get_hot(message).map_err(|_| Rejection::InvalidCommand)?;
                Ok(closure()?.refund_card(from, amount, card))
            }
            Trigger::Received { from, message } if from.is_lender() => {
                let returned = codec::get_hot(message).map_err(|_| Rejection::InvalidCommand)?;
                Ok(closure()?.repay_lender(returned))
            }
            Trigger::Told(_) => Ok(closure()?.end_payout()),
            // The daily attempt to close has failed, and the next one is scheduled.
            Trigger::Undelivered { .. } => Ok(Step::unchanged(order)),
            Trigger::Paid { .. } => Err(Rejection::OrderNotPayable),
            Trigger::Received { .. } | Trigger::Refused(_) | Trigger::Spent { .. } => {
                Err(Rejection::InvalidCommand)
            }
        }
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        let Input::Action(action) = input else { return false };
        matches!(codec::get_hot(action), Ok(Action::Object(_)))
    }

    fn person(&self, order: Option<&Order>, _: Input<'_>) -> Option<AccountId> {
        Some(Body::read(order?)?.account)
    }

    fn level(&self, input: Input<'_>) -> u32 {
        let Input::Action(action) = input else { return Feature::Closures.level() };
        match codec::get_hot(action) {
            Ok(Action::Erase(_)) => Feature::Erasure.level(),
            Ok(Action::PayCase(_)) => Feature::LastingOwners.level(),
            _ => Feature::Closures.level(),
        }
    }

    fn closes(&self, input: &[u8]) -> Option<AccountId> {
        let (Action::Close { account, .. } | Action::Erase(account)) =
            codec::get_hot(input).ok()?
        else {
            return None;
        };
        Some(account)
    }

    /// A wallet that was closed when empty gets its closure with its first late refund.
    fn is_made_by_message(&self) -> bool {
        true
    }

    /// A closure must stay in memory while a bank may still decline a payout.
    fn may_sleep(&self, order: &Order) -> bool {
        Body::read(order).is_some_and(|body| body.payouts_pending == 0)
    }

    fn made_again(
        &self,
        _: &Order,
        _: Currency,
        _: &[u8],
        _: Present<'_>,
    ) -> Result<(), Rejection> {
        Ok(())
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<Privileged> {
        let Input::Action(action) = input else { return None };
        let (action, detail) = match codec::get_hot(action).ok()? {
            Action::ForceClose => (AuditAction::Freeze, "gave notice of a forced close"),
            Action::Cancel => (AuditAction::Freeze, "cancelled the forced close"),
            Action::Dismiss => (AuditAction::Freeze, "dismissed the objection to a forced close"),
            Action::Erase(_) => (AuditAction::Erasure, "erased the wallet's personal data"),
            Action::Claim { is_approved: true, .. } => {
                (AuditAction::Suspense, "paid a claim on the closed wallet")
            }
            Action::PayCase(_) => {
                (AuditAction::Suspense, "collected a payout from the closed wallet's money")
            }
            Action::Claim { .. }
            | Action::Close { .. }
            | Action::SetDormancy(_)
            | Action::Object(_) => return None,
        };
        Some(action.on(Body::read(order)?.account.to_string(), detail))
    }
}

impl<'a> Closure<'a> {
    fn read(order: &'a Order, present: Present<'a>) -> Option<Self> {
        let body = Body::read(order)?;
        Some(Self { order, wallet: present.account(body.account)?, body, present })
    }

    fn act(self, action: Action) -> Result<Step, Rejection> {
        match action {
            Action::Claim { payout, is_approved } => self.claim(payout, is_approved),
            Action::PayCase(case) => self.pay_case(case),
            Action::Erase(account) if account == self.wallet.id => self.erase(),
            Action::Erase(_) => Err(Rejection::InvalidCommand),
            _ if self.wallet.closed => Err(Rejection::AccountClosed),
            Action::Close { account, .. } if account != self.wallet.id => {
                Err(Rejection::InvalidCommand)
            }
            Action::Close { to_card, .. } => self.close(to_card),
            Action::SetDormancy(idle_days) => self.set_dormancy(idle_days),
            Action::ForceClose => self.give_notice(Cause::Risk),
            Action::Object(statement) => self.object(&statement),
            Action::Cancel => self.cancel(),
            Action::Dismiss => self.dismiss(),
        }
    }
}
