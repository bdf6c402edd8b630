//! Upgrades a line at its first step after a raise, with what only its order knows of the past.

use ledger::Feature;

use super::Earned;
use super::body::Body;
use crate::loan::line::{Past, upgrades_lines};

impl Body {
    /// Makes the line follow the rules of a feature level.
    pub fn upgrade(&mut self, level: u32) {
        if upgrades_lines(level) && !self.line.is_upgraded {
            self.line.note_unknown_refunds(self.used_on);
            self.line.upgrade();
        }
        if Feature::CreditFacts.is_on_at(level) && !self.line.has(Feature::CreditFacts) {
            let Earned { interest, fees, penalties, lost } = self.earned();
            let kept = interest.saturating_add(fees).saturating_add(penalties).saturating_sub(lost);
            self.line.start_facts(Past {
                is_used: self.used_on.is_some(),
                is_restructured: std::mem::take(&mut self.personal.is_restructured),
                charged: kept.try_into().unwrap_or(0),
            });
        }
        if Feature::KeptCredits.is_on_at(level) {
            self.line.start_later_facts();
        }
    }
}
