//! Runs the table in `consent.txt` over HTTP. The proto descriptors say which writes exist, so a new
//! one fails this test until it is in that table, or in `table::DEBITS`.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use serde_json::{Value, json};

use super::PASSWORD;
use super::table::DEBITS;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, get, post};

/// The first words of methods that only read.
const READS: &str = "Get List BatchList Find Lookup Read Watch Download Export Audit";

fn table() -> String {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/system/wallets/consent.txt");
    std::fs::read_to_string(path).unwrap()
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

/// The rest of each line that begins with a word.
fn lines<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = &'a str> {
    text.lines().map(first_word).filter(move |line| line.0 == word).map(|line| line.1)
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
    let mut shared = Scene { http: &cluster.http, names: BTreeMap::new() };
    let tomorrow = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24);
    shared.names.insert("$tomorrow".to_owned(), format!("{tomorrow:.0}"));
    shared.names.insert("$password".to_owned(), PASSWORD.to_owned());
    shared.run(&table, "once").unwrap();

    let mut failures = Vec::new();
    for (number, row) in table.split("\n\n").enumerate() {
        let Some(name) = lines(row, "row").next() else { continue };
        let mut scene = shared.clone();
        scene.names.insert("$number".to_owned(), number.to_string());
        if let Err(why) = scene.run(&table, "each").and_then(|()| scene.try_row(row)) {
            failures.push(format!("{name}: {why}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[derive(Clone)]
struct Scene<'a> {
    http: &'a str,
    names: BTreeMap<String, String>,
}

impl Scene<'_> {
    fn try_row(&mut self, row: &str) -> Result<(), String> {
        let set_password = r#"$me/password:set {"new_password": "$password"}"#;
        let check_password = r#"$me/password:check {"password": "$password"}"#;
        let call = lines(row, "call").next().unwrap();
        let (consent, consented, refusal) = match lines(row, "needs").next().unwrap() {
            "check" => (Some(check_password.to_owned()), call.to_owned(), "PASSWORD_NEEDED"),
            "password" => (None, self.with_password(call), "PASSWORD_NEEDED"),
            step => (Some(self.with_password(step)), call.to_owned(), "AUTHORIZATION_NEEDED"),
        };
        self.run(row, "given")?;
        self.step(set_password)?;
        self.step("$me:protect {}")?;

        if consent.as_deref() != Some(check_password) {
            self.step(check_password)?;
        }
        self.run(row, "despite")?;
        self.run(row, "before")?;
        self.step(&format!("!{refusal} {call}"))?;

        consent.iter().try_for_each(|step| self.step(step))?;
        self.run(row, "before")?;
        for code in ["WRONG", "WRONG", "WRONG", "WRONG", "LOCKED"] {
            self.step(&format!(r#"!PASSWORD_{code} $me/password:check {{"password": "000000"}}"#))?;
        }
        self.step(&format!("!PASSWORD_LOCKED {call}"))?;

        self.step(set_password)?;
        consent.iter().try_for_each(|step| self.step(step))?;
        self.run(row, "before")?;
        self.step(&consented)?;
        self.run(row, "then")
    }

    fn run(&mut self, text: &str, word: &str) -> Result<(), String> {
        lines(text, word).try_for_each(|step| self.step(step))
    }

    fn step(&mut self, step: &str) -> Result<(), String> {
        let (name, step) = step.split_once(" = ").unwrap_or(("", step));
        let (refusal, step) = step.strip_prefix('!').map_or(("", step), first_word);
        let filled = self.fill(step);
        let (path, body) = first_word(&filled);
        let (path, is_read) = (format!("/v1/{path}"), body.starts_with('/'));
        let answer = if is_read {
            get(self.http, &path)
        } else {
            post(self.http, &path, &client::new_key(), body)
        };
        let (status, answer) = answer.unwrap();
        let answer: Value = serde_json::from_str(&answer).unwrap();
        let is_expected = if is_read {
            let (pointer, expected) = first_word(body);
            answer.pointer(pointer) == Some(&serde_json::from_str::<Value>(expected).unwrap())
        } else if refusal.is_empty() {
            status < 300
        } else {
            answer["code"] == refusal
        };
        if !name.is_empty()
            && let Some(made) = answer["resource"].as_str().or(answer["code"].as_str())
        {
            self.names.insert(name.to_owned(), made.to_owned());
        }
        if is_expected {
            Ok(())
        } else {
            Err(format!("expected {refusal} {step}, got {status} {answer}"))
        }
    }

    fn with_password(&self, step: &str) -> String {
        let filled = self.fill(step);
        let (path, body) = first_word(&filled);
        let mut body: Value = serde_json::from_str(body).unwrap();
        body["password"] = json!(PASSWORD);
        format!("{path} {body}")
    }

    /// Replaces the names that are known, and the amounts.
    fn fill(&self, step: &str) -> String {
        let mut text = self
            .names
            .iter()
            .fold(step.to_owned(), |text, (name, value)| text.replace(name.as_str(), value));
        while let Some((before, rest)) = text.split_once('¥') {
            let after = rest.trim_start_matches(|c: char| c.is_ascii_digit());
            let yuan = &rest[..rest.len() - after.len()];
            text = format!(r#"{before}{{"amount": {yuan}00, "currency": "CNY"}}{after}"#);
        }
        text
    }
}
