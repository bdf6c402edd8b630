//! Derives the ids of new objects whose request names none.
//!
//! A retry must name the same account as the first attempt, so the id depends only on what a retry
//! repeats: the tenant, the idempotency key, and, for a hold, its debit account. It is the SHA-256
//! of these, shaped like a UUIDv7:
//!
//! ```text
//! 48 bits  the key's time in ms; 0 for a free-form key
//!  4 bits  7
//! 12 bits  of the hash
//!  2 bits  10
//! 50 bits  of the hash
//! 12 bits  the slot: of the owner if one is named, of the debit account for a hold, else of the hash
//! ```
//!
//! Two different requests get the same id only if 62 bits of their hashes agree in the same slot
//! and millisecond. The ledger then rejects the second (`ACCOUNT_EXISTS`, `HOLD_EXISTS`), so no
//! money is at risk.

use ledger::{AccountId, AccountKind, Currency, HoldId, Key, OrderId, Slot, SubKind, TenantId};
use products::BusinessDate;
use products::customer::Owner;
use products::repayment::Bank;
pub use products::repayment::clearing_id;
use sha2::{Digest, Sha256};

use super::names::half;

const VERSION_7: u128 = 7 << 76;
const VARIANT: u128 = 0b10 << 62;
const TIME_SHIFT: u32 = 80;
/// The bits of a UUIDv7 that are neither time, version nor variant.
const RANDOM: u128 = (0xfff << 64) | ((1 << 62) - 1);

/// The id of the account for an `OpenAccount` without one. `owner` is the caller's id for the
/// owner, or empty. Accounts of one owner share a slot.
#[must_use]
pub fn derived_account(tenant: TenantId, key: Key, owner: &str) -> AccountId {
    let hash = hash(b"paycore/open", tenant, &key.to_u128().to_be_bytes());
    let slot = if owner.is_empty() { Slot::of(hash) } else { owner_slot(tenant, owner) };
    AccountId::in_slot(shaped(hash, key), slot)
}

/// The id of the hold for a `PlaceHold` without one.
#[must_use]
pub fn derived_hold(tenant: TenantId, key: Key, debit: AccountId) -> HoldId {
    let scope = [key.to_u128().to_be_bytes(), debit.to_u128().to_be_bytes()].concat();
    HoldId::in_slot(shaped(hash(b"paycore/hold", tenant, &scope), key), debit.slot())
}

/// The id of a new envelope, before [`products::envelope::on_shard_of`] gives it its sender's slot.
#[must_use]
pub fn derived_envelope(tenant: TenantId, key: Key, sender: AccountId) -> OrderId {
    let scope = [key.to_u128().to_be_bytes(), sender.to_u128().to_be_bytes()].concat();
    let hash = hash(b"paycore/envl", tenant, &scope);
    OrderId::new(AccountKind::Envelope, hash, Slot::of(hash))
}

/// The id of a new offer, in its receiver's slot.
#[must_use]
pub fn derived_offer(
    tenant: TenantId,
    key: Key,
    sender: AccountId,
    receiver: AccountId,
) -> OrderId {
    let scope = [key.to_u128().to_be_bytes(), sender.to_u128().to_be_bytes()].concat();
    OrderId::new(AccountKind::Offer, hash(b"paycore/offr", tenant, &scope), receiver.slot())
}

/// The id of a new repayment, in its payer's slot.
#[must_use]
pub fn derived_repayment(tenant: TenantId, key: Key, payer: AccountId) -> OrderId {
    let scope = [key.to_u128().to_be_bytes(), payer.to_u128().to_be_bytes()].concat();
    OrderId::new(AccountKind::Repayment, hash(b"paycore/rpay", tenant, &scope), payer.slot())
}

/// The order that books an unrequested bank payment. There is one for each bank reference.
#[must_use]
pub fn unasked_id(tenant: TenantId, bank: u16, reference: &str) -> OrderId {
    let scope = [&bank.to_be_bytes()[..], reference.as_bytes()].concat();
    let hash = hash(b"paycore/lost", tenant, &scope);
    OrderId::new(AccountKind::Repayment, hash, Slot::of(hash))
}

/// The order that books a bank payment reported after its repayment has ended. There is one for
/// each side, in the repayment's slot.
#[must_use]
pub fn late_id(repayment: OrderId, side: Bank) -> OrderId {
    let scope =
        [&repayment.to_u128().to_be_bytes()[..], &[u8::from(side == Bank::Payers)]].concat();
    OrderId::new(
        AccountKind::Repayment,
        hash(b"paycore/late", TenantId(0), &scope),
        repayment.slot(),
    )
}

/// The two orders that may correct one side of a repayment to match its bank's files. They are in
/// the repayment's slot.
#[must_use]
pub fn correction_ids(repayment: OrderId, side: Bank) -> [OrderId; 2] {
    [0, 1].map(|number| {
        let which = [u8::from(side == Bank::Payers), number];
        let scope = [&repayment.to_u128().to_be_bytes()[..], &which].concat();
        let hash = hash(b"paycore/diff", TenantId(0), &scope);
        OrderId::new(AccountKind::Repayment, hash, repayment.slot())
    })
}

/// The order that refuses repeats of one side of a lost payment without a note. It is in the payment's slot.
#[must_use]
pub(super) fn doubt_id(repayment: OrderId, side: Bank) -> OrderId {
    let scope =
        [&repayment.to_u128().to_be_bytes()[..], &[u8::from(side == Bank::Payers)]].concat();
    let hash = hash(b"paycore/dout", TenantId(0), &scope);
    OrderId::new(AccountKind::Repayment, DOUBT_MARK << 80 | hash >> 48, repayment.slot())
}

/// The first 48 bits of such an order's id.
const DOUBT_MARK: u128 = 0xd0b7_d0b7_d0b7;

/// Whether an order refuses repeats of a lost payment. It books no case, although its money passes through suspense.
#[must_use]
pub const fn is_doubt(order: OrderId) -> bool {
    order.to_u128() >> 80 == DOUBT_MARK
}

/// The one order that settles a side of a bank's day in a currency. All are in slot 0, so each
/// reserve is one account.
#[must_use]
pub fn settlement_id(bank: u16, side: Bank, date: BusinessDate, currency: Currency) -> OrderId {
    let scope = format!("{bank} {} {date} {}", side == Bank::Payers, currency.code());
    let hash = hash(b"paycore/stle", TenantId(0), scope.as_bytes());
    OrderId::new(AccountKind::Repayment, hash, Slot::of(0))
}

/// The id of an account's customer record, in the account's slot.
#[must_use]
pub fn customer_of(tenant: TenantId, account: AccountId) -> OrderId {
    products::customer::wallet::record_id(tenant, account)
}

/// The id of an account's webhook endpoint, in the account's slot.
#[must_use]
pub fn endpoint_of(tenant: TenantId, account: AccountId) -> OrderId {
    products::endpoint::endpoint_of(tenant, account)
}

/// The order that holds a tenant's bookmark. It can be on any shard.
pub(super) fn derived_bookmark(tenant: TenantId, name: &str) -> OrderId {
    let hash = hash(b"paycore/mark", tenant, name.as_bytes());
    OrderId::of_kind(SubKind::Bookmark.into(), hash, Slot::of(hash))
}

/// A bookmark that the gateway writes for a purpose of its own, in a chosen slot.
pub(super) fn bookmark_in(
    purpose: &[u8; 12],
    tenant: TenantId,
    name: &[u8],
    slot: Slot,
) -> OrderId {
    OrderId::of_kind(SubKind::Bookmark.into(), hash(purpose, tenant, name), slot)
}

/// The id of a new charge, in a bucket of its merchant.
#[must_use]
pub fn derived_charge(tenant: TenantId, key: Key, merchant: AccountId) -> OrderId {
    let scope = [key.to_u128().to_be_bytes(), merchant.to_u128().to_be_bytes()].concat();
    charge_of(merchant, hash(b"paycore/chrg", tenant, &scope))
}

/// The id of the one charge with this merchant order number.
pub(super) fn numbered_charge(tenant: TenantId, merchant: AccountId, number: &str) -> OrderId {
    let scope = [&merchant.to_u128().to_be_bytes()[..], number.as_bytes()].concat();
    charge_of(merchant, hash(b"paycore/trno", tenant, &scope))
}

fn charge_of(merchant: AccountId, hash: u128) -> OrderId {
    OrderId::new(AccountKind::Charge, hash, merchant.bucket(hash).slot())
}

/// The slot of an owner's accounts.
#[must_use]
pub fn owner_slot(tenant: TenantId, owner: &str) -> Slot {
    Slot::of(hash(b"paycore/home", tenant, owner.as_bytes()))
}

/// The hash by which requests name an owner.
#[must_use]
pub fn derived_owner(tenant: TenantId, owner: &str) -> Owner {
    Owner(hash(b"paycore/ownr", tenant, owner.as_bytes()))
}

fn hash(purpose: &[u8; 12], tenant: TenantId, name: &[u8]) -> u128 {
    let digest = Sha256::new()
        .chain_update(purpose)
        .chain_update(tenant.0.to_be_bytes())
        .chain_update(name)
        .finalize();
    u128::from_be_bytes(half(digest.as_ref()))
}

fn shaped(hash: u128, key: Key) -> u128 {
    let time = key.time().map_or(0, |time| u128::from(time.0));
    time << TIME_SHIFT | VERSION_7 | VARIANT | hash & RANDOM
}
