//! The sessions and merchant keys that reads have confirmed, under a lease from each shard.
//!
//! Every read of an account's credentials also renews the lease on its whole shard, and names the accounts that have lost
//! credentials since the last one. Those are dropped and all others stay, so a wallet is read once however seldom it calls. The
//! shard answers a revocation only when the leases that missed it have ended (`shard/src/leases.rs`).
//!
//! Invariants:
//! - Only a read refuses a credential, and only a read adds one.
//! - The cache of a shard reflects every revocation up to its `count`. Whenever that cannot be shown, as after a change of leader
//!   or a restore, the cache is emptied.
//! - A lease runs from before its read was sent, so no delay can lengthen it.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use access::Token;
use ledger::{AccountId, Plant, Shards, TenantId, Time};
use runtime::Instant;
use wire::convert::sixteen;
use wire::limits::CREDENTIAL_LEASE_MS;
use wire::proto::cluster::{CredentialLease, LiveCredential};

const LEASE: Duration = Duration::from_millis(CREDENTIAL_LEASE_MS);

/// After this long without a read of a shard, one call reads although it need not. The rest of the lease is for the answer.
const RENEW_AFTER: Duration = Duration::from_millis(200);

/// The ledger drops an expired credential without a revocation, and by its own clock. So one that expires this soon is read.
const EXPIRY_MARGIN_MS: u64 = 5_000;

/// The credentials in one of the two generations, for each worker thread. Both take about 16 MiB when they are full.
const GENERATION_MAX: usize = 110_000;

#[derive(Debug)]
pub(crate) struct Leases {
    shards: Shards,
    generation_max: usize,
    caches: Vec<Mutex<Cache>>,
}

/// A moment by two clocks. A lease ends by either: the monotonic one stands still while a machine is suspended, and the other can be
/// set back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub(crate) instant: Instant,
    pub(crate) time: Time,
}

/// A read that a call must make.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Miss {
    /// The last revocation that the cache reflects.
    pub(crate) after: u64,
    began: Moment,
}

#[derive(Debug, Default)]
struct Cache {
    list: u64,
    count: u64,
    leased: Option<Moment>,
    asked: Option<Instant>,
    cluster_ms: u64,
    /// When `young` is full it replaces `old`, from which each account that calls again moves back.
    young: Generation,
    old: Generation,
    added: usize,
}

type Generation = HashMap<u128, Box<[Confirmed]>>;

#[derive(Clone, Copy, Debug)]
struct Confirmed {
    tenant: TenantId,
    id: u64,
    expires_ms: u64,
    rights: Rights,
}

/// What a valid credential may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rights {
    All,
    /// A merchant key from before a restore, until its tenant confirms it.
    TakesPayments,
}

impl Rights {
    pub(crate) const fn of(credential: &LiveCredential) -> Self {
        if credential.needs_confirmation { Self::TakesPayments } else { Self::All }
    }
}

impl Leases {
    pub(crate) fn new(shards: Shards, workers: NonZeroUsize) -> Self {
        let all = GENERATION_MAX.saturating_mul(workers.get());
        let generation_max = all.checked_div(shards.count().into()).unwrap_or(all);
        let caches = (0..shards.count()).map(|_| Mutex::default()).collect();
        Self { shards, generation_max, caches }
    }

    /// `Ok` if the credential is valid for a call that began before `now`.
    pub(crate) fn check(&self, token: &Token, now: Moment) -> Result<Rights, Miss> {
        let mut cache = self.cache(token);
        let age = |of| now.instant.saturating_duration_since(of);
        let is_leased = cache.leased.is_some_and(|began| {
            age(began.instant) < LEASE && now.time < began.time.plus_ms(CREDENTIAL_LEASE_MS)
                || Plant::EndlessLease.is_on()
        });
        let is_due = cache.asked.is_none_or(|asked| age(asked) >= RENEW_AFTER);
        if is_leased
            && !is_due
            && let Some(rights) = cache.find(token, now.time, self.generation_max)
        {
            return Ok(rights);
        }
        cache.asked = Some(now.instant);
        Err(Miss { after: cache.count, began: now })
    }

    /// Takes in the answer to a miss: all credentials of the token's account, and a lease.
    pub(crate) fn renew(
        &self,
        token: &Token,
        miss: Miss,
        credentials: &[LiveCredential],
        lease: &CredentialLease,
    ) {
        let mut cache = self.cache(token);
        let is_same_list = cache.leased.is_some() && cache.list == lease.list;
        if is_same_list && lease.count < cache.count {
            // A later answer has overtaken it, and may have revoked what it shows.
            return;
        }
        let news = usize::try_from(lease.count.saturating_sub(cache.count)).unwrap_or(usize::MAX);
        let revoked = lease.revoked.len().checked_sub(news).and_then(|it| lease.revoked.get(it..));
        let mut dropped = None;
        match revoked.filter(|_| is_same_list) {
            Some(revoked) => revoked.iter().filter_map(|it| sixteen(it)).for_each(|account| {
                cache.young.remove(&account);
                cache.old.remove(&account);
            }),
            None => {
                let empty = Cache { asked: cache.asked, ..Cache::default() };
                dropped = Some(std::mem::replace(&mut *cache, empty));
            }
        }
        (cache.list, cache.count, cache.cluster_ms) = (lease.list, lease.count, lease.now_ms);
        if cache.leased.is_none_or(|known| known.instant < miss.began.instant) {
            cache.leased = Some(miss.began);
        }
        if !credentials.is_empty() {
            let confirm = |it: &LiveCredential| Confirmed {
                tenant: token.tenant,
                id: it.id,
                expires_ms: it.expires_ms,
                rights: Rights::of(it),
            };
            cache.add(
                token.subject,
                credentials.iter().map(confirm).collect(),
                self.generation_max,
            );
        }
        // Freeing a full cache takes milliseconds, for which other workers need not wait.
        drop((cache, dropped));
    }

    fn cache(&self, token: &Token) -> MutexGuard<'_, Cache> {
        let shard = self.shards.shard(AccountId::from_u128(token.subject).slot());
        let cache = self.caches.get(usize::from(shard)).expect("each shard has one");
        cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cache {
    fn find(&mut self, token: &Token, now: Time, generation_max: usize) -> Option<Rights> {
        let soon_ms = now.0.max(self.cluster_ms).saturating_add(EXPIRY_MARGIN_MS);
        let rights = |it: &Confirmed| {
            let is_own = (it.tenant, it.id) == (token.tenant, token.id);
            (is_own && soon_ms < it.expires_ms).then_some(it.rights)
        };
        if let Some(confirmed) = self.young.get(&token.subject) {
            return confirmed.iter().find_map(rights);
        }
        let confirmed = self.old.remove(&token.subject)?;
        let found = confirmed.iter().find_map(rights);
        self.add(token.subject, confirmed, generation_max);
        found
    }

    fn add(&mut self, account: u128, confirmed: Box<[Confirmed]>, generation_max: usize) {
        let count = confirmed.len();
        let replaced = self.young.insert(account, confirmed).map_or(0, |it| it.len());
        self.added = self.added.saturating_add(count).saturating_sub(replaced);
        if self.added >= generation_max {
            (self.old, self.added) = (std::mem::take(&mut self.young), 0);
        }
    }
}

#[cfg(test)]
mod tests;
