//! Returns of pay-later goods.
//!
//! Only the merchant knows that goods have come back, so only its call lowers the total. A customer's
//! request postpones collection once, to give the goods time to arrive. The merchant can still
//! collect from the original due time.

use ledger::{Amount, Rejection};

use super::body::Stage;
use super::plan::Collection;
use super::transition::{Ruling, Transition};
use crate::event::service_order::Change;

impl Transition<'_> {
    pub(super) fn take_return(&mut self, value: Option<Amount>) -> Ruling {
        let returned = self.check_return(value)?;
        let rest = self.amount().saturating_sub(returned);
        self.collection()?.total = rest;
        self.body.terms.lines.add_return(returned);
        if let Some(requested) = &mut self.body.requested_return {
            *requested = requested.saturating_sub(returned);
        }
        self.report(Change::Returned);
        if rest == 0 {
            self.end(Stage::Revoked(None), Change::Revoked);
        }
        Ok(())
    }

    pub(super) fn request_return(&mut self, value: Option<Amount>) -> Ruling {
        let requested = self.check_return(value)?;
        if self.body.requested_return.is_some() {
            return Err(Rejection::ReturnAlreadyRequested);
        }
        self.body.requested_return = Some(requested);
        self.collection()?.postpone();
        self.report(Change::ReturnRequested);
        Ok(())
    }

    pub(super) fn collect_for_merchant(&mut self) -> Ruling {
        if self.body.requested_return.is_some() {
            let now = self.present.now;
            self.collection()?.end_postponement(now);
        }
        self.collect()
    }

    /// The value of a return that is possible now, in minor units.
    fn check_return(&self, value: Option<Amount>) -> Result<u64, Rejection> {
        if let Some(Collection { due_at: until, .. }) = self.body.collection
            && until <= self.present.now
        {
            return Err(Rejection::ReturnPeriodOver { until });
        }
        self.check_unpaid()?;
        let total = self.amount();
        let requested = value.map_or(total, Amount::minor);
        if requested > total {
            return Err(Rejection::ReturnExceeded { total, requested });
        }
        Ok(requested)
    }
}
