//! Where a dispute took its debt from, so that a rejection can put it back.
//!
//! | The debt was | After a rejection it is |
//! | --- | --- |
//! | Overdue | On that bill again, as many days overdue as before |
//! | On a bill whose due date did not pass during the dispute | On that bill again |
//! | Anywhere else, or bought before the line kept facts | On the next bill |

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::Feature;

use super::billing::Bill;
use super::debts::{Item, Kind};
use super::disputes::Dispute;
use super::{Line, Outcome};
use crate::BusinessDate;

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
        let bill = bill.filter(|it| it.is_overdue() || is_running(it))?;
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
        if line.facts.gap_at(line.bought_on(dispute)).is_none() {
            // What was repaid meanwhile has paid the oldest debt.
            for origin in
                line.facts.pauses.origins.clone().into_iter().rev().filter(|it| it.place == place)
            {
                let withheld = origin.item.withheld_at(place);
                let amount = origin.amount.min(line.debts.of(withheld));
                if amount > 0 {
                    let bill = line.resume_bill(origin).unwrap_or(line.cycle);
                    line.debts.reduce(withheld, amount);
                    line.debts.add(Item { bill, ..origin.item }, amount);
                }
            }
        } else if line.paused_arrears().any(|it| it.place == place) {
            line.facts.pauses.rebilled = Some(line.cycle);
        }
        line.debts.roll(place, line.cycle);
        self.merge_oldest_bills();
    }
}
