//! Checks that a line's statement has exactly the outcomes that clients received and the bank's
//! payments, each once.

use ledger::{AccountId, Command, OrderId, Outcome, Posted, Rejection, codec};
use products::credit::order::{
    Action, Activity, ActivityId, ActivityKind, ActivityState, Purchase,
};
use products::{BusinessDate, merchant};

use super::Statement;
use super::replay::RACE_MS;
use crate::bank::{Bank, Flow};
use crate::effects::{Effects, NOWHERE};
use crate::oracle::{Oracle, Promise};
use crate::work::Work;

/// The actions that were sent to an order, with their outcomes.
fn sent_to(promises: &[Promise], id: OrderId) -> impl Iterator<Item = (&[u8], Outcome)> {
    promises.iter().filter_map(move |promise| {
        let Command::Act { order, action } = &promise.request.command else { return None };
        (*order == id).then_some((action.as_slice(), promise.outcome?))
    })
}

/// The merchant behind a payee, and the total of its confirmed refunds.
fn merchant_of(promises: &[Promise], payee: AccountId) -> (AccountId, u64) {
    let Some(charge) = OrderId::of_payee(payee) else { return (payee, 0) };
    let merchant = promises.iter().find_map(|promise| {
        let Command::Make { order, terms, .. } = &promise.request.command else { return None };
        merchant::merchant_of(*order, terms).filter(|_| *order == charge)
    });
    let refunds = sent_to(promises, charge).filter_map(|(action, outcome)| {
        let merchant::Action::Refund(amount) = codec::get_hot(action).ok()? else { return None };
        outcome.ok().map(|_| amount.minor())
    });
    (merchant.expect("a client made the charge"), refunds.sum())
}

impl Statement {
    pub(super) fn check_promises(&self, oracle: &Oracle, bank: &Bank, effects: &mut Effects) {
        let promises = oracle.promises().concat();
        let (mut told, mut closings, mut refunded) = (Vec::new(), Vec::new(), 0_u64);
        for (action, outcome) in sent_to(&promises, self.order.id) {
            match (Action::read(action).expect("a client encoded it").0, outcome) {
                (Action::Pay(Purchase { payee, amount, .. }), Ok(posted)) => {
                    let (merchant, back) = merchant_of(&promises, payee);
                    effects.moves(NOWHERE, merchant, amount.minor());
                    effects.moves(merchant, NOWHERE, back);
                    effects
                        .charges
                        .extend(OrderId::of_payee(payee).zip(Some((amount.minor(), back))));
                    refunded = refunded.saturating_add(back);
                    told.push((posted.transfer, amount.minor()));
                }
                (
                    Action::Draw { amount, card, .. } | Action::Repay { amount, card, .. },
                    Ok(posted),
                ) => {
                    told.push((posted.transfer, amount.minor()));
                    if card.is_none() {
                        self.check_date(oracle, posted);
                    }
                }
                (Action::Close, Ok(posted)) => closings.push(posted),
                (_, Err(Rejection::CreditClosed)) => {
                    oracle.ended(Work::Credit, "spend-after-close");
                }
                (_, Err(Rejection::CreditLimitExceeded { .. })) => {
                    oracle.ended(Work::Credit, "over-limit");
                }
                (_, Err(Rejection::CreditSuspended)) => oracle.ended(Work::Credit, "suspended"),
                (_, Err(Rejection::Returned { .. })) => oracle.ended(Work::Credit, "returned"),
                _ => {}
            }
        }
        let (mut found, mut refunds) = (Vec::new(), 0_u64);
        for (_, activity) in &self.activities {
            self.check_bank(oracle, bank, activity);
            match (activity.id, activity.kind, activity.state) {
                (_, ActivityKind::Refund, _) => refunds = refunds.saturating_add(activity.amount),
                (ActivityId::Autopay(_) | ActivityId::AutopayRetry(..), ..)
                | (_, ActivityKind::Purchase, ActivityState::Failed) => {}
                (ActivityId::Request(transfer), ..) => found.push((transfer, activity.amount)),
            }
        }
        found.sort_unstable();
        told.sort_unstable();
        self.expect(oracle, "the number of requests", [found.len(), told.len()]);
        self.expect(oracle, "the requests", [found, told]);
        self.expect(oracle, "the refunds", [refunds, refunded]);
        if let Some(closed) = closings.into_iter().min_by_key(|posted| posted.transfer) {
            self.check_closing(oracle, closed);
        }
    }

    /// Checks that a wallet's payment is dated by its log time, however late the timers are.
    fn check_date(&self, oracle: &Oracle, posted: Posted) {
        let its =
            self.activities.iter().find(|(_, it)| it.id == ActivityId::Request(posted.transfer));
        let dates = [its.map(|(_, activity)| activity.date), Some(BusinessDate::at(posted.at))];
        self.expect(oracle, "the date of a request", dates);
    }

    fn check_bank(&self, oracle: &Oracle, bank: &Bank, activity: &Activity) {
        let Some((_, order)) = activity.bank else { return };
        let flow = if activity.kind == ActivityKind::Draw { Flow::ToCard } else { Flow::FromCard };
        let booked = (activity.state == ActivityState::Done).then_some(activity.amount);
        self.expect(oracle, "a card payment", [booked, bank.made(order, flow)]);
        oracle.ended(Work::Credit, if booked.is_some() { "card-paid" } else { "card-failed" });
    }

    /// Nothing is lent after closing, but what was in flight still becomes debt.
    fn check_closing(&self, oracle: &Oracle, closed: Posted) {
        for (booked, activity) in &self.activities {
            if let (ActivityId::Request(asked), ActivityKind::Purchase | ActivityKind::Draw) =
                (activity.id, activity.kind)
            {
                let late = (asked > closed.transfer).then_some(asked);
                self.expect(oracle, "the spending after closing", [late, None]);
                if booked.index > closed.transfer.index {
                    oracle.ended(Work::Credit, "spend-across-close");
                } else if closed.at <= booked.at.plus_ms(RACE_MS) {
                    oracle.ended(Work::Credit, "spend-before-close");
                }
            }
        }
    }
}
