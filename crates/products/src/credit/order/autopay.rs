//! Autopay.
//!
//! It collects at the start of the due date. From feature level 3, it tries again for what is missing
//! every six hours until the grace days end. A day's last try is at the midnight that ends it, and
//! runs before the line's date moves on. So money that arrives at any time of the last grace day is on time.
//!
//! From level 4, the wallet pays what the card does not, and arrears get each day's last try. Only a
//! freeze by someone other than the holder keeps autopay from the wallet's money. The ledger tells
//! the line of such a freeze and of a lost card, so the line alone tells a reader what autopay will do.

use bincode::{Decode, Encode};
use ledger::{Feature, Present, Rejection, Time};

use super::action::funds;
use super::draft::Draft;
use super::{Activity, Body};
use crate::customer::credit::{Borrower, CreditUse};
use crate::event::credit::{ActivityId, ActivityKind, CreditEvent};
use crate::loan::line::{Allocation, Autopay, OpenBill, Operation, Status};
use crate::model::card::CardId;

const TRY_EVERY_MS: u64 = 6 * 60 * 60 * 1_000;
const TRIES_A_DAY: u64 = 4;

/// What a line keeps for autopay from feature level 4.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct AutopayState {
    /// The wallet at the latest step, if autopay was on. Until there is such a step, the line's
    /// deadline has no tries in arrears, so a reader must not assume any.
    wallet: Option<WalletState>,
    is_blocked: bool,
    /// The bill and the number in the id of the latest retry.
    last_retry: (u32, u16),
    /// The latest bill for which a miss was reported.
    missed_bill: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
enum WalletState {
    Usable,
    Frozen,
}

impl AutopayState {
    /// Keeps later retries from taking the id of one that a restore has lost.
    pub(super) fn note_retry(&mut self, bill: u32, number: u16) {
        self.last_retry = self.last_retry.max((bill, number));
    }

    pub(super) fn is_wallet_frozen(self) -> bool {
        self.wallet == Some(WalletState::Frozen)
    }
}

impl Body {
    /// Whether autopay is on, but has no card and a wallet that it may not debit.
    #[must_use]
    pub const fn is_autopay_blocked(&self) -> bool {
        self.autopay.is_blocked
    }
}

impl Draft<'_> {
    const fn is_reliable(&self) -> bool {
        self.body.line.has(Feature::ReliableAutopay)
    }

    pub(super) fn set_autopay(
        &mut self,
        autopay: Autopay,
        card: Option<CardId>,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        self.body.autopay_card = card.filter(|_| autopay != Autopay::Off);
        (self.body.autopay.is_blocked, self.body.autopay.missed_bill) = (false, 0);
        self.report(CreditEvent::AutopaySet(autopay));
        self.perform(Operation::SetAutopay(autopay))?;
        self.resume_autopay(present);
        Ok(())
    }

    /// Collects what is due, after a change to autopay or to the wallet.
    pub(super) fn resume_autopay(&mut self, present: Present<'_>) {
        if !self.is_reliable() {
            return;
        }
        self.drop_lost_card();
        self.review_autopay(present);
        if !self.retry_autopay() && !self.awaits_repayment() {
            self.retry_from(self.body.autopay_card);
        }
    }

    /// Notes the wallet's freezes, and reports when they begin or cease to block autopay.
    pub(super) fn review_autopay(&mut self, present: Present<'_>) {
        let autopay = self.body.line.autopay();
        let is_on = autopay != Autopay::Off && self.is_reliable();
        let wallet = is_on.then(|| present.account(self.body.account)).flatten();
        self.body.autopay.wallet = wallet.map(|it| {
            let is_frozen = it.freezes.against_collection(present.directory).stops_debit();
            if is_frozen { WalletState::Frozen } else { WalletState::Usable }
        });
        let is_blocked = self.body.autopay.is_wallet_frozen()
            && self.body.autopay_card.is_none()
            && self.body.line.status() != Status::Closed;
        match (std::mem::replace(&mut self.body.autopay.is_blocked, is_blocked), is_blocked) {
            (false, true) => self.report(CreditEvent::AutopayBlocked),
            (true, false) if is_on => self.report(CreditEvent::AutopaySet(autopay)),
            _ => {}
        }
    }

    fn drop_lost_card(&mut self) {
        if let Some((card, borrower)) = self.body.autopay_card.zip(self.borrower.as_ref())
            && !borrower.can_debit(card)
        {
            self.drop_card();
        }
    }

    pub(super) fn drop_card(&mut self) {
        self.body.autopay_card = None;
        self.report(CreditEvent::AutopaySet(self.body.line.autopay()));
    }

    /// The first attempt.
    pub(super) fn autopay(&mut self, bill: u32, owed: u64) {
        let (id, card) = (ActivityId::Autopay(bill), self.body.autopay_card);
        if self.is_reliable() {
            self.attempt(id, bill, owed, card);
        } else if let missing @ 1.. = owed.saturating_sub(self.collect_from(card, id, owed)) {
            self.report(CreditEvent::AutopayMissed { bill, missing });
        }
    }

    /// The newest bill that is due, and what autopay has yet to collect.
    pub(super) fn autopay_due(&self) -> Option<(OpenBill, u64)> {
        let line = &self.body.line;
        if line.autopay() == Autopay::Off || !line.has(Feature::AutopayRetries) {
            return None;
        }
        let current = line.bills().last().filter(|it| !it.is_overdue && it.due <= line.today());
        let due = current.map(|bill| (bill, line.autopay_amount())).or_else(|| {
            let bill = self.body.autopay.wallet.and(line.bills().filter(|it| it.is_overdue).last());
            Some((bill?, line.arrears().min(line.autopay_amount())))
        });
        due.filter(|(_, owed)| *owed > 0)
    }

    /// Whether a pending repayment may still cover the bill.
    fn awaits_repayment(&self) -> bool {
        self.body.pending.iter().any(|it| {
            it.activity.kind == ActivityKind::Repayment
                && (it.stops_clock(self.now) || self.body.autopay_card.is_some())
        })
    }

    /// The next attempt on the line's date.
    pub(super) fn next_try(&self) -> Option<Time> {
        let (bill, _) =
            self.autopay_due().filter(|_| !self.awaits_repayment() && !self.is_gate_shut())?;
        self.tries(bill).find(|at| *at > self.body.personal.tried_until)
    }

    fn tries(&self, bill: OpenBill) -> impl Iterator<Item = Time> + use<> {
        let start = self.body.line.today().start();
        let first = if bill.is_overdue { TRIES_A_DAY } else { 1 };
        (first..=TRIES_A_DAY).map(move |number| start.plus_ms(number.saturating_mul(TRY_EVERY_MS)))
    }

    /// Makes a single attempt in place of all those that are due on the line's date. Returns
    /// whether any was due.
    pub(super) fn retry_autopay(&mut self) -> bool {
        let next = self.next_try().filter(|at| *at <= self.now);
        let Some((next, (bill, owed))) = next.zip(self.autopay_due()) else { return false };
        let at = self.tries(bill).take_while(|at| *at <= self.now).last().unwrap_or(next);
        self.body.personal.tried_until = at;
        let (card, number) = (self.body.autopay_card, self.tries_since(bill));
        if self.is_reliable() {
            // A line that catches up on its arrears does not call the bank for each past day.
            let is_past = bill.is_overdue && at < self.today().start();
            self.retry(bill, number, owed, card.filter(|_| !is_past));
        } else {
            self.collect_from(card, ActivityId::AutopayRetry(bill.number, number), owed);
        }
        true
    }

    fn tries_since(&self, bill: OpenBill) -> u16 {
        let ms = self.body.personal.tried_until.0.saturating_sub(bill.due.start().0);
        (ms / TRY_EVERY_MS).try_into().unwrap_or(u16::MAX)
    }

    /// Goes on after the bank's answer: with the wallet, or with what one card order could not hold.
    pub(super) fn continue_autopay(&mut self, answered: &Activity, has_moved: bool) {
        let is_autopay = !matches!(answered.id, ActivityId::Request(_)) && answered.card.is_some();
        if !is_autopay || !self.is_reliable() || self.awaits_repayment() {
            return;
        }
        if !has_moved {
            self.retry_from(None);
        } else if answered.amount >= self.card_order_max() {
            self.retry_from(self.body.autopay_card);
        }
    }

    /// Runs before the line's date moves on. The wallet pays what would be overdue tomorrow, even
    /// if a silent bank may yet pay too. That money then goes to the wallet.
    pub(super) fn avert_arrears(&mut self) {
        let line = &self.body.line;
        let is_late = |(bill, _): (OpenBill, u64)| {
            bill.due.plus_days(line.options().grace_days.into()) <= line.today()
        };
        if self.is_reliable() && self.autopay_due().is_some_and(is_late) {
            self.retry_from(None);
        }
    }

    /// An attempt outside the schedule.
    fn retry_from(&mut self, card: Option<CardId>) {
        if let Some((bill, owed)) = self.autopay_due() {
            self.retry(bill, self.tries_since(bill).saturating_add(1), owed, card);
        }
    }

    /// Ids only ascend, so that extra attempts and merged bills repeat none.
    fn retry(&mut self, bill: OpenBill, number: u16, owed: u64, card: Option<CardId>) {
        let (last_bill, last_number) = self.body.autopay.last_retry;
        let next = (bill.number, number).max((last_bill, last_number.saturating_add(1)));
        if self.attempt(ActivityId::AutopayRetry(next.0, next.1), bill.number, owed, card) {
            self.body.autopay.last_retry = next;
        }
    }

    /// Repays from the wallet what a lost card repayment has put there. There is one try.
    pub(super) fn collect_prepaid(&mut self) {
        let (owed, (bill, number)) = (self.prepaid_debt(), self.body.autopay.last_retry);
        if owed > 0 {
            let number = number.saturating_add(1);
            self.body.prepaid = self.body.prepaid.saturating_sub(owed);
            self.body.autopay.last_retry = (bill, number);
            self.collect_from(None, ActivityId::AutopayRetry(bill, number), owed);
        }
    }

    /// Asks the card, or else the wallet. Returns whether that made an activity.
    fn attempt(&mut self, id: ActivityId, bill: u32, owed: u64, card: Option<CardId>) -> bool {
        if self.is_autopay_paused() {
            return false;
        }
        let card = card.filter(|_| !self.has_lost_repayment());
        let is_wallets_turn = card.is_some() && self.may_hold_cleared_debit();
        // The next try takes the rest from the card.
        if is_wallets_turn && self.collect_from(None, id, owed) > 0 {
            return true;
        }
        if card.is_some()
            && !is_wallets_turn
            && self.bill_that_may_be_paid().is_none()
            && self.collect_from(card, id, owed) > 0
        {
            return true;
        }
        self.drop_lost_card();
        let collected = self.collect_from(None, id, owed);
        self.replace_silent_repayments(collected);
        let missing = owed.saturating_sub(collected);
        if missing > 0 && bill > self.body.autopay.missed_bill {
            self.body.autopay.missed_bill = bill;
            self.report(CreditEvent::AutopayMissed { bill, missing });
        }
        missing < owed
    }

    fn card_order_max(&self) -> u64 {
        self.borrower.as_ref().map_or(u64::MAX, Borrower::card_order_max)
    }

    /// Collects up to the wallet's balance or the limit of one card order, and returns the amount
    /// collected.
    fn collect_from(&mut self, card: Option<CardId>, id: ActivityId, owed: u64) -> u64 {
        let most = if card.is_some() { self.card_order_max() } else { self.spendable() };
        let doubted = self.borrower.as_ref().zip(card).map_or(0, |(it, card)| it.doubted(card));
        let owed = owed.saturating_sub(doubted);
        let (date, minor) = (self.body.line.today(), owed.min(most));
        let activity = Activity { card, ..Activity::new(id, ActivityKind::Repayment, date, minor) };
        let operation = Operation::Repay(funds(card), minor, Allocation::OldestFirst);
        self.collect(activity, operation, CreditUse::Autopay(card)).map_or(0, |()| minor)
    }
}
