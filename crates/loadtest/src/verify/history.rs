//! `history.jsonl`: every call and its outcome, one event per line, followed by the final books.
//!
//! ```text
//! {"type":"meta","accounts":{"A":100},"overdraft":false}
//! {"type":"invoke","process":3,"f":"transfer","value":{"id":"t1","from":"A","to":"B","amount":5},"time":1}
//! {"type":"ok|fail|info","process":3,"f":"transfer","value":null,"error":"insufficient","time":9}
//! {"type":"final","balances":{},"journal":[{"id":"t1","from":"A","to":"B","amount":5}]}
//! ```
//!
//! A claim on a red envelope is a `grab`. The envelopes were sent beforehand, and are listed in the
//! first line. Each has an account named `env:ID`. A share's id in the journal is `ID/RECEIVER`.
//!
//! ```text
//! {"type":"meta","accounts":{"A":100,"B":0},"overdraft":false,"envelopes":{"e1":{"from":"A","total":9,"count":2}}}
//! {"type":"invoke","process":3,"f":"grab","value":{"env":"e1","user":"B"},"time":1}
//! {"type":"ok","process":3,"f":"grab","value":{"amount":4},"time":9}
//! {"type":"final","balances":{"env:e1":5},"journal":[{"id":"e1","from":"A","to":"env:e1","amount":9},
//!  {"id":"e1/B","from":"env:e1","to":"B","amount":4}]}
//! ```
//!
//! Times are monotonic nanoseconds. A process has one call open at a time. `info` means that the
//! outcome is unknown, and retires the process. `fail` means that the call had no effect, and the
//! same id may be retried.

use std::collections::{BTreeMap, HashMap};
use std::io::BufRead;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::facts::{Ending, Requests, TransferNumber, Wanted};
use super::read::Reads;
use super::verdict::Check;

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(crate) enum Event {
    /// The accounts and their opening balances.
    Meta {
        accounts: BTreeMap<String, i64>,
        overdraft: bool,
        /// Red envelopes that were sent before the first call, by id.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        envelopes: BTreeMap<String, Sent>,
    },
    Invoke(Call),
    Ok(Call),
    /// The call had no effect.
    Fail(Call),
    /// The call's outcome is unknown.
    Info(Call),
    /// The books after all calls have ended.
    Final {
        balances: BTreeMap<String, i64>,
        /// Every transfer, in the order of the log.
        journal: Vec<JournalLine>,
    },
}

/// The start or the end of a call.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) process: u64,
    /// The operation, such as `transfer`.
    pub(crate) f: String,
    /// The arguments in an `invoke`, and otherwise the result.
    #[serde(default)]
    pub(crate) value: Value,
    /// The error code of a `fail` or an `info`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) error: Option<String>,
    /// In nanoseconds.
    pub(crate) time: u64,
}

/// A transfer, in a request or in the journal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct JournalLine {
    /// The id that the caller gave it.
    pub(crate) id: String,
    pub(crate) from: String,
    pub(crate) to: String,
    /// In minor units.
    pub(crate) amount: u64,
}

/// What a transfer's `invoke` carries.
pub(crate) type TransferValue = JournalLine;

/// A red envelope as it was sent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Sent {
    pub(crate) from: String,
    /// In minor units.
    pub(crate) total: u64,
    /// The number of shares.
    pub(crate) count: u16,
}

/// What a grab's `invoke` carries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Grab {
    pub(crate) env: String,
    pub(crate) user: String,
}

impl Grab {
    /// The share's id in the journal.
    pub(crate) fn id(&self) -> String {
        format!("{}/{}", self.env, self.user)
    }
}

/// The name of an envelope's account.
pub(crate) fn envelope_account(id: &str) -> String {
    format!("env:{id}")
}

#[derive(Debug)]
pub(super) struct History {
    pub(super) accounts: HashMap<String, u32>,
    pub(super) openings: Vec<i64>,
    pub(super) overdraft: bool,
    pub(super) transfers: Transfers,
    pub(super) reads: Reads,
    pub(super) well_formed: Check,
    pub(super) answers_agree: Check,
    /// The number of calls of each kind that is not checked.
    pub(super) unchecked: BTreeMap<String, u64>,
    pub(super) end: Option<End>,
    open: HashMap<u64, Open>,
    time: u64,
}

/// The books at the end.
#[derive(Debug)]
pub(super) struct End {
    pub(super) balances: BTreeMap<String, i64>,
    pub(super) journal: Vec<JournalLine>,
}

/// The requested transfers, numbered in the order of their first call. An envelope claim counts as
/// a transfer, whose amount is 0 until a response reveals it.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    by_id: HashMap<String, u64>,
    asked: Vec<(Wanted, Ending)>,
    codes: Vec<String>,
}

/// An open call. One with an unknown outcome is never removed.
#[derive(Debug)]
struct Open {
    f: String,
    transfer: Option<u64>,
    value: Value,
    unknown: bool,
}

impl History {
    pub(super) fn read(lines: impl BufRead) -> anyhow::Result<Self> {
        let mut history = Self {
            accounts: HashMap::new(),
            openings: Vec::new(),
            overdraft: false,
            transfers: Transfers::default(),
            reads: Reads::new(),
            well_formed: Check::of("the history is well formed"),
            answers_agree: Check::of("a retried request keeps its outcome"),
            unchecked: BTreeMap::new(),
            end: None,
            open: HashMap::new(),
            time: 0,
        };
        for (number, line) in (1_u64..).zip(lines.lines()) {
            let line = line?;
            if line.trim().is_empty() {
                continue;
            }
            let event = serde_json::from_str(&line)
                .map_err(|error| anyhow::anyhow!("line {number} is not a valid event: {error}"))?;
            history.take(event, number);
        }
        Ok(history)
    }

    fn take(&mut self, event: Event, line: u64) {
        self.well_formed.looked_at(1);
        match event {
            Event::Meta { accounts, overdraft, envelopes } => {
                self.overdraft = overdraft;
                let names = envelopes.keys().map(|id| (envelope_account(id), 0));
                for (number, (name, opening)) in (0..).zip(accounts.into_iter().chain(names)) {
                    self.accounts.insert(name, number);
                    self.openings.push(opening);
                }
                for (id, Sent { from, total, .. }) in envelopes {
                    let to = envelope_account(&id);
                    let sent = TransferValue { id, from, to, amount: total };
                    if let Some(n) = self.asked(sent, line) {
                        self.transfer_ended(n, How::Ok, None);
                    }
                }
            }
            Event::Invoke(call) => self.begin(call, line),
            Event::Ok(call) => self.ended(call, line, How::Ok),
            Event::Fail(call) => self.ended(call, line, How::Fail),
            Event::Info(call) => self.ended(call, line, How::Info),
            Event::Final { balances, journal } => self.end = Some(End { balances, journal }),
        }
    }

    fn begin(&mut self, call: Call, line: u64) {
        self.passes(call.time, line);
        let value = match call.f.as_str() {
            "transfer" => Some(TransferValue::deserialize(&call.value)),
            "grab" => Some(Grab::deserialize(&call.value).map(|grab| TransferValue {
                id: grab.id(),
                from: envelope_account(&grab.env),
                to: grab.user,
                amount: 0,
            })),
            _ => None,
        };
        let transfer = value.and_then(|value| match value {
            Ok(value) => self.asked(value, line),
            Err(why) => {
                self.well_formed.broken(|| format!("line {line}: {why}"));
                None
            }
        });
        let open = Open { f: call.f, transfer, value: call.value, unknown: false };
        if self.open.insert(call.process, open).is_some() {
            let process = call.process;
            self.well_formed
                .broken(|| format!("line {line}: process {process} has a call open already"));
        }
    }

    fn asked(&mut self, value: TransferValue, line: u64) -> Option<u64> {
        let number = |name| self.accounts.get(name).copied();
        let Some((debit, credit)) = number(&value.from).zip(number(&value.to)) else {
            self.well_formed
                .broken(|| format!("line {line}: not a transfer between known accounts"));
            return None;
        };
        let wanted = Wanted { debit, credit, amount: value.amount };
        let (n, same) = self.transfers.ask(value.id, wanted);
        if !same {
            self.well_formed.broken(|| format!("line {line}: the same id with other fields"));
        }
        Some(n)
    }

    fn ended(&mut self, call: Call, line: u64, how: How) {
        self.passes(call.time, line);
        let process = call.process;
        let open = match self.open.remove(&process) {
            Some(open) if open.f == call.f && !open.unknown => open,
            Some(_) | None => {
                self.well_formed
                    .broken(|| format!("line {line}: process {process} has no such call open"));
                return;
            }
        };
        if how == How::Info {
            self.open.insert(process, Open { unknown: true, value: Value::Null, ..open });
            return;
        }
        match (open.transfer, open.f.as_str()) {
            (Some(n), f) => {
                if f == "grab" && how == How::Ok {
                    self.told_amount(&open.value, &call.value, line);
                }
                self.transfer_ended(n, how, call.error.as_deref());
            }
            (None, "transfer" | "grab") => {}
            (None, "read" | "read-all" | "statement") if how == How::Ok => {
                self.reads.take(&open.f, &open.value, call.value);
            }
            (None, _) => {
                let count = self.unchecked.entry(open.f).or_default();
                *count = count.saturating_add(1);
            }
        }
    }

    /// Records a claim's share. A repeated claim must return the same amount.
    fn told_amount(&mut self, asked: &Value, answer: &Value, line: u64) {
        let id = Grab::deserialize(asked).map(|grab| grab.id()).unwrap_or_default();
        match answer.get("amount").and_then(Value::as_u64) {
            Some(amount) if self.transfers.got(&id, amount) => {}
            Some(amount) => self.answers_agree.broken(|| format!("{id} also got {amount}")),
            None => self.well_formed.broken(|| format!("line {line}: the share has no amount")),
        }
    }

    fn transfer_ended(&mut self, n: u64, how: How, error: Option<&str>) {
        self.answers_agree.looked_at(1);
        let ending = match how {
            How::Ok => Ending::Posted(TransferNumber::from_u64(n)),
            How::Fail | How::Info => self.transfers.refusal(error.unwrap_or_default()),
        };
        if !self.transfers.told(n, ending) {
            self.answers_agree.broken(|| format!("transfer {n} got two different outcomes"));
        }
    }

    fn passes(&mut self, time: u64, line: u64) {
        if time < self.time {
            self.well_formed.broken(|| format!("line {line}: time goes back"));
        }
        self.time = time;
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum How {
    Ok,
    Fail,
    Info,
}

impl Transfers {
    pub(super) fn number(&self, id: &str) -> Option<u64> {
        self.by_id.get(id).copied()
    }

    fn ask(&mut self, id: String, wanted: Wanted) -> (u64, bool) {
        let next = u64::try_from(self.asked.len()).expect("a count fits 64 bits");
        let n = *self.by_id.entry(id).or_insert(next);
        if n == next {
            self.asked.push((wanted, Ending::Unknown));
        }
        let known = self.wanted(n);
        let same = (known.debit, known.credit) == (wanted.debit, wanted.credit)
            && (wanted.amount == 0 || wanted.amount == known.amount);
        (n, same)
    }

    /// Records the amount of a request that did not specify one. Returns `false` if a different
    /// amount was recorded before.
    pub(super) fn got(&mut self, id: &str, amount: u64) -> bool {
        let n = self.number(id).and_then(|n| usize::try_from(n).ok());
        let Some((wanted, _)) = n.and_then(|n| self.asked.get_mut(n)) else { return true };
        if wanted.amount == 0 {
            wanted.amount = amount;
        }
        wanted.amount == amount
    }

    /// The transfers that the ledger rejected with this code.
    pub(super) fn refused(&self, code: &str) -> impl Iterator<Item = Wanted> {
        let code = self.codes.iter().position(|known| known == code);
        let code = code.and_then(|code| u16::try_from(code).ok()).map(Ending::Rejected);
        self.asked
            .iter()
            .filter(move |(_, ending)| Some(*ending) == code)
            .map(|(wanted, _)| *wanted)
    }

    /// A rejection by the ledger is final. Any other error is not.
    fn refusal(&mut self, error: &str) -> Ending {
        let code = error.to_uppercase().replace('-', "_");
        let entry = wire::catalogue::find(&code);
        let known = self.codes.iter().position(|known| *known == code);
        let number = known.unwrap_or_else(|| {
            self.codes.push(code);
            self.codes.len().saturating_sub(1)
        });
        let number = u16::try_from(number).unwrap_or(u16::MAX);
        match entry.map(|entry| entry.kind) {
            Some(wire::catalogue::Kind::Rejection) | None => Ending::Rejected(number),
            Some(_) => Ending::NotDone(number),
        }
    }

    /// Records an outcome. Returns `false` if it contradicts an earlier final one.
    fn told(&mut self, n: u64, ending: Ending) -> bool {
        let Some((_, before)) = usize::try_from(n).ok().and_then(|n| self.asked.get_mut(n)) else {
            return false;
        };
        match (*before, ending) {
            (Ending::Unknown | Ending::NotDone(_), _) => *before = ending,
            (_, Ending::Unknown | Ending::NotDone(_)) => {}
            (Ending::Posted(_) | Ending::Rejected(_), Ending::Posted(_) | Ending::Rejected(_)) => {
                return *before == ending;
            }
        }
        true
    }
}

impl Requests for Transfers {
    fn count(&self) -> u64 {
        u64::try_from(self.asked.len()).expect("a count fits 64 bits")
    }

    fn wanted(&self, n: u64) -> Wanted {
        let asked = usize::try_from(n).ok().and_then(|n| self.asked.get(n));
        asked.map_or(Wanted { debit: 0, credit: 0, amount: 0 }, |(wanted, _)| *wanted)
    }

    fn ending(&self, n: u64) -> Ending {
        let asked = usize::try_from(n).ok().and_then(|n| self.asked.get(n));
        asked.map_or(Ending::Unknown, |(_, ending)| *ending)
    }
}
