//! Tenant isolation: which tenants may pay each other.
//!
//! The rules are directory records, which the meta group sends to every shard. Only the payee's
//! shard knows the payee's tenant, so it decides, and a cross-shard payment carries its [`Origin`].
//! A withdrawn permission keeps the time at which it ended, so that earlier holds and orders complete.
//!
//! Invariants:
//! - A payee that the payer may not pay gives exactly the result of one that does not exist.
//! - An asset never leaves its tenant, whatever is permitted.
//! - Refunds, returns and reversals are never refused because of a tenant.

use crate::accounts::account::Account;
use crate::directory::Directory;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId, Time};
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::payment::Origin;
use crate::protocol::rejection::Rejection;

/// The operator funds tenants' accounts and pays out unclaimed money, so it may pay any tenant.
pub(crate) const OPERATOR: TenantId = TenantId(0);

impl Directory {
    /// Whether a tenant may pay an account, for an order that was agreed at a time.
    #[must_use]
    pub fn may_pay(&self, tenant: TenantId, agreed_at: Time, payee: &Account) -> bool {
        let is_allowed =
            || tenant == OPERATOR || self.allows(Origin { tenant, agreed_at }, payee.tenant);
        tenant == payee.tenant || (!payee.currency.is_asset() && is_allowed())
    }

    fn allows(&self, origin: Origin, payee: TenantId) -> bool {
        let names = [Name::AllTenants, Name::tenant_pair(origin.tenant, payee)];
        !self.isolates_tenants()
            || names.iter().filter_map(|name| self.get(name)).any(|record| {
                *record == Record::Allowed
                    || matches!(record, Record::AllowedUntil(end) if origin.agreed_at <= *end)
            })
    }
}

impl Ledger {
    /// The origin of a tenant's payment, or `None` if it may go to any tenant.
    #[inline]
    pub(crate) fn origin(&self, tenant: TenantId, agreed_at: Option<Time>) -> Option<Origin> {
        let agreed_at = agreed_at.unwrap_or(Time(u64::MAX));
        (tenant != OPERATOR && self.directory.isolates_tenants())
            .then_some(Origin { tenant, agreed_at })
    }

    /// Like [`Self::origin`], for a payment that may be in a tenant's asset. Such a payment always
    /// has an origin.
    #[inline]
    pub(crate) fn origin_in(
        &self,
        tenant: TenantId,
        agreed_at: Option<Time>,
        currency: Currency,
    ) -> Option<Origin> {
        let of_asset =
            || currency.is_asset().then_some(Origin { tenant, agreed_at: Time(u64::MAX) });
        self.origin(tenant, agreed_at).or_else(of_asset)
    }

    #[inline]
    pub(crate) fn may_pay(&self, origin: Option<Origin>, payee: TenantId) -> bool {
        origin.is_none_or(|origin| origin.tenant == payee || self.directory.allows(origin, payee))
    }

    /// Must come before every other check of the payee, which would reveal its state.
    #[inline]
    pub(crate) fn check_visible(
        &self,
        origin: Option<Origin>,
        payee: &Account,
    ) -> Result<(), Rejection> {
        let is_visible = origin.is_none_or(|origin| {
            origin.tenant == payee.tenant
                || (!payee.currency.is_asset() && self.directory.allows(origin, payee.tenant))
        });
        if is_visible { Ok(()) } else { Err(Rejection::AccountNotFound) }
    }

    /// Rejects an isolated tenant's payout early if this shard knows that it would end up unclaimed.
    pub(crate) fn check_receiver(
        &self,
        origin: Option<Origin>,
        receiver: &AccountId,
    ) -> Result<(), Rejection> {
        if origin.is_none() || !self.is_here(receiver) {
            return Ok(());
        }
        self.check_visible(origin, &self.payee(receiver)?)
    }

    /// Grants or withdraws a permission in the meta group. Repeating either changes nothing.
    pub(crate) fn set_permission(&mut self, name: &Name, allow: bool) -> Result<(), Rejection> {
        if !self.has(Feature::TenantIsolation) {
            return Err(Rejection::InvalidCommand);
        }
        let is_allowed = if *name == Name::AllTenants {
            !self.directory.isolates_tenants()
        } else {
            self.directory.get(name) == Some(&Record::Allowed)
        };
        if is_allowed == allow {
            return Ok(());
        }
        if !self.directory.has_room(name) {
            return Err(Rejection::DirectoryFull);
        }

        let record = if allow { Record::Allowed } else { Record::AllowedUntil(self.now) };
        self.write_record(name, &record);
        Ok(())
    }
}
