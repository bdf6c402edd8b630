//! Decodes a session's frames of requests.

use bytes::{Buf, BufMut};
use ledger::{AccountId, Amount, Command, Currency, Key};
use prost::encoding::{DecodeContext, WireType, decode_varint};
use prost::{DecodeError, Message};
use uuid::Uuid;

use crate::convert::{self, Intent, Refusal, TenantContext, ToIntent, account_name};
use crate::proto::v1;

/// A `SessionRequest`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Frame {
    /// The message's other fields, without its requests.
    pub head: v1::SessionRequest,
    pub requests: Vec<Request>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// A valid plain transfer, decoded by the fast path.
    Transfer(Transfer),
    /// Any other request, as the generated type.
    Message(Box<v1::Request>),
}

/// A *plain* transfer: in CNY, between accounts given by id, with a UUIDv7 key and no other field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transfer {
    key: Key,
    debit: AccountId,
    credit: AccountId,
    amount: Amount,
}

impl Request {
    #[must_use]
    pub fn is_reversal(&self) -> bool {
        let Self::Message(message) = self else { return false };
        matches!(message.command, Some(v1::request::Command::ReverseTransfer(_)))
    }
}

impl ToIntent for Request {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let Transfer { key, debit, credit, amount } = match self {
            Self::Transfer(transfer) => *transfer,
            Self::Message(message) => return message.to_intent(context),
        };
        let command = Command::Transfer { debit, credit, amount, currency: Currency::CNY };
        Ok(convert::intent(key, context.into().tenant, command))
    }
}

/// The protobuf tags of a plain transfer's fields.
mod tags {
    /// `SessionRequest.requests`
    pub(super) const REQUESTS: u32 = 2;
    /// `Request.transfer`
    pub(super) const TRANSFER: u8 = 1 << 3 | 2;
    /// `TransferRequest.idempotency_key`
    pub(super) const KEY: u8 = 1 << 3 | 2;
    /// `TransferRequest.debit_account`
    pub(super) const DEBIT: u8 = 2 << 3 | 2;
    /// `TransferRequest.credit_account`
    pub(super) const CREDIT: u8 = 3 << 3 | 2;
    /// `TransferRequest.amount`
    pub(super) const AMOUNT: u8 = 4 << 3 | 2;
    /// `Money.currency_code`, then `Money.units_minor`
    pub(super) const YUAN: [u8; 6] = [1 << 3 | 2, 3, b'C', b'N', b'Y', 2 << 3];
}

impl Transfer {
    /// Consumes the next request if it is a plain transfer. The buffer must be at the request's
    /// length prefix.
    fn take(buffer: &mut impl Buf) -> Option<Self> {
        let all = buffer.chunk();
        let (length, rest) = short_length(all)?;
        let (request, after) = rest.split_at_checked(length)?;
        let transfer = Self::read(request)?;
        let taken = all.len().saturating_sub(after.len());
        buffer.advance(taken);
        Some(transfer)
    }

    /// Decodes a `Request` if it is a plain transfer whose fields appear once each and in order, as
    /// encoders write them.
    fn read(request: &[u8]) -> Option<Self> {
        let transfer = part(request, tags::TRANSFER).and_then(last)?;
        let (key, rest) = part(transfer, tags::KEY)?;
        let (debit, rest) = part(rest, tags::DEBIT)?;
        let (credit, rest) = part(rest, tags::CREDIT)?;
        let money = part(rest, tags::AMOUNT).and_then(last)?;
        let mut minor = money.strip_prefix(&tags::YUAN)?;
        let amount = decode_varint(&mut minor).ok().filter(|_| minor.is_empty())?;
        Some(Self {
            key: convert::timed_key(key)?,
            debit: convert::plain_account(debit)?,
            credit: convert::plain_account(credit)?,
            amount: Amount::from_minor(amount).ok()?,
        })
    }
}

/// If the next field has this tag, returns its bytes and the rest.
fn part(bytes: &[u8], head: u8) -> Option<(&[u8], &[u8])> {
    let (tag, rest) = bytes.split_first()?;
    if *tag != head {
        return None;
    }
    let (length, rest) = short_length(rest)?;
    rest.split_at_checked(length)
}

/// A field's bytes, if it is the last field.
fn last<'a>((part, rest): (&'a [u8], &'a [u8])) -> Option<&'a [u8]> {
    rest.is_empty().then_some(part)
}

/// Decodes a varint length of one or two bytes, and returns the rest. A plain transfer is always
/// below 16 KiB.
fn short_length(bytes: &[u8]) -> Option<(usize, &[u8])> {
    match bytes {
        [low @ 0..0x80, rest @ ..] => Some((usize::from(*low), rest)),
        [low, high @ 0..0x80, rest @ ..] => {
            Some((usize::from(*low & 0x7f) | usize::from(*high) << 7, rest))
        }
        _ => None,
    }
}

impl Message for Frame {
    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        let is_request = (tag, wire_type) == (tags::REQUESTS, WireType::LengthDelimited);
        if is_request && let Some(transfer) = Transfer::take(buffer) {
            self.requests.push(Request::Transfer(transfer));
            return Ok(());
        }
        self.head.merge_field(tag, wire_type, buffer, context)?;
        let other = self.head.requests.pop().map(|request| Request::Message(Box::new(request)));
        self.requests.extend(other);
        Ok(())
    }

    fn encode_raw(&self, buffer: &mut impl BufMut) {
        self.message().encode_raw(buffer);
    }

    fn encoded_len(&self) -> usize {
        self.message().encoded_len()
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}

impl Frame {
    fn message(&self) -> v1::SessionRequest {
        let requests = self.requests.iter().map(Request::message).collect();
        v1::SessionRequest { requests, ..self.head.clone() }
    }
}

impl Request {
    fn message(&self) -> v1::Request {
        let Transfer { key, debit, credit, amount } = match self {
            Self::Transfer(transfer) => transfer,
            Self::Message(message) => return v1::Request::clone(message),
        };
        let units_minor = i64::try_from(amount.minor()).expect("at most 10^15");
        let transfer = v1::TransferRequest {
            idempotency_key: Uuid::from_u128(key.to_u128()).to_string(),
            debit_account: account_name(*debit),
            credit_account: account_name(*credit),
            amount: Some(v1::Money { currency_code: "CNY".to_owned(), units_minor }),
            ..Default::default()
        };
        v1::Request { command: Some(v1::request::Command::Transfer(transfer)) }
    }
}
