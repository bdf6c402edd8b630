//! Limits a gateway's downloads in progress. Each counts once against a rate limit, but makes many reads.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use ledger::{AccountId, TenantId};
use tonic::Status;
use wire::status::{self, GatewayLimit};

/// A download holds a few pages, so these stay within some tens of megabytes.
const DOWNLOADS_MAX: usize = 32;
const OF_TENANT_MAX: usize = 8;

/// The second lets a customer retry while a broken connection is still open.
const OF_WALLET_MAX: usize = 2;

#[derive(Debug, Default)]
pub(crate) struct Downloads(Mutex<Vec<(TenantId, AccountId, Weak<()>)>>);

impl Downloads {
    /// Takes a slot until the result is dropped.
    pub(super) fn take(&self, tenant: TenantId, account: AccountId) -> Result<Arc<()>, Status> {
        let mut running = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        running.retain(|(.., slot)| slot.strong_count() > 0);
        let of_tenant = running.iter().filter(|(owner, ..)| *owner == tenant);
        if running.len() >= DOWNLOADS_MAX
            || of_tenant.clone().count() >= OF_TENANT_MAX
            || of_tenant.filter(|(_, wallet, _)| *wallet == account).count() >= OF_WALLET_MAX
        {
            return Err(status::exceeded(GatewayLimit::Downloads, None));
        }
        let slot = Arc::new(());
        running.push((tenant, account, Arc::downgrade(&slot)));
        Ok(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_wallet_and_no_tenant_takes_all_slots() {
        let downloads = Downloads::default();
        let take =
            |tenant, wallet| downloads.take(TenantId(tenant), AccountId::from_u128(wallet)).ok();
        let mut held: Vec<_> = (0..99).filter_map(|_| take(1, 1)).collect();
        assert_eq!(held.len(), OF_WALLET_MAX);
        held.extend((0..99).filter_map(|wallet| take(1, wallet)));
        assert_eq!(held.len(), OF_TENANT_MAX);
        held.extend((0..99).filter_map(|tenant| take(tenant, 1)));
        assert_eq!(held.len(), DOWNLOADS_MAX);
        held.clear();
        assert!(take(1, 1).is_some());
    }
}
