//! What a line expects to collect.

use super::Line;
use crate::model::calendar::BusinessDate;

impl Line {
    /// What is not overdue, by due date: the current bill, the open cycle, and the plans' periods with their charges.
    #[must_use]
    pub fn coming_due(&self) -> Vec<(BusinessDate, u64)> {
        let billed = self.current_bill().map(|bill| (bill.due, bill.unpaid(&self.debts)));
        let unbilled = (self.due_date(self.next_bill), self.debts.sum(|it| it.bill == self.cycle));
        let periods = self.plans.keys().flat_map(|number| self.schedule(*number));
        billed
            .into_iter()
            .chain([unbilled])
            .chain(self.settlement().filter(|it| !it.is_overdue).map(|it| (it.due, it.unpaid)))
            .chain(periods.map(|it| (it.due, it.payment())))
            .collect()
    }
}
