//! The list of additions is complete, and each shape of field is found in a request.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use prost::Message;
use prost_types::FileDescriptorSet;
use wire::additions::{Additions, FindAdditions};
use wire::proto::v1;

/// Every message and enum that a request can contain, with the names of its fields or values.
fn request_types() -> BTreeMap<String, Vec<String>> {
    let files = FileDescriptorSet::decode(wire::proto::DESCRIPTORS).unwrap().file;
    let mut declared = BTreeMap::<String, Vec<(&str, &str)>>::new();
    for file in files.iter().filter(|file| file.package() == "paycore.v1") {
        for message in &file.message_type {
            let fields = message.field.iter().map(|field| (field.name(), field.type_name()));
            declared.insert(format!(".paycore.v1.{}", message.name()), fields.collect());
        }
        for listing in &file.enum_type {
            let values = listing.value.iter().map(|value| (value.name(), ""));
            declared.insert(format!(".paycore.v1.{}", listing.name()), values.collect());
        }
    }
    let methods = files.iter().flat_map(|file| &file.service).flat_map(|service| &service.method);
    let mut waiting: Vec<&str> = methods.map(|method| method.input_type()).collect();
    let mut types = BTreeMap::new();
    while let Some(name) = waiting.pop() {
        let Some(members) = declared.remove(name) else { continue };
        waiting.extend(members.iter().map(|(_, type_name)| type_name));
        let names = members.iter().map(|(member, _)| format!("{}.{member}", &name[1..]));
        types.insert(name[1..].to_owned(), names.collect());
    }
    types
}

#[test]
fn the_list_has_what_the_last_release_would_drop() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let types = request_types();
    let pins = crates.join("paycore/tests/compatibility/released/0.5.0/protos.txt");
    let pins = fs::read_to_string(pins).unwrap();
    let had: BTreeSet<_> = pins.lines().map(|line| line.split_once(": ").unwrap().0).collect();
    let mut dropped = BTreeSet::new();
    for (name, members) in &types {
        // An enum is pinned only by its values.
        if had.contains(&**name) || members.iter().any(|member| had.contains(&**member)) {
            dropped.extend(members.iter().map(String::as_str).filter(|it| !had.contains(it)));
        }
    }
    let list = fs::read_to_string(crates.join("wire/proto/additions.txt")).unwrap();
    let lines = list.lines().filter(|line| !line.starts_with('#'));
    let listed: BTreeSet<_> =
        lines.map(|line| line.split(": harmless, ").next().unwrap()).collect();
    let missing: Vec<_> = dropped.difference(&listed).copied().collect();
    assert!(missing.is_empty(), "add to crates/wire/proto/additions.txt:\n{}", missing.join("\n"));
    let known: BTreeSet<_> = types.values().flatten().map(String::as_str).collect();
    let stray: Vec<_> = listed.difference(&known).collect();
    assert!(
        stray.is_empty(),
        "crates/wire/proto/additions.txt lists what no request has: {stray:?}"
    );
}

fn found(request: &impl FindAdditions) -> String {
    Additions::of(request).names().join(" ").replace("paycore.v1.", "")
}

#[test]
fn an_addition_is_found_at_any_depth_and_named_once() {
    let leg = |up_to| v1::TransactionLeg { up_to, ..Default::default() };
    let mut create = v1::CreateTransactionRequest { legs: vec![leg(false)], ..Default::default() };
    assert_eq!(found(&create), "");
    create.legs.extend([leg(true), leg(true)]);
    assert_eq!(found(&create), "TransactionLeg.up_to");

    let command = Some(v1::request::Command::CreateTransaction(Box::new(create)));
    let frame =
        v1::SessionRequest { requests: vec![v1::Request { command }], ..Default::default() };
    assert_eq!(found(&frame), "Request.create_transaction TransactionLeg.up_to");
}

#[test]
fn an_addition_counts_whenever_it_is_encoded() {
    let open = v1::OpenAccountRequest::default;
    let of_kind = |kind: v1::AccountKind| v1::OpenAccountRequest { kind: kind.into(), ..open() };
    assert_eq!(found(&of_kind(v1::AccountKind::Wallet)), "");
    assert_eq!(found(&of_kind(v1::AccountKind::Overdraft)), "AccountKind.ACCOUNT_KIND_OVERDRAFT");

    let unprotected = v1::OpenAccountRequest { is_protected: Some(false), ..open() };
    assert_eq!(found(&unprotected), "OpenAccountRequest.is_protected");
    let metadata = [(String::new(), String::new())].into();
    assert_eq!(
        found(&v1::OpenAccountRequest { metadata, ..open() }),
        "OpenAccountRequest.metadata"
    );

    let amount = Some(v1::Money::default());
    let post = v1::PostTransactionRequest { amount, ..Default::default() };
    assert_eq!(found(&post), "PostTransactionRequest.amount");
}
