//! Who owns an account.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{AccountId, AccountKind, ChildScan, OrderId, OwnerRecord, Posting, TenantId};
use products::customer::{self, Owner};
use runtime::Instant;
use tonic::Status;
use wire::convert::customer_of;

use super::{ReadOptions, Reads};

/// The most counterparties in a wallet's own slot that are examined. A history has few strangers there, and each takes three reads.
const EXAMINED_MAX: usize = 64;

impl Reads {
    /// The owners that these accounts were opened with.
    pub(crate) async fn owners(
        &self,
        tenant: TenantId,
        accounts: Vec<AccountId>,
        deadline: Instant,
    ) -> Result<BTreeMap<AccountId, OwnerRecord>, Status> {
        let mut owners = BTreeMap::new();
        let mut by_shard: BTreeMap<u16, BTreeSet<AccountId>> = BTreeMap::new();
        for account in accounts {
            by_shard.entry(self.router.shards().shard(account.slot())).or_default().insert(account);
        }
        for (shard, accounts) in by_shard {
            let scan =
                |account: &AccountId| ChildScan::newest(OwnerRecord::parent(tenant, *account));
            let scans: Vec<_> = accounts.iter().map(scan).collect();
            let found = self.children(shard, &scans, deadline).await?;
            let records = found.iter().map(|it| OwnerRecord::read(&it.first()?.value));
            owners.extend(accounts.into_iter().zip(records).filter_map(|(id, it)| Some((id, it?))));
        }
        Ok(owners)
    }

    /// Marks the postings with another person who happens to have the wallet's slot.
    pub(super) async fn mark_strangers(
        &self,
        tenant: TenantId,
        wallet: AccountId,
        postings: &mut [Posting],
        deadline: Instant,
    ) -> Result<(), Status> {
        let in_slot = postings.iter().map(|it| it.counter).filter(|it| it.slot() == wallet.slot());
        let doubtful: BTreeSet<_> = in_slot.filter(|it| !AccountKind::reserves(*it)).collect();
        if doubtful.is_empty() {
            return Ok(());
        }
        let (opened, linked) = self.person(tenant, wallet, deadline).await?;
        for counter in doubtful.into_iter().take(EXAMINED_MAX) {
            let other = self.account_behind(tenant, counter, deadline).await?;
            let Some(other) = other.filter(|it| *it != wallet) else { continue };
            let (other_opened, other_linked) = self.person(tenant, other, deadline).await?;
            if (opened.is_none() || opened != other_opened)
                && (linked.is_none() || linked != other_linked)
            {
                let with_other = postings.iter_mut().filter(|it| it.counter == counter);
                with_other.for_each(Posting::mark_stranger);
            }
        }
        Ok(())
    }

    /// A counterparty itself, or the merchant of an order.
    async fn account_behind(
        &self,
        tenant: TenantId,
        counter: AccountId,
        deadline: Instant,
    ) -> Result<Option<AccountId>, Status> {
        let Some(id) = OrderId::of_payee(counter) else { return Ok(Some(counter)) };
        if !products::has_merchant(id) {
            return Ok(None);
        }
        let order = self.own_order(tenant, id, ReadOptions::fresh(deadline)).await?;
        Ok(order.as_ref().and_then(products::merchant_of))
    }

    /// The owner that an account was opened with, and the one in its customer record.
    async fn person(
        &self,
        tenant: TenantId,
        account: AccountId,
        deadline: Instant,
    ) -> Result<(Option<u128>, Option<Owner>), Status> {
        let opened = self.owners(tenant, vec![account], deadline).await?.remove(&account);
        let id = customer_of(tenant, account);
        let record = self.own_order(tenant, id, ReadOptions::fresh(deadline)).await?;
        Ok((opened.map(|it| it.owner), record.and_then(|it| customer::Body::of(&it).owner)))
    }
}
