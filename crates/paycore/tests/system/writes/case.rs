//! One run of a row, in a tenant of its own.

use std::collections::BTreeMap;
use std::time::Instant;

use wire::proto::v1;

use super::connection::{Connection, Headers};
use super::table::{Row, Table};
use crate::support::{PATIENCE, until};

/// These two freezes distinguish the four rules. Each is paired with the rule that only it
/// triggers.
const FREEZES: [(&str, &str); 2] = [
    ("judicial", "authority: AUTHORITY_JUDICIAL scope: FREEZE_SCOPE_DEBIT"),
    ("all", "authority: AUTHORITY_RISK scope: FREEZE_SCOPE_ALL"),
];

#[derive(Clone, Copy)]
struct Freeze<'a> {
    party: &'a str,
    fields: &'static str,
    stops: bool,
    keeps_balance: bool,
}

pub(super) struct Case<'a> {
    row: &'a Row,
    freeze: Option<Freeze<'a>>,
    tenant: usize,
    variables: BTreeMap<String, String>,
    calls: usize,
}

impl<'a> Case<'a> {
    /// Each row without a freeze, and each write with each freeze of each party.
    pub(super) fn all(table: &'a Table, receiver: &str) -> Vec<Self> {
        let mut cases = Vec::new();
        for row in &table.rows {
            let mut freezes = vec![None];
            for (party, rule) in row.parties.iter().filter(|_| row.records.is_some()) {
                assert!(
                    ["any", "judicial", "all", "never"].contains(&rule.as_str()),
                    "line {}",
                    row.line
                );
                for (only, fields) in FREEZES {
                    let stops = ["any", only].contains(&rule.as_str());
                    let keeps_balance = stops || only == "judicial";
                    freezes.push(Some(Freeze { party, fields, stops, keeps_balance }));
                }
            }
            for freeze in freezes {
                let tenant = cases.len() + 1;
                let variables = BTreeMap::from([
                    ("tenant".to_owned(), tenant.to_string()),
                    ("receiver".to_owned(), receiver.to_owned()),
                    ("number".to_owned(), card_number(tenant)),
                    ("stray".to_owned(), bank_reference(tenant)),
                ]);
                cases.push(Self { row, freeze, tenant, variables, calls: 0 });
            }
        }
        cases
    }

    pub(super) fn name(&self) -> String {
        let freeze = self.freeze.map(|it| format!(" with {} frozen ({})", it.party, it.fields));
        format!("line {} {}{}", self.row.line, self.row.method(), freeze.unwrap_or_default())
    }

    pub(super) fn begin(&mut self, to: &Connection) -> Result<(), String> {
        let row = self.row;
        for (number, (party, _)) in row.parties.iter().enumerate() {
            // The last three digits are the slot.
            let slot = if party == "far" { "f00" } else { "001" };
            let id = format!("acc_01920000000070008000{:04x}{number}0000{slot}", self.tenant);
            let mark = if party == "m" { " metadata { key:'merchant' value:'true' }" } else { "" };
            let open = format!("currency_code: 'CNY' opening_balance ¥900000{mark}");
            self.step(to, &format!("{party} = OpenAccount account: '{id}' {open}"), "")?;
        }
        self.steps(to, &row.earlier)
    }

    pub(super) fn finish(&mut self, to: &Connection) -> Result<(), String> {
        let row = self.row;
        let (setup, rest) = row.steps.split_at(row.write());
        let (write, waits) = rest.split_first().unwrap();
        self.steps(to, setup)?;
        let Some(Freeze { party, fields, stops, keeps_balance }) = self.freeze else {
            let reason = self.name();
            self.step(to, write, &reason)?;
            return self.steps(to, waits);
        };
        self.step(to, &format!("FreezeAccount name: '${party}' {fields}"), "")?;
        let before = self.balance(to, party)?;
        match self.step(to, write, "") {
            Ok(_) if stops => return Err("was not stopped".to_owned()),
            Err(why)
                if !(stops
                    && ["frozen", "while it has a judicial freeze"]
                        .iter()
                        .any(|it| why.to_lowercase().contains(it))) =>
            {
                return Err(why);
            }
            Ok(_) => self.steps(to, waits)?,
            Err(_) => {}
        }
        if keeps_balance && self.balance(to, party)? < before {
            return Err("the frozen account was debited".to_owned());
        }
        Ok(())
    }

    pub(super) fn check_records(&self, log: &[v1::AuditRecord]) -> Result<(), String> {
        let (Some(expected), None) = (&self.row.records, self.freeze) else { return Ok(()) };
        let (name, expected) = (self.name(), self.expand(expected));
        let expected: Vec<_> = expected.split(", ").map(|it| it.split_once(' ').unwrap()).collect();
        // An erasure erases its own reason too.
        let is_erasure = |record: &v1::AuditRecord| {
            record.action() == v1::AuditAction::Erasure
                && usize::try_from(record.tenant) == Ok(self.tenant)
        };
        let found: Vec<_> = log.iter().filter(|it| it.reason == name || is_erasure(it)).collect();
        let fits = |record: &v1::AuditRecord, (action, subject): (&str, &str)| {
            let is_described = record.detail.starts_with(self.row.method())
                && usize::try_from(record.tenant).unwrap() == self.tenant;
            record.action().as_str_name().to_lowercase() == format!("audit_action_{action}")
                && (subject == "_" || subject.ends_with(&record.subject))
                && record.actor == "key:root"
                && (is_described || action != "operator_write")
        };
        if found.len() == expected.len()
            && expected.iter().all(|it| found.iter().any(|record| fits(record, *it)))
        {
            return Ok(());
        }
        Err(format!("{name}: expected {expected:?} in the audit log, found {found:?}"))
    }

    fn balance(&mut self, to: &Connection, party: &str) -> Result<u64, String> {
        let account = self.step(to, &format!("GetAccount name: '${party}'"), "")?;
        let posted = account.split_once("posted{").unwrap().1.split_once('}').unwrap().0;
        Ok(posted.trim_matches(|it: char| !it.is_ascii_digit()).parse().unwrap_or(0))
    }

    fn steps(&mut self, to: &Connection, steps: &[String]) -> Result<(), String> {
        steps.iter().try_for_each(|step| self.step(to, step, "").map(drop))
    }

    fn step(&mut self, to: &Connection, step: &str, reason: &str) -> Result<String, String> {
        self.calls += 1;
        let key = format!("key-{}-{}", self.tenant, self.calls);
        let step = self.expand(&step.replace("$key", &key));
        let (variable, call) = step.split_once(" = ").unwrap_or(("", step.as_str()));
        let arrow = [" -> ", " ~> ", " !> "].into_iter().find(|it| call.contains(*it));
        let (call, expected) = arrow.and_then(|it| call.split_once(it)).unwrap_or((call, ""));
        let (caller, call) = call.split_at(call.find(char::is_uppercase).unwrap());
        let (method, request) = call.split_once(' ').unwrap_or((call, ""));
        let api_key = (caller == "tenant ").then(|| self.variables["secret"].as_str());
        let tenant = if caller == "own " { 0 } else { self.tenant };
        let headers = Headers { api_key, tenant, reason, idempotency_key: &key };
        let began = Instant::now();
        let text = until(method, || {
            let (is_ok, text) =
                to.call(method, request, &headers).map_or_else(|it| (false, it), |it| (true, it));
            let is_expected = match arrow {
                None => is_ok,
                Some(" !> ") => is_ok && !text.contains(expected),
                Some(_) => text.contains(expected),
            };
            let waits = is_ok && arrow == Some(" ~> ") && began.elapsed() < PATIENCE / 2;
            if is_expected {
                Some(Ok(text))
            } else {
                (!waits).then(|| Err(format!("{method}: {text}")))
            }
        })?;
        if !variable.is_empty() {
            let (name, field) = variable.split_once('.').unwrap_or((variable, "resource"));
            let end = arrow.and_then(|_| text.find(expected)).unwrap_or(text.len());
            let found = text[..end].rsplit_once(&format!("{field}:\""));
            let value = found.ok_or_else(|| format!("{method}: no {field} in {text}"))?.1;
            self.variables.insert(name.to_owned(), value.split('"').next().unwrap().to_owned());
        }
        Ok(text)
    }

    /// Fills in variables, the longer names before their prefixes, and amounts.
    fn expand(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, value) in self.variables.iter().rev() {
            text = text.replace(&format!("${name}"), value);
        }
        let amount = |word: &str| match word.strip_prefix('¥') {
            Some(fen) => format!("{{ units_minor: {fen} currency_code: 'CNY' }}"),
            None => word.to_owned(),
        };
        text.split(' ').map(amount).collect::<Vec<_>>().join(" ")
    }
}

/// A card number that ends in the tenant's number and passes the Luhn check. The bank stores codes
/// by the last four digits.
fn card_number(tenant: usize) -> String {
    let doubled = |digit: usize| digit * 2 % 10 + digit / 5;
    let [a, b, c, d] = [1_000, 100, 10, 1].map(|unit: usize| tenant / unit % 10);
    let sum = doubled(6) + 2 + doubled(a) + b + doubled(c) + d;
    format!("62000000000{}{tenant:04}", (10 - sum % 10) % 10)
}

/// A reference that is booked on the first shard. From another, a release to a frozen party would
/// succeed, and wait as unclaimed money.
fn bank_reference(tenant: usize) -> String {
    let (tenant, shards) =
        (ledger::TenantId(tenant.try_into().unwrap()), ledger::Shards::new(2).unwrap());
    let is_near = |it: &String| shards.shard(wire::convert::unasked_id(tenant, 1, it).slot()) == 0;
    (0..100).map(|number| format!("stray-{number}")).find(is_near).unwrap()
}
