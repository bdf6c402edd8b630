//! The fast path and the generated types give the same results.

use ledger::{
    AccountId, AccountKind, Answer, OrderId, Posted, Rejection, Slot, TenantId, Time, TransferId,
};
use proptest::prelude::*;
use prost::Message;
use prost::encoding::WireType;
use strum::IntoEnumIterator as _;
use uuid::Uuid;

use super::{Frame, Outcomes, Read, Request};
use crate::convert::{self, Made, ToIntent, account_name};
use crate::proto::v1;
use crate::proto::v1::read::Query;
use crate::strict::{Incoming, Unreadable};
use crate::{Failure, Reply};

const TENANT: TenantId = TenantId(7);

fn transfer() -> v1::TransferRequest {
    v1::TransferRequest {
        idempotency_key: Uuid::now_v7().to_string(),
        debit_account: account_name(AccountId::from_u128(1 << 90)),
        credit_account: account_name(AccountId::from_u128(u128::MAX)),
        amount: Some(v1::Money { currency_code: "CNY".to_owned(), units_minor: 1_250 }),
        ..Default::default()
    }
}

fn frame(transfers: impl IntoIterator<Item = v1::TransferRequest>) -> v1::SessionRequest {
    let wanted = |transfer| Some(v1::request::Command::Transfer(transfer));
    let requests = transfers.into_iter().map(|one| v1::Request { command: wanted(one) }).collect();
    let traceparent = Some("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".to_owned());
    v1::SessionRequest { id: 9, requests, timeout_ms: 250, traceparent, reads: Vec::new() }
}

/// Decodes the bytes both ways and compares the results. Returns whether each request took the fast
/// path.
fn check(bytes: &[u8]) -> Vec<bool> {
    let (read, message) = match (Frame::read(bytes), v1::SessionRequest::decode(bytes)) {
        (Ok(read), Ok(message)) => (read, message),
        (Err(_), Err(_)) | (Err(Unreadable::Refused(_)), Ok(_)) => return Vec::new(),
        (read, message) => panic!("{read:?}, but {message:?}"),
    };
    assert_eq!(read.requests.len(), message.requests.len());
    for (read, message) in read.requests.iter().zip(&message.requests) {
        if !matches!(read, Request::Unknown(_)) {
            assert_eq!(read.to_intent(TENANT), message.to_intent(TENANT));
        }
    }
    let query = |read: &Read| read.to_query(TENANT.into());
    let meant: Vec<_> = message.reads.iter().map(|it| query(&Read::Message(it.clone()))).collect();
    assert_eq!(read.reads.iter().map(query).collect::<Vec<_>>(), meant);
    assert_eq!(
        read.head,
        v1::SessionRequest { requests: Vec::new(), reads: Vec::new(), ..message }
    );
    let requests = read
        .requests
        .iter()
        .map(|wanted| matches!(wanted, Request::Transfer(_) | Request::Claim(_)));
    requests.chain(read.reads.iter().map(|read| matches!(read, Read::Plain(_)))).collect()
}

/// A claim, a view and a balance read.
fn crowd(kind: AccountKind, account: &str, stale_ok: bool) -> Vec<u8> {
    let name = convert::envelope_name(OrderId::new(kind, 1 << 90, Slot::of(5)).into());
    let claim = v1::ClaimEnvelopeRequest {
        idempotency_key: "红包 1".to_owned(),
        name: name.clone(),
        receiver_account: account.to_owned(),
    };
    let requests = vec![v1::Request { command: Some(v1::request::Command::ClaimEnvelope(claim)) }];
    let reads = [
        Query::GetEnvelope(v1::GetEnvelopeRequest { name, stale_ok }),
        Query::GetAccount(v1::GetAccountRequest { name: account.to_owned(), stale_ok }),
    ];
    let reads = reads.map(|query| v1::Read { query: Some(query) }).into();
    v1::SessionRequest { requests, reads, ..Default::default() }.encode_to_vec()
}

#[test]
fn claims_and_reads_take_the_fast_path_and_decode_alike_when_damaged() {
    let account = transfer().debit_account;
    assert_eq!(check(&crowd(AccountKind::Offer, &account, false)), [false, false, true]);
    assert_eq!(check(&crowd(AccountKind::Envelope, "acc_lin", false)), [false, true, false]);
    let whole = crowd(AccountKind::Envelope, &account, true);
    assert_eq!(check(&whole), [true; 3]);
    for place in 0..whole.len() {
        for byte in [0, 2, 0x0a, 0x12, b'A', 0xff] {
            let mut bytes = whole.clone();
            bytes[place] = byte;
            check(&bytes);
        }
    }
}

#[test]
fn usual_transfers_take_the_fast_path() {
    let bare = |name: String| name.trim_start_matches("accounts/").to_owned();
    let plain = [
        transfer(),
        v1::TransferRequest { idempotency_key: "order 5".to_owned(), ..transfer() },
        v1::TransferRequest { idempotency_key: Uuid::from_u128(5).to_string(), ..transfer() },
        v1::TransferRequest { debit_account: bare(transfer().debit_account), ..transfer() },
        v1::TransferRequest { idempotency_key: Uuid::now_v7().simple().to_string(), ..transfer() },
    ];
    assert_eq!(check(&frame(plain).encode_to_vec()), [true; 5]);
}

#[test]
fn unusual_or_invalid_requests_use_the_generated_types() {
    let money =
        |code: &str, units_minor| Some(v1::Money { currency_code: code.to_owned(), units_minor });
    let all = [
        v1::TransferRequest { idempotency_key: String::new(), ..transfer() },
        v1::TransferRequest { idempotency_key: "k".repeat(256), ..transfer() },
        v1::TransferRequest { credit_account: "accounts/acc_lin".to_owned(), ..transfer() },
        v1::TransferRequest { credit_account: "x".repeat(20_000), ..transfer() },
        v1::TransferRequest { amount: money("JPY", 5), ..transfer() },
        v1::TransferRequest { amount: money("CNY", 0), ..transfer() },
        v1::TransferRequest { amount: money("CNY", -1), ..transfer() },
        v1::TransferRequest { amount: money("CNY", i64::MAX), ..transfer() },
        v1::TransferRequest { amount: None, ..transfer() },
    ];
    let count = all.len();
    assert_eq!(check(&frame(all).encode_to_vec()), vec![false; count]);
    let empty = v1::SessionRequest { requests: vec![v1::Request::default()], ..Default::default() };
    assert_eq!(check(&empty.encode_to_vec()), [false]);
}

/// Encodes a message as the field with this number.
fn field(number: u32, message: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    prost::encoding::encode_key(number, WireType::LengthDelimited, &mut bytes);
    prost::encoding::encode_varint(message.len().try_into().unwrap(), &mut bytes);
    [bytes, message.to_vec()].concat()
}

/// Protobuf merges repeated messages, and the last command of a `oneof` wins. So a transfer that is
/// followed by anything must not take the fast path.
#[test]
fn a_transfer_with_trailing_fields_is_not_plain() {
    let money = |minor| v1::Money { currency_code: "CNY".to_owned(), units_minor: minor };
    let body = transfer().encode_to_vec();
    let other = v1::TransferRequest { amount: Some(money(9)), ..Default::default() };
    let void = v1::VoidHoldRequest { name: "holds/hold_5".to_owned(), ..Default::default() };
    let unknown = field(99, b"new");
    let minor = v1::Money { units_minor: 9, ..Default::default() };
    let cut = body.len().checked_sub(field(4, &money(1_250).encode_to_vec()).len()).unwrap();
    let twice = [money(1_250).encode_to_vec(), minor.encode_to_vec()].concat();
    let requests = [
        [field(1, &body), field(1, &other.encode_to_vec())].concat(),
        [field(1, &body), field(6, &void.encode_to_vec())].concat(),
        [field(1, &body), unknown.clone()].concat(),
        field(1, &[body.clone(), other.encode_to_vec()].concat()),
        field(1, &[body.clone(), unknown].concat()),
        field(1, &[&body[..cut], &field(4, &twice)].concat()),
        field(1, &[other.encode_to_vec(), body[..cut].to_vec()].concat()),
    ];
    for request in requests {
        assert_eq!(check(&field(2, &request)), [false], "{request:?}");
    }
    assert_eq!(check(&field(2, &field(1, &body))), [true]);
}

fn posted() -> impl Strategy<Value = Reply> {
    let times = prop_oneof![Just(0), Just(999), Just(1_000), 0..=u64::MAX];
    (any::<u16>(), any::<u64>(), any::<u16>(), times, any::<bool>()).prop_map(
        |(shard, index, position, at, replayed)| {
            let transfer = TransferId { shard, index, position };
            Reply::Answer(Answer { outcome: Ok(Posted { transfer, at: Time(at) }), replayed })
        },
    )
}

proptest! {
    /// Changes one byte or drops a few, which corrupts lengths, tags and digits.
    #[test]
    fn a_damaged_frame_decodes_the_same_both_ways(place in 0_usize..420, byte: u8, left_out in 0_usize..3) {
        let mut bytes = frame([transfer(), transfer()]).encode_to_vec();
        let place = place.min(bytes.len().saturating_sub(3));
        if left_out == 0 {
            bytes[place] = byte;
        }
        let rest = bytes.split_off(place);
        bytes.extend(rest.into_iter().skip(left_out));
        check(&bytes);
    }

    #[test]
    fn outcomes_encode_like_the_generated_type(id: u64, some in proptest::collection::vec(posted(), 0..5)) {
        let no = Reply::Answer(Answer { outcome: Err(Rejection::InvalidAmount), replayed: true });
        let account = Made::Account(AccountId::from_u128(5));
        let made = some.iter().map(|reply| (*reply, Some(account)));
        let late = [false, true].map(|replayed| Reply::Answer(Answer { outcome: Err(Rejection::EnvelopeEmpty), replayed }));
        let failures: Vec<_> = Failure::iter().map(Reply::Failure).collect();
        let plain = late.iter().chain(&some).chain([&no]).chain(&late).chain(&failures).chain(&late);
        let shares = some.iter().zip([1, 300, u32::MAX]).map(|(it, share)| Reply::of(it.answer().unwrap(), share));
        let all: Vec<_> = plain.copied().chain(shares).map(|reply| (reply, None)).chain(made).collect();
        let mut answer = Outcomes::new(id, all.len());
        for (reply, made) in &all {
            answer.push(reply, *made);
        }
        let outcomes = all.iter().map(|(reply, made)| convert::outcome(reply, *made)).collect();
        let message = v1::SessionResponse { id, outcomes, results: Vec::new() }.encode_to_vec();
        prop_assert_eq!(answer.encoded_len(), message.len());
        prop_assert_eq!(answer.encode_to_vec(), message.clone());
        prop_assert_eq!(Outcomes::decode(message.as_slice()).unwrap().encode_to_vec(), message);
    }
}
