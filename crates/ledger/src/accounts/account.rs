//! An account's balance and holds, and how debits and credits change them.
//!
//! The functions here return new values and write nothing. Only [`crate::history::journal`] writes
//! accounts.
//!
//! Invariants:
//! - `available = posted − held ≥ 0` for every wallet, at every log index (I4). See
//!   [`crate::treasury`] for accounts with an overdraft limit.
//! - A closed account has neither balance nor holds, and never reopens (I12). Only its freezes
//!   change.

mod encoding;

use bincode::{Decode, Encode};

use crate::accounts::payment_meter::MeterReading;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::extended::extended;
use crate::model::freeze::{Authority, FreezeScope, Placer};
use crate::model::id::{AccountId, TenantId, Time};
use crate::plant::Plant;
use crate::protocol::rejection::Rejection;

/// The largest balance of a bounded account, in minor units. It fits the API's `int64` with room to
/// add one amount.
pub const BALANCE_MAX: i128 = 1_000_000_000_000_000_000;

/// An account's freezes, at most one per authority.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Freezes {
    user: Option<FreezeScope>,
    risk: Option<FreezeScope>,
    judicial: Option<FreezeScope>,
    /// `None` if it would be empty, as at feature level 1.
    imposed: Option<Imposed>,
}

extended!(Freezes { user, risk; judicial + imposed });

/// The risk freezes that a tenant can neither lift nor narrow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
struct Imposed {
    operator: Option<FreezeScope>,
    /// The freeze of a forced close, which stops debits.
    is_closing: bool,
}

impl Freezes {
    #[must_use]
    pub const fn of(&self, authority: Authority) -> Option<FreezeScope> {
        match authority {
            Authority::User => self.user,
            Authority::Risk => match (self.risk, self.imposed_scope()) {
                (Some(FreezeScope::All), _) | (_, None) => self.risk,
                (_, Some(_)) => self.imposed_scope(),
            },
            Authority::Judicial => self.judicial,
        }
    }

    #[must_use]
    pub const fn with(mut self, authority: Authority, scope: Option<FreezeScope>) -> Self {
        match authority {
            Authority::User => self.user = scope,
            Authority::Risk => self.risk = scope,
            Authority::Judicial => self.judicial = scope,
        }
        self
    }

    pub(crate) fn placed_by(self, placer: Placer) -> Option<FreezeScope> {
        match placer {
            Placer::Tenant => self.risk,
            Placer::Operator => self.imposed?.operator,
            Placer::Court => self.judicial,
        }
    }

    /// Sets or lifts the risk freeze as the operator, which also removes the tenant's risk freeze.
    pub(crate) fn with_operator_risk(self, operator: Option<FreezeScope>) -> Self {
        Self { risk: None, ..self }
            .with_imposed(Imposed { operator, ..self.imposed.unwrap_or_default() })
    }

    /// Sets or lifts the [closing freeze](crate::Closing).
    #[must_use]
    pub fn with_closing(self, is_closing: bool) -> Self {
        self.with_imposed(Imposed { is_closing, ..self.imposed.unwrap_or_default() })
    }

    fn with_imposed(self, imposed: Imposed) -> Self {
        Self { imposed: (imposed != Imposed::default()).then_some(imposed), ..self }
    }

    const fn imposed_scope(self) -> Option<FreezeScope> {
        match self.imposed {
            Some(Imposed { operator: Some(scope), .. }) => Some(scope),
            Some(_) => Some(FreezeScope::Debit),
            None => None,
        }
    }

    pub(crate) const fn has_operator_risk(self) -> bool {
        self.imposed.is_some()
    }

    pub(crate) fn widest(self) -> Option<FreezeScope> {
        let scope = if self.stops_credit() { FreezeScope::All } else { FreezeScope::Debit };
        self.stops_debit().then_some(scope)
    }

    /// Every freeze blocks debits.
    #[must_use]
    pub const fn stops_debit(&self) -> bool {
        self.user.is_some()
            || self.risk.is_some()
            || self.judicial.is_some()
            || self.imposed.is_some()
    }

    #[must_use]
    #[inline]
    pub fn stops_credit(&self) -> bool {
        self.stops_debit()
            && [self.user, self.risk, self.judicial, self.imposed_scope()]
                .contains(&Some(FreezeScope::All))
    }
}

/// An account's stored state, in 80 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Account {
    pub id: AccountId,
    /// The balance on its normal side, in minor units. A wallet's is never negative.
    pub posted: i128,
    /// The sum of its active holds, in minor units.
    pub held: u64,
    /// Incremented by each change.
    pub version: u64,
    pub opened_at: Time,
    pub tenant: TenantId,
    pub holds: u32,
    pub currency: Currency,
    pub kind: AccountKind,
    pub freezes: Freezes,
    /// Closing is permanent.
    pub closed: bool,
    /// Whether every debit needs the approval of the [`crate::Guard`].
    pub protected: bool,
    /// The payment meter, if a product has started one.
    pub payments: Option<MeterReading>,
}

impl Account {
    #[must_use]
    pub const fn new(
        id: AccountId,
        tenant: TenantId,
        currency: Currency,
        kind: AccountKind,
        opened_at: Time,
    ) -> Self {
        Self {
            id,
            posted: 0,
            held: 0,
            version: 1,
            opened_at,
            tenant,
            holds: 0,
            currency,
            kind,
            freezes: Freezes { user: None, risk: None, judicial: None, imposed: None },
            closed: false,
            protected: false,
            payments: None,
        }
    }

    /// The balance available without an overdraft: posted less held, and at least 0.
    #[must_use]
    pub fn available(&self) -> u64 {
        u64::try_from(self.posted.saturating_sub(i128::from(self.held))).unwrap_or(0)
    }

    /// The account after a debit. Rejects a closed or frozen account, and insufficient funds.
    #[allow(
        clippy::inline_always,
        reason = "a call copies the account twice: 75 instructions of each transfer"
    )]
    #[inline(always)]
    pub fn after_debit(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_debit(amount)?;
        self.moved(Side::Debit, amount)
    }

    /// Checks a debit or a hold: first that the account is open and not frozen, then that the funds
    /// are available.
    #[allow(clippy::inline_always, reason = "as for `Self::after_debit`")]
    #[inline(always)]
    pub(crate) fn check_debit(&self, amount: Amount) -> Result<(), Rejection> {
        self.check_open()?;
        if self.freezes.stops_debit() {
            return Err(Rejection::AccountFrozen);
        }
        self.check_available(amount)
    }

    /// The account after a credit. Rejects an account that is closed, is frozen for credits, or
    /// would exceed [`BALANCE_MAX`].
    #[inline(always)]
    pub fn after_credit(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_open()?;
        if self.freezes.stops_credit() {
            return Err(Rejection::AccountFrozen);
        }
        self.moved(Side::Credit, amount)
    }

    /// The account after a hold is placed. Rejects as [`Self::after_debit`] does, and also if it
    /// has too many holds.
    pub fn after_hold(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_debit(amount)?;
        self.with_hold(amount)
    }

    /// Adds a hold without checking the available balance.
    pub(crate) fn with_hold(&self, amount: Amount) -> Result<Self, Rejection> {
        if self.holds >= crate::accounts::hold::HOLDS_PER_ACCOUNT_MAX {
            return Err(Rejection::TooManyHolds);
        }
        let less = u64::from(Plant::HoldOffByOne.is_on());
        let minor = amount.minor().saturating_sub(less);
        let held = self.held.checked_add(minor).ok_or(Rejection::BalanceLimit)?;
        Ok(Self { held, holds: self.holds.saturating_add(1), ..self.changed() })
    }

    /// The account after held money is posted. Only a judicial freeze blocks this, because the
    /// money was committed before the freeze.
    pub fn after_post(&self, amount: Amount) -> Result<Self, Rejection> {
        self.check_open()?;
        if self.freezes.of(Authority::Judicial).is_some() {
            return Err(Rejection::AccountFrozen);
        }
        self.after_release(amount.minor(), false).moved(Side::Debit, amount)
    }

    /// The account after held money is released. `ended` is true if this ends the hold.
    ///
    /// # Panics
    /// If more is released than is held (I4).
    #[must_use]
    pub fn after_release(&self, minor: u64, ended: bool) -> Self {
        let held = self.held.checked_sub(minor).expect("I4: the held amount covers every hold");
        let ended = u32::from(ended);
        let holds = self.holds.checked_sub(ended).expect("I4: an account counts its holds");
        Self { held, holds, ..self.changed() }
    }

    #[must_use]
    pub fn after_freeze(&self, authority: Authority, scope: Option<FreezeScope>) -> Self {
        Self { freezes: self.freezes.with(authority, scope), ..self.changed() }
    }

    pub(crate) fn after_operator_freeze(&self, scope: Option<FreezeScope>) -> Self {
        Self { freezes: self.freezes.with_operator_risk(scope), ..self.changed() }
    }

    pub(crate) fn after_protect(&self, protected: bool) -> Self {
        Self { protected, ..self.changed() }
    }

    /// Closes the account. The caller must have checked for blockers.
    #[must_use]
    pub fn after_close(&self) -> Self {
        Self { closed: true, ..self.changed() }
    }

    pub const fn check_open(&self) -> Result<(), Rejection> {
        if self.closed {
            return Err(Rejection::AccountClosed);
        }
        Ok(())
    }

    /// The account after a debit or credit that ignores freezes, as needed for system accounts.
    #[inline(always)]
    pub(crate) fn moved(&self, side: Side, amount: Amount) -> Result<Self, Rejection> {
        let minor = i128::from(amount.minor());
        let signed = if side == self.kind.side() { minor } else { minor.wrapping_neg() };
        let posted = self.posted.checked_add(signed).ok_or(Rejection::BalanceLimit)?;
        if posted > BALANCE_MAX && self.kind.is_bounded() && signed > 0 {
            return Err(Rejection::BalanceLimit);
        }
        Ok(Self { posted, ..self.changed() })
    }

    fn check_available(&self, amount: Amount) -> Result<(), Rejection> {
        let (available, requested) = (self.available(), amount.minor());
        if available < requested && self.kind.is_bounded() {
            return Err(Rejection::Insufficient { available, requested });
        }
        Ok(())
    }

    pub(crate) fn changed(&self) -> Self {
        Self { version: self.version.saturating_add(1), ..*self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_fits_its_budget() {
        assert!(size_of::<Account>() <= 80, "{} bytes", size_of::<Account>());
    }
}
