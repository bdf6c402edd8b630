//! A run's accounts: the same number on each shard, several per slot, each opened with the same
//! balance.

use ledger::{
    AccountId, AccountKind, Amount, Buckets, Command, Currency, HoldId, Leg, Shards, Slot,
    TransferId,
};

/// Each account's opening balance, in fen.
pub(crate) const OPENING: u64 = 100_000;

/// The envelope share that is sent to a frozen or closed account, in fen.
pub(crate) const UNCLAIMED: u64 = 88;

/// Accounts per shard, and per slot. Only accounts that share a slot can pay in one request.
const PER_SHARD: u16 = 6;
const PER_SLOT: u16 = 3;

/// The fixed bits that make an id a UUIDv7.
const UNIQUE: u128 = 0x0192_0000_0000_7000_8000_0000_0000_0000;

/// The first 16 bits of a spare account's id.
const SPARE: u128 = 0x0193;

/// All regular accounts. The first of each shard is a large merchant, with a bucket on every shard.
pub(crate) fn all(shards: Shards) -> Vec<AccountId> {
    let numbers = (0..shards.count()).flat_map(|shard| (0..PER_SHARD).map(move |n| (shard, n)));
    numbers
        .map(|(shard, n)| {
            let slot = shards.first_slot(shard).number().saturating_add(n / PER_SLOT);
            let slot = Slot::new(slot).expect("a shard has more slots than that");
            let buckets = Buckets::new(shards.count().into()).filter(|_| n == 0);
            AccountId::in_slot(UNIQUE | u128::from(n) << 20 | u128::from(shard) << 40, slot)
                .with_buckets(buckets.unwrap_or(Buckets::ONE))
        })
        .collect()
}

/// An account that is never opened.
pub(crate) fn nobody(slot: Slot) -> AccountId {
    AccountId::in_slot(UNIQUE | 0xdead_u128 << 20, slot)
}

/// An account that one client opens for its own use. `number` must be unique in the run.
pub(crate) fn spare(number: u64, slot: Slot) -> AccountId {
    let rest = UNIQUE & (u128::MAX >> 16);
    AccountId::in_slot(SPARE << 112 | rest | u128::from(number) << 14, slot)
}

pub(crate) const fn is_spare(account: AccountId) -> bool {
    account.to_u128() >> 112 == SPARE
}

/// The command that opens a regular account.
pub(crate) fn open(account: AccountId) -> Command {
    let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
    Command::Open { account, currency, kind, opening: Amount::from_minor(OPENING).ok() }
}

pub(crate) fn transfer(leg: Leg) -> Command {
    let Leg { debit, credit, amount } = leg;
    Command::Transfer { debit, credit, amount, currency: Currency::CNY }
}

/// A transfer with several legs, whose payers all share the first leg's slot.
pub(crate) fn multi(legs: Vec<Leg>) -> Command {
    let initiator = legs.first().map_or(AccountId::from_u128(0), |leg| leg.debit);
    Command::MultiTransfer { initiator, currency: Currency::CNY, legs }
}

/// A hold. `number` must be unique in the run.
pub(crate) fn hold(leg: Leg, number: u64, timeout_ms: u64) -> Command {
    let Leg { debit, credit, amount } = leg;
    let hold = HoldId::in_slot(UNIQUE | u128::from(number) << 14, debit.slot());
    Command::Hold { debit, hold, credit, amount, currency: Currency::CNY, timeout_ms }
}

/// A reversal, addressed to the payee's shard.
pub(crate) const fn reverse(credit: AccountId, transfer: TransferId) -> Command {
    Command::Reverse { credit, transfer }
}
