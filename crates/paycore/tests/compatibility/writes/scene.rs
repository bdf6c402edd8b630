//! The wallets and variables of one run of a script.
//!
//! `$a`, `$b`, `$c` and `$m` are wallets with 9,000.00 on the first shard, and `$far` is one on the last. `$key` is the scene's
//! idempotency key and `$scene` its number. `$date` is a day of the past year, `$id` the digits of an unused id, and `$long` 300 bytes of text.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use protox::prost_reflect;
use serde_json::Value;

use super::entry::{Answer, Entry, Link};
use super::script::{Call, KEY};
use super::site::{TENANT, Verdicts};
use crate::stored::api::eventually;

const PARTIES: [&str; 5] = ["a", "b", "c", "m", "far"];

/// The payer and the merchant, from whose ids the scopes of keys follow.
const ALIASED: [&str; 2] = ["a", "m"];

/// The shards of the stored clusters.
const SHARDS: usize = 4;

/// One thread's connections and API keys.
pub(super) struct Client {
    pub(super) plain: Link,
    /// To the gateway with a risk engine.
    pub(super) screening: Option<Link>,
    /// The bank's address.
    pub(super) bank: String,
    pub(super) keys: BTreeMap<String, String>,
    pub(super) verdicts: Verdicts,
}

impl Client {
    /// Opens a wallet on each shard, for [`Self::flush`].
    pub(super) fn open_relays(&self) {
        (0..SHARDS).for_each(|shard| Scene::relay(shard).open(self));
    }

    /// Waits for the money that is between shards. Their channels keep order, so a transfer through each comes after it. An order
    /// may pass money on, hence the second round.
    pub(super) fn flush(&self) {
        static FLUSHES: AtomicU64 = AtomicU64::new(0);
        for _ in 0..2 {
            let number = FLUSHES.fetch_add(1, Ordering::Relaxed);
            let pairs = (0..SHARDS).flat_map(|from| (0..SHARDS).map(move |to| (from, to)));
            let transfers = pairs.filter(|(from, to)| from != to).map(|(from, to)| {
                let (debit, credit) = (account(0, 0, from), account(0, 0, to));
                let fields = format!("debit_account:'{debit}' credit_account:'{credit}' amount ¥1");
                format!("requests {{ transfer {{ {KEY}:'flush-{number}-{to}' {fields} }} }} ")
            });
            let batch = format!("SubmitBatch {}", transfers.collect::<String>());
            eventually("a flush", || Scene::relay(0).run(self, &batch));
        }
    }

    /// Waits until the gateways have the directory as it is now, by adding an alias to it.
    pub(super) fn await_directory(&self, alias: &str) {
        let mut scene = Scene::relay(0);
        let put = format!("PutAlias {KEY}:'{alias}' alias {{ alias:'{alias}' account:'$a' }}");
        scene.run(self, &put).unwrap();
        for is_screened in [false, self.screening.is_some()] {
            scene.is_screened = is_screened;
            eventually(alias, || scene.run(self, &format!("GetAccount name:'{alias}'")));
        }
    }
}

/// The last three digits of an id are its slot.
fn account(scene: usize, party: usize, shard: usize) -> String {
    format!("accounts/acc_01920000000070008000{scene:05x}{party}000{:x}01", shard * 4)
}

pub(super) struct Scene {
    variables: BTreeMap<String, String>,
    /// The variables of the wallets whose balances count.
    parties: Vec<String>,
    steps: usize,
    pub(super) is_screened: bool,
}

impl Scene {
    /// The numbers of a cluster's scenes differ, and begin at 1.
    pub(super) fn new(number: usize) -> Self {
        let shard = |name| if name == "far" { SHARDS - 1 } else { 0 };
        let wallets = PARTIES.into_iter().enumerate();
        Self::with(number, wallets.map(|(at, name)| (name, account(number, at, shard(name)))))
    }

    /// A scene whose only wallet, `$a`, is a shard's relay.
    pub(super) fn relay(shard: usize) -> Self {
        Self::with(0, [("a", account(0, 0, shard))].into_iter())
    }

    fn with(number: usize, wallets: impl Iterator<Item = (&'static str, String)>) -> Self {
        let mut variables: BTreeMap<_, _> = wallets.map(|(it, id)| (it.to_owned(), id)).collect();
        let parties = variables.keys().cloned().collect();
        variables.insert("key".to_owned(), format!("key-{number}"));
        variables.insert("scene".to_owned(), number.to_string());
        let unused = account(number, PARTIES.len(), 0).replace("accounts/acc_", "");
        variables.insert("id".to_owned(), unused);
        let date = jiff::civil::date(2026, 11, 1)
            - jiff::Span::new().days(i64::try_from(number % 365).unwrap());
        variables.insert("date".to_owned(), date.to_string());
        variables.insert("long".to_owned(), "x".repeat(300));
        Self { variables, parties, steps: 0, is_screened: false }
    }

    pub(super) fn open(&mut self, client: &Client) {
        let fields = "currency_code:'CNY' opening_balance ¥900000";
        let open = |it: &String| {
            let is_shop = ["m", "far"].contains(&it.as_str());
            let mark = if is_shop { "metadata { key:'merchant' value:'true' }" } else { "" };
            format!(
                "requests {{ open_account {{ {KEY}:'open' account:'${it}' {fields} {mark} }} }} "
            )
        };
        let batch = format!("SubmitBatch {}", self.parties.iter().map(open).collect::<String>());
        eventually("the wallets open", || self.run(client, &batch));
    }

    pub(super) fn variables(&self) -> &BTreeMap<String, String> {
        &self.variables
    }

    /// Sends `[VARIABLE[.FIELD] =] CALL [~> TEXT]` as the operator, under a key of its own. With a text, it repeats the call until the
    /// response has it. The variable gets the field that is nearest to that text. A new account becomes a party.
    pub(super) fn run(&mut self, client: &Client, step: &str) -> Result<Value, String> {
        if let Some((code, call)) = step.strip_prefix('!').and_then(|it| it.split_once(' ')) {
            return match self.run(client, call) {
                Err(why) if why.contains(code) => Ok(Value::Null),
                other => Err(format!("{call} must get {code}: {other:?}")),
            };
        }
        self.steps += 1;
        let (variable, step) = step.split_once(" = ").unwrap_or(("", step));
        let (call, awaited) = step.split_once(" ~> ").unwrap_or((step, ""));
        let (call, awaited) = (keyed(call, &format!("$key-{}", self.steps)), self.expand(awaited));
        let Answer { error, body, .. } = eventually(step, || {
            let answer = self.send(client, "operator", Entry::Grpc, &call, 1);
            let is_final = answer.error.is_some() || answer.body.to_string().contains(&awaited);
            if is_final { Ok(answer) } else { Err(answer) }
        });
        let failure =
            ["rejected", "key_in_use", "failed"].iter().find_map(|it| find(&body, it, ""));
        let failure = failure.map(|it| (it["code"].to_string(), it["message"].to_string()));
        if let Some((code, message)) = error.or(failure) {
            return Err(format!("{} gets {code}: {message}", call.method.name()));
        }
        if !variable.is_empty() {
            let (name, field) = variable.split_once('.').unwrap_or((variable, "resource"));
            let value = find(&body, field, &awaited).and_then(Value::as_str);
            let value = value.ok_or_else(|| format!("{step}: no {field} in {body}"))?;
            self.variables.insert(name.to_owned(), value.to_owned());
            if call.method.name() == "OpenAccount" {
                self.parties.push(name.to_owned());
            }
        }
        Ok(body)
    }

    /// The caller is an API key, or a variable that holds a credential's secret.
    pub(super) fn send(
        &self,
        client: &Client,
        caller: &str,
        by: Entry,
        call: &Call,
        copies: usize,
    ) -> Answer {
        let secret = client.keys.get(caller).unwrap_or_else(|| &self.variables[caller]);
        let mut headers = vec![("authorization", format!("Bearer {secret}"))];
        headers.extend((caller == "operator").then(|| ("paycore-tenant", TENANT.to_string())));
        let link = client.screening.as_ref().filter(|_| self.is_screened).unwrap_or(&client.plain);
        link.send(by, &Call::parse(&self.expand(&call.text())), copies, &headers)
    }

    /// Points this scene's aliases of `$a` and `$m` at the wallets of `holder`.
    pub(super) fn point_aliases(
        &mut self,
        client: &Client,
        holder: &BTreeMap<String, String>,
    ) -> Result<(), String> {
        for party in ALIASED {
            let (alias, account) = (self.alias(party), &holder[party]);
            if *account != self.variables[party] {
                self.run(client, &format!("DeleteAlias alias:'{alias}'"))?;
            }
            self.run(client, &format!("PutAlias alias {{ alias:'{alias}' account:'{account}' }}"))?;
        }
        Ok(())
    }

    /// The call with aliases in place of `$a` and `$m`, also inside the name of a card or a line.
    pub(super) fn by_alias(&self, call: &Call) -> Call {
        let replace = |text: String, party| {
            text.replace(self.variables[party].trim_start_matches("accounts/"), &self.alias(party))
        };
        Call::parse(&ALIASED.into_iter().fold(self.expand(&call.text()), replace))
    }

    fn alias(&self, party: &str) -> String {
        format!("acc_scene-{}-{party}", self.variables["scene"])
    }

    /// Each party's posted and held amounts, under `a` and `a held`.
    pub(super) fn balances(&self, client: &Client) -> BTreeMap<String, i64> {
        let reads =
            self.parties.iter().map(|it| format!("reads {{ get_account {{ name:'${it}' }} }} "));
        let call = Call::parse(&format!("SubmitBatch {}", reads.collect::<String>()));
        eventually("the balances", || {
            let read = self.send(client, "tenant", Entry::Grpc, &call, 1);
            let mut balances = BTreeMap::new();
            for (at, party) in self.parties.iter().enumerate() {
                for (name, field) in [(party.clone(), "posted"), (format!("{party} held"), "held")]
                {
                    let amount = read.body["results"][at]["account"][field]["amount"].as_i64();
                    balances.insert(name, amount.ok_or_else(|| format!("{read:?}"))?);
                }
            }
            Ok::<_, String>(balances)
        })
    }

    /// Fills in the variables, the longer names before their prefixes.
    fn expand(&self, text: &str) -> String {
        let variables = self.variables.iter().rev();
        variables.fold(text.to_owned(), |text, (name, it)| text.replace(&format!("${name}"), it))
    }
}

/// Reads a call, and gives it this key unless it names its own.
pub(super) fn keyed(text: &str, key: &str) -> Call {
    let mut call = Call::parse(text);
    if !text.contains(KEY) && call.method.input().get_field_by_name(KEY).is_some() {
        call.request.set_field_by_name(KEY, prost_reflect::Value::String(key.to_owned()));
    }
    call
}

/// The outermost field of this name, leaving out the items of lists that lack the text.
fn find<'a>(value: &'a Value, field: &str, text: &str) -> Option<&'a Value> {
    match value {
        Value::Object(fields) => {
            fields.get(field).or_else(|| fields.values().find_map(|it| find(it, field, text)))
        }
        Value::Array(items) => {
            let has_text = |item: &&Value| text.is_empty() || item.to_string().contains(text);
            items.iter().filter(has_text).find_map(|item| find(item, field, text))
        }
        _ => None,
    }
}

/// What differs between two sets of amounts, as in `a -100, b +100`.
pub(super) fn moved(before: &BTreeMap<String, i64>, after: &BTreeMap<String, i64>) -> String {
    let names: std::collections::BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let change = |name: &String| after.get(name).unwrap_or(&0) - before.get(name).unwrap_or(&0);
    let changed = names.into_iter().filter(|name| change(name) != 0);
    changed.map(|name| format!("{name} {:+}", change(name))).collect::<Vec<_>>().join(", ")
}
