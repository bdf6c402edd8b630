//! Decodes a session's frames of requests.

use bytes::{Buf, BufMut};
use ledger::{AccountId, Amount, Command, Currency, Key, OrderId};
use products::envelope::Action;
use prost::encoding::{DecodeContext, WireType, decode_varint};
use prost::{DecodeError, Message};

use super::plain::{self, last, part};
use super::reads::{Query, Read};
use crate::convert::{self, Intent, Refusal, TenantContext, ToIntent};
use crate::proto::v1;

/// A `SessionRequest`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Frame {
    /// The message's other fields, without its requests and reads.
    pub head: v1::SessionRequest,
    pub requests: Vec<Request>,
    pub reads: Vec<Read>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    Transfer(Transfer),
    Claim(Claim),
    /// Any other request, as the generated type.
    Message(Box<v1::Request>),
}

/// A *plain* transfer: in CNY, between accounts given by id, with no optional field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transfer {
    key: Key,
    debit: AccountId,
    credit: AccountId,
    amount: Amount,
}

/// A *plain* claim: its receiver is given by id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    key: Key,
    order: OrderId,
    receiver: AccountId,
}

impl Request {
    /// Whether the gateway may have to read something before it can send the request.
    #[inline]
    #[must_use]
    pub fn needs_reads(&self) -> bool {
        let Self::Message(message) = self else { return false };
        matches!(message.command, Some(v1::request::Command::ReverseTransfer(_)))
            || message.transaction().is_some()
    }

    /// The envelope of a plain claim.
    #[inline]
    #[must_use]
    pub const fn claimed(&self) -> Option<OrderId> {
        if let Self::Claim(claim) = self { Some(claim.order) } else { None }
    }

    /// See [`v1::Request::transaction`].
    #[must_use]
    pub fn transaction(&self) -> Option<&v1::request::Command> {
        if let Self::Message(message) = self { message.transaction() } else { None }
    }
}

impl ToIntent for Request {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let (key, command) = match *self {
            Self::Transfer(Transfer { key, debit, credit, amount }) => {
                (key, Command::Transfer { debit, credit, amount, currency: Currency::CNY })
            }
            Self::Claim(Claim { key, order, receiver }) => {
                (key, Command::Act { order, action: Action::Open { receiver }.encode() })
            }
            Self::Message(ref message) => return message.to_intent(context),
        };
        Ok(convert::intent(key, context.into().tenant, command))
    }
}

mod tags {
    use super::plain::tag;

    /// The number of `SessionRequest.requests`
    pub(super) const REQUESTS: u32 = 2;
    /// The number of `SessionRequest.reads`
    pub(super) const READS: u32 = 5;
    /// `Request.transfer`
    pub(super) const TRANSFER: u8 = tag(1);
    /// `Request.claim_envelope`
    pub(super) const CLAIM: u8 = tag(11);
    /// `idempotency_key` of either
    pub(super) const KEY: u8 = tag(1);
    /// `TransferRequest.debit_account`
    pub(super) const DEBIT: u8 = tag(2);
    /// `TransferRequest.credit_account`
    pub(super) const CREDIT: u8 = tag(3);
    /// `TransferRequest.amount`
    pub(super) const AMOUNT: u8 = tag(4);
    /// `Money.currency_code`, then `Money.units_minor`
    pub(super) const YUAN: [u8; 6] = [tag(1), 3, b'C', b'N', b'Y', 2 << 3];
    /// `ClaimEnvelopeRequest.name`
    pub(super) const ENVELOPE: u8 = tag(2);
    /// `ClaimEnvelopeRequest.receiver_account`
    pub(super) const RECEIVER: u8 = tag(3);
}

impl Transfer {
    /// Reads the key last, because it may have to be hashed.
    fn read(request: &[u8]) -> Option<Self> {
        let transfer = part(request, tags::TRANSFER).and_then(last)?;
        let (key, rest) = part(transfer, tags::KEY)?;
        let (debit, rest) = part(rest, tags::DEBIT)?;
        let (credit, rest) = part(rest, tags::CREDIT)?;
        let money = part(rest, tags::AMOUNT).and_then(last)?;
        let mut minor = money.strip_prefix(&tags::YUAN)?;
        let amount = decode_varint(&mut minor).ok().filter(|_| minor.is_empty())?;
        Some(Self {
            debit: convert::plain_account(debit)?,
            credit: convert::plain_account(credit)?,
            amount: Amount::from_minor(amount).ok()?,
            key: convert::plain_key(key)?,
        })
    }
}

impl Claim {
    fn read(request: &[u8]) -> Option<Self> {
        let claim = part(request, tags::CLAIM).and_then(last)?;
        let (key, rest) = part(claim, tags::KEY)?;
        let (envelope, rest) = part(rest, tags::ENVELOPE)?;
        let receiver = part(rest, tags::RECEIVER).and_then(last)?;
        Some(Self {
            order: convert::plain_envelope(envelope)?.order(),
            receiver: convert::plain_account(receiver)?,
            key: convert::plain_key(key)?,
        })
    }
}

impl Frame {
    /// Consumes the next field if it is a plain request or read.
    fn take_plain(&mut self, tag: u32, buffer: &mut impl Buf) -> Option<()> {
        match tag {
            tags::REQUESTS => match plain::take(buffer, Transfer::read) {
                Some(transfer) => self.requests.push(Request::Transfer(transfer)),
                None => self.requests.push(Request::Claim(plain::take(buffer, Claim::read)?)),
            },
            tags::READS => self.reads.push(Read::Plain(plain::take(buffer, Query::read)?)),
            _ => return None,
        }
        Some(())
    }
}

/// A frame cannot be encoded again, because it keeps only the hash of a text key.
impl Message for Frame {
    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        if wire_type == WireType::LengthDelimited && self.take_plain(tag, buffer).is_some() {
            return Ok(());
        }
        self.head.merge_field(tag, wire_type, buffer, context)?;
        let other = self.head.requests.pop().map(|request| Request::Message(Box::new(request)));
        self.requests.extend(other);
        self.reads.extend(self.head.reads.pop().map(Read::Message));
        Ok(())
    }

    fn encode_raw(&self, _: &mut impl BufMut) {
        unreachable!("a gateway only decodes frames")
    }

    fn encoded_len(&self) -> usize {
        unreachable!("a gateway only decodes frames")
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}
