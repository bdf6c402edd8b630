//! How a line takes on the rules of a higher feature level. Each step runs once, at the line's first
//! step after the raise, so raising the level rewrites nothing.

use ledger::Feature;
use ledger::directory::{LEVEL_2, LEVEL_3};
use ledger::feature::{LEVEL_4, LEVEL_5};

use super::Line;
use super::billing::Bill;
use super::facts::LaterFacts;
use super::plan::{Details, Plan};
use super::timeline::Charges;

impl Line {
    /// Whether the line follows a feature's rules. A line has no [`ledger::Present`], so this
    /// depends on its last upgrade. A feature above level 5 needs a further stored upgrade before a
    /// line can have it.
    #[must_use]
    pub const fn has(&self, feature: Feature) -> bool {
        feature.is_on_at(match (self.is_upgraded, self.facts.is_kept) {
            (false, _) => LEVEL_2,
            (true, false) => LEVEL_3,
            (true, true) if !self.later.is_kept => LEVEL_4,
            (true, true) => LEVEL_5,
        })
    }

    /// Switches to the rules of level 3, for good.
    pub fn upgrade(&mut self) {
        if self.is_upgraded {
            return;
        }
        self.is_upgraded = true;
        self.has_earlier_debt = !self.debts.is_empty() || !self.holds.is_empty();
        self.earlier_holds = self.holds.keys().copied().collect();
        self.last_earlier_plan = self.last_plan;
        let details = |(number, plan): (&u32, &Plan)| {
            (*number, Details { lent_days: plan.cost.principal_days, ..Details::default() })
        };
        self.plan_details = self.plans.iter().map(details).collect();
        // Level 2 did not track this, and treated every small bill as paid.
        self.rest.has_payment = self.current_bill().is_some();
    }

    /// Begins to keep facts, with those that the line's state still shows.
    pub fn start_facts(&mut self, past: Past) {
        if self.facts.is_kept {
            return;
        }
        self.facts.is_kept = true;
        self.facts.has_older_debt = !self.debts.is_empty();
        self.facts.unknown_until = (past.is_used || !self.holds.is_empty()).then_some(self.today);
        self.facts.restructured_on = past.is_restructured.then_some(self.today);
        self.facts.given_up_on = (self.written_off > 0).then_some(self.today);
        for (number, plan) in self.plans.clone() {
            let is_cash = self.details(number).draw_ppm.is_some();
            if is_cash && plan.drawn_on.is_none() && !self.converted.contains(&number) {
                self.facts.imported.insert(number);
            }
            self.note_earlier_periods(number, &plan);
        }
        for bill in self.bills.clone().into_iter().filter(Bill::is_overdue) {
            self.note_unpaid_bill(bill, Charges::default());
        }
        self.start_payments(past.charged);
        self.track_missed_bills(|line, bill| bill.judged_on(&line.options));
    }

    pub fn start_later_facts(&mut self) {
        if !self.later.is_kept {
            self.later =
                LaterFacts { is_kept: true, has_older_debt: self.owes_or_holds(), ..self.later };
        }
    }
}

/// What a line's order knows about the time before the facts.
#[derive(Clone, Copy, Debug, Default)]
pub struct Past {
    pub is_used: bool,
    pub is_restructured: bool,
    /// Interest, fees and penalties that were charged and not given up.
    pub charged: u64,
}

/// Whether a line's next step at this level upgrades it.
pub(crate) const fn upgrades_lines(level: u32) -> bool {
    level >= LEVEL_3
}
