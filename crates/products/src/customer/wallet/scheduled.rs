//! Scheduled repayments as standing authorizations. The schedule itself is the authorization: it was
//! set with the password, and fixes the card, the dates and the amounts.

use ledger::{Currency, Directory, Effect, Time};

use crate::customer::body::Body;
use crate::customer::{Autopay, Part};
use crate::event::wallet::WalletEvent;
use crate::message::consent::AuthorizationId;
use crate::model::card::CardId;
use crate::tables::Cards;

/// A card's autopay or repayment plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scheduled {
    pub card: CardId,
    /// Whether it is a plan of dated repayments.
    pub is_plan: bool,
    /// The largest repayment that it can make, in minor units.
    pub payment_max: u64,
}

impl Scheduled {
    /// The authorization id, derived from the card's id.
    #[must_use]
    pub const fn id(self) -> AuthorizationId {
        AuthorizationId(if self.is_plan { !self.card.0 } else { self.card.0 })
    }
}

impl Body {
    /// The schedules that will move money.
    #[must_use]
    pub fn scheduled(
        &self,
        directory: &Directory,
        currency: Currency,
        now: Time,
    ) -> Vec<Scheduled> {
        let table = Cards::at(directory, currency, now);
        let autopay = |&Autopay { card, schedule, .. }: &Autopay| {
            let payment_max = match schedule.part {
                Part::Fixed(amount) => amount.minor(),
                Part::Full | Part::Minimum => table.order_max(self.card(card)?.is_others),
                Part::Nothing => return None,
            };
            Some(Scheduled { card, is_plan: false, payment_max })
        };
        let plans = self.plans().iter().filter_map(|plan| {
            let open = plan.entries.iter().filter(|entry| entry.next().is_some());
            let payment_max = open.map(|entry| entry.amount.minor()).max()?;
            Some(Scheduled { card: plan.card, is_plan: true, payment_max })
        });
        self.autopays.iter().filter_map(autopay).chain(plans).collect()
    }

    /// Stops and reports every schedule. A new password does so, because a thief may have set them to pay the thief's own card.
    pub(in crate::customer) fn end_schedules(&mut self) -> Vec<Effect> {
        let autopays = self.autopays.iter().filter(|it| it.schedule.part != Part::Nothing);
        let plans = self.plans().iter().filter(|it| self.has_scheduled_entries(it.card));
        let ended: Vec<_> = autopays
            .map(|it| AuthorizationId(it.card.0))
            .chain(plans.map(|it| AuthorizationId(!it.card.0)))
            .collect();
        for id in &ended {
            self.unschedule(*id);
        }
        let reports = ended.into_iter().filter_map(|id| WalletEvent::Revoked(id).to(self.account));
        reports.map(Effect::Report).collect()
    }

    /// Stops the schedule with this id, if there is one.
    pub(super) fn unschedule(&mut self, AuthorizationId(id): AuthorizationId) {
        self.remove_autopay(CardId(id));
        self.remove_plan(CardId(!id));
    }
}
