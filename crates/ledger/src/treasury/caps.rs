//! The cap on a tenant's overdraft limits in one real currency.
//!
//! The meta group keeps the cap, and how much of it the shards have reserved. A shard reserves before
//! it raises a limit, and releases after it has lowered one.
//!
//! Invariant: the sum of the limits on all shards ≤ what is reserved ≤ the cap.

use crate::directory::Directory;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::TenantId;
use crate::protocol::directory::{Name, Record};
use crate::protocol::rejection::Rejection;
use crate::protocol::treasury::LimitRaise;

impl Directory {
    /// A tenant's overdraft cap, and how much of it is in use, in minor units.
    #[must_use]
    pub fn overdraft_cap(&self, tenant: TenantId, currency: Currency) -> (u64, u64) {
        let number = |name| self.number(&name).unwrap_or(0);
        (
            number(Name::OverdraftCap(tenant, currency)),
            number(Name::OverdraftUsed(tenant, currency)),
        )
    }

    /// The tenants and currencies that have ever had a cap, in order.
    pub fn overdraft_caps(&self) -> impl Iterator<Item = (TenantId, Currency)> {
        self.names_from(Name::OverdraftCap(TenantId(0), Currency::MIN)).map_while(|name| {
            if let Name::OverdraftCap(tenant, of) = *name { Some((tenant, of)) } else { None }
        })
    }

    /// A cap cannot fall below what is in use.
    pub(crate) fn check_cap(
        &self,
        tenant: TenantId,
        currency: Currency,
        record: &Record,
    ) -> Result<(), Rejection> {
        let (_, used) = self.overdraft_cap(tenant, currency);
        if matches!(record, Record::Number(cap) if *cap >= used) {
            Ok(())
        } else {
            Err(Rejection::LimitInUse { used })
        }
    }
}

impl Ledger {
    pub(super) fn reserve_cap(&mut self, raise: &LimitRaise) -> Result<(), Rejection> {
        let (cap, used) = self.directory.overdraft_cap(raise.tenant, raise.currency);
        let (available, requested) = (cap.saturating_sub(used), raise.minor());
        if requested > available {
            return Err(Rejection::OverdraftCapExceeded { available, requested });
        }
        let name = Name::OverdraftUsed(raise.tenant, raise.currency);
        if !self.directory.has_room(&name) {
            return Err(Rejection::DirectoryFull);
        }

        self.write_record(&name, &Record::Number(used.saturating_add(requested)));
        Ok(())
    }

    pub(super) fn release_cap(&mut self, tenant: TenantId, currency: Currency, minor: u64) {
        let name = Name::OverdraftUsed(tenant, currency);
        if let Some(used) = self.directory.number(&name) {
            self.write_record(&name, &Record::Number(used.saturating_sub(minor)));
        }
    }
}
