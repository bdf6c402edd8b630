//! Ids: 16 bytes in the shape of a UUIDv7, with the owner's slot in the last 12 bits.
//!
//! Routing needs only the id: id → slot → shard. An owner's accounts and holds share a slot and
//! thus a shard, so a change to one owner takes one entry in one log.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use strum::IntoEnumIterator as _;

use crate::model::account_kind::AccountKind;
use crate::model::order_kind::{OrderKind, SubKind};
use crate::model::slots::{SLOT_BITS, Slot};

/// Log time: milliseconds since 1970-01-01 UTC, from the leaders' timestamps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Time(pub u64);

impl Time {
    /// Adds milliseconds, saturating.
    #[must_use]
    pub const fn plus_ms(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }

    /// Subtracts milliseconds, saturating.
    #[must_use]
    pub const fn minus_ms(self, ms: u64) -> Self {
        Self(self.0.saturating_sub(ms))
    }

    /// When a log with this index was restored from a backup, or 0 if it never was. A restored log continues at
    /// the time of the restore in microseconds, and no other log comes near such an index. The restoring host's clock may be
    /// fast, but an index that lies over a day ahead comes from a restore id without a time.
    #[must_use]
    pub fn of_restore(index: u64, now: Self) -> Self {
        const SKEW_MS_MAX: u64 = 24 * 60 * 60 * 1_000;
        const YEAR_2001: Time = Time(1_000_000_000_000);
        let restored = Self(index / 1_000);
        if YEAR_2001 <= restored && restored <= now.plus_ms(SKEW_MS_MAX) {
            restored
        } else {
            Self(0)
        }
    }
}

/// Identifies a tenant. Tenant 0 is the operator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct TenantId(pub u32);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    #[error("the id must begin with `{0}`")]
    Prefix(&'static str),
    /// The prefix is not followed by 32 hexadecimal digits. Hyphens are allowed.
    #[error("the id must have 32 hexadecimal digits after its prefix")]
    Digits,
    #[error("a transfer id must have the form `tr_SHARD-INDEX-POSITION`")]
    Transfer,
    #[error("an event id must have the form `evt_SHARD-INDEX-NUMBER-TIME`")]
    Event,
}

macro_rules! id {
    ($(#[$doc:meta])* $name:ident, $prefix:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
        pub struct $name(u128);

        impl $name {
            /// Wraps any 128 bits, without validation.
            #[must_use]
            pub const fn from_u128(bits: u128) -> Self {
                Self(bits)
            }

            /// Replaces the last 12 bits of a UUIDv7 with the owner's slot.
            #[must_use]
            pub fn in_slot(uuid: u128, slot: Slot) -> Self {
                Self(uuid & !((1 << SLOT_BITS) - 1) | u128::from(slot.number()))
            }

            #[must_use]
            pub const fn to_u128(self) -> u128 {
                self.0
            }

            /// The slot, which determines the shard.
            #[must_use]
            pub fn slot(self) -> Slot {
                Slot::of(self.0)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{:032x}"), self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<Self, IdError> {
                let digits = text.strip_prefix($prefix).ok_or(IdError::Prefix($prefix))?;
                read_hex(digits).map(Self)
            }
        }
    };
}

id! {
    AccountId, "acc_"
}
id! {
    /// A hold's id. It has the slot of its debit account.
    HoldId, "hold_"
}

id! {
    /// An order's id. A transfer can name it as the payee, so it is a UUIDv8, which no account's id
    /// is.
    OrderId, "ord_"
}

/// The version and variant bits of a UUIDv8.
const ORDER_MARK: u128 = 8 << 76 | 0b10 << 62;
const ORDER_MARK_BITS: u128 = 0xf << 76 | 0b11 << 62;

/// The four bits after the version hold the number of the order's control account.
const CONTROL_SHIFT: u32 = 72;
const CONTROL_BITS: u128 = 0xf << CONTROL_SHIFT;

/// Replaces a charge's control number to mark a returned profit share. No control account has this
/// number.
const RETURN_MARK: u128 = CONTROL_BITS;

/// Replaces a charge's control number to mark a merchant's funding of a refund.
const REFUND_MARK: u128 = 0xe << CONTROL_SHIFT;

/// Replaces the control number to mark that a [`SubKind`] follows.
const SUB_KIND_MARK: u128 = 0xd << CONTROL_SHIFT;
const SUB_KIND_SHIFT: u32 = 64;
const SUB_KIND_BITS: u128 = 0xff << SUB_KIND_SHIFT;

impl OrderId {
    /// Builds the id of an order of this kind from `bits` and a slot.
    ///
    /// # Panics
    /// If the kind is not a control account ([`AccountKind::control`]).
    #[must_use]
    pub fn new(kind: AccountKind, bits: u128, slot: Slot) -> Self {
        let control = kind.control().expect("only control accounts have orders");
        let bits = bits & !(ORDER_MARK_BITS | CONTROL_BITS);
        Self::in_slot(bits | ORDER_MARK | u128::from(control) << CONTROL_SHIFT, slot)
    }

    /// As [`Self::new`], for any product.
    #[must_use]
    pub fn of_kind(kind: OrderKind, bits: u128, slot: Slot) -> Self {
        let id = Self::new(kind.control(), bits, slot);
        let OrderKind::Sub(sub) = kind else { return id };
        let marks = SUB_KIND_MARK | u128::from(sub as u8) << SUB_KIND_SHIFT;
        Self(id.0 & !(CONTROL_BITS | SUB_KIND_BITS) | marks)
    }

    /// Its product. `None` if no order can have this id.
    #[must_use]
    pub fn product(self) -> Option<OrderKind> {
        let is_it = |kind: &OrderKind| Self::of_kind(*kind, self.0, self.slot()) == self;
        let sub = || SubKind::iter().map(OrderKind::Sub).find(is_it);
        self.kind().map(OrderKind::Main).or_else(sub)
    }

    /// Whether the id is derived from a person's phone number or handle, which can be guessed from
    /// it. Such an order leaves no history when it ends, and its id can then be used again.
    #[inline]
    #[must_use]
    pub const fn is_handle(self) -> bool {
        self.0 & (CONTROL_BITS | SUB_KIND_BITS)
            == SUB_KIND_MARK | (SubKind::Handle as u128) << SUB_KIND_SHIFT
    }

    /// The order that a payee id refers to. `None` for an account.
    #[must_use]
    pub fn of_payee(payee: AccountId) -> Option<Self> {
        let is_order = payee.0 & ORDER_MARK_BITS == ORDER_MARK && !AccountKind::reserves(payee);
        if is_order && matches!(payee.0 & CONTROL_BITS, RETURN_MARK | REFUND_MARK) {
            return Some(Self::new(AccountKind::Charge, payee.0, payee.slot()));
        }
        is_order.then_some(Self(payee.0))
    }

    /// The payee id of a transfer that returns a profit share to this charge. The id carries the
    /// purpose to any shard.
    #[must_use]
    pub const fn return_payee(self) -> AccountId {
        AccountId(self.0 | RETURN_MARK)
    }

    /// The payee id of a transfer by which the merchant funds a refund.
    #[must_use]
    pub const fn refund_payee(self) -> AccountId {
        AccountId(self.0 & !CONTROL_BITS | REFUND_MARK)
    }

    /// The payee of a transfer by which its merchant deposits money for a refund. It has the control number 0.
    #[must_use]
    pub const fn deposit_payee(self) -> AccountId {
        AccountId(self.0 & !CONTROL_BITS)
    }

    /// Like [`Self::of_payee`], but also recognizes [`Self::deposit_payee`], which names no order
    /// at feature level 1.
    #[must_use]
    pub fn credited_by(payee: AccountId) -> Option<Self> {
        let order = Self::of_payee(payee)?;
        let is_deposit = payee == order.deposit_payee();
        Some(if is_deposit { Self::new(AccountKind::Charge, payee.0, payee.slot()) } else { order })
    }

    /// The id that an order gets when another caller's rejected payment has taken this one, and the reverse. It differs in one
    /// bit of the hash.
    #[must_use]
    pub const fn spare(self) -> Self {
        Self(self.0 ^ 1 << 127)
    }

    /// The payee id of a transfer that pays this order.
    #[must_use]
    pub const fn payee(self) -> AccountId {
        AccountId(self.0)
    }

    /// Its product, if that is an [`OrderKind::Main`].
    #[inline]
    #[must_use]
    pub fn kind(self) -> Option<AccountKind> {
        Self::of_payee(self.payee())?;
        let control = usize::try_from((self.0 & CONTROL_BITS) >> CONTROL_SHIFT).ok()?;
        AccountKind::CONTROLS.get(control.checked_sub(1)?).copied()
    }
}

fn read_hex(text: &str) -> Result<u128, IdError> {
    let (mut bits, mut digits) = (0_u128, 0_usize);
    for byte in text.bytes().filter(|byte| *byte != b'-') {
        if !byte.is_ascii_hexdigit() {
            return Err(IdError::Digits);
        }
        // Letters have bit 6 set. A branch here would be mispredicted for every other digit.
        bits = bits << 4 | u128::from((byte & 0xf).wrapping_add((byte >> 6).wrapping_mul(9)));
        digits = digits.saturating_add(1);
    }
    if digits == 32 { Ok(bits) } else { Err(IdError::Digits) }
}

/// A transfer's id: the position of its journal in a shard's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct TransferId {
    /// The shard whose log holds the journal.
    pub shard: u16,
    /// The log index of the batch.
    pub index: u64,
    /// The request's position in the batch.
    pub position: u16,
}

impl TransferId {
    /// The three numbers packed into 96 bits.
    pub(crate) fn packed(self) -> u128 {
        u128::from(self.shard) << 80 | u128::from(self.index) << 16 | u128::from(self.position)
    }

    #[expect(clippy::cast_possible_truncation, reason = "each cast takes one field")]
    pub(crate) const fn unpacked(bits: u128) -> Self {
        Self { shard: (bits >> 80) as u16, index: (bits >> 16) as u64, position: bits as u16 }
    }
}

impl fmt::Display for TransferId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tr_{}-{}-{}", self.shard, self.index, self.position)
    }
}

impl FromStr for TransferId {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let numbers = text.strip_prefix("tr_").ok_or(IdError::Prefix("tr_"))?;
        let mut parts = numbers.split(['-']);
        let mut next = || parts.next().ok_or(IdError::Transfer);
        let (shard, index, position) = (next()?, next()?, next()?);
        let id = Self {
            shard: shard.parse().map_err(|_| IdError::Transfer)?,
            index: index.parse().map_err(|_| IdError::Transfer)?,
            position: position.parse().map_err(|_| IdError::Transfer)?,
        };
        if parts.next().is_some() {
            return Err(IdError::Transfer);
        }
        Ok(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_is_no_account() {
        let slot = Slot::new(7).unwrap();
        for bits in [0, u128::MAX, 0x0192_0000_0000_7000_8000_0000_dead_beef] {
            for kind in AccountKind::CONTROLS {
                let order = OrderId::new(kind, bits, slot);
                assert_eq!(OrderId::of_payee(order.payee()), Some(order));
                assert_eq!((order.kind(), order.slot()), (Some(kind), slot));
            }
        }
        let account = AccountId::in_slot(0x0192_0000_0000_7000_8000_0000_dead_beef, slot);
        assert_eq!(OrderId::of_payee(account), None);
        let system = AccountKind::Suspense.system_id(crate::model::amount::Currency::CNY, slot);
        assert_eq!(OrderId::of_payee(system), None);
    }

    #[test]
    fn ids_are_read_as_they_are_written() {
        let id = AccountId::in_slot(
            0x0192_0000_0000_7000_8000_0000_dead_beef,
            Slot::new(0x123).unwrap(),
        );
        assert_eq!(id.to_string(), "acc_019200000000700080000000deadb123");
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!(id.slot().number(), 0x123);
        assert_eq!("acc_12".parse::<AccountId>(), Err(IdError::Digits));
        assert_eq!(
            "acc_+1920000000070008000000000deadb1".parse::<AccountId>(),
            Err(IdError::Digits)
        );
        assert_eq!("hold_12".parse::<AccountId>(), Err(IdError::Prefix("acc_")));
        let transfer = TransferId { shard: 3, index: 1042, position: 7 };
        assert_eq!(transfer.to_string(), "tr_3-1042-7");
        assert_eq!("tr_3-1042-7".parse(), Ok(transfer));
        for bad in ["tr_3-1042", "tr_3-1042-7-1", "tr_3-1042-99999", "tr_--", "3-1042-7"] {
            assert!(bad.parse::<TransferId>().is_err(), "{bad}");
        }
    }
}
