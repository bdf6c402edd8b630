//! Repayment plans: several dated repayments of one card.
//!
//! An autopay of the card's bill yields to the plan. It waits for the entries before the due date,
//! and pays what the bank then reports, so an entry that fails or is cancelled leaves nothing unpaid.
//! It cannot wait for an entry on the due date, and deducts that instead.
//!
//! An autopay of a fixed amount cannot be set beside a plan, nor a plan beside it. A card that has both from an earlier
//! level keeps them. Its autopay yields in the same way, and pays no more than the plan leaves of the bill.
//!
//! Invariant: an entry creates at most one repayment. It leaves [`EntryState::Scheduled`] in the step
//! that creates it, and never returns. A new plan has only future times, so it cannot repeat an entry.

use bincode::{Decode, Encode};
use ledger::{Amount, Feature, Limit, Order, Present, Rejection, Report, Step, Time};

use super::{CardAction, NewPlan};
use crate::customer::action::{Action, Wanted};
use crate::customer::body::Body;
use crate::customer::counters::Origin;
use crate::customer::{Autopay, Part, TRIES_MAX, TRY_AGAIN_MS, money};
use crate::event::EventKind;
use crate::event::repayment::Kind;
use crate::message::consent::RequestDigest;
use crate::model::card::CardId;
use crate::model::restore::{held_until, may_have_run};
use crate::tables::Cards;

/// Maximum entries of a plan: a year of monthly repayments.
pub const PLAN_ENTRIES_MAX: usize = 12;

/// How far ahead an entry may be: 400 days, so that such a year can start next month.
pub const PLAN_MS_MAX: u64 = 400 * 24 * 60 * 60 * 1_000;

/// An entry this close to a monthly autopay may be for the same bill: the longest month.
const SAME_BILL_MS: u64 = 31 * 24 * 60 * 60 * 1_000;

/// A card's repayment plan. It stays readable after its last entry.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Plan {
    /// The card to repay.
    pub card: CardId,
    /// The card that pays. `None` pays from the account.
    pub from: Option<CardId>,
    /// The entries, earliest first.
    pub entries: Vec<PlanEntry>,
}

/// One dated repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PlanEntry {
    /// When it is first attempted.
    pub at: Time,
    /// The amount, without any fee.
    pub amount: Amount,
    pub state: EntryState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EntryState {
    /// No repayment exists yet.
    Scheduled {
        next: Time,
        tries: u8,
    },
    /// Its repayment waits for a bank.
    UnderWay,
    Repaid,
    /// Every attempt was rejected, for example for lack of funds, or a restore has stopped it.
    Missed,
    /// A bank declined its repayment.
    Declined,
}

/// Identifies the plan entry that created a repayment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::customer) struct EntryId {
    card: CardId,
    at: Time,
    amount: Amount,
}

impl PlanEntry {
    #[must_use]
    pub const fn next(&self) -> Option<Time> {
        if let EntryState::Scheduled { next, .. } = self.state { Some(next) } else { None }
    }

    fn may_pay_bill_at(&self, now: Time) -> bool {
        !matches!(self.state, EntryState::Missed | EntryState::Declined)
            && self.at.0.abs_diff(now.0) <= SAME_BILL_MS
    }
}

impl Body {
    /// The repayment plans, at most one for each card.
    #[must_use]
    pub fn plans(&self) -> &[Plan] {
        &self.card_state.plans
    }

    pub(super) fn set_plan(
        &mut self,
        new: &NewPlan,
        order: &Order,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let NewPlan { card, from, currency, ref entries } = *new;
        let is_others = self.card(card).ok_or(Rejection::CardNotFound)?.is_others;
        from.map(|from| money::payers_card(self, from)).transpose()?;
        if currency != order.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let is_rising = entries.is_sorted_by(|earlier, later| earlier.0 < later.0);
        if !(1..=PLAN_ENTRIES_MAX).contains(&entries.len()) || !is_rising || from == Some(card) {
            return Err(Rejection::InvalidCommand);
        }
        let (earliest, latest) = (present.now.plus_ms(1), present.now.plus_ms(PLAN_MS_MAX));
        if entries.iter().any(|(at, _)| !(earliest..=latest).contains(at)) {
            return Err(Rejection::PlanTimeOutOfRange { earliest, latest });
        }
        let most = Cards::at(present.directory, currency, present.now).order_max(is_others);
        if entries.iter().any(|(_, amount)| amount.minor() > most) {
            return Err(Rejection::LimitExceeded { left: most, limit: Limit::Single });
        }
        let is_fixed = self.autopays.iter().any(|it| it.card == card && it.is_fixed());
        if is_fixed && present.has(Feature::ExclusiveSchedules) {
            return Err(Rejection::ScheduleConflict);
        }
        let action = Action::Card(CardAction::SetPlan(new.clone())).encode();
        self.confirm_schedule(RequestDigest::new(order.id, &action), present)?;

        self.remove_plan(card);
        let entries = entries.iter().map(|&(at, amount)| PlanEntry {
            at,
            amount,
            state: EntryState::Scheduled { next: at, tries: 0 },
        });
        self.card_state.plans.push(Plan { card, from, entries: entries.collect() });
        Ok(())
    }

    pub(in crate::customer) fn remove_plan(&mut self, card: CardId) {
        self.card_state.plans.retain(|plan| plan.card != card);
    }

    /// The next attempt of any plan.
    pub(in crate::customer) fn next_planned(&self) -> Option<Time> {
        self.plans().iter().flat_map(|plan| &plan.entries).filter_map(PlanEntry::next).min()
    }

    fn entries_of(&self, card: CardId) -> &[PlanEntry] {
        self.plans().iter().find(|plan| plan.card == card).map_or(&[], |plan| &plan.entries)
    }

    /// Whether a card's plan has repayments still to start.
    pub(in crate::customer) fn has_scheduled_entries(&self, card: CardId) -> bool {
        self.entries_of(card).iter().any(|entry| entry.next().is_some())
    }

    /// The entries that pay the same bill as an autopay.
    fn entries_beside(&self, autopay: &Autopay, present: Present<'_>) -> &[PlanEntry] {
        let entries = self.entries_of(autopay.card);
        let yields = match autopay.schedule.part {
            Part::Full | Part::Minimum => present.has(Feature::PlansBeforeAutopay),
            Part::Fixed(_) => {
                present.has(Feature::ExclusiveSchedules)
                    && entries.iter().any(|entry| entry.may_pay_bill_at(present.now))
            }
            Part::Nothing => false,
        };
        if yields { entries } else { &[] }
    }

    /// What an autopay repays beside the plan, in minor units. `None` while that depends on an unknown bill.
    pub(in crate::customer) fn left_for(
        &self,
        autopay: &Autopay,
        present: Present<'_>,
    ) -> Option<u64> {
        let (amount, planned) = (autopay.amount()?, self.planned_part(autopay, present));
        if autopay.is_fixed() && !self.entries_beside(autopay, present).is_empty() {
            return Some(autopay.bill?.full.saturating_sub(planned).min(amount));
        }
        Some(amount.saturating_sub(planned))
    }

    /// What becomes of a due autopay that must wait for the plan, or for another repayment of its bill.
    pub(in crate::customer) fn wait_for_plan(
        &self,
        autopay: Autopay,
        present: Present<'_>,
    ) -> Option<Autopay> {
        let (entries, now) = (self.entries_beside(&autopay, present), present.now);
        let until = match autopay.bill {
            Some(bill) => bill.due.start().min(autopay.schedule.after(now).minus_ms(TRY_AGAIN_MS)),
            // An entry that runs during the inquiry may be missing from the bank's answer.
            None => now.plus_ms(TRY_AGAIN_MS),
        };
        let last = entries.iter().filter_map(PlanEntry::next).filter(|next| *next <= until).max();
        if let Some(last) = last {
            return Some(autopay.postponed(last.max(now).plus_ms(TRY_AGAIN_MS)));
        }
        let pays_bill = matches!(autopay.schedule.part, Part::Full | Part::Minimum);
        let must_wait = entries.iter().any(|entry| entry.state == EntryState::UnderWay)
            || (pays_bill && self.is_bill_in_doubt(autopay.card, present));
        must_wait.then(|| autopay.tried(now))
    }

    /// What the plan has yet to pay of an autopay's bill, in minor units.
    fn planned_part(&self, autopay: &Autopay, present: Present<'_>) -> u64 {
        let Some(end) = autopay.bill.map(|bill| bill.due.plus_days(1).start()) else { return 0 };
        let entries = self.entries_beside(autopay, present).iter();
        let in_time = entries.filter(|entry| entry.next().is_some_and(|next| next < end));
        in_time.map(|entry| entry.amount.minor()).fold(0, u64::saturating_add)
    }

    /// The step for the entry that is due, if one is.
    pub(in crate::customer) fn run_plan(
        &mut self,
        order: &Order,
        present: Present<'_>,
    ) -> Option<Step> {
        let (id, from) = self.due_entry(present.now)?;
        let entry = self.entry_mut(id)?;
        if may_have_run(entry.next()?, present) {
            entry.state = EntryState::Missed;
            return Some(self.step().report(self.missed(id)));
        }
        if let Some(until) = held_until(present) {
            entry.state = EntryState::Scheduled { next: until, tries: 0 };
            return Some(self.step());
        }
        let EntryId { card, amount, .. } = id;
        let wanted = Wanted { kind: Kind::Repayment, card, from, amount, currency: order.currency };
        // A rejected attempt must not count against any limit.
        let mut after = self.clone();
        let Ok(effects) = money::moves(&mut after, wanted, Origin::planned(id), order, present)
        else {
            let event = self.retry_plan(present.now);
            return Some(self.step().report(event));
        };
        after.entry_mut(id)?.state = EntryState::UnderWay;
        Some(after.step().with_all(effects))
    }

    /// Handles the rejection of the due entry. It is retried like an autopay, and reported once it
    /// is missed.
    pub(in crate::customer) fn retry_plan(&mut self, now: Time) -> Option<Report> {
        let (id, _) = self.due_entry(now)?;
        let entry = self.entry_mut(id)?;
        let EntryState::Scheduled { tries, .. } = entry.state else { return None };
        let tries = tries.saturating_add(1);
        if tries < TRIES_MAX {
            entry.state = EntryState::Scheduled { next: now.plus_ms(TRY_AGAIN_MS), tries };
            return None;
        }
        entry.state = EntryState::Missed;
        self.missed(id)
    }

    /// Handles the end of an entry's repayment. A decline is reported even if the plan has since
    /// been replaced.
    pub(in crate::customer) fn end_entry(
        &mut self,
        id: EntryId,
        is_repaid: bool,
    ) -> Option<Report> {
        if let Some(entry) = self.entry_mut(id).filter(|entry| entry.state == EntryState::UnderWay)
        {
            entry.state = if is_repaid { EntryState::Repaid } else { EntryState::Declined };
        }
        self.missed(id).filter(|_| !is_repaid)
    }

    /// Records that the lost cluster has created an entry's repayment.
    pub(in crate::customer) fn start_lost_entry(&mut self, id: EntryId) {
        if let Some(entry) = self.entry_mut(id).filter(|entry| entry.next().is_some()) {
            entry.state = EntryState::UnderWay;
        }
    }

    /// Ends every entry that has no repayment yet.
    pub(in crate::customer) fn miss_planned(&mut self) -> Vec<Report> {
        let mut missed = Vec::new();
        for Plan { card, entries, .. } in &mut self.card_state.plans {
            for entry in entries.iter_mut().filter(|entry| entry.next().is_some()) {
                entry.state = EntryState::Missed;
                missed.push(EntryId { card: *card, at: entry.at, amount: entry.amount });
            }
        }
        missed.into_iter().filter_map(|id| self.missed(id)).collect()
    }

    fn missed(&self, EntryId { card, at, amount }: EntryId) -> Option<Report> {
        EventKind::PlanMissed { card, at, amount }.to(self.account)
    }

    /// The earliest entry that is due, and the card that pays it.
    fn due_entry(&self, now: Time) -> Option<(EntryId, Option<CardId>)> {
        let due = self.plans().iter().filter_map(|plan| {
            let is_due = |entry: &&PlanEntry| entry.next().is_some_and(|next| next <= now);
            let PlanEntry { at, amount, .. } = *plan.entries.iter().find(is_due)?;
            Some((EntryId { card: plan.card, at, amount }, plan.from))
        });
        due.min_by_key(|(id, _)| id.at)
    }

    fn entry_mut(&mut self, id: EntryId) -> Option<&mut PlanEntry> {
        let plan = self.card_state.plans.iter_mut().find(|plan| plan.card == id.card)?;
        plan.entries.iter_mut().find(|entry| entry.at == id.at)
    }
}
