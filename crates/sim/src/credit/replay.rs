//! Replays a line's statement in the naive model, one day at a time.

use std::collections::BTreeMap;

use ledger::{AccountId, Feature, Time};
use products::BusinessDate;
use products::credit::line::{Autopay, Record};
use products::credit::order::{Activity, ActivityId, ActivityKind, ActivityState};

use super::Statement;
use super::naive::{Borrower, Early, Price, Rules};
use crate::effects::{Effects, NOWHERE};
use crate::nights::{self, Day};
use crate::oracle::Oracle;
use crate::work::Work;

/// Each line's limit, in fen.
pub(crate) const LIMIT: u64 = 18_000;

/// What each borrower's wallet starts with: not enough for every autopay.
pub(crate) const WALLET: u64 = 10_000;

/// The periods of every plan, and their listed price.
pub(crate) const PERIODS: u16 = 3;
const PRICE: Price = Price::FlatPpm(23_000);

/// Two things race if they are this close in log time.
pub(super) const RACE_MS: u64 = 200;

const PAY_LATER: Rules = Rules {
    limit: LIMIT,
    grace: 3,
    tolerance: 1_000,
    has_late_fee: false,
    early: Early::InterestToDate,
    is_upgraded: true,
};

struct Replay<'a> {
    statement: &'a Statement,
    model: Borrower,
    today: BusinessDate,
    wallet: u64,
    /// What autopay has taken from the wallet so far.
    autopaid: u64,
    plans: BTreeMap<Option<AccountId>, u32>,
    bills: Vec<(BusinessDate, [u64; 5])>,
    autopays: Vec<(BusinessDate, u64)>,
}

impl Statement {
    pub(super) fn replay(&self, oracle: &Oracle, effects: &mut Effects) {
        let mut replay = Replay::new(self);
        let mut autopays = Vec::new();
        for (place, activity) in &self.activities {
            if matches!(activity.id, ActivityId::Autopay(_)) {
                autopays.push(activity.amount);
            }
            if activity.state == ActivityState::Done {
                replay.reach(oracle, activity.date);
                if let (ActivityId::AutopayRetry(..), None) = (activity.id, activity.card) {
                    self.expect(
                        oracle,
                        "a later try of autopay",
                        [activity.amount, replay.retried(activity.amount)],
                    );
                }
                replay.count_race(oracle, place.at, activity);
                replay.book(activity);
                let [principal, ..] = replay.model.receivables();
                self.expect(
                    oracle,
                    "the principal above the limit",
                    [principal.saturating_sub(LIMIT), 0],
                );
            }
        }
        replay.reach(oracle, self.body.line.today());

        let Replay { model, wallet, bills, .. } = replay;
        let mut expected: Vec<u64> = replay.autopays.iter().map(|(_, minor)| *minor).collect();
        // A slow bank can answer two months in either order.
        autopays.sort_unstable();
        expected.sort_unstable();
        self.expect(oracle, "the autopays", [autopays, expected]);
        self.expect(oracle, "the bills", [self.bill_figures(), bills]);
        let owed = self.order.receivables();
        self.expect(
            oracle,
            "the debt",
            [[owed.principal, owed.interest, owed.fees], model.receivables()],
        );
        self.expect(oracle, "the holds", [self.body.line.held(), 0]);
        let [_, fees, _] = model.one_off;
        effects.fees.insert(self.order.id, fees);
        effects.moves(self.body.account, NOWHERE, WALLET);
        effects.moves(NOWHERE, self.body.account, wallet);
        effects.balances.remove(&NOWHERE);
    }

    fn bill_figures(&self) -> Vec<(BusinessDate, [u64; 5])> {
        let issued = self.bills.iter().filter_map(|dated| {
            let Record::Bill(bill) = dated.record else { return None };
            let billed = bill.billed;
            Some((
                dated.date,
                [billed.principal, billed.interest, billed.fees, bill.past_due, bill.minimum],
            ))
        });
        issued.collect()
    }
}

impl<'a> Replay<'a> {
    fn new(statement: &'a Statement) -> Self {
        let today = nights::first_day();
        let rules =
            Rules { is_upgraded: statement.body.line.has(Feature::SmallBills), ..PAY_LATER };
        let mut model = Borrower::new(rules, today.year().unsigned_abs().into(), 1);
        model.start_day();
        let (plans, bills, autopays) = Default::default();
        Self { statement, model, today, wallet: WALLET, autopaid: 0, plans, bills, autopays }
    }

    /// What autopay could take from the wallet now, for a bill that is due.
    fn collectable(&self) -> u64 {
        let body = &self.statement.body;
        let autopay = body.line.autopay();
        let applies = autopay != Autopay::Off
            && body.autopay_card.is_none()
            && body.line.has(Feature::AutopayRetries);
        if applies {
            self.model.autopay_lacks(autopay == Autopay::Full).min(self.wallet)
        } else {
            0
        }
    }

    /// What a later try should have taken from the wallet. One that stands in for a card can find
    /// money that the statement shows later, so only the debt bounds it.
    fn retried(&self, taken: u64) -> u64 {
        let line = &self.statement.body.line;
        if !line.has(Feature::ReliableAutopay) {
            return self.collectable();
        }
        let lacks = self.model.autopay_lacks(line.autopay() == Autopay::Full);
        taken.min(lacks.max(self.model.arrears()))
    }

    fn reach(&mut self, oracle: &Oracle, date: BusinessDate) {
        let body = &self.statement.body;
        while self.today < date {
            self.statement.expect(
                oracle,
                "what autopay left in the wallet",
                [self.collectable(), 0],
            );
            self.today = self.today.plus_days(1);
            self.bills.extend(self.model.start_day().map(|bill| (self.today, bill)));
            let owed = self.model.autopay(body.line.autopay() == Autopay::Full);
            let minor = if body.autopay_card.is_some() { owed } else { owed.min(self.wallet) };
            if minor > 0 && body.line.autopay() != Autopay::Off {
                self.autopays.push((self.today, minor));
            }
        }
    }

    /// Books a repayment, and returns what goes to the wallet. A card's late money may go there although there is a debt, but no
    /// more than autopay has taken in its place.
    fn repay(&mut self, activity: &Activity) -> u64 {
        if activity.card.is_none() && !matches!(activity.id, ActivityId::Request(_)) {
            self.autopaid = self.autopaid.saturating_add(activity.amount);
        }
        let is_replaceable =
            activity.card.is_some() && self.statement.body.line.has(Feature::ReplacedRepayments);
        let receipt = activity.receipt.as_ref().filter(|_| is_replaceable);
        let replaced = receipt.map_or(0, |it| it.excess.min(self.autopaid));
        self.model.repay(activity.amount.saturating_sub(replaced)).saturating_add(replaced)
    }

    fn book(&mut self, activity: &Activity) {
        let Activity { kind, amount, payee, card, plan, .. } = *activity;
        let of_wallet = if card.is_none() { amount } else { 0 };
        let (credit, debit) = match kind {
            ActivityKind::Purchase if plan.is_some() => {
                self.plans.insert(payee, self.model.start_plan(PRICE, amount, PERIODS));
                return;
            }
            ActivityKind::Purchase => return self.model.buy(amount),
            ActivityKind::Draw => {
                self.model.draw(amount);
                (of_wallet, 0)
            }
            ActivityKind::Refund => (self.model.refund(amount, self.plans.get(&payee).copied()), 0),
            ActivityKind::Repayment => (self.repay(activity), of_wallet),
            ActivityKind::Cancellation | ActivityKind::Conversion | ActivityKind::Correction => {
                return;
            }
        };
        // Autopay can spend a draw that waits for the line's date, and so is booked after it.
        self.wallet = self.wallet.wrapping_add(credit).wrapping_sub(debit);
    }

    /// Counts an activity that raced a midnight at which the line had something due.
    fn count_race(&self, oracle: &Oracle, at: Time, activity: &Activity) {
        let near = nights::all().find(|night| night.midnight.0.abs_diff(at.0) <= RACE_MS);
        let (Some(night), ActivityId::Request(_), None) = (near, activity.id, activity.card) else {
            return;
        };
        let (is_before, has_bill) = (at < night.midnight, self.model.has_open_bill());
        let has_autopay = self.statement.body.line.autopay() != Autopay::Off;
        let has_autopaid = self.autopays.last().is_some_and(|(date, _)| *date == self.today);
        let is_overdue = self.model.overdue_principal() > 0;
        let race = match (night.day, activity.kind, is_before) {
            (Day::Billing, ActivityKind::Refund, true) => "refund-before-bill",
            (Day::Billing, ActivityKind::Refund, false) if has_bill => "refund-after-bill",
            (Day::Due, ActivityKind::Repayment, true) if has_autopay && has_bill => {
                "repay-before-autopay"
            }
            (Day::Due, ActivityKind::Repayment, false) if has_autopaid => "repay-after-autopay",
            (Day::Late, ActivityKind::Repayment, true) if has_bill => "repay-before-midnight",
            (Day::Late, ActivityKind::Repayment, false) if is_overdue => "repay-after-midnight",
            _ => return,
        };
        oracle.ended(Work::Credit, race);
    }
}
