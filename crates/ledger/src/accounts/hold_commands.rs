//! Placing, posting and voiding holds. Overdue holds are expired before any of these runs.

use crate::accounts::account::{Account, BALANCE_MAX};
use crate::accounts::hold::{Hold, HoldChange, HoldState, Transit};
use crate::accounts::protection::{Approval, Debit, DebitId};
use crate::cross_shard::dispatch::{Dispatch, RemoteLeg};
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::history::journal::{Journal, PostedLeg};
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Amount;
use crate::model::id::{HoldId, TenantId};
use crate::model::posting::JournalKind;
use crate::protocol::batch::{Command, HOLD_MS_MAX};
use crate::protocol::message::payment::Payment;
use crate::protocol::rejection::Rejection;

impl Ledger {
    pub(crate) fn place_hold(
        &mut self,
        tenant: TenantId,
        command: &Command,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let Command::Hold { debit, hold, credit, amount, currency, timeout_ms } = command else {
            unreachable!("called with a hold only");
        };
        if debit == credit {
            return Err(Rejection::SameAccount);
        }
        if !(1..=self.hold_ms_max()).contains(timeout_ms) || hold.slot() != debit.slot() {
            return Err(Rejection::InvalidCommand);
        }
        if self.any_hold(hold, fetched).is_some() {
            return Err(Rejection::HoldExists);
        }
        let payer = self.owned(debit, tenant)?;
        if payer.currency != *currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let origin = self.origin_in(tenant, None, *currency);
        if self.is_here(credit) {
            let payee = self.payee(credit)?;
            self.check_visible(origin, &payee)?;
            payee.check_open()?;
            if payee.currency != *currency {
                return Err(Rejection::CurrencyMismatch);
            }
        } else if AccountKind::reserves(*credit) {
            return Err(Rejection::AccountNotFound);
        }
        let payer = self.reserved(&payer, *amount)?;
        let revocable = Some((DebitId::Hold(*hold), self.now.plus_ms(*timeout_ms)));
        let held = Debit { revocable, ..Debit::new(*credit, *amount, None) };
        self.approve_debit(&payer, held, Approval::Needed)?;

        self.write_account(payer, None);
        let placed = Hold {
            id: *hold,
            debit: *debit,
            credit: *credit,
            amount: *amount,
            posted: 0,
            remaining: amount.minor(),
            expires_at: self.now.plus_ms(*timeout_ms),
            tenant,
            currency: *currency,
            state: HoldState::Active,
            ended_at: None,
            agreed_at: (origin.is_some() && !self.is_here(credit)).then_some(self.now),
            transit: None,
        };
        self.write_hold(placed);
        self.report_hold(&placed, HoldChange::Placed, amount.minor());
        Ok(())
    }

    pub(crate) fn post_hold(
        &mut self,
        position: u16,
        tenant: TenantId,
        command: &Command,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let Command::Post { hold, amount, release_rest } = command else {
            unreachable!("called with a post only");
        };
        let hold = self.active_hold(tenant, hold, fetched)?;
        let remaining = hold.remaining;
        let amount = amount.map_or_else(|| Amount::from_minor(remaining), Ok)?;
        if amount.minor() > remaining {
            return Err(Rejection::HoldExceeded { remaining, requested: amount.minor() });
        }
        let is_here = self.is_here(&hold.credit);
        let awaits_answer = !is_here && self.has(Feature::ConfirmedPosts);
        let after = if awaits_answer {
            hold.after_send(amount.minor(), self.transfer_at(position))
        } else {
            hold.after_post(amount.minor())
        };
        let is_last = *release_rest || !after.is_reserving();
        let mut debit = self.payee(&hold.debit)?.after_post(amount)?;
        if is_last {
            debit = debit.after_release(after.remaining, true);
        }
        let leg = if is_here {
            PostedLeg::new(debit, self.payee(&hold.credit)?.after_credit(amount)?, amount)
        } else {
            let due = self.due_to(&hold.credit, hold.currency);
            self.remote_leg(debit, &due, amount, hold.credit)?
        };

        let kind = JournalKind::Post;
        self.write(position, &Journal::new(kind, &[leg]));
        if !awaits_answer {
            self.report_hold(&hold, HoldChange::Posted, amount.minor());
        }
        if is_last {
            self.release_hold(&hold, &after, HoldState::Posted);
        } else {
            self.write_hold(after);
        }
        if is_here {
            return Ok(None);
        }
        let Hold { debit, credit, currency, .. } = hold;
        let origin = hold.agreed_at.and_then(|at| self.origin_in(tenant, Some(at), currency));
        let away = [RemoteLeg { leg: 0, debit, credit, amount }].into();
        Ok(Some(Dispatch {
            currency,
            kind,
            legs: 1,
            away,
            reverses: None,
            spent_by: None,
            financing: None,
            value_date: None,
            origin,
        }))
    }

    pub(crate) fn void_hold(
        &mut self,
        tenant: TenantId,
        id: HoldId,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let hold = self.active_hold(tenant, &id, fetched)?;
        let account = self.payee(&hold.debit)?;

        self.write_account(account.after_release(hold.remaining, true), None);
        self.release_hold(&hold, &hold, HoldState::Voided);
        Ok(())
    }

    /// Replaces the `stored` hold with `hold` less its remainder, which its account no longer
    /// holds. The end and its event wait for any posts in transit.
    pub(crate) fn release_hold(&mut self, stored: &Hold, hold: &Hold, state: HoldState) {
        let released = hold.released(state, self.now);
        if released.transit.is_some() {
            self.write_hold(released);
            return;
        }
        self.end_hold(stored, released);
        let is_expired = state == HoldState::Expired;
        let change = if is_expired { HoldChange::Expired } else { HoldChange::Released };
        self.report_hold(hold, change, hold.remaining);
    }

    /// The hold that an unsettled payment posts, if any.
    #[inline]
    pub(crate) fn hold_of(&self, payment: &Payment) -> Option<HoldId> {
        if payment.kind != JournalKind::Post {
            return None;
        }
        let post = self.channels.waiting().get(&payment.transfer)?;
        Some(HoldId::from_u128(post.scoped.subject))
    }

    /// Counts a post that the payee's shard has answered.
    pub(crate) fn settle_post(&mut self, id: HoldId, payment: &Payment, is_returned: bool) {
        let Some(stored) = self.holds.get(&id).copied() else { return };
        let Some(transit) = stored.transit.filter(|it| it.since <= payment.transfer) else {
            return;
        };
        let minor = payment.amount.minor();
        let left = transit.minor.saturating_sub(minor);
        let unanswered = (left > 0).then_some(Transit { minor: left, ..transit });
        if is_returned && let Some(payer) = self.holding_again(&stored, transit, payment.amount) {
            self.write_account(payer, None);
            self.write_hold(Hold {
                remaining: stored.remaining.saturating_add(minor),
                transit: unanswered.map(|it| Transit { end: None, ..it }),
                ..stored
            });
            self.report_hold(
                &stored,
                HoldChange::Released,
                transit.end.map_or(0, |(_, rest)| rest),
            );
            return;
        }
        let (change, posted) = if is_returned {
            (HoldChange::Released, stored.posted)
        } else {
            (HoldChange::Posted, stored.posted.saturating_add(minor))
        };
        self.report_hold(&stored, change, minor);
        let hold = Hold { posted, transit: unanswered, ..stored };
        let Some((state, remaining)) = transit.end else {
            self.write_hold(hold);
            return;
        };
        let is_unpaid = state == HoldState::Posted && posted == 0 && left == 0;
        let state = if is_unpaid { HoldState::Voided } else { state };
        self.release_hold(&stored, &Hold { remaining, ..hold }, state);
    }

    /// The payer with a returned post held again, if its hold is still in force.
    fn holding_again(&self, hold: &Hold, transit: Transit, amount: Amount) -> Option<Account> {
        let is_in_force = self.now < hold.expires_at
            && transit.end.is_none_or(|(state, _)| state == HoldState::Posted);
        // A payer at the largest balance has not got the money back.
        let is_credited = |it: &Account| {
            !it.closed && it.posted.saturating_add(amount.minor().into()) <= BALANCE_MAX
        };
        if !is_in_force || !self.has(Feature::KeptHolds) {
            return None;
        }
        let payer = self.payee(&hold.debit).ok().filter(is_credited)?;
        // A hold that still reserves money is counted already.
        let holds = payer.holds.saturating_sub(hold.is_reserving().into());
        Account { holds, ..payer }.with_hold(amount).ok()
    }

    /// The longest timeout at the current feature level.
    fn hold_ms_max(&self) -> u64 {
        #[cfg(next_level)]
        if self.has(crate::feature::Feature::NextRelease) {
            return super::extend::HOLD_TIMEOUT_MS_MAX;
        }
        HOLD_MS_MAX
    }

    pub(super) fn active_hold(
        &self,
        tenant: TenantId,
        id: &HoldId,
        fetched: &Fetched,
    ) -> Result<Hold, Rejection> {
        let hold = self
            .any_hold(id, fetched)
            .filter(|hold| hold.tenant == tenant)
            .ok_or(Rejection::HoldNotFound)?;
        if hold.is_reserving() { Ok(hold) } else { Err(Rejection::HoldEnded) }
    }

    /// An active or ended hold, unless it is past retention.
    fn any_hold(&self, id: &HoldId, fetched: &Fetched) -> Option<Hold> {
        let ended = || {
            let is_known =
                |hold: &&Hold| hold.ended_at.is_some_and(|at| !self.retention.forgets(at));
            fetched.hold(id).filter(is_known).copied()
        };
        self.hold(id).or_else(ended)
    }
}
