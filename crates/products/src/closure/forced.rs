//! The forced close: the dormancy timer, the notice and the objection.

use ledger::{Authority, Blocker, Blockers, Buckets, Closing, Effect, Rejection, Step};

use super::action::{Action, IDLE_DAYS, STATEMENT_BYTES_MAX};
use super::deadline::days_after;
use super::order::Closure;
use crate::credit::order as credit;
use crate::event::closure::ClosureEvent;
use crate::model::closure::{Cause, Dormancy, NOTICE_DAYS, Notice, Objection, REVIEW_DAYS};

impl Closure<'_> {
    pub(super) fn set_dormancy(mut self, idle_days: Option<u16>) -> Result<Step, Rejection> {
        if idle_days.is_some_and(|days| !IDLE_DAYS.contains(&days)) {
            return Err(Rejection::InvalidCommand);
        }
        self.check_closable()?;
        if self.body.notice.is_some() {
            return Err(Rejection::ClosureUnderWay);
        }
        self.start_timer(idle_days);
        Ok(self.body.waiting(self.present.now))
    }

    fn start_timer(&mut self, idle_days: Option<u16>) {
        let (idle_since, account_version) = (self.present.now, self.wallet.version);
        self.body.dormancy =
            idle_days.map(|idle_days| Dormancy { idle_days, idle_since, account_version });
    }

    /// Rejects an account with buckets, which would stay frozen forever.
    fn check_closable(&self) -> Result<(), Rejection> {
        if self.wallet.id.buckets() == Buckets::ONE {
            return Ok(());
        }
        Err(Rejection::AccountInUse { blockers: Blockers::from_iter([Blocker::Buckets]) })
    }

    /// A notice for risk replaces one for dormancy, which the owner could lift without review.
    pub(super) fn give_notice(mut self, cause: Cause) -> Result<Step, Rejection> {
        self.check_closable()?;
        if self.is_for_risk() {
            return Err(Rejection::ClosureUnderWay);
        }
        let close_at = days_after(self.present.now, NOTICE_DAYS);
        self.body.notice =
            Some(Notice { cause, close_at, objection: None, blockers: Blockers::default() });
        let step = self.announce(ClosureEvent::Notified(cause, close_at));
        Ok(step.with(Effect::Closing(self.wallet.id, Closing::Freeze)))
    }

    pub(super) fn is_for_risk(&self) -> bool {
        self.body.notice.as_ref().is_some_and(|notice| notice.cause == Cause::Risk)
    }

    /// An owner who objects is not dormant, so an objection to a dormancy notice needs no review.
    pub(super) fn object(mut self, statement: &str) -> Result<Step, Rejection> {
        if !(1..=STATEMENT_BYTES_MAX).contains(&statement.len()) {
            return Err(Rejection::InvalidCommand);
        }
        let notice = self.body.notice.as_mut().ok_or(Rejection::NoClosureNotice)?;
        if notice.cause == Cause::Dormancy {
            return self.cancel();
        }
        if notice.objection.is_some() {
            return Err(Rejection::AlreadyObjected);
        }
        let review_by = Some(days_after(self.present.now, REVIEW_DAYS));
        notice.objection =
            Some(Objection { statement: self.present.protect(statement), review_by });
        Ok(self.announce(ClosureEvent::Objected))
    }

    pub(super) fn cancel(mut self) -> Result<Step, Rejection> {
        self.body.notice.take().ok_or(Rejection::NoClosureNotice)?;
        self.start_timer(self.body.dormancy.map(|dormancy| dormancy.idle_days));
        let step = self.announce(ClosureEvent::Cancelled);
        Ok(step.with(Effect::Closing(self.wallet.id, Closing::Unfreeze)))
    }

    pub(super) fn dismiss(mut self) -> Result<Step, Rejection> {
        let notice = self.body.notice.as_mut().ok_or(Rejection::NoClosureNotice)?;
        let review_by = notice.objection.as_mut().and_then(|objection| objection.review_by.take());
        review_by.filter(|time| self.present.now < *time).ok_or(Rejection::NoObjection)?;
        Ok(self.announce(ClosureEvent::Dismissed))
    }

    pub(super) fn reach_deadline(mut self) -> Result<Step, Rejection> {
        let now = self.present.now;
        match (&self.body.notice, self.body.dormancy) {
            _ if self.wallet.closed => Ok(self.body.closed()),
            (Some(notice), _) if notice.review_by().is_some() => self.cancel(),
            (Some(_), _) => Ok(self.start_review()),
            (None, Some(dormancy)) if dormancy.account_version != self.wallet.version => {
                self.start_timer(Some(dormancy.idle_days));
                Ok(self.body.waiting(now))
            }
            (None, Some(dormancy)) if dormancy.ends() <= now => Ok(self.start_review()),
            (None, _) => Ok(self.body.waiting(now)),
        }
    }

    /// Sends the closure a message, because a message loads dormant credit lines and a deadline
    /// does not.
    fn start_review(&self) -> Step {
        let close = Action::Close { account: self.wallet.id, to_card: None };
        self.body.waiting(self.present.now).with(Effect::Send(self.order.id, close.encode()))
    }

    /// Gives or enforces a notice, while the wallet's credit lines are awake.
    pub(super) fn review(mut self) -> Result<Step, Rejection> {
        let is_timed = self.body.notice.is_none() && !self.wallet.closed;
        let Some(mut dormancy) = self.body.dormancy.filter(|_| is_timed) else {
            return self.enforce();
        };
        let Self { order, wallet, present, .. } = self;
        dormancy.idle_since = credit::line_ids(present.directory, order.tenant, wallet.id)
            .filter_map(|id| credit::Body::read(present.open_order(id)?)?.used_on)
            .map(|day| day.plus_days(1).start().min(present.now))
            .fold(dormancy.idle_since, Ord::max);
        self.body.dormancy = Some(dormancy);
        if dormancy.ends() <= present.now && dormancy.account_version == wallet.version {
            return self.give_notice(Cause::Dormancy);
        }
        Ok(self.body.waiting(present.now))
    }

    /// Closes the wallet if its notice has run out. A court's freeze keeps it open.
    fn enforce(mut self) -> Result<Step, Rejection> {
        let (now, mut blockers) = (self.present.now, self.obligations());
        if self.wallet.freezes.of(Authority::Judicial).is_some() {
            blockers = blockers.union(Blockers::COURT_ORDER);
        }
        // An objection or a close may have overtaken the message.
        let notice =
            self.body.notice.as_mut().filter(|it| it.close_at <= now && it.review_by().is_none());
        let Some(notice) = notice.filter(|_| !self.wallet.closed) else {
            return Ok(Step::unchanged(self.order));
        };
        let before = std::mem::replace(&mut notice.blockers, blockers);
        if blockers.is_empty() {
            self.sweep(None)
        } else if blockers == before {
            Ok(Step::unchanged(self.order))
        } else {
            Ok(self.announce(ClosureEvent::Blocked(blockers)))
        }
    }

    fn announce(&self, event: ClosureEvent) -> Step {
        self.body.waiting(self.present.now).report(event.to(self.wallet.id))
    }
}
