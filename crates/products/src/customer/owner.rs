//! A person with several accounts, which share their limits and free quota.
//!
//! An owner's accounts are on one shard. Each record counts only its own orders, and reads the
//! other records in the entry that checks a limit.

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Feature, Limit, Order, Present, Rejection, TenantId, codec};

use super::body::Body;
use super::counters::{Count, Counted, Counters};
use crate::model::calendar::BusinessDate;
use crate::model::ids::record_id;
use crate::model::refused::Refused;
use crate::model::used::Used;

/// Maximum accounts of one owner in one currency, including closed ones. Each payment reads them
/// all.
pub const OWNER_ACCOUNTS_MAX: usize = 16;

/// The same with erased accounts, which only this bound counts.
const WITH_ERASED_MAX: usize = 64;

/// The length of the encoded owner at the start of a body.
const OWNER_BYTES: usize = 17;

/// A person. An action has the hash of the tenant's id for that person, and a record has its [stored form](Self::stored).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Owner(pub u128);

impl Owner {
    /// The gateway's MAC of the hash, which confirms no guess. A person whose records already have the hash keeps it, and so stays one.
    fn stored(self, tenant: TenantId, present: Present<'_>) -> Self {
        let is_new = records(Some(self), tenant, present).next().is_none();
        present.keyed_owner().filter(|_| is_new).map_or(self, Self)
    }
}

/// The owner of a customer record. The rest of the body is not decoded.
pub(super) fn owner_of(order: &Order) -> Option<Owner> {
    codec::get_hot(order.body.get(..OWNER_BYTES)?).ok()?
}

/// An owner's customer records. Other kinds of order are skipped, because their groups come from
/// ids that callers choose.
pub(super) fn records(
    owner: Option<Owner>,
    tenant: TenantId,
    present: Present<'_>,
) -> impl Iterator<Item = &Order> {
    let all = owner.into_iter().flat_map(move |Owner(name)| present.group(name));
    all.filter(move |it| it.tenant == tenant && it.id.kind() == Some(AccountKind::Customer))
}

/// A wallet, and its owner's other wallets in every currency.
pub(crate) fn wallets_of_owner(
    tenant: TenantId,
    wallet: AccountId,
    present: Present<'_>,
) -> Vec<AccountId> {
    let id = record_id(tenant, wallet);
    let others = records(present.open_order(id).and_then(owner_of), tenant, present);
    others.filter(|it| it.id != id).map(Body::account_of).chain([wallet]).collect()
}

/// The records of an owner's other accounts.
pub(super) struct Others(Vec<Body>);

impl Others {
    pub(super) fn of(owner: Option<Owner>, own: &Order, present: Present<'_>) -> Self {
        let all = records(owner, own.tenant, present);
        let others = all.filter(|other| other.id != own.id && other.currency == own.currency);
        Self(others.map(Body::of).collect())
    }

    pub(super) fn accounts(&self) -> impl Iterator<Item = AccountId> {
        self.0.iter().map(|other| other.account)
    }

    /// Their total usage in the period that contains `date`.
    pub(super) fn used(&self, count: Count, date: BusinessDate) -> Used {
        self.0.iter().map(|other| other.counters.used(count, date)).fold(Used::NONE, Used::plus)
    }
}

impl Body {
    /// Whether it has no owner, and has counted no payment. A gateway looks for an owner before the first.
    #[must_use]
    pub fn may_lack_owner(&self) -> bool {
        self.owner.is_none() && self.counters == Counters::default()
    }

    /// Sets the owner. It cannot be changed later, because that would reset the used limits.
    pub(super) fn own(
        &mut self,
        owner: Owner,
        record: &Order,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let owner = owner.stored(record.tenant, present);
        let is_anothers = self.owner.is_some_and(|known| known != owner);
        let others = Others::of(Some(owner), record, present);
        let is_counted =
            |it: &AccountId| !(present.has(Feature::LastingOwners) && present.is_erased(*it));
        let counted = others.accounts().filter(is_counted).count();
        if is_anothers || counted >= OWNER_ACCOUNTS_MAX || others.0.len() >= WITH_ERASED_MAX {
            return Err(Rejection::OwnerConflict);
        }
        self.owner = Some(owner);
        Ok(())
    }

    /// Counts an order against each limit, less what the owner's other accounts have used.
    pub(super) fn count(
        &mut self,
        today: BusinessDate,
        minor: u64,
        limits: &[(Count, (Limit, u64))],
        others: &Others,
    ) -> Result<Counted, Refused> {
        if others.0.is_empty() {
            return self.counters.count(today, minor, limits);
        }
        let left = limits.iter().map(|&(count, (limit, most))| {
            (count, (limit, most.saturating_sub(others.used(count, today).sum())))
        });
        self.counters.count(today, minor, &left.collect::<Vec<_>>())
    }
}
