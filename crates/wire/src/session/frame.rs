//! Decodes a session's frames of requests, and batches.

use ledger::{AccountId, Amount, Command, Currency, Key, OrderId};
use products::envelope::Action;
use prost::encoding::{
    DecodeContext, WireType, check_wire_type, decode_key, decode_varint, message, skip_field,
};
use prost::{DecodeError, Message};

use super::plain::{self, last, part};
use super::reads::{Query, Read};
use crate::convert::{self, Intent, Refusal, TenantContext, ToIntent};
use crate::limits::BATCH_REQUESTS_MAX;
use crate::proto::v1;
use crate::strict::{Budget, Incoming, Objection, Schema, Unreadable, schemas, take_value};

/// A `SessionRequest`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Frame {
    /// The message's other fields, without its requests and reads.
    pub head: v1::SessionRequest,
    pub requests: Vec<Request>,
    pub reads: Vec<Read>,
}

/// A batch. It has the name of its message, because the audit log and traces find a call's method by that.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SubmitBatchRequest {
    pub requests: Vec<Request>,
    pub reads: Vec<Read>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    Transfer(Transfer),
    Claim(Claim),
    /// Any other request, as the generated type.
    Message(Box<v1::Request>),
    /// One that must be refused, whatever else it says.
    Unknown(Box<Objection>),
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
        use v1::request::Command;
        let Self::Message(message) = self else { return false };
        // Metadata with a card number is refused, unless its key has an outcome.
        match &message.command {
            Some(Command::Transfer(it)) => !it.metadata.is_empty(),
            Some(Command::MultiTransfer(it)) => !it.metadata.is_empty(),
            Some(Command::PlaceHold(it)) => !it.metadata.is_empty(),
            Some(Command::OpenAccount(it)) => !it.metadata.is_empty(),
            Some(
                Command::ReverseTransfer(_)
                | Command::FreezeAccount(_)
                | Command::UnfreezeAccount(_),
            ) => true,
            _ => message.transaction().is_some(),
        }
    }

    /// Whether the gateway may have to read the payee's account. `is_known` says that a plain claim needs no read.
    #[inline]
    pub fn checks_payee(&self, is_known: impl FnOnce(OrderId, AccountId) -> bool) -> bool {
        use v1::request::Command::{ClaimEnvelope, PlaceHold};
        match self {
            Self::Claim(claim) => !is_known(claim.order, claim.receiver),
            Self::Message(message) => {
                matches!(message.command, Some(PlaceHold(_) | ClaimEnvelope(_)))
            }
            Self::Transfer(_) | Self::Unknown(_) => false,
        }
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
            Self::Unknown(ref unknown) => return Err(unknown.refusal()),
        };
        Ok(convert::intent(key, context.into().tenant, command))
    }
}

mod tags {
    use super::plain::tag;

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

impl Request {
    /// Consumes a request that is not plain.
    #[inline(never)]
    fn take_message(bytes: &mut &[u8], budget: &mut Budget) -> Result<Self, Unreadable> {
        let value = take_value(WireType::LengthDelimited, &mut { *bytes }).unwrap_or_default();
        let unknown = schemas::paycore_v1_Request.scan(value, budget)?;
        let mut request = Box::<v1::Request>::default();
        message::merge(WireType::LengthDelimited, &mut *request, bytes, DecodeContext::default())?;
        Ok(unknown.map_or(Self::Message(request), Self::Unknown))
    }
}

#[derive(Clone, Copy)]
struct FieldNumbers {
    requests: u32,
    reads: u32,
}

impl SubmitBatchRequest {
    /// Decodes a message that has the lists of a batch under these numbers. `other` gets each of its other fields, with its key.
    fn read_lists(
        whole: &[u8],
        FieldNumbers { requests, reads }: FieldNumbers,
        other: &mut dyn FnMut(&[u8]) -> Result<(), Unreadable>,
    ) -> Result<Self, Unreadable> {
        let (mut batch, mut bytes, mut budget) = (Self::default(), whole, Budget::default());
        while !bytes.is_empty() {
            let before = bytes;
            let (number, wire_type) = decode_key(&mut bytes)?;
            if number == requests && batch.requests.len() < BATCH_REQUESTS_MAX {
                batch.take_request(wire_type, &mut bytes, &mut budget)?;
            } else if number == reads && batch.reads.len() < BATCH_REQUESTS_MAX {
                batch.take_read(wire_type, &mut bytes)?;
            } else if number == requests || number == reads {
                return Err(Unreadable::Refused(Refusal::BatchTooLarge(count(whole, number)?)));
            } else {
                skip_field(wire_type, number, &mut bytes, DecodeContext::default())?;
                let (field, _) = before.split_at(before.len().saturating_sub(bytes.len()));
                other(field)?;
            }
        }
        Ok(batch)
    }

    #[inline]
    fn take_request(
        &mut self,
        wire_type: WireType,
        bytes: &mut &[u8],
        budget: &mut Budget,
    ) -> Result<(), Unreadable> {
        check_wire_type(WireType::LengthDelimited, wire_type)?;
        if let Some(transfer) = plain::take(bytes, Transfer::read) {
            self.requests.push(Request::Transfer(transfer));
        } else if let Some(claim) = plain::take(bytes, Claim::read) {
            self.requests.push(Request::Claim(claim));
        } else {
            self.requests.push(Request::take_message(bytes, budget)?);
        }
        Ok(())
    }

    #[inline]
    fn take_read(&mut self, wire_type: WireType, bytes: &mut &[u8]) -> Result<(), DecodeError> {
        check_wire_type(WireType::LengthDelimited, wire_type)?;
        if let Some(query) = plain::take(bytes, Query::read) {
            self.reads.push(Read::Plain(query));
        } else {
            let mut read = v1::Read::default();
            message::merge(wire_type, &mut read, bytes, DecodeContext::default())?;
            self.reads.push(Read::Message(read));
        }
        Ok(())
    }
}

/// How often a message has a field.
#[cold]
fn count(mut bytes: &[u8], wanted: u32) -> Result<usize, DecodeError> {
    let mut count = 0_usize;
    while !bytes.is_empty() {
        let (number, wire_type) = decode_key(&mut bytes)?;
        skip_field(wire_type, number, &mut bytes, DecodeContext::default())?;
        count = count.saturating_add((number == wanted).into());
    }
    Ok(count)
}

/// Checks a field beside a batch's lists.
fn check_known(schema: &Schema, field: &[u8]) -> Result<(), Unreadable> {
    schema.scan(field, &mut Budget::default())?.map_or(Ok(()), |unknown| Err(unknown.into()))
}

impl Incoming for SubmitBatchRequest {
    fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        Self::read_lists(bytes, FieldNumbers { requests: 1, reads: 2 }, &mut |field| {
            check_known(&schemas::paycore_v1_SubmitBatchRequest, field)
        })
    }
}

impl Incoming for Frame {
    fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        let mut head = v1::SessionRequest::default();
        let SubmitBatchRequest { requests, reads } = SubmitBatchRequest::read_lists(
            bytes,
            FieldNumbers { requests: 2, reads: 5 },
            &mut |field| {
                head.merge(field)?;
                check_known(&schemas::paycore_v1_SessionRequest, field)
            },
        )?;
        Ok(Self { head, requests, reads })
    }
}
