//! One person with several accounts: his limits and his free quota are used up by all of them together.
//!
//! An owner's accounts live on one shard. Each record counts what it has made itself, and reads the others in the entry in which it decides.

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Limit, Order, Present, Rejection, TenantId, codec};

use super::Body;
use super::counters::{Count, Counted};
use super::wallet::record_id;
use crate::calendar::BusinessDate;
use crate::refused::Refused;
use crate::used::Used;

/// Accounts of one owner in one currency at the most, closed ones included: each payment reads them all.
pub const OWNER_ACCOUNTS_MAX: usize = 16;

/// Bytes at the beginning of a body that has an owner.
const OWNER_BYTES: usize = 17;

/// A person, by the hash of what his tenant calls him.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Owner(pub u128);

/// Whose record an order is. The ledger asks at every change, so the rest of the body is not read.
pub(super) fn owner_of(order: &Order) -> Option<Owner> {
    codec::get_hot(order.body.get(..OWNER_BYTES)?).ok()?
}

/// An owner's customer records. Other kinds of order choose their groups by ids that callers pick.
fn records(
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
    others.filter(|it| it.id != id).map(|it| Body::of(it).account).chain([wallet]).collect()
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

    /// What they have taken in a date's period.
    pub(super) fn used(&self, count: Count, date: BusinessDate) -> Used {
        self.0.iter().map(|other| other.counters.used(count, date)).fold(Used::NONE, Used::plus)
    }
}

impl Body {
    /// An account gets its owner once: what it has used could be shed otherwise.
    pub(super) fn own(
        &mut self,
        owner: Owner,
        record: &Order,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let is_anothers = self.owner.is_some_and(|known| known != owner);
        if is_anothers || Others::of(Some(owner), record, present).0.len() >= OWNER_ACCOUNTS_MAX {
            return Err(Rejection::OwnerConflict);
        }
        self.owner = Some(owner);
        Ok(())
    }

    /// Counts an order against what his other accounts have left of each limit.
    pub(super) fn count(
        &mut self,
        today: BusinessDate,
        minor: u64,
        limits: &[(Count, (Limit, u64))],
        others: &Others,
    ) -> Result<Counted, Refused> {
        let left = limits.iter().map(|&(count, (limit, most))| {
            (count, (limit, most.saturating_sub(others.used(count, today).sum())))
        });
        self.counters.count(today, minor, &left.collect::<Vec<_>>())
    }
}
