//! Servicing: what borrower and lender settle between them outside the monthly cycle.
//!
//! Each request and decision leaves a [`Case`] with its reason. All of it needs feature level 3.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::privacy::text_len;
use ledger::{Feature, Rejection, TransferId};

use super::disputes::Dispute;
use super::forgiveness::Forgiveness;
use super::repricing::Repricing;
use super::restructuring::RestructuringRequest;
use super::{Line, Outcome, Receivables, Record};

/// The reasons of open cases are part of the line's state, so their size is bounded.
pub const REASON_BYTES_MAX: usize = 200;

/// A line's open cases, and what past ones still affect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Servicing {
    /// Oldest first.
    pub(super) disputes: Vec<Dispute>,
    pub(super) request: Option<RestructuringRequest>,
    pub(super) forgiveness: Forgiveness,
    pub(super) repricing: Repricing,
    /// The charges of each open plan that the lender gave up. A settlement must not give them back.
    pub(super) waived: BTreeMap<u32, u64>,
    /// What the written-off debt was made of, less upheld disputes.
    pub(super) charged_off: Receivables,
    /// Whether the line was closed for fraud. Debt that comes back is then written off too.
    pub(super) is_fraud: bool,
}

/// A lender's correction or answer. Amounts are minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Decision {
    /// Ends the dispute of this purchase in the borrower's favour.
    Uphold(TransferId),
    /// Ends the dispute of this purchase, and bills the amount again.
    Reject(TransferId),
    RefuseRestructuring,
    /// Waives this much of the penalties, fees and interest, or all that are unpaid. Below
    /// [`Feature::GuardedCorrections`], an amount is as in [`Self::WaiveIncludingPaid`].
    Waive(Option<u64>),
    /// Forgives this much of the debt. Below that feature, it is [`Self::CreditIncludingPaid`].
    Credit(u64),
    /// Closes the line, and forgives all but this much.
    SettleForLess(u64),
    /// Closes the line, and forgives everything.
    Fraud,
    /// Sets the daily interest of new borrowing, in parts per million.
    SetRate(u32),
    SetBillDay(u8),
    /// Waives this much of the unpaid charges, and then returns paid ones.
    WaiveIncludingPaid(u64),
    /// Forgives this much of the debt, and then returns what was repaid.
    CreditIncludingPaid(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CaseKind {
    /// The borrower disputed this purchase.
    Disputed(TransferId),
    /// The lender upheld the dispute of this purchase.
    Upheld(TransferId),
    /// The lender rejected the dispute of this purchase.
    Rejected(TransferId),
    /// The merchant refunded the disputed amount.
    Refunded(TransferId),
    /// The borrower requested restructuring over this many periods.
    Requested(u16),
    Granted,
    Refused,
    Waived,
    Credited,
    /// The debt was settled for less. The amount is what was forgiven.
    SettledForLess,
    Fraud,
    /// Part of a refund went to the lender, who had forgiven that debt.
    Reclaimed,
    /// The daily interest was set to this rate, in parts per million.
    RateSet(u32),
    BillDaySet(u8),
}

/// One entry of a line's servicing history.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Case {
    pub kind: CaseKind,
    /// The debt concerned, or zero.
    pub amount: u64,
    /// The borrower's or lender's reason. Empty if a rule decided.
    pub reason: String,
}

impl CaseKind {
    /// The purchase, if the case is about a dispute.
    #[must_use]
    pub const fn purchase(self) -> Option<TransferId> {
        if let Self::Disputed(id) | Self::Upheld(id) | Self::Rejected(id) | Self::Refunded(id) =
            self
        {
            Some(id)
        } else {
            None
        }
    }
}

impl Line {
    /// The borrower's reasons in the open cases.
    pub(crate) fn reasons(&mut self) -> impl Iterator<Item = &mut String> {
        let Servicing { disputes, request, .. } = &mut self.servicing;
        disputes
            .iter_mut()
            .map(|it| &mut it.reason)
            .chain(request.as_mut().map(|it| &mut it.reason))
    }

    /// A reopened line still gets the refunds of its earlier purchases.
    pub(super) fn keep_cases_of(&mut self, closed: &Self) {
        self.servicing = Servicing {
            repricing: Repricing::default(),
            is_fraud: false,
            ..closed.servicing.clone()
        };
        self.facts.clone_from(&closed.facts);
        (self.later, self.unlisted_purchases) = (closed.later, closed.unlisted_purchases);
        (self.facts.restructured_on, self.facts.given_up_on) = (None, None);
        if !closed.has(Feature::CreditServicing) {
            self.note_unknown_refunds(Some(closed.today));
        }
    }

    /// Carries out a lender's decision on the line's date.
    ///
    /// # Errors
    /// When there is nothing to decide, or a value is out of range.
    pub fn decide(&self, decision: Decision, reason: &str) -> Result<Outcome, Rejection> {
        self.service(reason, |next| {
            Ok(match decision {
                Decision::Uphold(id) => (CaseKind::Upheld(id), next.uphold(id)?),
                Decision::Reject(id) => (CaseKind::Rejected(id), next.reject(id)?),
                Decision::RefuseRestructuring => (CaseKind::Refused, next.refuse_request()?),
                Decision::Waive(amount) => (CaseKind::Waived, next.waive(amount)?),
                Decision::WaiveIncludingPaid(amount) => {
                    (CaseKind::Waived, next.waive(Some(amount))?)
                }
                Decision::Credit(amount) | Decision::CreditIncludingPaid(amount) => {
                    (CaseKind::Credited, next.give_credit(amount)?)
                }
                Decision::SettleForLess(amount) => {
                    (CaseKind::SettledForLess, next.settle_for_less(amount)?)
                }
                Decision::Fraud => (CaseKind::Fraud, next.write_off_fraud()?),
                Decision::SetRate(ppm) => (CaseKind::RateSet(ppm), next.set_rate(ppm).map(|()| 0)?),
                Decision::SetBillDay(day) => {
                    (CaseKind::BillDaySet(day), next.set_bill_day(day).map(|()| 0)?)
                }
            })
        })
    }

    /// Runs `change`, which returns the kind and amount of the case to record.
    pub(super) fn service(
        &self,
        reason: &str,
        change: impl FnOnce(&mut Outcome) -> Result<(CaseKind, u64), Rejection>,
    ) -> Result<Outcome, Rejection> {
        if !(1..=REASON_BYTES_MAX).contains(&text_len(reason)) {
            return Err(Rejection::InvalidCommand);
        }
        let mut next = Outcome::of(self);
        let (kind, amount) = change(&mut next)?;
        next.note_case(kind, amount, reason);
        Ok(next.finish(self))
    }
}

impl Outcome {
    pub(super) fn note_case(&mut self, kind: CaseKind, amount: u64, reason: &str) {
        self.records.push(Record::Case(Case { kind, amount, reason: reason.to_owned() }));
    }

    /// Runs at the end of every step, before emptied bills and plans end.
    pub(super) fn tidy_servicing(&mut self) {
        if self.line.servicing == Servicing::default() && self.line.disputed() == 0 {
            return;
        }
        self.repeat_fraud_write_off();
        self.line.release_undisputed();
        // An acceleration or a bounce can put disputed debt on a bill.
        self.withhold_disputed(false);
        let line = &mut self.line;
        line.tidy_repricing();
        let (today, is_free) = (line.today, line.debts.is_empty());
        let servicing = &mut line.servicing;
        servicing.waived.retain(|number, _| line.plans.contains_key(number));
        servicing.request.take_if(|_| is_free);
        if servicing.disputes.is_empty() {
            servicing.forgiveness.expire(today, &mut line.later.spared);
        }
    }
}
