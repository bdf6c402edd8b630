//! Handles: the phone numbers and names by which payers find wallets.
//!
//! Each registered handle has an *entry*: an order whose id is the handle's hash, and whose body is
//! the wallet. So handles spread over all shards, the first claim to arrive wins, and they can be
//! found only by an exact match.
//!
//! Invariant: an entry's id never enters history, because a phone number can be guessed from it.
//! Only messages reach an entry, and it has no events, never sleeps, and ends without a trace.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Effect, Feature, Input, Order, OrderId, Present, Product, Rejection, Slot, Step,
    SubKind, TenantId, TransferId, Trigger, codec,
};
use sha2::{Digest, Sha256};

/// What [`Handle::parse`] accepts, for error messages.
pub const HANDLE_FORMS: &str = "a phone number of `+` and 5 to 15 digits; or 3 to 32 \
    ASCII letters, digits, `.`, `_` or `-` that start with a letter and not with `acc_`";

/// A phone number without separators, or a name in lower case.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Handle(String);

impl Handle {
    /// Reads a handle as people type it. Names are ASCII, so that no letter of another script can
    /// imitate one.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let number = text.replace([' ', '-', '(', ')'], "");
        let digits = number.strip_prefix('+').unwrap_or(&number);
        if (5..=15).contains(&digits.len()) && digits.bytes().all(|it| it.is_ascii_digit()) {
            return Some(Self(number));
        }
        let name = text.strip_prefix('@').unwrap_or(text).to_ascii_lowercase();
        let is_name = (3..=32).contains(&name.len())
            && name.starts_with(|it: char| it.is_ascii_alphabetic())
            && !name.starts_with("acc_")
            && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it));
        is_name.then_some(Self(name))
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether it is a number that does not say which country it is in.
    #[must_use]
    pub fn lacks_country_code(&self) -> bool {
        self.0.starts_with(|it: char| it.is_ascii_digit())
    }

    /// The id of its entry.
    #[must_use]
    pub fn entry(&self, tenant: TenantId) -> OrderId {
        OrderId::of_kind(SubKind::Handle.into(), self.hash(tenant), self.slot())
    }

    /// The slot of its entry. It is the same for all tenants, so a leader can tell it from an action.
    pub(crate) fn slot(&self) -> Slot {
        Slot::of(self.hash(TenantId(0)))
    }

    fn hash(&self, tenant: TenantId) -> u128 {
        let digest = Sha256::new()
            .chain_update(b"paycore/handle")
            .chain_update(tenant.0.to_be_bytes())
            .chain_update(&self.0)
            .finalize();
        digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte))
    }
}

/// A message to an entry, which confirms it by sending it back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Message {
    /// Takes the handle for a wallet. The request waits for the confirmation.
    Claim(AccountId, TransferId),
    /// Frees the handle, if this wallet has it. It is confirmed only if a request waits.
    Release(AccountId, Option<TransferId>),
}

impl Message {
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, Rejection> {
        codec::get_hot(bytes).map_err(|_| Rejection::InvalidCommand)
    }

    pub(crate) fn to(self, order: OrderId) -> Effect {
        let mut bytes = Vec::new();
        codec::put_hot(&self, &mut bytes);
        Effect::Send(order, bytes)
    }
}

/// The wallet in an entry.
#[must_use]
pub fn holder(entry: &Order) -> Option<AccountId> {
    Some(AccountId::from_u128(u128::from_be_bytes(*entry.body.first_chunk()?)))
}

pub(crate) struct Handles;

impl Product for Handles {
    fn decide(
        &self,
        entry: &Order,
        trigger: Trigger<'_>,
        _: Present<'_>,
    ) -> Result<Step, Rejection> {
        let Trigger::Received { from, message } = trigger else {
            return Err(Rejection::InvalidCommand);
        };
        let message = Message::read(message)?;
        let is_taken = |wallet| holder(entry).is_some_and(|holder| holder != wallet);
        match message {
            Message::Claim(wallet, _) if is_taken(wallet) => Err(Rejection::HandleTaken),
            Message::Claim(wallet, _) => {
                Ok(Step::new(wallet.to_u128().to_be_bytes().into(), None).with(message.to(from)))
            }
            Message::Release(wallet, request) => {
                let step = if is_taken(wallet) { Step::unchanged(entry) } else { Step::END };
                Ok(step.with(request.map(|_| message.to(from))))
            }
        }
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::Handles.level()
    }

    fn is_made_by_message(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handle_has_one_spelling() {
        for (typed, stored) in [(" +1 (202) 555-0142", "+12025550142"), ("@Lan.W", "lan.w")] {
            assert_eq!(Handle::parse(typed).unwrap().as_str(), stored);
        }
        for typed in ["", "+", "1234", "1234567890123456", "138*", "ACC_lan", "l an", "l\u{430}n"] {
            assert_eq!(Handle::parse(typed), None, "{typed}");
        }
    }
}
