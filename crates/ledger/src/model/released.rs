//! Fixed copies of the enums that the Rust SDK exports.
//!
//! Programs match the SDK's enums without a wildcard, so those can never gain a variant, while the ledger's must.
//! `growing_enum!` declares both from one list. The copy's methods all delegate to the ledger's enum.

use crate::model::account_kind::{AccountKind, ReleasedAccountKind, Side};
use crate::model::amount::Currency;
use crate::model::id::AccountId;
use crate::model::slots::Slot;

/// Declares an enum with all its variants, a copy with only the released ones, and the conversions between them.
macro_rules! growing_enum {
    (
        $(#[$($attribute:tt)*])*
        pub enum $name:ident, released as $released:ident {$(
            $(#[$($variant_attribute:tt)*])*
            $variant:ident
            $(($item:ident))?
            $({ $($(#[$($field_attribute:tt)*])* $field:ident: $type:ident,)* })?,
        )*}
        added { $($added:tt)* }
    ) => {
        $(#[$($attribute)*])*
        pub enum $name {
            $(
                $(#[$($variant_attribute)*])*
                $variant $(($item))? $({ $($(#[$($field_attribute)*])* $field: $type,)* })?,
            )*
            $($added)*
        }

        $(#[$($attribute)*])*
        ///
        /// This copy has only the variants of the first release, and never gains one.
        pub enum $released {$(
            $(#[$($variant_attribute)*])*
            $variant $(($item))? $({ $($(#[$($field_attribute)*])* $field: $type,)* })?,
        )*}

        // In the patterns below, a tuple variant's value is bound to the name of its type.
        impl $name {
            /// The same variant in the SDK's copy, or `None` if it was added after the first release.
            #[must_use]
            pub const fn released(self) -> Option<$released> {
                $(if let Self::$variant $(($item))? $({ $($field),* })? = self {
                    return Some($released::$variant $(($item))? $({ $($field),* })?);
                })*
                None
            }
        }

        impl $released {
            pub(crate) const fn widen(self) -> $name {
                match self {$(
                    Self::$variant $(($item))? $({ $($field),* })? => {
                        $name::$variant $(($item))? $({ $($field),* })?
                    }
                )*}
            }
        }

        impl From<$released> for $name {
            fn from(released: $released) -> Self {
                released.widen()
            }
        }
    };
}

pub(crate) use growing_enum;

impl ReleasedAccountKind {
    /// The control accounts: the balance of each is the sum of its orders' balances.
    pub const CONTROLS: [Self; 7] = [
        Self::Envelope,
        Self::Unclaimed,
        Self::Offer,
        Self::Repayment,
        Self::Charge,
        Self::Customer,
        Self::Endpoint,
    ];

    /// The account's normal side.
    #[must_use]
    pub const fn side(self) -> Side {
        self.widen().side()
    }

    /// Whether its balance may never go below zero.
    #[must_use]
    pub const fn is_bounded(self) -> bool {
        self.widen().is_bounded()
    }

    /// Whether it is a system account.
    #[must_use]
    pub const fn is_system(self) -> bool {
        self.widen().is_system()
    }

    /// Its number among the control accounts, if it is one.
    #[must_use]
    pub const fn control(self) -> Option<u8> {
        self.widen().control()
    }

    /// The id of the shard's system account of this kind.
    #[must_use]
    pub fn system_id(self, currency: Currency, slot: Slot) -> AccountId {
        self.widen().system_id(currency, slot)
    }

    /// The peer shard that a due account's id names.
    #[must_use]
    pub const fn peer_of(id: AccountId) -> u16 {
        AccountKind::peer_of(id)
    }

    /// Whether an id is reserved for system accounts.
    #[must_use]
    pub const fn reserves(id: AccountId) -> bool {
        AccountKind::reserves(id)
    }
}
