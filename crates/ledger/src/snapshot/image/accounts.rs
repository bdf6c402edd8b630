//! The encoding of a page of accounts. Accounts make up nearly all of a large image, and every
//! checkpoint writes them all, so each is delta-encoded against the previous one. Neighbours were
//! opened at about the same time, and mostly have the same tenant and currency.
//!
//! ```text
//! page      format, then accounts to its end
//! account   head        length of the id prefix shared with the previous account (0 to 15), and which optional parts follow
//!           id          the remaining bytes
//!           posted      signed
//!           version
//!           opened at   signed difference from the previous account
//!           holds       the held amount and the number of holds; omitted if both are zero
//!           payments    the reading of its payment meter, if it has one
//!           traits      tenant, currency, kind, freezes, flags; omitted if equal to the previous account's
//! ```
//!
//! Numbers are LEB128, and signed ones are zigzag-encoded first. An account takes about 20 bytes.
//! Format 1, a plain list with 46 bytes per account, is also read.

use super::read_page;
use crate::accounts::account::{Account, Freezes};
use crate::accounts::payment_meter::MeterReading;
use crate::codec;
use crate::history::cold::Corrupt;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId, Time};

/// The first byte of a page. A plain list of accounts has [`codec::FORMAT`] instead.
const FORMAT: u8 = 2;

const SHARED_MASK: u8 = 0x0f;
const HAS_HOLDS: u8 = 0x10;
const HAS_TRAITS: u8 = 0x20;
const HAS_METER: u8 = 0x40;

/// The fields that rarely differ between neighbours.
type Traits = (TenantId, Currency, AccountKind, Freezes, u8);

/// The previous account's fields.
#[derive(Default)]
struct Before {
    id: u128,
    opened_at: Time,
    traits: Option<Traits>,
}

impl Before {
    const fn of(account: &Account) -> Self {
        let Account { id, opened_at, tenant, currency, kind, freezes, .. } = *account;
        Self {
            id: id.to_u128(),
            opened_at,
            traits: Some((tenant, currency, kind, freezes, account.flags())),
        }
    }
}

pub(super) fn write<'a>(accounts: impl Iterator<Item = &'a Account>) -> Vec<u8> {
    let mut page = Vec::with_capacity(48 << 10);
    page.push(FORMAT);
    let mut before = Before::default();
    for account in accounts {
        let this = Before::of(account);
        let shared = ((this.id ^ before.id) | 1).leading_zeros() / 8;
        let has_holds = account.held > 0 || account.holds > 0;
        let traits = this.traits.filter(|_| this.traits != before.traits);
        let flags = if has_holds { HAS_HOLDS } else { 0 } | traits.map_or(0, |_| HAS_TRAITS);
        page.push(shared.to_le_bytes()[0] | flags | account.payments.map_or(0, |_| HAS_METER));
        // Copy all sixteen bytes and truncate, because a fixed-length copy needs no `memcpy` call.
        page.extend_from_slice(&this.id.wrapping_shl(shared.wrapping_mul(8)).to_be_bytes());
        page.truncate(page.len().wrapping_sub(shared as usize));
        put(zigzag(account.posted), &mut page);
        put(account.version.into(), &mut page);
        let later = this.opened_at.0.wrapping_sub(before.opened_at.0).cast_signed();
        put(zigzag(later.into()), &mut page);
        if has_holds {
            put(account.held.into(), &mut page);
            put(account.holds.into(), &mut page);
        }
        if let Some(payments) = account.payments {
            put(payments.count().into(), &mut page);
        }
        if let Some(traits) = traits {
            codec::put_cold(&traits, &mut page);
        }
        before = this;
    }
    page
}

/// Reads a page of either format.
pub(super) fn read(page: &[u8]) -> Result<Vec<Account>, Corrupt> {
    let Some((&FORMAT, mut rest)) = page.split_first() else {
        return read_page(page);
    };
    let (mut accounts, mut before) = (Vec::with_capacity(page.len() / 16), Before::default());
    while !rest.is_empty() {
        let account = take_account(&mut rest, &before)
            .ok_or_else(|| Corrupt::new("page", "an account is malformed"))?;
        before = Before::of(&account);
        accounts.push(account);
    }
    Ok(accounts)
}

fn take_account(bytes: &mut &[u8], before: &Before) -> Option<Account> {
    let head = *bytes.split_off_first()?;
    if head & !(SHARED_MASK | HAS_HOLDS | HAS_TRAITS | HAS_METER) != 0 {
        return None;
    }
    let mut id = before.id.to_be_bytes();
    let own = id.get_mut(usize::from(head & SHARED_MASK)..)?;
    own.copy_from_slice(bytes.split_off(..own.len())?);
    let (posted, version) = (signed(take(bytes)?), take(bytes)?);
    let later = i64::try_from(signed(take(bytes)?)).ok()?;
    let (held, holds) = if head & HAS_HOLDS == 0 { (0, 0) } else { (take(bytes)?, take(bytes)?) };
    let payments = if head & HAS_METER == 0 { None } else { Some(MeterReading::new(take(bytes)?)) };
    let (tenant, currency, kind, freezes, flags) = if head & HAS_TRAITS == 0 {
        before.traits?
    } else {
        let (traits, len) = codec::take_cold(bytes).ok()?;
        bytes.split_off(..len)?;
        traits
    };
    let id = AccountId::from_u128(u128::from_be_bytes(id));
    let opened_at = Time(before.opened_at.0.wrapping_add_signed(later));
    let (closed, protected) = Account::read_flags(flags)?;
    Some(Account {
        id,
        posted,
        held,
        version,
        opened_at,
        tenant,
        holds,
        currency,
        kind,
        freezes,
        closed,
        protected,
        payments,
    })
}

const fn zigzag(number: i128) -> u128 {
    (number << 1 ^ number >> 127).cast_unsigned()
}

const fn signed(zigzag: u128) -> i128 {
    (zigzag >> 1).cast_signed() ^ (zigzag & 1).cast_signed().wrapping_neg()
}

#[inline]
fn put(mut number: u128, page: &mut Vec<u8>) {
    // Avoids an unpredictable branch on the length.
    if let Ok(small) = u32::try_from(number) {
        let small = u64::from(small);
        let spread = (0..5).fold(0, |all, byte| all | (small << byte & 0x7f << (byte << 3)));
        let more = (small | 1).ilog2() / 7;
        let marks = 0x80_8080_8080 & (1_u64 << (more << 3)).wrapping_sub(1);
        page.extend_from_slice(&(spread | marks).to_le_bytes());
        page.truncate(page.len().wrapping_sub(7).wrapping_add(more as usize));
        return;
    }
    while number >= 0x80 {
        page.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    page.push(number.to_le_bytes()[0]);
}

/// `None` if the number is truncated or out of range.
#[inline]
fn take<T: TryFrom<u128>>(bytes: &mut &[u8]) -> Option<T> {
    let mut number = 0_u128;
    for shift in (0..u128::BITS).step_by(7) {
        let byte = *bytes.split_off_first()?;
        let bits = u128::from(byte & 0x7f);
        if bits << shift >> shift != bits {
            return None;
        }
        number |= bits << shift;
        if byte < 0x80 {
            return T::try_from(number).ok();
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::model::freeze::{Authority, FreezeScope};

    fn wallet(id: u128, opened_at: u64) -> Account {
        let id = AccountId::from_u128(id);
        Account::new(id, TenantId(7), Currency::CNY, AccountKind::Wallet, Time(opened_at))
    }

    /// Fields often equal their neighbour's, and often have extreme values.
    fn account() -> impl Strategy<Value = Account> {
        let id = (any::<u128>(), 0..128_u32).prop_map(|(bits, shift)| bits >> shift);
        let posted = prop_oneof![Just(i128::MIN), Just(i128::MAX), -200..200_i128, any::<i128>()];
        let number = || prop_oneof![Just(0), Just(u64::MAX), 0..200_u64, any::<u64>()];
        let holds = prop_oneof![Just(0), any::<u32>()];
        (id, posted, [number(), number(), number()], holds, 0..10).prop_map(
            |(id, posted, [held, version, opened_at], holds, odd)| {
                let plain = Account { posted, held, version, holds, ..wallet(id, opened_at) };
                let frozen = plain.freezes.with(Authority::Risk, Some(FreezeScope::All));
                match odd {
                    0 => Account { tenant: TenantId(u32::MAX), ..plain },
                    1 => Account { currency: Currency::from_code("JPY").unwrap(), ..plain },
                    2 => Account { kind: AccountKind::DueTo(63), ..plain },
                    3 => Account { freezes: frozen, ..plain },
                    4 => Account { closed: true, ..plain },
                    5 => {
                        Account { protected: true, payments: Some(MeterReading::new(300)), ..plain }
                    }
                    _ => plain,
                }
            },
        )
    }

    proptest! {
        #[test]
        fn what_is_written_is_read(accounts in vec(account(), 0..20)) {
            prop_assert_eq!(&read(&write(accounts.iter())).unwrap(), &accounts);
            prop_assert_eq!(read(&super::super::page_bytes(&accounts)).unwrap(), accounts);
        }

        #[test]
        fn a_number_takes_seven_bits_to_a_byte(bits: u128, shift in 0..128_u32) {
            let (number, mut bytes) = (bits >> shift, Vec::new());
            put(number, &mut bytes);
            prop_assert_eq!(bytes.len(), ((number | 1).ilog2() / 7).saturating_add(1) as usize);
            prop_assert_eq!(take(&mut bytes.as_slice()), Some(number));
        }

        #[test]
        fn a_page_that_ends_within_an_account_is_refused(account in account()) {
            let page = write([account].iter());
            prop_assert!((2..page.len()).all(|len| read(&page[..len]).is_err()));
        }
    }

    #[test]
    fn an_account_like_its_neighbour_takes_a_few_bytes() {
        let opened = 1_767_225_600_000_u64;
        let first = wallet(u128::from(opened) << 80, opened);
        let next = Account { posted: 999_999, ..wallet(first.id.to_u128() | 1 << 79, opened + 9) };
        assert_eq!(write([first, next].iter()).len() - write([first].iter()).len(), 16);
    }
}
