//! Where a dispute took its debt from, so that a rejection can put it back.
//!
//! | The debt was | After a rejection it is |
//! | --- | --- |
//! | Overdue | On that bill again, as many days overdue as before |
//! | On a bill whose due date did not pass during the dispute | On that bill again |
//! | On a bill that was due meanwhile, or would have been billed meanwhile | Due as many days later as the dispute lasted |
//! | Anywhere else, or bought before the line kept facts | On the next bill |
//!
//! Debt of the third kind gets a bill of its own, if that can be judged before the next billing day. Otherwise, and without
//! [`Feature::TimelyRejections`], it too joins the next bill.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::Feature;

use super::billing::Bill;
use super::clock::day_after;
use super::debts::{Debts, Item, Kind};
use super::disputes::Dispute;
use super::{Line, Outcome};
use crate::model::calendar::BusinessDate;

/// Enough for eight disputes of plans on six bills each. Debt beyond it returns to the next bill.
const ORIGINS_MAX: usize = 144;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Pauses {
    /// The date of each disputed purchase, by the dispute's place.
    bought: BTreeMap<u32, BusinessDate>,
    origins: Vec<Origin>,
    /// The bill that took overdue debt which could not go back on its own.
    rebilled: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Origin {
    place: u32,
    item: Item,
    amount: u64,
    /// The item's bill as it was then. `None` for the open cycle.
    bill: Option<Bill>,
    since: BusinessDate,
}

impl Item {
    /// The item while a dispute withholds it. It bears no interest there.
    fn withheld_at(self, place: u32) -> Self {
        let kind = match self.kind {
            Kind::Revolving | Kind::Cash | Kind::Purchase => Kind::Purchase,
            Kind::DailyInstalment | Kind::Instalment => Kind::Instalment,
            charge @ (Kind::Penalty | Kind::Fee | Kind::Interest) => charge,
        };
        Self { bill: place, kind, ..self }
    }
}

impl Origin {
    fn was_overdue(&self) -> bool {
        self.bill.is_some_and(|bill| bill.is_overdue())
    }
}

impl Pauses {
    pub(super) fn forget_bill(&mut self, number: u32) {
        self.origins.iter_mut().filter(|it| it.item.bill == number).for_each(|it| it.bill = None);
    }
}

impl Line {
    pub(super) fn begin_pause(&mut self, place: u32, bought: BusinessDate) {
        if self.has(Feature::CreditFacts) {
            self.facts.pauses.bought.insert(place, bought);
        }
    }

    /// The earliest possible date if the dispute is older than the line's facts.
    pub(super) fn bought_on(&self, dispute: &Dispute) -> BusinessDate {
        self.facts.pauses.bought.get(&dispute.place).copied().unwrap_or_default()
    }

    /// Moves part of an item to a dispute's place.
    pub(super) fn pause(&mut self, item: Item, amount: u64, place: u32) {
        self.debts.reduce(item, amount);
        self.debts.add(item.withheld_at(place), amount);
        let bill = self.bills.iter().copied().find(|bill| bill.number == item.bill);
        let matters = amount > 0 && (bill.is_some() || item.kind.bears_interest());
        if matters
            && self.has(Feature::CreditFacts)
            && self.facts.pauses.origins.len() < ORIGINS_MAX
        {
            self.facts.pauses.origins.push(Origin { place, item, amount, bill, since: self.today });
        }
    }

    fn paused_arrears(&self) -> impl Iterator<Item = &Origin> {
        let is_unpaid = |it: &Origin| self.debts.sum(|item| item.bill == it.place) > 0;
        self.facts.pauses.origins.iter().filter(move |it| it.was_overdue() && is_unpaid(it))
    }

    pub(super) fn has_paused_arrears(&self) -> bool {
        self.facts.pauses.rebilled.is_some() || self.paused_arrears().next().is_some()
    }

    pub(super) fn is_paused(&self, bill: u32) -> bool {
        self.paused_arrears().any(|it| it.item.bill == bill)
    }

    /// The due dates of the bills that a bounce made overdue during a dispute, which then withheld them whole.
    pub(super) fn missed_during(&self, dispute: &Dispute) -> impl Iterator<Item = BusinessDate> {
        let own = self.paused_arrears().filter(|it| it.place == dispute.place);
        let whole = own.filter_map(|it| it.bill).filter(|bill| !self.is_overdue(bill.number));
        whole.filter(|bill| bill.judged_on(&self.options) > dispute.opened).map(|bill| bill.due)
    }

    pub(super) fn end_pauses(&mut self) {
        let Pauses { bought, origins, rebilled } = &mut self.facts.pauses;
        let is_open = |place| self.servicing.disputes.iter().any(|it| it.place == place);
        bought.retain(|place, _| is_open(*place));
        origins.retain(|it| is_open(it.place) && self.debts.sum(|item| item.bill == it.place) > 0);
        rebilled.take_if(|bill| self.debts.sum(|item| item.bill == *bill) == 0);
    }

    /// The bill that takes withheld debt back. It is reopened if it has ended.
    fn resume_bill(&mut self, Origin { bill, since, .. }: Origin) -> Option<u32> {
        // An import may have added bills since, and only the newest can be running.
        let is_running = |it: &Bill| {
            self.today <= it.due.max(since)
                && self.bills.iter().all(|open| open.number <= it.number)
        };
        let is_in_grace = |it: &Bill| {
            self.has_for_all_debt(Feature::TimelyRejections)
                && self.current_bill().is_some_and(|open| open.number == it.number)
        };
        let bill = bill.filter(|it| it.is_overdue() || is_running(it) || is_in_grace(it))?;
        if let Err(place) = self.bills.binary_search_by_key(&bill.number, |it| it.number) {
            self.bills.insert(place, bill);
            if let Some(missed) = self.facts.missed.iter_mut().rfind(|it| it.number == bill.number)
            {
                missed.paused_days =
                    missed.paused_days.saturating_add(self.today.days_since(since));
            }
        }
        Some(bill.number)
    }
}

impl Outcome {
    /// Makes a rejected dispute's debt payable again.
    pub(super) fn resume(&mut self, dispute: &Dispute) {
        let (line, place) = (&mut self.line, dispute.place);
        // What has no bill to go back to, and the due date that it had.
        let mut rest = Vec::new();
        if line.facts.gap_at(line.bought_on(dispute)).is_none() {
            // What was repaid meanwhile has paid the oldest debt.
            for origin in
                line.facts.pauses.origins.clone().into_iter().rev().filter(|it| it.place == place)
            {
                let withheld = origin.item.withheld_at(place);
                let amount = origin.amount.min(line.debts.of(withheld));
                if amount > 0 {
                    line.debts.reduce(withheld, amount);
                    match line.resume_bill(origin) {
                        Some(bill) => line.debts.add(Item { bill, ..origin.item }, amount),
                        None => rest.push((origin.item, amount, origin.bill.map(|it| it.due))),
                    }
                }
            }
        } else if line.paused_arrears().any(|it| it.place == place) {
            line.facts.pauses.rebilled = Some(line.cycle);
        }
        rest.extend(
            line.debts
                .take_all(|it| it.bill == place)
                .into_iter()
                .map(|(it, minor)| (it, minor, None)),
        );

        let billed = Some(day_after(dispute.opened, line.bill_day)).filter(|it| *it <= line.today);
        let (mut late, mut due) = (Debts::default(), None);
        for (item, amount, own_due) in rest {
            let own_due = own_due.or(billed.map(|date| line.due_date(date)));
            if own_due.is_some() && line.has_for_all_debt(Feature::TimelyRejections) {
                late.add(Item { bill: 0, ..item }, amount);
                due = due.max(own_due);
            } else {
                line.debts.add(Item { bill: line.cycle, ..item }, amount);
            }
        }
        if let Some(due) = due {
            let pause = if line.today <= due { 0 } else { line.today.days_since(dispute.opened) };
            self.bill_late(&late, due.plus_days(pause));
        }
        self.merge_oldest_bills();
    }

    /// Bills debt for a due date, or else for the first later one that the line's cycle allows.
    fn bill_late(&mut self, debts: &Debts, due: BusinessDate) {
        let line = &mut self.line;
        let deferrable =
            line.deferrable(debts.sum(|it| it.kind.may_revolve()), debts.sum(|_| true));
        let new = Bill {
            number: line.cycle,
            due,
            reminder: line.reminder_date(due),
            deferrable,
            ..Bill::default()
        };
        let judged = new.judged_on(&line.options);
        let is_issued =
            line.current_bill().is_none() && line.today < judged && judged <= line.next_bill;
        let number = if is_issued {
            line.cycle = new.number.saturating_add(1);
            line.debts.roll(new.number, line.cycle);
            line.bills.push(new);
            line.rest.has_payment = false;
            new.number
        } else if let Some(open) =
            line.bills.last_mut().filter(|it| !it.is_overdue() && it.due >= due)
        {
            open.deferrable = open.deferrable.saturating_add(deferrable);
            open.number
        } else {
            line.cycle
        };
        debts
            .iter()
            .for_each(|(item, amount)| line.debts.add(Item { bill: number, ..item }, amount));
        if is_issued {
            self.record_bill(new);
        }
    }
}
