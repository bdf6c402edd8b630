//! Records a cluster's requests and responses, and checks that it still gives the same responses.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::api::{Api, Exchange, Request, eventually};
use super::deployment::Deployment;
use super::products;
use super::round::RoundWriter;

/// Fields that change without any request: the log position of a read, and the number of times
/// that a bank was asked about an open payment.
const VOLATILE: [&str; 2] = ["position", "inquiries"];

/// Each level numbers its rounds in a range of its own.
const LEVEL_3_ROUND_FIRST: u16 = 0x300;
const LEVEL_4_ROUND_FIRST: u16 = 0x400;
const LEVEL_5_ROUND_FIRST: u16 = 0x500;

/// One pass through every product, on accounts of its own.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Round {
    /// Unique in a recording, and never 0.
    pub(crate) number: u16,
    /// Resource names, such as `accounts/acc_...`, by the label that the product gave them.
    pub(crate) names: BTreeMap<String, String>,
    pub(crate) writes: Vec<Exchange>,
    /// The reads that show what the round left behind.
    pub(crate) reads: Vec<Request>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Recording {
    /// A short round from before a bill day, from level 2 on.
    pub(crate) earlier: Option<Round>,
    pub(crate) rounds: Vec<Round>,
    /// Rounds through only what level 3 added.
    #[serde(default)]
    pub(crate) level_3: Vec<Round>,
    /// Rounds through only what level 4 added.
    #[serde(default)]
    pub(crate) level_4: Vec<Round>,
    /// Rounds through only what level 5 added.
    #[serde(default)]
    pub(crate) level_5: Vec<Round>,
    /// The answers to all rounds' reads after the last round.
    pub(crate) reads: Vec<Exchange>,
}

impl Recording {
    pub(super) fn add_earlier_round(&mut self, deployment: &mut Deployment) {
        let mut writer = RoundWriter::new(deployment, u16::MAX);
        products::fill_earlier(&mut writer);
        self.earlier = Some(writer.into_round());
        self.add_level_4_round(deployment);
    }

    /// Adds a round to the cluster, and records all reads again.
    pub(crate) fn add_round(&mut self, deployment: &mut Deployment) {
        let number = u16::try_from(self.rounds.len()).unwrap() + 1;
        let mut writer = RoundWriter::new(deployment, number);
        products::fill(&mut writer);
        self.rounds.push(writer.into_round());
        if deployment.first_level >= 3 {
            self.add_short_round(deployment);
        } else {
            self.record_reads(deployment);
        }
    }

    /// The same for only the products from level 3 on.
    pub(super) fn add_short_round(&mut self, deployment: &mut Deployment) {
        let number = LEVEL_3_ROUND_FIRST + u16::try_from(self.level_3.len()).unwrap();
        let mut writer = RoundWriter::new(deployment, number);
        products::fill_level_3(&mut writer);
        self.level_3.push(writer.into_round());
        self.add_level_4_round(deployment);
        self.add_level_5_round(deployment);
        self.record_reads(deployment);
    }

    fn add_level_4_round(&mut self, deployment: &mut Deployment) {
        if deployment.first_level >= 4 {
            let number = LEVEL_4_ROUND_FIRST + u16::try_from(self.level_4.len()).unwrap();
            let mut writer = RoundWriter::new(deployment, number);
            products::fill_level_4(&mut writer);
            self.level_4.push(writer.into_round());
        }
    }

    fn add_level_5_round(&mut self, deployment: &mut Deployment) {
        if deployment.first_level >= 5 {
            let number = LEVEL_5_ROUND_FIRST + u16::try_from(self.level_5.len()).unwrap();
            let mut writer = RoundWriter::new(deployment, number);
            products::fill_level_5(&mut writer);
            self.level_5.push(writer.into_round());
        }
    }

    fn all_rounds(&self) -> impl Iterator<Item = &Round> {
        let later = [&self.rounds, &self.level_3, &self.level_4, &self.level_5];
        self.earlier.iter().chain(later.into_iter().flatten())
    }

    fn record_reads(&mut self, deployment: &Deployment) {
        let read_all = || deployment.api.send_all(self.all_rounds().flat_map(|round| &round.reads));
        // Events for other shards may still be on their way.
        self.reads = eventually("two passes read the same", || {
            let (first, second) = (read_all(), read_all());
            let changed: Vec<_> = first.iter().zip(&second).flat_map(differences).collect();
            if changed.is_empty() { Ok(second) } else { Err(changed) }
        });
        for read in &self.reads {
            assert!(read.is_success(), "{read:?}");
        }
    }

    /// The recorded answer to a read.
    pub(crate) fn read(&self, path: &str) -> &Value {
        let read = self.reads.iter().find(|read| read.request.path == path);
        &read.unwrap_or_else(|| panic!("{path} was not recorded")).answer
    }

    pub(crate) fn writes(&self) -> impl Iterator<Item = &Exchange> {
        self.all_rounds().flat_map(|round| &round.writes)
    }

    /// Waits until the gateway knows the recorded API keys and aliases. It serves before it has
    /// read the directory.
    pub(crate) fn await_directory(&self, api: &Api) {
        let succeeded = || self.reads.iter().filter(|read| read.is_success());
        crate::support::until("the gateway has read the directory", || {
            let answers = api.send_all(succeeded().map(|read| &read.request));
            let is_unknown = |read: &Exchange| {
                matches!(read.answer["code"].as_str(), Some("UNAUTHENTICATED" | "ALIAS_NOT_FOUND"))
            };
            (!answers.iter().any(is_unknown)).then_some(())
        });
    }

    /// Every read gives its recorded answer.
    pub(crate) fn assert_same_reads(&self, api: &Api) {
        assert_same_answers("reads have changed", api, &self.reads);
    }

    /// Every statement and event list still has its recorded entries, in order.
    pub(crate) fn assert_history_kept(&self, api: &Api) {
        let is_history = |read: &&Exchange| {
            ["/postings?", "/events?"].iter().any(|list| read.request.path.contains(list))
        };
        for old in self.reads.iter().filter(is_history) {
            let new = api.send(&old.request).success();
            let entries = new["data"].as_array().unwrap();
            let mut entries = entries.iter();
            for recorded in old.answer["data"].as_array().unwrap() {
                let is_kept = entries.any(|entry| compare("", recorded, entry).is_empty());
                assert!(is_kept, "{} has lost {recorded}: {new}", old.request.path);
            }
        }
    }
}

/// Sends requests again under their keys. Each must get its first answer, marked as a replay.
pub(crate) fn assert_replayed<'a>(api: &Api, writes: impl IntoIterator<Item = &'a Exchange>) {
    let mut expected: Vec<_> = writes.into_iter().cloned().collect();
    for write in &mut expected {
        mark_replayed(&mut write.answer);
    }
    assert_same_answers("old keys get other answers", api, &expected);
}

fn mark_replayed(answer: &mut Value) {
    if let Some(replayed) = answer.get_mut("replayed") {
        *replayed = Value::Bool(true);
    } else if let Some(fields) = answer.as_object_mut() {
        fields.values_mut().for_each(mark_replayed);
    } else if let Some(items) = answer.as_array_mut() {
        items.iter_mut().for_each(mark_replayed);
    }
}

pub(super) fn assert_same_answers(failure: &str, api: &Api, expected: &[Exchange]) {
    let answers = api.send_all(expected.iter().map(|exchange| &exchange.request));
    let changed: Vec<_> = expected.iter().zip(&answers).flat_map(differences).collect();
    assert!(changed.is_empty(), "{failure}:\n{}", changed.join("\n"));
}

/// The retry of a session or a merchant key that has ended is refused with its id.
fn names_ended_credential(old: &Exchange, new: &Exchange) -> bool {
    let name = old.answer.pointer("/credential/name").and_then(Value::as_str);
    let id = name.filter(|_| old.request.key.is_some()).and_then(|it| it.rsplit('/').next());
    let detail = new.answer["detail"].as_str().unwrap_or_default();
    id.is_some_and(|id| detail.contains(&format!("has created {id}, which has expired")))
}

/// How a new answer differs from an old one. A rejection's wording may change; its code may not.
fn differences((old, new): (&Exchange, &Exchange)) -> Vec<String> {
    let place = format!("{} {}", old.request.path, old.request.key.as_deref().unwrap_or(""));
    // Old releases answered a card's debit before its bank declined.
    let debits_card = old.request.path.ends_with(":top-up")
        || ["from_card", "card"].iter().any(|field| old.request.body.get(field).is_some());
    let is_declined = debits_card && new.answer["code"] == "PAYMENT_DECLINED";
    if is_declined || names_ended_credential(old, new) {
        Vec::new()
    } else if old.status != new.status {
        vec![format!("{place}: status {} became {}: {}", old.status, new.status, new.answer)]
    } else if old.is_success() {
        compare(&place, &old.answer, &new.answer)
    } else {
        compare(&place, &old.answer["code"], &new.answer["code"])
    }
}

/// Lists what `new` lacks or has changed of `old`. Added fields are allowed.
pub(crate) fn compare(place: &str, old: &Value, new: &Value) -> Vec<String> {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            // Earlier releases called an overdraft or external account a wallet.
            let is_corrected = |name: &str| name == "kind" && old.contains_key("overdraft_limit");
            let stable = old
                .iter()
                .filter(|(name, _)| !VOLATILE.contains(&name.as_str()) && !is_corrected(name));
            let field = |(name, old): (&String, &Value)| match new.get(name) {
                Some(new) => compare(&format!("{place}.{name}"), old, new),
                None => vec![format!("{place}.{name} is missing")],
            };
            stable.flat_map(field).collect()
        }
        // Earlier releases also listed the secret from before a rotation.
        (Value::Array(old), Value::Array(new))
            if place.ends_with(".signing_secrets") && old.first() == new.first() =>
        {
            Vec::new()
        }
        // From level 6, the recorded customer's unverified card pays only once it is listed.
        (Value::Array(old), Value::Array(new))
            if place.ends_with("/funding-order .sources")
                && *new == ["wallet", "credit"]
                && old.starts_with(new) =>
        {
            Vec::new()
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            let items = old.iter().zip(new).enumerate();
            items
                .flat_map(|(at, (old, new))| compare(&format!("{place}[{at}]"), old, new))
                .collect()
        }
        _ if old == new => Vec::new(),
        _ => vec![format!("{place}: {old} became {new}")],
    }
}
