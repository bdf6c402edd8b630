//! Paying off, disputes, requests for restructuring, and the lender's corrections.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Feature, OrderId, Parent, Present, Rejection, TransferId};

use super::action::funds;
use super::draft::Draft;
use super::journal::Route;
use super::{Activity, History};
use crate::credit::refund;
use crate::event::credit::{ActivityId, ActivityKind, ActivityState};
use crate::loan::line::{Account, Bought, Decision, Operation, Record};
use crate::model::card::CardId;

/// A request about a line's debt. Needs feature level 3.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Servicing {
    /// Repays everything, plans included.
    PayOff {
        card: Option<CardId>,
        /// The quoted price. A higher one is refused.
        quoted: Option<Amount>,
    },
    Dispute {
        /// The id of the purchase's activity.
        purchase: TransferId,
        /// The disputed amount. The default is all that was not refunded.
        amount: Option<Amount>,
        reason: String,
    },
    RequestRestructuring {
        /// The periods that the borrower proposes.
        periods: u16,
        reason: String,
    },
    /// A lender's decision, and its reason.
    Decide(Decision, String),
    /// As [`Self::RequestRestructuring`], with terms that bind the lender.
    RequestRestructuringWithin {
        periods: u16,
        /// The most that the plan may cost, in minor units.
        cost_max: u64,
        reason: String,
    },
}

impl Servicing {
    pub(super) fn operation(&self) -> Option<Operation> {
        let Self::PayOff { card, .. } = *self else { return None };
        Some(Operation::PayOff(funds(card)))
    }

    pub(super) fn reads(&self, line: OrderId) -> Option<[Parent; 2]> {
        let Self::Dispute { purchase, .. } = *self else { return None };
        let parts = [History::Activity(ActivityId::Request(purchase)), History::Dispute(purchase)];
        Some(parts.map(|part| part.parent(line)))
    }

    /// The text for the audit log, if this is a lender's decision.
    pub(super) fn lenders_decision(&self) -> Option<String> {
        let Self::Decide(decision, reason) = self else { return None };
        let what = match *decision {
            Decision::Uphold(purchase) => format!("upheld the dispute of {purchase}"),
            Decision::Reject(purchase) => format!("rejected the dispute of {purchase}"),
            Decision::RefuseRestructuring => "refused to restructure".to_owned(),
            Decision::Waive(None) => "waived all charges".to_owned(),
            Decision::Waive(Some(minor)) => format!("waived {minor} minor units of charges"),
            Decision::Credit(minor) => format!("gave a credit of {minor} minor units"),
            Decision::WaiveIncludingPaid(minor) => {
                format!("waived {minor} minor units of charges, including paid ones")
            }
            Decision::CreditIncludingPaid(minor) => {
                format!("gave a credit of {minor} minor units, including repaid debt")
            }
            Decision::SettleForLess(minor) => format!("settled the debt for {minor} minor units"),
            Decision::Fraud => "wrote off the debt as fraud".to_owned(),
            Decision::SetRate(ppm) => format!("set the daily interest to {ppm} ppm"),
            Decision::SetBillDay(day) => format!("set the billing day to {day}"),
        };
        Some(format!("{what}: {reason}"))
    }
}

impl Activity {
    /// The order that issues a purchase's refunds: its charge, or the refund order if it paid an
    /// account directly.
    #[must_use]
    pub fn refunder(&self) -> Option<AccountId> {
        let payee = self.payee?;
        match (self.id, OrderId::of_payee(payee)) {
            (ActivityId::Request(id), None) => Some(refund::order_id(id, payee).payee()),
            (ActivityId::Request(_), Some(_)) => Some(payee),
            _ => None,
        }
    }
}

impl Draft<'_> {
    /// As [`Activity::refunder`]. At level 2, only a charge can refund.
    pub(super) fn refunder(&self, activity: &Activity) -> Option<AccountId> {
        let is_purchase =
            activity.kind == ActivityKind::Purchase && self.body.line.has(Feature::CreditServicing);
        if is_purchase { activity.refunder() } else { activity.payee }
    }

    pub(super) fn service(
        &mut self,
        request: Servicing,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let line = &self.body.line;
        let outcome = match request {
            Servicing::PayOff { card, quoted } => {
                let activity = self.activity(ActivityKind::Repayment, 0, present);
                let operation = Operation::PayOff(funds(card));
                return self.pay_price(Activity { card, ..activity }, operation, quoted, present);
            }
            Servicing::Dispute { purchase, amount, reason } => {
                let reason = present.protect(&reason);
                let bought = self.bought(purchase, present)?;
                // It may have been refunded, and would then come back twice.
                if present.has(Feature::BoundedMemories) && !line.knows_refunds_of(bought) {
                    return Err(Rejection::NotDisputable);
                }
                line.dispute(bought, amount.map(Amount::minor), &reason)?
            }
            Servicing::RequestRestructuring { periods, reason } => {
                self.body.accepted_cost = None;
                line.request_restructuring(periods, &present.protect(&reason))?
            }
            Servicing::RequestRestructuringWithin { periods, cost_max, reason } => {
                self.body.accepted_cost = Some(cost_max);
                line.request_restructuring(periods, &present.protect(&reason))?
            }
            Servicing::Decide(decision, reason) => return self.decide(decision, &reason, present),
        };
        self.commit(outcome, Route::Direct);
        Ok(())
    }

    fn bought(&self, id: TransferId, present: Present<'_>) -> Result<Bought, Rejection> {
        let newest = |part: History| present.newest(part.parent(self.order.id));
        if newest(History::Dispute(id)).is_some() {
            return Err(Rejection::AlreadyDisputed);
        }
        let found = newest(History::Activity(ActivityId::Request(id))).and_then(Activity::read);
        let purchase = found
            .filter(|it| (it.kind, it.state) == (ActivityKind::Purchase, ActivityState::Done))
            .ok_or(Rejection::NotDisputable)?;
        let refunder = purchase.refunder().ok_or(Rejection::NotDisputable)?;
        let converted = self.body.plan_payees.iter().find(|(_, payee)| **payee == refunder);
        let plan = purchase.plan.or(converted.map(|(number, _)| *number));
        let Activity { date, amount: price, .. } = purchase;
        Ok(Bought { id, refunder: refunder.to_u128(), date, price, plan })
    }

    /// A decision that lowers the debt appears on the statement.
    fn decide(
        &mut self,
        decision: Decision,
        reason: &str,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        if present.has(Feature::DisputesFirst) {
            self.body.line.check_undisputed(decision)?;
        }
        let is_guarded = present.has(Feature::GuardedCorrections);
        if is_guarded {
            self.body.line.check_within_debt(decision)?;
        }
        let outcome = self.body.line.decide(decision, &present.protect(reason))?;
        let case = outcome
            .records
            .iter()
            .rev()
            .find_map(|record| if let Record::Case(case) = record { Some(case) } else { None });
        if let Some(case) = case.filter(|_| is_guarded) {
            self.body.corrections.add(case, decision != Decision::Waive(None), present.now)?;
        }
        let amount = case.map(|case| case.amount);
        if let Some(amount @ 1..) = amount.filter(|_| !matches!(decision, Decision::Reject(_))) {
            let activity = self.activity(ActivityKind::Correction, amount, present);
            self.record(Activity { date: outcome.line.today(), ..activity }, ActivityState::Done);
        }
        // Money that a decision returns to the wallet bypasses a freeze, as a refund does.
        let pays_out = outcome.entries.iter().any(|entry| entry.credit == Account::Wallet);
        self.journal.is_refund =
            (pays_out || matches!(decision, Decision::Uphold(_))) && self.journal.drawn() == 0;
        self.commit(outcome, Route::Direct);
        Ok(())
    }
}
