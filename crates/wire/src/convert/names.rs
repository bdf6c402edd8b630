//! The text forms of idempotency keys, ids and resource names.

use std::fmt;
use std::str::FromStr;

use ledger::{
    AccountId, AccountKind, HoldId, IdError, Key, OrderId, OrderKind, SubKind, TransferId,
};
use products::customer::CardId;
use sha2::{Digest, Sha256};
use uuid::Uuid;
use uuid::fmt::Simple;

use super::invalid;
use super::refusal::Refusal;
use crate::limits::TEXT_BYTES_MAX;

/// What precedes the digits of the names that are written most often.
const ACCOUNT_NAME: &str = "accounts/acc_";
const ENVELOPE_NAME: &str = "envelopes/env_";

const ACCOUNTS: &str = "accounts/";
const HOLDS: &str = "holds/";
const TRANSFERS: &str = "transfers/";
const ENVELOPES: &str = "envelopes/";
const SERVICE_ORDERS: &str = "service-orders/";
const OFFERS: &str = "offers/";
const REPAYMENTS: &str = "repayments/";
pub(super) const CHARGES: &str = "charges/";
pub(super) const UNCLAIMED: &str = "unclaimed/";

/// Parses an idempotency key. A UUIDv7 (36 characters, or 32 without hyphens, in either case) keeps
/// its time. Any other text is hashed, and has no time.
///
/// # Errors
/// [`Refusal::MissingKey`] if it is empty, and [`Refusal::InvalidField`] above 255 bytes.
pub fn key(text: &str) -> Result<Key, Refusal> {
    plain_key(text.as_bytes()).ok_or_else(|| {
        if text.is_empty() {
            return Refusal::MissingKey;
        }
        Refusal::field(
            "idempotency_key",
            invalid::length(text, "1 to 255 bytes, preferably a UUIDv7"),
        )
    })
}

/// [`key`] for bytes that have not been checked to be text.
pub(crate) fn plain_key(text: &[u8]) -> Option<Key> {
    timed_key(text).or_else(|| {
        let is_valid = (1..=TEXT_BYTES_MAX).contains(&text.len()) && str::from_utf8(text).is_ok();
        is_valid.then(|| Key::from_digest(half(Sha256::digest(text).as_ref())))
    })
}

/// A fresh key for a request that paycore makes itself. It carries no time, so it is accepted whatever the cluster clock shows.
#[must_use]
pub fn untimed_key() -> Key {
    Key::from_digest(Uuid::now_v7().into_bytes())
}

/// Reads an idempotency key that is a UUIDv7.
fn timed_key(text: &[u8]) -> Option<Key> {
    let version = match text.len() {
        32 => text.get(12),
        36 => text.get(14),
        _ => None,
    };
    if version != Some(&b'7') {
        return None;
    }
    Key::from_uuid_v7(Uuid::try_parse_ascii(text).ok()?.as_u128())
}

/// The first half of a SHA-256.
pub(super) fn half(digest: &[u8; 32]) -> [u8; 16] {
    *digest.first_chunk::<16>().expect("32 bytes have a first half")
}

/// `accounts/acc_…`
#[must_use]
pub fn account_name(id: AccountId) -> String {
    hex_name(ACCOUNT_NAME, id.to_u128())
}

/// A prefix and 32 digits. A view has a name for each share, and `format!` is several times slower.
fn hex_name(prefix: &str, id: u128) -> String {
    [prefix, Uuid::from_u128(id).simple().encode_lower(&mut Uuid::encode_buffer())].concat()
}

/// Appends [`account_name`].
#[inline]
pub(super) fn put_account_name(id: AccountId, to: &mut Vec<u8>) {
    put_hex_name(ACCOUNT_NAME, id.to_u128(), to);
}

#[inline]
fn put_hex_name(prefix: &str, id: u128, to: &mut Vec<u8>) {
    let mut digits = [0; Simple::LENGTH];
    Uuid::from_u128(id).simple().encode_lower(&mut digits);
    to.extend_from_slice(prefix.as_bytes());
    to.extend_from_slice(&digits);
}

/// `holds/hold_…`
#[must_use]
pub fn hold_name(id: HoldId) -> String {
    format!("{HOLDS}{id}")
}

/// Defines the public id type of each product's orders, each with its own prefix.
macro_rules! order_ids {
    ($($(#[$about:meta])* $name:ident $kinds:ident::$kind:ident $prefix:literal;)*) => {$(
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(OrderId);

        impl $name {
            #[must_use]
            pub const fn order(self) -> OrderId {
                self.0
            }
        }

        impl From<OrderId> for $name {
            fn from(order: OrderId) -> Self {
                Self(order)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}{:032x}", $prefix, self.0.to_u128())
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<Self, IdError> {
                read_order(text, $prefix, $kinds::$kind.into()).map(Self)
            }
        }
    )*};
}

order_ids! {
    /// An envelope: `env_…`.
    EnvelopeId AccountKind::Envelope "env_";
    /// An offer: `off_…`.
    OfferId AccountKind::Offer "off_";
    /// A credit-card repayment: `rep_…`.
    RepaymentId AccountKind::Repayment "rep_";
    /// A payment to a merchant: `chg_…`.
    ChargeId AccountKind::Charge "chg_";
    /// A service order: `sord_…`.
    ServiceOrderId SubKind::ServiceOrder "sord_";
    /// Unclaimed funds: `ord_…`.
    UnclaimedId AccountKind::Unclaimed "ord_";
    /// A merchant's service: `svc_…`.
    ServiceId SubKind::Service "svc_";
}

fn read_order(text: &str, prefix: &'static str, kind: OrderKind) -> Result<OrderId, IdError> {
    let digits = text.strip_prefix(prefix).ok_or(IdError::Prefix(prefix))?;
    // Reuse the parser of generic order ids.
    let order: OrderId = format!("ord_{digits}").parse()?;
    if order.product() == Some(kind) { Ok(order) } else { Err(IdError::Digits) }
}

/// `envelopes/env_…`
#[must_use]
pub fn envelope_name(id: EnvelopeId) -> String {
    hex_name(ENVELOPE_NAME, id.order().to_u128())
}

/// `service-orders/sord_…`
#[must_use]
pub fn service_order_name(id: ServiceOrderId) -> String {
    format!("{SERVICE_ORDERS}{id}")
}

/// `offers/off_…`
#[must_use]
pub fn offer_name(id: OfferId) -> String {
    format!("{OFFERS}{id}")
}

/// `repayments/rep_…`
#[must_use]
pub fn repayment_name(id: RepaymentId) -> String {
    format!("{REPAYMENTS}{id}")
}

/// `charges/chg_…`
#[must_use]
pub fn charge_name(id: ChargeId) -> String {
    format!("{CHARGES}{id}")
}

/// `accounts/acc_…/cards/card_…`
#[must_use]
pub fn card_name(account: AccountId, card: CardId) -> String {
    format!("{ACCOUNTS}{account}/cards/{card}")
}

pub(super) const BILL_LINKS: &str = "/bill-links/";

pub(super) fn bill_link_name(wallet: AccountId, link: products::household::LinkId) -> String {
    format!("{}{BILL_LINKS}{link}", account_name(wallet))
}

/// The resource name of a posting's counterparty: an account, a product's order, or unclaimed
/// funds.
#[must_use]
pub fn counter_name(id: AccountId) -> String {
    let Some(order) = OrderId::credited_by(id) else { return account_name(id) };
    if order.kind() == Some(AccountKind::Envelope) {
        envelope_name(order.into())
    } else if order.product() == Some(SubKind::Service.into()) {
        super::service_name(order)
    } else if order.kind() == Some(AccountKind::Offer) {
        offer_name(order.into())
    } else if products::service_order::is_service_order(order) {
        service_order_name(order.into())
    } else if order.kind() == Some(AccountKind::Repayment) {
        repayment_name(order.into())
    } else if order.kind() == Some(AccountKind::Charge) {
        charge_name(order.into())
    } else if products::credit::order::is_line(order)
        || products::credit::refund::is_refund_order(order)
    {
        // Released clients fail a whole statement if it names a collection that they do not know.
        account_name(id)
    } else {
        format!("{UNCLAIMED}{order}")
    }
}

/// Appends [`counter_name`], and allocates nothing for an account or an envelope.
pub(super) fn put_counter_name(id: AccountId, to: &mut Vec<u8>) {
    match OrderId::credited_by(id) {
        None => put_account_name(id, to),
        Some(order) if order.kind() == Some(AccountKind::Envelope) => {
            put_hex_name(ENVELOPE_NAME, order.to_u128(), to);
        }
        Some(_) => to.extend_from_slice(counter_name(id).as_bytes()),
    }
}

/// Parses what [`counter_name`] wrote.
pub fn read_counter(text: &str) -> Result<AccountId, IdError> {
    if let Some(order) = text.strip_prefix(UNCLAIMED) {
        return order.parse().map(OrderId::payee);
    }
    if text.starts_with(ENVELOPES) {
        return read_envelope(text).map(|envelope| envelope.order().payee());
    }
    if text.starts_with(SERVICE_ORDERS) {
        return read_service_order(text).map(|order| order.order().payee());
    }
    if text.starts_with(OFFERS) {
        return read_offer(text).map(|offer| offer.order().payee());
    }
    if text.starts_with(REPAYMENTS) {
        return read_repayment(text).map(|repayment| repayment.order().payee());
    }
    if text.starts_with(CHARGES) {
        return read_charge(text).map(|charge| charge.order().payee());
    }
    read_account(text)
}

/// `transfers/tr_…`
#[must_use]
pub fn transfer_name(id: TransferId) -> String {
    let mut name = String::with_capacity(TRANSFER_NAME_BYTES);
    put_transfer_name(id, &mut name);
    name
}

/// Appends `transfers/tr_…`. Every outcome has one, and this is ten times as fast as `format!`.
pub(crate) fn put_transfer_name(id: TransferId, to: &mut String) {
    spell_transfer_name(id, |piece| to.push_str(piece));
}

#[inline(always)]
pub(super) fn spell_transfer_name(id: TransferId, mut put: impl FnMut(&str)) {
    put(TRANSFERS);
    put("tr_");
    put(itoa::Buffer::new().format(id.shard));
    put("-");
    put(itoa::Buffer::new().format(id.index));
    put("-");
    put(itoa::Buffer::new().format(id.position));
}

/// Capacity for a transfer's name with a log index of up to a trillion.
const TRANSFER_NAME_BYTES: usize = 40;

/// Parses an account id, with or without `accounts/`.
pub(super) fn read_account(text: &str) -> Result<AccountId, IdError> {
    plain_account(text.as_bytes()).map_or_else(|| bare_account(text).parse(), Ok)
}

/// The fast path of [`read_account`], for an id of 32 digits.
pub(crate) fn plain_account(text: &[u8]) -> Option<AccountId> {
    let id = text.strip_prefix(ACCOUNTS.as_bytes()).unwrap_or(text);
    quick(id, b"acc_").map(AccountId::from_u128)
}

pub(super) fn bare_account(text: &str) -> &str {
    text.strip_prefix(ACCOUNTS).unwrap_or(text)
}

/// Parses a hold id, with or without `holds/`.
pub(super) fn read_hold(text: &str) -> Result<HoldId, IdError> {
    let id = text.strip_prefix(HOLDS).unwrap_or(text);
    match quick(id.as_bytes(), b"hold_") {
        Some(bits) => Ok(HoldId::from_u128(bits)),
        None => id.parse(),
    }
}

/// Parses an envelope id, with or without `envelopes/`.
pub(super) fn read_envelope(text: &str) -> Result<EnvelopeId, IdError> {
    plain_envelope(text.as_bytes())
        .map_or_else(|| text.strip_prefix(ENVELOPES).unwrap_or(text).parse(), Ok)
}

/// The fast path of [`read_envelope`].
pub(crate) fn plain_envelope(text: &[u8]) -> Option<EnvelopeId> {
    let id = text.strip_prefix(ENVELOPES.as_bytes()).unwrap_or(text);
    let order = OrderId::from_u128(quick(id, b"env_")?);
    (order.product() == Some(AccountKind::Envelope.into())).then_some(EnvelopeId(order))
}

/// Parses a service order id, with or without `service-orders/`.
pub(super) fn read_service_order(text: &str) -> Result<ServiceOrderId, IdError> {
    text.strip_prefix(SERVICE_ORDERS).unwrap_or(text).parse()
}

/// Parses an offer id, with or without `offers/`.
pub(super) fn read_offer(text: &str) -> Result<OfferId, IdError> {
    text.strip_prefix(OFFERS).unwrap_or(text).parse()
}

/// Parses a repayment id, with or without `repayments/`.
pub(super) fn read_repayment(text: &str) -> Result<RepaymentId, IdError> {
    text.strip_prefix(REPAYMENTS).unwrap_or(text).parse()
}

/// Parses a charge id, with or without `charges/`.
pub(super) fn read_charge(text: &str) -> Result<ChargeId, IdError> {
    text.strip_prefix(CHARGES).unwrap_or(text).parse()
}

/// Parses a transfer id, with or without `transfers/`.
pub(super) fn read_transfer(text: &str) -> Result<TransferId, IdError> {
    text.strip_prefix(TRANSFERS).unwrap_or(text).parse()
}

/// Parses the usual 32-digit id without allocating. Other text falls back to the ledger's parser,
/// which reports the error.
fn quick(id: &[u8], prefix: &[u8]) -> Option<u128> {
    let digits = id.strip_prefix(prefix).filter(|digits| digits.len() == 32)?;
    Uuid::try_parse_ascii(digits).ok().map(|uuid| uuid.as_u128())
}
