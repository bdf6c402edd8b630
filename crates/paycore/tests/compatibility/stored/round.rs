//! Helpers with which each product writes a round, and later checks its state.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::api::{Api, Exchange, Request, text};
use super::deployment::Deployment;
use super::recording::{Recording, Round};

/// Number of slots. An id's last three hexadecimal digits are its slot.
const SLOTS: u16 = 4_096;

/// An amount in fen, as the API takes it.
pub(crate) fn cny(fen: i64) -> Value {
    json!({ "amount": fen, "currency": "CNY" })
}

/// The body of a transfer.
pub(crate) fn transfer(payer: &str, payee: &str, fen: i64) -> Value {
    json!({ "debit_account": payer, "credit_account": payee, "amount": cny(fen) })
}

/// The name of an account on a shard. `number` must be unique in its round.
pub(crate) fn account_name(round: u16, number: usize, shard: u16, shards: u16) -> String {
    let slot = SLOTS / shards * shard + 16;
    format!("accounts/acc_{round:04x}{number:08x}70008000000000000{slot:03x}")
}

/// The shard of an account or an order.
pub(crate) fn shard_of(name: &str, shards: u16) -> u16 {
    u16::from_str_radix(&name[name.len() - 3..], 16).unwrap() * shards / SLOTS
}

/// A time in an answer.
pub(crate) fn time(value: &Value) -> Timestamp {
    text(value).parse().unwrap()
}

/// Sends a round's requests and records them.
pub(crate) struct RoundWriter<'a> {
    pub(crate) deployment: &'a mut Deployment,
    round: Round,
    /// The log time of the latest write.
    pub(crate) now: Timestamp,
}

impl<'a> RoundWriter<'a> {
    pub(crate) fn new(deployment: &'a mut Deployment, number: u16) -> Self {
        let round = Round { number, ..Round::default() };
        Self { deployment, round, now: Timestamp::UNIX_EPOCH }
    }

    pub(crate) fn into_round(self) -> Round {
        self.round
    }

    pub(crate) fn number(&self) -> u16 {
        self.round.number
    }

    pub(crate) fn api(&self) -> &Api {
        &self.deployment.api
    }

    /// A request under a new key. Keys alternate between UUIDv7 and free-form text, because the
    /// two are stored and looked up differently.
    pub(crate) fn request(&self, path: &str, body: Value) -> Request {
        let (round, count) = (self.round.number, self.round.writes.len());
        let key = if count % 2 == 0 {
            format!("round-{round}-request-{count}")
        } else {
            let ms = self.now.as_millisecond();
            format!("{:08x}-{:04x}-7000-8000-{round:04x}{count:08x}", ms >> 16, ms & 0xffff)
        };
        Request::post(path, &key, body)
    }

    pub(crate) fn send(&mut self, request: &Request) -> Exchange {
        let mut exchange = self.api().send(request);
        if let Some(posted) = exchange.answer.get("post_time") {
            self.now = time(posted);
            // A replay shows the created object as it is by then. The reads cover it.
            exchange.answer.as_object_mut().unwrap().retain(|_, field| !field.is_object());
        }
        self.round.writes.push(exchange.clone());
        exchange
    }

    /// Sends a request that succeeds.
    pub(crate) fn post(&mut self, path: &str, body: Value) -> Value {
        self.send(&self.request(path, body)).success()
    }

    /// Sends a request that the ledger rejects with `code`.
    pub(crate) fn reject(&mut self, path: &str, body: Value, code: &str) {
        let exchange = self.send(&self.request(path, body));
        assert_eq!(exchange.answer["code"], code, "{exchange:?}");
    }

    /// Creates a resource, keeps its name under `label`, and has it read after the round.
    pub(crate) fn create(&mut self, label: &str, path: &str, body: Value) -> String {
        let name = text(&self.post(path, body)["resource"]);
        self.label(label, &name);
        self.watch(&name);
        name
    }

    /// Opens an account on a shard, with `fen` in it.
    pub(crate) fn open(&mut self, label: &str, shard: u16, fen: i64) -> String {
        let name =
            account_name(self.round.number, self.round.writes.len(), shard, self.deployment.shards);
        self.open_with(label, fen, json!({ "account": name }))
    }

    /// Opens an empty account that credit can pay.
    pub(crate) fn open_shop(&mut self, label: &str, shard: u16) -> String {
        let name =
            account_name(self.round.number, self.round.writes.len(), shard, self.deployment.shards);
        self.open_with(label, 0, json!({ "account": name, "metadata": { "merchant": "true" } }))
    }

    /// Opens an account with the fields of `body`. Its statement and events are read too.
    pub(crate) fn open_with(&mut self, label: &str, fen: i64, mut body: Value) -> String {
        body["currency_code"] = json!("CNY");
        if fen > 0 {
            body["opening_balance"] = cny(fen);
        }
        let account = self.create(label, "accounts", body);
        self.watch(&format!("{account}/postings?limit=100"));
        self.watch(&format!("{account}/events?limit=100"));
        account
    }

    pub(crate) fn label(&mut self, label: &str, name: &str) {
        let earlier = self.round.names.insert(label.to_owned(), name.to_owned());
        assert_eq!(earlier, None, "the label {label} is used twice");
    }

    pub(crate) fn name(&self, label: &str) -> String {
        self.round.names[label].clone()
    }

    /// Adds a path to the reads after the round.
    pub(crate) fn watch(&mut self, path: &str) {
        self.watch_request(Request::get(path));
    }

    pub(crate) fn watch_request(&mut self, read: Request) {
        self.round.reads.push(read);
    }

    /// Waits until an order or a hold is in a state.
    pub(crate) fn await_state(&self, name: &str, state: &str) {
        self.api().expect(name, "/state", state);
    }
}

/// A recorded round in a running cluster.
pub(crate) struct StoredRound<'a> {
    pub(crate) deployment: &'a Deployment,
    pub(crate) recording: &'a Recording,
    pub(crate) round: &'a Round,
}

impl StoredRound<'_> {
    pub(crate) fn api(&self) -> &Api {
        &self.deployment.api
    }

    pub(crate) fn name(&self, label: &str) -> &str {
        self.round.names.get(label).unwrap_or_else(|| panic!("nothing is labelled {label}"))
    }

    /// Calls a method of a resource, such as `:claim`, under a new key.
    pub(crate) fn call(&self, label: &str, method: &str, body: Value) -> Value {
        self.api().post(&format!("{}{method}", self.name(label)), body)
    }

    /// Waits until an order or a hold is in a state.
    pub(crate) fn await_state(&self, label: &str, state: &str) {
        self.api().expect(self.name(label), "/state", state);
    }

    /// Waits until an account has `fen` more than was recorded.
    pub(crate) fn await_gain(&self, label: &str, fen: i64) {
        let account = self.name(label);
        let recorded = self.recording.read(account)["posted"]["amount"].as_i64().unwrap();
        self.api().expect(account, "/posted/amount", recorded + fen);
    }
}
