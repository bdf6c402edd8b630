//! Correcting an order's default when its debt turns out to be smaller, or not to have been late.

use ledger::{Feature, Rejection, Time};

use super::transition::{Ruling, Transition};
use crate::message::score::CreditMessage;
use crate::message::service_order::ToAuthorization;
use crate::score;

impl Transition<'_> {
    /// Lowers the default, if there is one, to what was really owed.
    pub(super) fn lower_default(&mut self, amount: u64) {
        if let Some(collection) = &mut self.body.collection
            && collection.is_defaulted
            && self.present.has(Feature::ClearedOrders)
        {
            collection.is_defaulted = amount > 0;
            self.tell_score(match amount {
                0 => score::Message::Withdrawn { from: Time(0), until: Time(u64::MAX) },
                amount => score::Message::Lowered { amount },
            });
        }
    }

    /// Ends the order as if the merchant had reported the payment when it was made.
    pub(super) fn mark_paid_at(&mut self, paid_at: Time) -> Ruling {
        self.check_unpaid()?;
        let then = self.collection()?.rewound(paid_at);
        if !then.is_defaulted {
            self.lower_default(0);
        }
        self.body.collection = Some(then);
        self.mark_paid_elsewhere()
    }

    /// An upheld appeal does not decide the merchant's claim, so the collection goes on.
    pub(super) fn clear_by_appeal(&mut self, message: &[u8]) -> Ruling {
        let Some(CreditMessage::Upheld { .. }) = CreditMessage::read(message) else {
            return Err(Rejection::InvalidCommand);
        };
        self.collection()?.is_defaulted = false;
        self.body.is_cleared = true;
        self.tell_authorization(&ToAuthorization::Overdue(false));
        Ok(())
    }
}
