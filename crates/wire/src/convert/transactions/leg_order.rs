//! The bookmarks that let a transaction be resent with its legs in another order.
//!
//! Their ids and contents are stored, and must never change. No name that a tenant gives a bookmark leads to them.

use ledger::{
    AccountId, Command, Order, OrderId, Request, ScopedKey, Shards, Slot, TransactionAction,
    TransactionLeg,
};
use products::bookmark;

use super::legs::bitmask;
use crate::convert::Intent;
use crate::convert::bookmarks::new_bookmark;
use crate::convert::derive::bookmark_in;

/// Legs without their order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LegSet(Vec<TransactionLeg>);

impl LegSet {
    #[must_use]
    pub fn of(legs: &[TransactionLeg]) -> Self {
        let mut sorted = legs.to_vec();
        sorted.sort_by_cached_key(leg_bytes);
        Self(sorted)
    }

    /// The bookmark that holds the order in which these legs were first sent under a key, for any first payer. It is on a payer's
    /// shard, so the transaction depends on no further one.
    #[must_use]
    pub fn bookmark(&self, key: &ScopedKey) -> OrderId {
        let mut name = key.key.to_u128().to_be_bytes().to_vec();
        name.extend(self.0.iter().flat_map(leg_bytes));
        let slot = Slot::of(self.0.first().map_or(0, |leg| leg.debit.to_u128()));
        bookmark_in(b"paycore/legs", key.tenant, &name, slot)
    }

    /// Writes that bookmark: for each leg, its index in the set. It is rejected with `KEY_REUSED` if another order was first.
    #[must_use]
    pub fn record(&self, key: &ScopedKey, legs: &[TransactionLeg]) -> Intent {
        let indexes = legs.iter().filter_map(|leg| self.0.iter().position(|it| it == leg));
        let indexes: Vec<_> = indexes.map(|index| index.to_string()).collect();
        new_bookmark(key.tenant, self.bookmark(key), &indexes.join(" "))
    }

    /// The legs in the order that the bookmark holds.
    #[must_use]
    pub fn arrange(&self, recorded: &Order) -> Option<Vec<TransactionLeg>> {
        let indexes = bookmark::content(&recorded.body)?.split(' ');
        indexes.map(|index| self.0.get(index.parse::<usize>().ok()?).copied()).collect()
    }
}

fn leg_bytes(leg: &TransactionLeg) -> Vec<u8> {
    let [debit, credit] = [leg.debit, leg.credit].map(|id| id.to_u128().to_be_bytes());
    let (minor, code) = (leg.amount.minor().to_be_bytes(), leg.currency.code().as_bytes());
    [&debit[..], &credit[..], &minor[..], code, b"\0".as_slice()].concat()
}

/// The bookmark that names the payer who has a key's outcome in place of its subject. It is on the subject's shard.
#[must_use]
pub fn forwarding_id(key: &ScopedKey) -> OrderId {
    let name = [key.key.to_u128().to_be_bytes(), key.subject.to_be_bytes()].concat();
    bookmark_in(b"paycore/fwrd", key.tenant, &name, Slot::of(key.subject))
}

/// Writes the bookmark of [`forwarding_id`].
#[must_use]
pub fn forward(key: &ScopedKey, payer: AccountId) -> Intent {
    new_bookmark(key.tenant, forwarding_id(key), &payer.to_string())
}

/// Reads the bookmark of [`forwarding_id`].
#[must_use]
pub fn forwarded_to(recorded: &Order) -> Option<AccountId> {
    bookmark::content(&recorded.body)?.parse().ok()
}

impl Intent {
    /// The legs of a transaction's request. Other requests have none.
    #[must_use]
    pub fn legs(&self) -> &[TransactionLeg] {
        let Command::Transaction { action, .. } = self.request.command.bare() else { return &[] };
        action.legs()
    }

    /// A new transaction with its legs in another order, addressed to their first payer. Other requests are unchanged.
    #[must_use]
    pub fn with_legs(self, legs: Vec<TransactionLeg>, shards: Shards) -> Self {
        let Command::Transaction { action, .. } = self.request.command.bare() else { return self };
        let (mode, up_to) = match **action {
            TransactionAction::Create { mode, .. } => (mode, 0),
            TransactionAction::CreateUpTo { mode, up_to, .. } => (mode, up_to),
            _ => return self,
        };
        let mut unmatched: Vec<_> = action.legs().iter().zip(0..u64::BITS).collect();
        let up_to = bitmask(legs.iter().map(|leg| {
            let found = unmatched.iter().position(|(it, _)| *it == leg);
            found.is_some_and(|at| up_to.wrapping_shr(unmatched.remove(at).1) & 1 == 1)
        }));
        let command = TransactionAction::create(legs, mode, up_to).command(shards);
        let mut request = Request { key: self.request.key, tenant: self.request.tenant, command };
        request.attach(|it| *it = self.request.command.attachments().cloned().unwrap_or_default());
        Self { request, ..self }
    }
}
