//! The accounts that a tenant allows to send household bills.

use crate::directory::Directory;
use crate::model::id::{AccountId, TenantId};
use crate::protocol::directory::Name;
use crate::protocol::rejection::Rejection;

/// Maximum billers of a tenant. Removed ones count too, because their tombstones stay.
const BILLERS_MAX: usize = 100;

impl Directory {
    #[must_use]
    pub fn is_biller(&self, tenant: TenantId, account: AccountId) -> bool {
        self.get(&Name::Biller(tenant, account)).is_some()
    }

    /// A tenant's billers, each with the number of its kind.
    pub fn billers(&self, tenant: TenantId) -> impl Iterator<Item = (AccountId, u64)> {
        self.billers_ever(tenant)
            .filter_map(move |it| Some((it, self.number(&Name::Biller(tenant, it))?)))
    }

    pub(super) fn check_biller(&self, tenant: TenantId, new: AccountId) -> Result<(), Rejection> {
        let others = self.billers_ever(tenant).filter(|it| *it != new).count();
        if others < BILLERS_MAX { Ok(()) } else { Err(Rejection::TooManyBillers) }
    }

    fn billers_ever(&self, tenant: TenantId) -> impl Iterator<Item = AccountId> {
        self.names_from(Name::Biller(tenant, AccountId::from_u128(0))).map_while(move |name| {
            let Name::Biller(owner, account) = *name else { return None };
            (owner == tenant).then_some(account)
        })
    }
}
