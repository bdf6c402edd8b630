//! What closing a line, or applying for another, must not undo.

use ledger::{Directory, Feature, Present};

use super::Body;
use super::draft::Draft;
use crate::credit::application::POLICY_DECISION;
use crate::feature::has_safeguards;
use crate::model::calendar::BusinessDate;
use crate::score;
use crate::tables::CreditProduct;

impl Body {
    /// Whether the policy would bypass something on this line by granting its person a limit.
    pub(crate) fn needs_lender_for(&self, limit: u64, present: Present<'_>) -> bool {
        let is_lower = !self.decision.starts_with(POLICY_DECISION) && self.approved < limit;
        let since = BusinessDate::at(score::window_start(present.now));
        let has_unscored_default =
            self.unscored.iter().any(|it| it.overdue > 0 && it.date >= since);
        is_lower || has_unscored_default || self.has_raised_rate(present.directory)
    }

    pub(super) fn has_raised_rate(&self, directory: &Directory) -> bool {
        let listed = CreditProduct::at(directory, &self.product, self.opened_at);
        listed.is_some_and(|it| self.line.options().interest_ppm() > it.interest_ppm())
    }
}

impl Draft<'_> {
    /// Takes over from the closed line that this new one replaces.
    pub(super) fn succeed(&mut self, closed: Body, present: Present<'_>) {
        (self.body.earned, self.body.counted) = (closed.earned, closed.counted);
        if has_safeguards(self.order.tenant, present) && closed.has_raised_rate(present.directory) {
            self.body.line.keep_higher_rate_of(&closed.line);
        }
        if present.has(Feature::CreditSafeguards) {
            self.body.unscored = closed.unscored;
        }
    }
}
