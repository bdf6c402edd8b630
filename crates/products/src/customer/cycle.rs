//! Autopay cycles. A cycle is one month's autopay of one card, with all its attempts.
//!
//! The customer record keeps each card's latest cycle apart from its autopay. So a card is repaid
//! automatically at most once a month, even if the autopay is stopped, changed or set again, or the
//! card is unbound and bound again.

use bincode::{Decode, Encode};
use ledger::{Present, Report, Time};

use super::autopay::{Autopay, End, TRIES_MAX, TRY_AGAIN_MS};
use super::body::{Body, CARDS_MAX};
use crate::event::EventKind;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::model::restore::may_have_run;

/// Maximum declined repayments in a cycle. It is low because a bank may still pay each of them
/// after declining it.
pub const DECLINES_MAX: u8 = 3;

/// Maximum stored cycles, including those of unbound cards. It bounds the order's body.
const CYCLES_MAX: usize = 4 * CARDS_MAX;

/// A card's latest cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Cycle {
    card: CardId,
    /// When the cycle fell due. This fixes its month, however long the retries take.
    began: Time,
    /// Whether a repayment is under way or done.
    is_repaid: bool,
    declines: u8,
}

/// Identifies the autopay attempt that created a repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Attempt {
    card: CardId,
    pub(super) began: Time,
    tries: u8,
    is_by_card: bool,
}

impl Attempt {
    /// Any attempt of a cycle may have been the one that paid.
    pub(super) fn may_have_run(self, present: Present<'_>) -> bool {
        may_have_run(self.began, present)
    }
}

impl Body {
    /// Starts an attempt of a due autopay. The first attempt begins a cycle.
    pub(super) fn attempt(&mut self, autopay: &Autopay) -> Attempt {
        let Autopay { card, next, tries, is_by_card, bill, .. } = *autopay;
        let goes_on = tries > 0 || is_by_card || bill.is_some();
        let began = self.cycle(card).filter(|_| goes_on).map(|cycle| cycle.began);
        if began.is_none() {
            self.keep(Cycle { card, began: next, is_repaid: false, declines: 0 });
        }
        Attempt { card, began: began.unwrap_or(next), tries, is_by_card }
    }

    /// Records that a card's autopay has created its repayment.
    pub(super) fn repaid(&mut self, card: CardId) {
        if let Some(cycle) = self.cycle(card) {
            cycle.is_repaid = true;
        }
        self.skip_repaid_month(card);
    }

    /// Records that the lost cluster has created a cycle's repayment. The autopay may have to be set again yet. The cycle
    /// gets no more attempts, because an earlier one may still be open here.
    pub(super) fn repaid_in_lost_cycle(&mut self, Attempt { card, began, .. }: Attempt) {
        if self.cycle(card).is_some_and(|cycle| cycle.began > began) {
            return;
        }
        self.keep(Cycle { card, began, is_repaid: true, declines: DECLINES_MAX });
        if let Some(autopay) = self.autopay(card)
            && (autopay.next <= began
                || autopay.tries > 0
                || autopay.is_by_card
                || autopay.bill.is_some())
        {
            *autopay = autopay.ended(End::Repaid, began);
        }
        self.skip_repaid_month(card);
    }

    /// Whether the lost cluster has made another attempt of this one's cycle.
    pub(super) fn is_replaced(&self, Attempt { card, began, .. }: Attempt) -> bool {
        self.cycles.contains(&Cycle { card, began, is_repaid: true, declines: DECLINES_MAX })
    }

    /// Moves a card's next autopay past the month that has already been repaid.
    pub(super) fn skip_repaid_month(&mut self, card: CardId) {
        let Some(cycle) = self.cycle(card).filter(|cycle| cycle.is_repaid) else { return };
        let end = BusinessDate::at(cycle.began).month().next().day(1).start().minus_ms(1);
        if let Some(autopay) = self.autopay(card) {
            autopay.next = autopay.next.max(autopay.schedule.after(end));
        }
    }

    /// Removes a card's autopay, but keeps its cycle.
    pub(super) fn remove_autopay(&mut self, card: CardId) -> Option<Autopay> {
        let place = self.autopays.iter().position(|autopay| autopay.card == card)?;
        let autopay = self.autopays.remove(place);
        // An older record has no cycles, so derive one from the last result.
        if let (None, Some((began, End::Repaid)), 0) =
            (self.cycle(card), autopay.last, autopay.tries)
        {
            self.keep(Cycle { card, began, is_repaid: true, declines: 0 });
        }
        Some(autopay)
    }

    /// Handles an autopay repayment that a bank declined. It is retried, or reported as missed.
    pub(super) fn declined(&mut self, attempt: Attempt, now: Time) -> Option<Report> {
        let Attempt { card, began, tries, is_by_card } = attempt;
        let missed = EventKind::AutopayMissed { card }.to(self.account);
        let Some(cycle) = self.cycle(card).filter(|cycle| cycle.began == began) else {
            return missed;
        };
        let declines = cycle.declines.saturating_add(1);
        *cycle = Cycle { is_repaid: false, declines, ..*cycle };
        let Some(autopay) = self.autopay(card) else { return missed };
        // After the retry window the customer may have repaid manually. The fallback card is
        // debited at most once.
        let until = began.plus_ms(TRY_AGAIN_MS.saturating_mul(TRIES_MAX.into()));
        let is_in_time = now < until && until < autopay.next;
        let again = Autopay { tries, last: None, ..*autopay }.tried(now);
        if is_in_time && !is_by_card && declines < DECLINES_MAX && again.tries > 0 {
            *autopay = again;
            return None;
        }
        autopay.last = Some((now, End::Missed));
        missed
    }

    pub(super) fn autopay(&mut self, card: CardId) -> Option<&mut Autopay> {
        self.autopays.iter_mut().find(|autopay| autopay.card == card)
    }

    fn cycle(&mut self, card: CardId) -> Option<&mut Cycle> {
        self.cycles.iter_mut().find(|cycle| cycle.card == card)
    }

    /// Stores a card's new cycle. If the list is full, the oldest cycle of an unbound card is
    /// dropped.
    fn keep(&mut self, cycle: Cycle) {
        let cycles = &mut self.cycles;
        cycles.retain(|old| old.card != cycle.card);
        let is_unbound = |old: &Cycle| self.cards.iter().all(|card| card.id != old.card);
        if cycles.len() >= CYCLES_MAX
            && let Some(place) = cycles.iter().position(is_unbound)
        {
            cycles.remove(place);
        }
        cycles.push(cycle);
    }
}
