//! Erasing a closed wallet's personal data.

use ledger::{Authority, Blocker, Blockers, Closing, Effect, Rejection, Step};

use super::order::Closure;
use crate::event::EventKind;
use crate::model::ids::{endpoint_of, record_id};
use crate::{customer, endpoint};

impl Closure<'_> {
    /// A repeat erases again. Nothing blocks it, and it has no event.
    pub(super) fn erase(mut self) -> Result<Step, Rejection> {
        let (account, is_first) = (self.wallet.id, self.body.erased_at.is_none());
        if is_first {
            self.check_erasable()?;
            self.body.erased_at = Some(self.present.now);
        }
        if let Some(notice) = &mut self.body.notice {
            notice.objection = None;
        }
        let record = self.present.open_order(record_id(self.order.tenant, account));
        let effects = record.map(|it| customer::Body::erase(it, self.present)).unwrap_or_default();
        let told = endpoint::tell_of_erasure(
            endpoint_of(self.order.tenant, account),
            is_first,
            self.present,
        );
        Ok(Step { effects, ..self.body.closed() }
            .with(told)
            .with(Effect::Closing(account, Closing::Erase))
            .report(EventKind::AccountErased.to(account).filter(|_| is_first)))
    }

    /// Funds that arrived after the close can be on any shard, so the gateway looks for those.
    fn check_erasable(&self) -> Result<(), Rejection> {
        if !self.wallet.closed {
            return Err(Rejection::AccountNotClosed);
        }
        let mut blockers = self.obligations();
        if self.body.payouts_pending > 0 {
            blockers = blockers.without(Blocker::Repayments).union(Blockers::PAYOUT);
        }
        if self.order.balance > 0 {
            blockers = blockers.union(Blockers::from_iter([Blocker::Unclaimed]));
        }
        if self.wallet.freezes.of(Authority::Judicial).is_some() {
            blockers = blockers.union(Blockers::COURT_ORDER);
        }
        if blockers.is_empty() { Ok(()) } else { Err(Rejection::ErasureBlocked { blockers }) }
    }
}
