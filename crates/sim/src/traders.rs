//! The accounts in dollars and points that transactions use. They have no opening balances, so each currency sums to zero.

use ledger::{AMOUNT_MAX, AccountId, AccountKind, Currency, Shards};

use crate::accounts;

/// What each wallet gets from the external account, and each overdraft's limit, in minor units.
pub(crate) const FUNDS: u64 = 1_000;

/// The traders' spare numbers start here, above those of all clients.
const FIRST_NUMBER: u64 = 1 << 40;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Trader {
    pub(crate) id: AccountId,
    pub(crate) currency: Currency,
    pub(crate) kind: AccountKind,
    /// How far it may go below zero, in minor units.
    pub(crate) limit: u64,
}

/// A real currency, in which limits need the operator's cap.
pub(crate) fn dollars() -> Currency {
    Currency::from_code("USD").expect("it is a currency")
}

/// A tenant's own asset.
pub(crate) fn points() -> Currency {
    Currency::from_code("PTS/0").expect("it is an asset's code")
}

/// Two wallets and an overdraft on each shard, and an external account for each currency.
pub(crate) fn all(shards: Shards) -> Vec<Trader> {
    let of_shard = |shard| {
        [
            (shard, dollars(), AccountKind::Wallet, 0),
            (shard, dollars(), AccountKind::Overdraft, FUNDS),
            (shard, points(), AccountKind::Wallet, 0),
        ]
    };
    let external = [
        (0, dollars(), AccountKind::External, 100 * FUNDS),
        (shards.count().saturating_sub(1), points(), AccountKind::External, AMOUNT_MAX),
    ];
    let all = (0..shards.count()).flat_map(of_shard).chain(external).zip(FIRST_NUMBER..);
    all.map(|((shard, currency, kind, limit), number)| {
        let id = accounts::spare(number, shards.first_slot(shard));
        Trader { id, currency, kind, limit }
    })
    .collect()
}
