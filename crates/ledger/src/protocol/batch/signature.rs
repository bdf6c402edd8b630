//! A device signature, as the ledger sees it. The gateway does the cryptography, against a public key that the call brings along.
//! Apply then checks that the wallet has enrolled this key, so neither needs a read.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};

use crate::model::id::{AccountId, Time};

/// How far ahead a signature may expire, in log time: five minutes.
pub const SIGNED_MS_MAX: u64 = 5 * 60 * 1_000;

/// Identifies one enrolment of a key within its wallet. It is not a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeviceKeyId(pub u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Signature {
    /// The request can only replay the outcome of its key.
    Invalid,
    Verified(Signed),
}

/// Who has signed a call, and until when.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Signed {
    pub wallet: AccountId,
    pub key: DeviceKeyId,
    /// The x coordinate of the public key. The one other key that has it follows from the same private key.
    pub x: [u8; 32],
    /// Exclusive.
    pub expires: Time,
}

impl Signature {
    #[must_use]
    pub const fn verified(&self) -> Option<&Signed> {
        if let Self::Verified(signed) = self { Some(signed) } else { None }
    }
}

impl fmt::Display for DeviceKeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "dk_{:016x}", self.0)
    }
}

impl FromStr for DeviceKeyId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let digits =
            text.strip_prefix("dk_").filter(|it| it.len() == 16 && it.bytes().all(is_digit));
        digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()).map(Self).ok_or(())
    }
}
