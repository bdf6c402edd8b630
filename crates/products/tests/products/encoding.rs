//! Golden bytes of everything that a product writes to the log or the disk, by feature level.
//!
//! Each line of `golden/level-N.txt` has the kind of record, its bytes in hex, and its `Debug` text.
//! The samples of level 1 cover every enum variant, and every optional or appended field both present
//! and absent. Those of level 2 cover what it adds to the older products, and `layouts` has the rest.
//! Numbers, ids and strings differ from field to field.
//!
//! Released bytes must never change. The text may gain words, so that an appended field passes, but the
//! recorded words must stay in their order: that catches two fields or variants that trade places,
//! which a round trip alone would not. The text has no type names. After renaming a field or a
//! variant, edit the text and leave the bytes alone.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test that cannot go on has failed")]

use std::fmt::Debug;

use bincode::{Decode, Encode};
use ledger::directory::{LEVEL_2, LEVEL_FIRST};
use ledger::{
    AccountId, AccountKind, EventRules, Input, OrderId, Products, Slot, codec, unclaimed,
};
use products::{Business, WholeEvent, customer, endpoint, envelope, merchant, offer, repayment};

const LEVEL_1_GOLDEN: &str = include_str!("../golden/level-1.txt");
const LEVEL_2_GOLDEN: &str = include_str!("../golden/level-2.txt");

/// Words of the released texts that named the nesting of a record, and none of its values.
const DROPPED: [&str; 5] = ["added", "level_3", "rare", "V2", "version"];

/// Fields that were renamed when their records were flattened.
const RENAMED: [(&str, &str); 3] =
    [("cards", "card_state"), ("is_on", "is_upgraded"), ("plans", "plan_details")];

pub(crate) struct Sample {
    pub(crate) kind: &'static str,
    pub(crate) bytes: Vec<u8>,
    text: &'static str,
}

pub(crate) fn samples() -> impl Iterator<Item = Sample> {
    read(LEVEL_1_GOLDEN).chain(read(LEVEL_2_GOLDEN))
}

fn read(golden: &'static str) -> impl Iterator<Item = Sample> {
    golden.lines().map(|line| {
        let (kind, rest) = line.split_once(' ').unwrap();
        let (hex, text) = rest.split_once(' ').unwrap();
        let byte = |pair| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
        Sample { kind, bytes: hex.as_bytes().chunks(2).map(byte).collect(), text }
    })
}

/// Decodes a record, and returns its bytes encoded again and its `Debug` text.
fn round_trip(kind: &str, bytes: &[u8]) -> (Vec<u8>, String) {
    fn of<T: Encode + Decode<()> + Debug>(kind: &str, bytes: &[u8]) -> (Vec<u8>, String) {
        let value: T = codec::get_hot(bytes).unwrap_or_else(|error| panic!("{kind}: {error}"));
        let mut encoded = Vec::new();
        codec::put_hot(&value, &mut encoded);
        (encoded, format!("{value:?}"))
    }
    fn cold<T: Encode + Decode<()> + Debug>(kind: &str, bytes: &[u8]) -> (Vec<u8>, String) {
        let value: T = codec::get_cold(bytes).unwrap_or_else(|error| panic!("{kind}: {error}"));
        let mut encoded = Vec::new();
        codec::put_cold(&value, &mut encoded);
        (encoded, format!("{value:?}"))
    }
    let typed = match kind {
        "charge/action" => of::<merchant::Action>,
        "charge/body" => of::<merchant::Body>,
        "charge/event" | "event" => of::<WholeEvent>,
        "charge/numbered-refund" => cold::<merchant::NumberedRefund>,
        "charge/refund" => cold::<merchant::Refund>,
        "charge/refund-number" => cold::<merchant::RefundNumber>,
        "charge/terms" => of::<merchant::NewCharge>,
        "customer/action" => of::<customer::Action>,
        "customer/body" => of::<customer::Body>,
        "customer/terms" => of::<customer::Terms>,
        "endpoint/action" => of::<endpoint::Action>,
        "endpoint/body" => of::<endpoint::Body>,
        "endpoint/terms" => of::<endpoint::NewEndpoint>,
        "envelope/action" => of::<envelope::Action>,
        "envelope/body" => of::<envelope::Body>,
        "envelope/terms" => of::<envelope::NewEnvelope>,
        "offer/action" => of::<offer::Action>,
        "offer/body" => of::<offer::Body>,
        "offer/terms" => of::<offer::Terms>,
        "repayment/action" => of::<repayment::Action>,
        "repayment/body" => of::<repayment::Body>,
        "repayment/ended" => of::<repayment::Ended>,
        "repayment/terms" => of::<repayment::Terms>,
        "unclaimed/action" => of::<unclaimed::Action>,
        "unclaimed/body" => of::<AccountId>,
        other => panic!("unknown kind of record: {other}"),
    };
    typed(kind, bytes)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '-').filter(|w| !w.is_empty())
}

#[test]
fn records_keep_their_bytes_and_their_meaning() {
    for Sample { kind, bytes, text } in samples() {
        let (encoded, actual) = round_trip(kind, &bytes);
        assert_eq!(encoded, bytes, "{kind} is encoded differently: {text}");
        assert_same_meaning(kind, text, &actual);
    }
}

/// Checks that the recorded words appear among the actual ones, in the same order.
pub(crate) fn assert_same_meaning(kind: &str, text: &str, actual: &str) {
    let mut rest = words(actual);
    let lost = words(text)
        .filter(|word| !DROPPED.contains(word))
        .find(|&word| !rest.any(|found| found == word || RENAMED.contains(&(word, found))));
    assert_eq!(lost, None, "{kind} is decoded differently\n was: {text}\n now: {actual}");
}

#[test]
fn records_need_exactly_their_level() {
    assert_level(LEVEL_1_GOLDEN, LEVEL_FIRST);
    assert_level(LEVEL_2_GOLDEN, LEVEL_2);
}

fn assert_level(golden: &'static str, expected: u32) {
    for Sample { kind, bytes, text } in read(golden) {
        let (product, record) = kind.split_once('/').unwrap_or(("", kind));
        let order = || {
            let is_named = |kind: &AccountKind| format!("{kind:?}").eq_ignore_ascii_case(product);
            OrderId::new(AccountKind::CONTROLS.into_iter().find(is_named).unwrap(), 1, Slot::of(0))
        };
        let level = match record {
            "terms" => Business.level(order(), Input::Terms(&bytes)),
            "action" => Business.level(order(), Input::Action(&bytes)),
            "event" if product.is_empty() => Business.event_level(&bytes),
            _ => continue,
        };
        assert_eq!(level, expected, "{kind}: {text}");
    }
}

/// An envelope packs its opened shares by hand, so its `Debug` text shows only their bytes.
#[test]
fn opened_shares_keep_their_layout() {
    let sample = samples().find(|sample| sample.kind == "envelope/body").unwrap();
    let body: envelope::Body = codec::get_hot(&sample.bytes).unwrap();
    let shares = body.envelope.opened();
    let shares: Vec<_> = shares.map(|s| (s.receiver.to_u128(), s.amount.minor())).collect();
    let id = 0x019b_76da_a800_7000_8000_0000_0000_0000;
    assert_eq!(shares, [(id + 6, 5_007), (id + 8, 5_009)]);
}
