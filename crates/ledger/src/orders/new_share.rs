//! The step of a claim, in a form that needs no list of effects.

use std::sync::Arc;

use crate::model::id::Time;
use crate::orders::movement::{Movement, Payout};
use crate::orders::order::Order;
use crate::orders::step::{Effect, Report, Step};

/// One payout from an order. Unless it is the last, the order keeps its deadline, links and listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewShare {
    pub payout: Payout,
    /// As in [`Movement::agreed_at`].
    pub agreed_at: Time,
    pub body: Arc<[u8]>,
    /// The event with which the order ends, if this share empties it.
    pub last: Option<Report>,
}

impl NewShare {
    /// The same decision as a general step.
    #[must_use]
    pub fn step(self, order: &Order) -> Step {
        let (movement, minor) = (Movement::pay([self.payout]), self.minor());
        let step =
            Step::new(self.body.to_vec(), order.due).post(movement.agreed_at(self.agreed_at));
        let step = step.with(Effect::Share(minor));
        if self.last.is_some() { step.report(self.last).end() } else { step }
    }

    pub(crate) fn minor(&self) -> u32 {
        u32::try_from(self.payout.amount.minor()).unwrap_or(u32::MAX)
    }
}
