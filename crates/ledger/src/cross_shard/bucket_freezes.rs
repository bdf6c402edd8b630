//! Freezes of accounts whose money is on other shards.
//!
//! A charge must know whether its merchant is frozen. From feature level 2 on, the merchant's shard
//! sends each change to the shards of its buckets, which keep a copy and confirm it.
//!
//! Any shard may hold unclaimed money for a closed account. From level 3 on, the freezes of a closed
//! account therefore go to all of them.
//!
//! Invariant: a freeze or unfreeze has no outcome until every one of those shards has confirmed it.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::accounts::account::Account;
use crate::cross_shard::channels::Pending;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::freeze::FreezeScope;
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::model::key::ScopedKey;
use crate::protocol::message::{BucketFreeze, Message};

impl Ledger {
    /// The widest freeze that products must respect for an account of this shard, or for a merchant
    /// with a bucket here.
    pub(crate) fn freeze_of(&self, id: AccountId, tenant: TenantId) -> Option<FreezeScope> {
        if !self.is_here(&id) {
            return self.bucket_freezes.get(&(id, tenant)).copied();
        }
        let scope = self.owned(&id, tenant).ok()?.freezes.widest();
        scope.filter(|_| self.has(Feature::OrderFreezes))
    }

    /// Whether a freeze blocks a closed account's unclaimed money. The account may belong to any
    /// shard and tenant.
    pub(crate) fn freezes_unclaimed(&self, id: AccountId) -> bool {
        let mut copies = self.bucket_freezes.range((id, TenantId(0))..=(id, TenantId(u32::MAX)));
        self.has(Feature::ClosedAccountFreezes)
            && (copies.next().is_some() || self.closed_and_frozen(id).is_some())
    }

    fn closed_and_frozen(&self, id: AccountId) -> Option<Account> {
        let account = self.accounts.get(&id)?.account;
        (account.closed && account.freezes.stops_debit()).then_some(account)
    }

    /// Closing an account does not end its freezes.
    pub(crate) fn send_freeze_at_close(&mut self, id: AccountId) {
        if self.has(Feature::ClosedAccountFreezes)
            && let Some(account) = self.closed_and_frozen(id)
        {
            self.send_freeze(&account, None);
        }
    }

    /// Sends the freeze that a request has just changed. Returns whether its key now waits.
    #[cold]
    pub(crate) fn await_buckets(
        &mut self,
        position: u16,
        scoped: ScopedKey,
        fingerprint: u128,
    ) -> bool {
        if !self.has(Feature::OrderFreezes) {
            return false;
        }
        let Ok(account) = self.payee(&AccountId::from_u128(scoped.subject)) else { return false };
        let request = self.transfer_at(position);
        let open = self.send_freeze(&account, Some(request));
        if open != 0 {
            let (returned, why, reverses, spent_by) = (0, None, None, None);
            let pending = Pending { scoped, fingerprint, open, returned, why, reverses, spent_by };
            self.channels.wait(request, pending);
        }
        open != 0
    }

    /// Returns a bitmask of the shards that the freeze was sent to.
    pub(crate) fn send_freeze(&mut self, account: &Account, request: Option<TransferId>) -> u64 {
        let (merchant, tenant, scope) = (account.id, account.tenant, account.freezes.widest());
        let away = merchant.all_buckets().filter(|bucket| !self.is_here(bucket));
        let mut peers: BTreeSet<u16> = away.map(|bucket| self.shard_of(&bucket)).collect();
        if account.closed && self.has(Feature::ClosedAccountFreezes) {
            peers.extend((0..self.books.shards.count()).filter(|peer| *peer != self.books.shard));
        }
        let freeze = BucketFreeze { merchant, tenant, scope, request };
        for peer in &peers {
            self.channels.send(*peer, Message::Freeze(freeze));
        }
        peers.into_iter().fold(0, |bits, peer| bits | 1_u64.checked_shl(peer.into()).unwrap_or(0))
    }

    pub(crate) fn take_freeze(&mut self, from: u16, freeze: &BucketFreeze) {
        let BucketFreeze { merchant, tenant, scope, request } = *freeze;
        let freezes = Arc::make_mut(&mut self.bucket_freezes);
        match scope {
            Some(scope) => freezes.insert((merchant, tenant), scope),
            None => freezes.remove(&(merchant, tenant)),
        };
        if let Some(request) = request {
            self.channels.send(from, Message::FreezeConfirmed(request));
        }
    }
}
