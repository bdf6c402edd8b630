//! Runs the table in `consent.txt` over HTTP. The proto descriptors say which writes exist, so a new
//! one fails this test until it is in that table, or in `table::DEBITS`.

use std::collections::BTreeSet;

use prost::Message;
use serde_json::{Value, json};

use super::PASSWORD;
use super::table::DEBITS;
use crate::phone::Phone;
use crate::script::{Request, Script, Step, first_word, lines};
use crate::support::sim::BankSim;
use crate::support::{Cluster, free};

/// The first words of methods that only read.
const READS: &str = "Get List BatchList Find Lookup Read Watch Download Export Audit Divide Count";

fn table() -> String {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/system/wallets/consent.txt");
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn every_write_is_in_a_table() {
    let table = table();
    let tested = lines(&table, "row").chain(DEBITS.iter().copied()).map(|row| first_word(row).0);
    let listed: BTreeSet<_> =
        tested.chain(lines(&table, "exempt").flat_map(str::split_whitespace)).collect();
    let is_read = |name: &str| READS.split(' ').any(|word| name.starts_with(word));
    let files = prost_types::FileDescriptorSet::decode(wire::proto::DESCRIPTORS).unwrap().file;
    let methods = files.iter().flat_map(|file| &file.service).flat_map(|service| &service.method);
    let writes: BTreeSet<_> =
        methods.map(|method| method.name()).filter(|name| !is_read(name)).collect();
    let wrong: Vec<_> = writes.symmetric_difference(&listed).collect();
    assert!(wrong.is_empty(), "{wrong:?} are missing from consent.txt, or are no writes");
}

#[test]
fn a_protected_wallet_consents_to_just_what_is_done() {
    let address = free();
    let cluster = Cluster::builder().nodes(1).shards(2).start_with_bank(&address, 60);
    let _bank = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let table = table();
    let mut shared = Script::new(&cluster.http);
    let tomorrow = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24);
    shared.set("$tomorrow", &format!("{tomorrow:.0}"));
    shared.set("$password", PASSWORD);
    shared.run(&table, "once").unwrap();

    let mut failures = Vec::new();
    for (number, row) in table.split("\n\n").enumerate() {
        let Some(name) = lines(row, "row").next() else { continue };
        for (way, trial) in [("plain", try_row as fn(&mut _, &_) -> _), ("signed", try_signed)] {
            let mut script = shared.clone();
            script.set("$number", &format!("{number}-{way}"));
            if let Err(why) = script.run(&table, "each").and_then(|()| trial(&mut script, row)) {
                failures.push(format!("{name}, {way}: {why}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn try_row(script: &mut Script, row: &str) -> Result<(), String> {
    let set_password = r#"$me/password:set {"new_password": "$password"}"#;
    let check_password = r#"$me/password:check {"password": "$password"}"#;
    let call = lines(row, "call").next().unwrap();
    let (consent, consented, refusal) = match lines(row, "needs").next().unwrap() {
        "check" => (Some(check_password.to_owned()), call.to_owned(), "PASSWORD_NEEDED"),
        "password" => (None, with_password(script, call), "PASSWORD_NEEDED"),
        step => (Some(with_password(script, step)), call.to_owned(), "AUTHORIZATION_NEEDED"),
    };
    script.run(row, "given")?;
    script.step(set_password)?;
    script.step(r#"$me:protect {"keep_unverified_cards": true}"#)?;
    enable_face(script, row)?;

    if consent.as_deref() != Some(check_password) {
        script.step(check_password)?;
    }
    script.run(row, "despite")?;
    script.run(row, "before")?;
    script.step(&format!("!{refusal} {call}"))?;

    consent.iter().try_for_each(|step| script.step(step))?;
    script.run(row, "before")?;
    for code in ["WRONG", "WRONG", "WRONG", "WRONG", "LOCKED"] {
        script.step(&format!(r#"!PASSWORD_{code} $me/password:check {{"password": "000000"}}"#))?;
    }
    script.step(&format!("!PASSWORD_LOCKED {call}"))?;

    script.step(set_password)?;
    consent.iter().try_for_each(|step| script.step(step))?;
    script.run(row, "before")?;
    script.step(&consented)?;
    script.run(row, "then")
}

/// A signature is all that a call needs, unless the call loosens a protection. One that fails leaves the key free.
fn try_signed(script: &mut Script, row: &str) -> Result<(), String> {
    if row.contains("payment_code") {
        // The merchant sends this call.
        return Ok(());
    }
    let mut phone = Phone::new();
    script.run(row, "given")?;
    script.step(r#"$me/password:set {"new_password": "$password"}"#)?;
    script.step(r#"$me:protect {"keep_unverified_cards": true}"#)?;
    enable_face(script, row)?;
    let key = phone.public_key();
    script.step(&format!(
        r#"$phone/name = $me/device-keys {{"password": "$password", "public_key": "{key}"}}"#
    ))?;
    phone.name = script.fill("$phone");
    if row.contains("row ClaimBalance") {
        script.run(row, "despite")?;
    }
    let call = script.request(&Step::parse(lines(row, "call").next().unwrap()));
    let send =
        |request: Request| request.send(&script.http).map_err(|error| error["code"].to_string());

    if lines(row, "needs").next() == Some("check") {
        let refusal = send(call.signed(&phone)).err().unwrap_or_default();
        return if refusal.contains("PASSWORD_NEEDED") {
            Ok(())
        } else {
            Err(format!("got {refusal:?}"))
        };
    }
    let stranger = Phone { name: phone.name.clone(), ..Phone::new() };
    let mut spoiled = call.clone().signed(&phone);
    spoiled.body.as_mut().unwrap().push(' ');
    let refusals = [send(call.clone().signed(&stranger)).err(), send(spoiled).err()]
        .map(Option::unwrap_or_default);
    if refusals != [r#""DEVICE_KEY_NOT_FOUND""#, r#""SIGNATURE_INVALID""#] {
        return Err(format!("wrong signatures got {refusals:?}"));
    }
    let signed = call.signed(&phone);
    send(signed.clone())?;
    let again = send(signed)?;
    if again["replayed"] == true { Ok(()) } else { Err(format!("no replay: {again}")) }
}

/// Most rows do not need it, and are spared the hash.
fn enable_face(script: &mut Script, row: &str) -> Result<(), String> {
    if !row.contains(r#""method": "face""#) {
        return Ok(());
    }
    script.step(r#"$me/verification-methods:enable {"method": "face", "password": "$password"}"#)
}

fn with_password(script: &Script, step: &str) -> String {
    let filled = script.fill(step);
    let (path, body) = first_word(&filled);
    let mut body: Value = serde_json::from_str(body).unwrap();
    body["password"] = json!(PASSWORD);
    format!("{path} {body}")
}
