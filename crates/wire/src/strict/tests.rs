use prost::encoding::{bytes, int32, int64};

use super::*;

fn field(number: u32, value: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    bytes::encode(number, &value.to_vec(), &mut field);
    field
}

fn path<T: Incoming>(bytes: &[u8]) -> Option<String> {
    match T::read(bytes).err()? {
        Unreadable::Unknown(unknown) => Some(unknown.path),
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
            content: Content::Enum { name: "Kind", values: &[0, 1, 300] },
        }],
    };
    for (sent, found) in [([1, 300, 0], None), ([1, 300, -2], Some(Member::Value("Kind", -2)))] {
        let (mut packed, mut single) = (Vec::new(), Vec::new());
        int32::encode_packed(1, &sent, &mut packed);
        int32::encode_repeated(1, &sent, &mut single);
        for bytes in [packed, single] {
            assert_eq!(LIST.check(&bytes).err().map(|unknown| unknown.member), found);
        }
    }
}
