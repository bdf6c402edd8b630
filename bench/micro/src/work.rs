//! Deterministic transfers between accounts, identical in every process.

use ledger::batch::put_record;
use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, Key, Request, Slot, TenantId, Time,
};

/// Requests per batch and per frame, typical of a busy shard's entry.
pub const TRANSFERS_PER_BATCH: u64 = 500;

/// Log time: 2026-01-01T00:00:00Z.
pub const NOW: Time = Time(1_767_225_600_000);

pub(crate) const ACCOUNTS: u64 = 10_000;
pub(crate) const TENANT: TenantId = TenantId(1);
const SLOTS: u64 = 4_096;

pub fn transfers(batch: u64) -> impl Iterator<Item = Request> {
    let first = batch.wrapping_mul(TRANSFERS_PER_BATCH);
    (first..first.wrapping_add(TRANSFERS_PER_BATCH)).map(transfer)
}

/// A batch's transfers, encoded as a gateway sends them to a shard.
#[must_use]
pub fn records(batch: u64) -> Vec<u8> {
    let mut records = Vec::new();
    for request in transfers(batch) {
        put_record(&request, &mut records).expect("a transfer is a short record");
    }
    records
}

pub(crate) fn opening(account: u64) -> Request {
    let command = Command::Open {
        account: account_id(account),
        currency: Currency::CNY,
        kind: AccountKind::Wallet,
        opening: Some(amount(1_000_000_000)),
    };
    Request { key: key(account.wrapping_add(1 << 40)), tenant: TENANT, command }
}

pub(crate) fn transfer(number: u64) -> Request {
    let payer = mixed(number).checked_rem(ACCOUNTS).unwrap_or(0);
    let steps = mixed(!number).checked_rem(ACCOUNTS.wrapping_sub(1)).unwrap_or(0);
    let payee = payer.wrapping_add(steps).wrapping_add(1).checked_rem(ACCOUNTS).unwrap_or(0);
    let command = Command::Transfer {
        debit: account_id(payer),
        credit: account_id(payee),
        amount: amount(mixed(number).wrapping_shr(54).wrapping_add(1)),
        currency: Currency::CNY,
    };
    Request { key: key(number), tenant: TENANT, command }
}

pub(crate) fn amount(minor: u64) -> Amount {
    Amount::from_minor(minor).expect("a small amount")
}

pub(crate) fn account_id(account: u64) -> AccountId {
    let slot = mixed(account).checked_rem(SLOTS).and_then(|slot| u16::try_from(slot).ok());
    let slot = slot.and_then(Slot::new).expect("a slot");
    AccountId::in_slot(uuid_v7(account.wrapping_add(1 << 32)), slot)
}

pub(crate) fn key(number: u64) -> Key {
    Key::from_uuid_v7(uuid_v7(number)).expect("it has its version")
}

/// A UUIDv7 with the timestamp [`NOW`], and random bits derived from `number`.
pub(crate) fn uuid_v7(number: u64) -> u128 {
    let random = u128::from(mixed(number)) | u128::from(mixed(!number)) << 64;
    let masked = random & !(0xf << 76) & !(0b11 << 62) & ((1 << 80) - 1);
    u128::from(NOW.0) << 80 | 7 << 76 | 0b10 << 62 | masked
}

/// A pseudorandom number (SplitMix64).
const fn mixed(number: u64) -> u64 {
    let a = number.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let b = (a ^ (a >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let c = (b ^ (b >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    c ^ (c >> 31)
}
