//! A merchant's application for a service.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, OrderId, Rejection, SubKind, TenantId, codec};
use sha2::{Digest, Sha256};

/// The highest score, and so the highest threshold.
pub const THRESHOLD_MAX: u16 = 1_000;

/// The same limit as for a merchant's order number.
const CODE_BYTES_MAX: usize = 32;

/// A record has four texts and is rewritten for each order, so the texts must be short.
const TEXT_CHARS_MAX: usize = 64;

/// What happens to a customer whose score is below the threshold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Mode {
    /// The customer pays a deposit. An order's total is limited by its risk fund.
    DepositFree,
    /// The customer is refused. An order's total is limited by the service's risk cap.
    UseFirst,
}

/// The rules that a service sets for its orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Policy {
    pub mode: Mode,
    /// The lowest score that is served on trust.
    pub threshold: u16,
    /// The largest risk fund of one order.
    pub risk_cap: Amount,
}

/// A merchant's application for a service.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub merchant: AccountId,
    /// The merchant's own name for the service. See [`is_code`].
    pub code: String,
    /// The name that customers see. May be empty.
    pub title: String,
    /// The merchant's ICP licence number. A review cannot approve an application without one.
    pub licence: String,
    pub policy: Policy,
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    pub(super) fn is_valid(&self) -> bool {
        is_code(&self.code)
            && is_text(&self.title)
            && is_text(&self.licence)
            && self.policy.threshold <= THRESHOLD_MAX
    }
}

/// Whether a code has 1 to 32 ASCII letters, digits, hyphens and underscores.
#[must_use]
pub fn is_code(code: &str) -> bool {
    (1..=CODE_BYTES_MAX).contains(&code.len())
        && code.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

/// Whether a title, licence, contract or note has at most 64 characters.
#[must_use]
pub fn is_text(text: &str) -> bool {
    text.chars().count() <= TEXT_CHARS_MAX
}

#[must_use]
pub fn record_id(tenant: TenantId, merchant: AccountId, code: &str) -> OrderId {
    let bits = hash(&(b"paycore/serv", tenant, merchant, code));
    OrderId::of_kind(SubKind::Service.into(), bits, merchant.slot())
}

/// The first half of the SHA-256 of a value's encoding.
pub(super) fn hash(value: &impl Encode) -> u128 {
    Sha256::digest(encode(value))
        .iter()
        .take(16)
        .fold(0, |bits, byte| bits << 8 | u128::from(*byte))
}

pub(super) fn encode(value: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::put_hot(value, &mut bytes);
    bytes
}

pub(super) fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, Rejection> {
    codec::get_hot(bytes).map_err(|_| Rejection::InvalidCommand)
}
