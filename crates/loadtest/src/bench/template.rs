//! Encodes requests by filling in a prebuilt protobuf template.
//!
//! All requests of a run have fields of the same lengths, except for the amount, whose varint takes
//! one or two bytes. So one request of each length is encoded in advance, and the load generator
//! only copies bytes, without allocating or computing lengths.

use ledger::AccountId;
use prost::Message;
use uuid::Uuid;
use wire::convert::EnvelopeId;
use wire::proto::v1;

use super::keys::KEY_BYTES;

pub(super) const CURRENCY: &str = "CNY";

pub(super) const ID_DIGITS: usize = 32;

/// Amounts from this value on take two bytes.
const SHORT_AMOUNT_END: u64 = 128;

/// An encoded transfer, for one length of amount.
#[derive(Clone, Debug)]
struct EncodedTransfer {
    before_key: Vec<u8>,
    before_debit: Vec<u8>,
    before_credit: Vec<u8>,
    before_amount: Vec<u8>,
}

#[derive(Clone, Debug)]
struct EncodedClaim {
    before_key: Vec<u8>,
    before_envelope: Vec<u8>,
    before_receiver: Vec<u8>,
}

#[derive(Clone, Debug)]
pub(super) struct Template {
    short: EncodedTransfer,
    long: EncodedTransfer,
    claim: EncodedClaim,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Transfer {
    pub(super) key: [u8; KEY_BYTES],
    pub(super) debit: AccountId,
    pub(super) credit: AccountId,
    /// From 1 to 1,000.
    pub(super) amount: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Claim {
    pub(super) key: [u8; KEY_BYTES],
    pub(super) envelope: EnvelopeId,
    pub(super) receiver: AccountId,
}

impl Template {
    /// Encodes each request as an element of a session frame.
    pub(super) fn framed() -> Self {
        let frame = |command| {
            let requests = vec![v1::Request { command: Some(command) }];
            v1::SessionRequest {
                id: 0,
                requests,
                timeout_ms: 0,
                traceparent: None,
                reads: Vec::new(),
            }
            .encode_to_vec()
        };
        Self::of(
            |transfer| frame(v1::request::Command::Transfer(transfer)),
            |claim| frame(v1::request::Command::ClaimEnvelope(claim)),
        )
    }

    /// Encodes each request as a standalone message.
    pub(super) fn single() -> Self {
        Self::of(|transfer| transfer.encode_to_vec(), |claim| claim.encode_to_vec())
    }

    fn of(
        encode: impl Fn(v1::TransferRequest) -> Vec<u8>,
        encode_claim: impl Fn(v1::ClaimEnvelopeRequest) -> Vec<u8>,
    ) -> Self {
        let (short, long) =
            (EncodedTransfer::of(&encode, 1), EncodedTransfer::of(&encode, SHORT_AMOUNT_END));
        Self { short, long, claim: EncodedClaim::of(encode_claim) }
    }

    pub(super) fn put(&self, transfer: &Transfer, to: &mut Vec<u8>) {
        let Transfer { key, debit, credit, amount } = transfer;
        let mould = if *amount < SHORT_AMOUNT_END { &self.short } else { &self.long };
        to.extend_from_slice(&mould.before_key);
        to.extend_from_slice(key);
        to.extend_from_slice(&mould.before_debit);
        put_digits(debit.to_u128(), to);
        to.extend_from_slice(&mould.before_credit);
        put_digits(credit.to_u128(), to);
        to.extend_from_slice(&mould.before_amount);
        prost::encoding::encode_varint(*amount, to);
    }

    pub(super) fn put_claim(&self, claim: &Claim, to: &mut Vec<u8>) {
        let Claim { key, envelope, receiver } = claim;
        to.extend_from_slice(&self.claim.before_key);
        to.extend_from_slice(key);
        to.extend_from_slice(&self.claim.before_envelope);
        put_digits(envelope.order().to_u128(), to);
        to.extend_from_slice(&self.claim.before_receiver);
        put_digits(receiver.to_u128(), to);
    }
}

pub(super) fn put_digits(id: u128, to: &mut Vec<u8>) {
    let mut digits = [0; ID_DIGITS];
    Uuid::from_u128(id).simple().encode_lower(&mut digits);
    to.extend_from_slice(&digits);
}

impl EncodedTransfer {
    /// Splits an encoded sample at the variable fields. The amount is the last field.
    fn of(encode: impl Fn(v1::TransferRequest) -> Vec<u8>, amount: u64) -> Self {
        let (key, debit, credit) =
            ("K".repeat(KEY_BYTES), "D".repeat(ID_DIGITS), "C".repeat(ID_DIGITS));
        let units_minor = i64::try_from(amount).expect("a small number");
        let model = encode(v1::TransferRequest {
            idempotency_key: key.clone(),
            debit_account: format!("acc_{debit}"),
            credit_account: format!("acc_{credit}"),
            amount: Some(v1::Money { currency_code: CURRENCY.to_owned(), units_minor }),
            ..Default::default()
        });
        let (before_key, rest) = cut(&model, key.as_bytes());
        let (before_debit, rest) = cut(rest, debit.as_bytes());
        let (before_credit, rest) = cut(rest, credit.as_bytes());
        let mut last = Vec::new();
        prost::encoding::encode_varint(amount, &mut last);
        let before_amount =
            rest.strip_suffix(last.as_slice()).expect("the amount is the last field");
        Self { before_key, before_debit, before_credit, before_amount: before_amount.to_vec() }
    }
}

impl EncodedClaim {
    /// Splits an encoded sample at the variable fields. The receiver is the last field.
    fn of(encode: impl Fn(v1::ClaimEnvelopeRequest) -> Vec<u8>) -> Self {
        let (key, envelope, receiver) =
            ("K".repeat(KEY_BYTES), "E".repeat(ID_DIGITS), "R".repeat(ID_DIGITS));
        let model = encode(v1::ClaimEnvelopeRequest {
            idempotency_key: key.clone(),
            name: format!("envelopes/env_{envelope}"),
            receiver_account: format!("acc_{receiver}"),
        });
        let (before_key, rest) = cut(&model, key.as_bytes());
        let (before_envelope, rest) = cut(rest, envelope.as_bytes());
        let (before_receiver, rest) = cut(rest, receiver.as_bytes());
        assert!(rest.is_empty(), "the receiver is the last field");
        Self { before_key, before_envelope, before_receiver }
    }
}

/// The bytes before and after `field`.
pub(super) fn cut<'a>(model: &'a [u8], field: &[u8]) -> (Vec<u8>, &'a [u8]) {
    let at = model.windows(field.len()).position(|window| window == field);
    let (before, rest) = model.split_at(at.expect("the model has the field"));
    (before.to_vec(), rest.strip_prefix(field).expect("the field starts here"))
}

#[cfg(test)]
mod tests {
    use ledger::{AccountKind, OrderId, Slot};
    use wire::convert::envelope_name;

    use super::*;

    #[test]
    fn a_templated_transfer_decodes_correctly() {
        for amount in [1, 127, 128, 1_000] {
            let transfer = Transfer {
                key: *b"0199c2f0-0000-7000-8000-00000000002a",
                debit: AccountId::from_u128(0x0199_c2f0_0000_7000_8000_0000_0000_0001),
                credit: AccountId::from_u128(0x0199_c2f0_0000_7000_8000_0000_0000_0fff),
                amount,
            };
            let meant = v1::TransferRequest {
                idempotency_key: "0199c2f0-0000-7000-8000-00000000002a".to_owned(),
                debit_account: transfer.debit.to_string(),
                credit_account: transfer.credit.to_string(),
                amount: Some(v1::Money {
                    currency_code: CURRENCY.to_owned(),
                    units_minor: i64::try_from(amount).unwrap(),
                }),
                ..Default::default()
            };
            let mut bytes = Vec::new();
            Template::single().put(&transfer, &mut bytes);
            assert_eq!(v1::TransferRequest::decode(bytes.as_slice()).unwrap(), meant);

            let mut bytes = Vec::new();
            Template::framed().put(&transfer, &mut bytes);
            Template::framed().put(&transfer, &mut bytes);
            let frame = v1::SessionRequest::decode(bytes.as_slice()).unwrap();
            let request = v1::Request { command: Some(v1::request::Command::Transfer(meant)) };
            assert_eq!(frame.requests, [request.clone(), request]);
        }
    }

    #[test]
    fn a_templated_claim_decodes_correctly() {
        let order = OrderId::new(AccountKind::Envelope, 7 << 80, Slot::new(5).unwrap());
        let envelope = EnvelopeId::from(order);
        let claim = Claim {
            key: *b"0199c2f0-0000-7000-8000-00000000002a",
            envelope,
            receiver: AccountId::from_u128(0x0199_c2f0_0000_7000_8000_0000_0000_0fff),
        };
        let mut bytes = Vec::new();
        Template::framed().put_claim(&claim, &mut bytes);
        let frame = v1::SessionRequest::decode(bytes.as_slice()).unwrap();
        let meant = v1::ClaimEnvelopeRequest {
            idempotency_key: "0199c2f0-0000-7000-8000-00000000002a".to_owned(),
            name: envelope_name(envelope),
            receiver_account: claim.receiver.to_string(),
        };
        let command = Some(v1::request::Command::ClaimEnvelope(meant));
        assert_eq!(frame.requests, [v1::Request { command }]);
    }
}
