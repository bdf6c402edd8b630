use prost::encoding::{bytes, int32, int64};

use super::schema::{Cause, Content, Field};
use super::*;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::proto::cluster;
use crate::session::{Frame, SubmitBatchRequest};

fn field(number: u32, value: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    bytes::encode(number, &value.to_vec(), &mut field);
    field
}

fn path<T: Incoming>(bytes: &[u8]) -> Option<String> {
    match T::read(bytes).err()? {
        Unreadable::Refused(refusal) => Some(refusal.violations().first()?.field.to_string()),
        Unreadable::Malformed(why) => panic!("{why}"),
    }
}

#[test]
fn an_unknown_field_of_any_wire_type_is_found() {
    let known = v1::TransferRequest { memo: "m".repeat(200), ..Default::default() }.encode_to_vec();
    assert_eq!(path::<v1::TransferRequest>(&known), None);
    let nine: [&[u8]; 5] = [
        &[9 << 3, 0],
        &[9 << 3 | 1, 0, 0, 0, 0, 0, 0, 0, 0],
        &[9 << 3 | 2, 0],
        &[9 << 3 | 3, 9 << 3 | 4],
        &[9 << 3 | 5, 0, 0, 0, 0],
    ];
    for unknown in nine {
        for bytes in [[&known[..], unknown].concat(), [unknown, &known[..]].concat()] {
            assert_eq!(path::<v1::TransferRequest>(&bytes).as_deref(), Some("9"));
        }
    }
}

#[test]
fn messages_lists_maps_and_durations_are_searched() {
    let inside = |number| field(number, &field(9, b"new"));
    assert_eq!(path::<v1::TransferRequest>(&inside(4)).as_deref(), Some("amount.9"));
    assert_eq!(path::<v1::TransferRequest>(&inside(31)).as_deref(), Some("metadata.9"));
    assert_eq!(path::<v1::PlaceHoldRequest>(&inside(6)).as_deref(), Some("ttl.9"));
    let legs = [field(4, &[]), inside(4)].concat();
    assert_eq!(path::<v1::MultiTransferRequest>(&legs).as_deref(), Some("legs.9"));
}

/// prost would read `1 << 32 | 1` as 1.
#[test]
fn an_enum_value_is_not_truncated() {
    for (sent, found) in [(1, None), (77, Some("kind")), (1 << 32 | 1, Some("kind"))] {
        let mut bytes = Vec::new();
        int64::encode(5, &sent, &mut bytes);
        assert_eq!(path::<v1::OpenAccountRequest>(&bytes).as_deref(), found);
    }
}

#[test]
fn every_value_of_a_repeated_enum_is_checked() {
    const LIST: Schema = Schema {
        name: "List",
        fields: &[Field {
            number: 1,
            name: "kinds",
            item_bytes: 4,
            content: Content::Enum { name: "Kind", values: &[0, 1, 300] },
        }],
    };
    for (sent, found) in
        [([1, 300, 0], None), ([1, 300, -2], Some(Cause::UnknownValue("Kind", -2)))]
    {
        let (mut packed, mut single) = (Vec::new(), Vec::new());
        int32::encode_packed(1, &sent, &mut packed);
        int32::encode_repeated(1, &sent, &mut single);
        for bytes in [packed, single] {
            let unknown = LIST.scan(&bytes, &mut Budget::default()).unwrap();
            assert_eq!(unknown.map(|unknown| unknown.cause), found);
        }
    }
}

/// As many copies of a field as fit a message.
fn filled(field: &[u8]) -> Vec<u8> {
    field.repeat(MESSAGE_BYTES_MAX.saturating_sub(16).div_euclid(field.len()))
}

#[test]
fn lists_of_empty_items_are_refused_before_they_are_decoded() {
    let empty = |number| filled(&field(number, &[]));
    assert_eq!(path::<v1::MultiTransferRequest>(&empty(4)).as_deref(), Some("legs"));
    assert_eq!(path::<v1::TransferRequest>(&empty(31)).as_deref(), Some("metadata"));
    assert_eq!(path::<v1::SubmitCreditBatchRequest>(&empty(1)).as_deref(), Some("operations"));
    assert_eq!(path::<v1::BatchListPostingsRequest>(&empty(1)).as_deref(), Some("parents"));
    assert_eq!(path::<cluster::Frame>(&empty(6)).as_deref(), Some("traceparents"));
    assert_eq!(path::<SubmitBatchRequest>(&empty(1)).as_deref(), Some("requests"));
    assert_eq!(path::<Frame>(&empty(5)).as_deref(), Some("requests"));
    // An unknown field, which the decoder skips, does not end the count.
    let after_a_group = [&[9 << 3 | 3, 9 << 3 | 4], &empty(4)[..]].concat();
    assert_eq!(path::<v1::MultiTransferRequest>(&after_a_group).as_deref(), Some("legs"));
}

#[test]
fn the_requests_of_a_batch_share_one_budget() {
    let request = field(1, &field(2, &field(4, &[]).repeat(64)));
    assert_eq!(path::<SubmitBatchRequest>(&request.repeat(100)), None);
    let refused = path::<SubmitBatchRequest>(&request.repeat(8_192));
    assert_eq!(refused.as_deref(), Some("multi_transfer.legs"));
}

#[test]
fn the_fullest_valid_batches_are_within_the_budget() {
    use v1::request::Command;
    let metadata = ('a'..='t').map(|key| (key.to_string(), String::new())).collect();
    let (debit_account, credit_account) = ("acc_lin".to_owned(), "acc_wang".to_owned());
    let legs = vec![v1::TransferLeg { debit_account, credit_account, units_minor: 1 }; 64];
    let account = crate::convert::account_name(ledger::AccountId::from_u128(1));
    let leg = v1::TransactionLeg {
        debit_account: account.clone(),
        credit_account: account,
        ..Default::default()
    };
    let transaction = v1::CreateTransactionRequest { legs: vec![leg; 64], ..Default::default() };
    for command in [
        Command::Transfer(v1::TransferRequest { metadata, ..Default::default() }),
        Command::MultiTransfer(v1::MultiTransferRequest { legs, ..Default::default() }),
        Command::CreateTransaction(Box::new(transaction)),
    ] {
        let request = field(1, &v1::Request { command: Some(command) }.encode_to_vec());
        let count = MESSAGE_BYTES_MAX.div_euclid(request.len()).min(8_192);
        assert_eq!(path::<SubmitBatchRequest>(&request.repeat(count)), None);
    }
}

#[test]
fn a_restricted_call_has_a_smaller_budget() {
    let path = "/paycore.v1.Payments/MultiTransfer";
    assert_eq!(check_lists(path, &field(4, &[0; 0]).repeat(600), 64 << 10), Ok(()));
    assert!(check_lists(path, &field(4, &[]).repeat(30_000), 64 << 10).is_err());
}
