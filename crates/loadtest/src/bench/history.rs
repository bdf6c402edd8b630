//! Records a run as a history of calls, with their times and outcomes. Only small runs keep one.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use anyhow::Context;
use serde_json::json;

use super::codes::Codes;
use super::flow::Flow;
use super::intents::{Intents, OPENING};
use super::rush;
use crate::verify::{Call, Ending, Event, JournalLine, Sent, TransferNumber, Wanted};

/// A history of a million calls takes 200 MB.
pub(super) const CALLS_MAX: u64 = 1_000_000;

/// Maximum transfers per request.
const PARTS_MAX: u64 = 4;

/// One call, from its first attempt to its outcome.
#[derive(Clone, Copy, Debug)]
struct Span {
    began: u64,
    ended: u64,
    process: u32,
}

/// The calls of a run, by request.
#[derive(Debug)]
pub(super) struct Calls {
    max: u64,
    spans: Vec<Span>,
    /// Logical processes without an open call, each with the time it became idle.
    idle: Vec<(u32, u64)>,
    processes: u32,
    too_many: bool,
}

impl Calls {
    /// If the run exceeds `max` calls, the whole history is dropped.
    pub(super) const fn up_to(max: u64) -> Self {
        Self { max, spans: Vec::new(), idle: Vec::new(), processes: 0, too_many: false }
    }

    pub(super) const fn takes(&self, n: u64) -> bool {
        n < self.max
    }

    /// Records the start of request `n`. Requests must start in order.
    pub(super) fn begin(&mut self, n: u64, now: u64) {
        if n >= self.max {
            *self = Self { too_many: true, ..Self::up_to(0) };
            return;
        }
        let (process, since) = self.idle.pop().unwrap_or_else(|| {
            self.processes = self.processes.saturating_add(1);
            (self.processes, 0)
        });
        self.spans.push(Span { began: now.max(since), ended: u64::MAX, process });
    }

    /// Records the end of request `n`. A process with an unknown outcome is never reused.
    pub(super) fn end(&mut self, n: u64, ending: Ending, now: u64) {
        let Some(span) = usize::try_from(n).ok().and_then(|n| self.spans.get_mut(n)) else {
            return;
        };
        span.ended = now.max(span.began.saturating_add(1));
        if ending != Ending::Unknown {
            self.idle.push((span.process, span.ended));
        }
    }

    /// Whether the history has every call of the run.
    pub(super) const fn are_whole(&self) -> bool {
        !self.too_many
    }
}

/// The books at the end of a run.
#[derive(Debug, Default)]
pub(super) struct Books {
    pub(super) balances: Vec<(u32, i128)>,
    /// Every transfer, as read from its debit posting.
    pub(super) journal: Vec<(TransferNumber, Wanted)>,
}

/// The outcomes that a run's callers received.
pub(super) struct Told<'a> {
    pub(super) intents: Intents,
    /// Each request's encoded [`Ending`].
    pub(super) endings: &'a [u64],
    /// The error codes that `endings` refer to.
    pub(super) codes: &'a Codes,
    /// The share that each claim returned, in an envelope run.
    pub(super) shares: &'a [u16],
}

/// Writes `history.jsonl`. `books` are its last line.
pub(super) fn write(
    path: &Path,
    calls: &Calls,
    told: &Told<'_>,
    envelopes: BTreeMap<String, Sent>,
    books: &Event,
) -> anyhow::Result<()> {
    let file = File::create(path).with_context(|| format!("creating {}", path.display()))?;
    let mut out = BufWriter::new(file);
    let opening = i64::try_from(OPENING)?;
    let others = told.intents.flow.map(Flow::others).unwrap_or_default();
    let accounts = (0..told.intents.accounts).map(|account| (name(account), opening));
    let accounts = accounts.chain(others.into_iter().map(|other| (other, 0))).collect();
    put(&mut out, &Event::Meta { accounts, overdraft: false, envelopes })?;
    for (n, is_end) in in_time(calls) {
        put(&mut out, &event(n, is_end, calls, told)?)?;
    }
    put(&mut out, books)?;
    out.flush().with_context(|| format!("writing {}", path.display()))
}

/// One of the transfers of a request that makes several.
pub(super) struct Part {
    pub(super) line: JournalLine,
    /// Success, or the reason for the failure. `None` if the outcome is unknown.
    pub(super) told: Option<Result<(), String>>,
}

/// Like [`write()`], for requests that each make up to [`PARTS_MAX`] transfers. Each transfer gets
/// its own process. A request without parts certainly had no effect.
pub(super) fn write_parts(
    path: &Path,
    calls: &Calls,
    parts: &BTreeMap<u64, Vec<Part>>,
    accounts: BTreeMap<String, i64>,
    books: &Event,
) -> anyhow::Result<()> {
    let file = File::create(path).with_context(|| format!("creating {}", path.display()))?;
    let mut out = BufWriter::new(file);
    put(&mut out, &Event::Meta { accounts, overdraft: false, envelopes: BTreeMap::new() })?;
    for (n, is_end) in in_time(calls) {
        let span = calls.spans.get(n).context("every call has a span")?;
        let processes = u64::from(span.process).saturating_mul(PARTS_MAX)..;
        let time = if is_end { span.ended } else { span.began };
        for (process, part) in processes.zip(parts.get(&u64::try_from(n)?).into_iter().flatten()) {
            let call = Call { process, f: "transfer".to_owned(), time, ..Call::default() };
            let event = match &part.told {
                _ if !is_end => {
                    Event::Invoke(Call { value: serde_json::to_value(&part.line)?, ..call })
                }
                Some(Ok(())) => Event::Ok(call),
                Some(Err(why)) => Event::Fail(Call { error: Some(why.clone()), ..call }),
                None => Event::Info(Call { error: Some("outcome_unknown".to_owned()), ..call }),
            };
            put(&mut out, &event)?;
        }
    }
    put(&mut out, books)?;
    out.flush().with_context(|| format!("writing {}", path.display()))
}

/// The starts and ends of all calls in time order. At equal times, an end comes first.
fn in_time(calls: &Calls) -> Vec<(usize, bool)> {
    let mut ends: Vec<(u64, bool, usize)> = Vec::with_capacity(calls.spans.len().saturating_mul(2));
    for (n, span) in calls.spans.iter().enumerate() {
        ends.push((span.began, true, n));
        ends.push((span.ended, false, n));
    }
    ends.sort_unstable();
    ends.into_iter().map(|(_, begins, n)| (n, !begins)).collect()
}

fn event(n: usize, is_end: bool, calls: &Calls, told: &Told<'_>) -> anyhow::Result<Event> {
    let span = calls.spans.get(n).context("every call has a span")?;
    let number = u64::try_from(n)?;
    let claim = told.intents.rush.map(|rush| rush.claim(number, told.intents.accounts));
    let f = if claim.is_some() { "grab" } else { "transfer" };
    let call =
        |time| Call { process: u64::from(span.process), f: f.to_owned(), time, ..Call::default() };
    if !is_end {
        let value = match claim {
            Some(claim) => serde_json::to_value(rush::grab(claim)),
            None => {
                serde_json::to_value(line(id(number), told.intents, told.intents.wanted(number)))
            }
        };
        return Ok(Event::Invoke(Call { value: value?, ..call(span.began) }));
    }
    let ending = told.endings.get(n).map_or(Ending::Unknown, |bits| Ending::from_u64(*bits));
    Ok(match ending {
        Ending::Posted(transfer) => {
            let transfer = transfer.unpack().to_string();
            let value = match told.shares.get(n) {
                Some(amount) => json!({ "transfer": transfer, "amount": amount }),
                None => json!({ "transfer": transfer }),
            };
            Event::Ok(Call { value, ..call(span.ended) })
        }
        Ending::Rejected(code) | Ending::NotDone(code) => {
            let error = Some(told.codes.text(code).to_lowercase());
            Event::Fail(Call { error, ..call(span.ended) })
        }
        Ending::Unknown => {
            let error = Some("outcome_unknown".to_owned());
            Event::Info(Call { error, ..call(span.ended) })
        }
    })
}

/// The last line of a history of transfers.
pub(super) fn last(told: &Told<'_>, books: Books) -> anyhow::Result<Event> {
    let mut ids: BTreeMap<TransferNumber, u64> = BTreeMap::new();
    for (n, bits) in (0_u64..).zip(told.endings) {
        if let Ending::Posted(transfer) = Ending::from_u64(*bits) {
            // If two callers got the same transfer id, the later one's is missing from the journal,
            // and the checker reports it.
            ids.entry(transfer).or_insert(n);
        }
    }
    let Books { balances, mut journal } = books;
    journal.sort_unstable_by_key(|(transfer, _)| *transfer);
    let journal = journal.into_iter().map(|(transfer, wanted)| {
        let known = ids.get(&transfer).map(|n| id(*n));
        let id = known.unwrap_or_else(|| transfer.unpack().to_string());
        line(id, told.intents, wanted)
    });
    let balances =
        balances.into_iter().map(|(account, balance)| Ok((name(account), i64::try_from(balance)?)));
    Ok(Event::Final {
        balances: balances.collect::<anyhow::Result<_>>()?,
        journal: journal.collect(),
    })
}

fn put(out: &mut impl Write, event: &Event) -> anyhow::Result<()> {
    serde_json::to_writer(&mut *out, event)?;
    Ok(out.write_all(b"\n")?)
}

fn line(id: String, intents: Intents, wanted: Wanted) -> JournalLine {
    let Wanted { debit, credit, amount } = wanted;
    let to = intents.flow.map_or_else(|| name(credit), |flow| flow.payee(credit));
    JournalLine { id, from: name(debit), to, amount }
}

fn id(n: u64) -> String {
    format!("t{n}")
}

pub(super) fn name(account: u32) -> String {
    format!("a{account}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_has_one_call_open_and_ends_with_an_unknown_one() {
        let mut calls = Calls::up_to(9);
        calls.begin(0, 10);
        calls.begin(1, 10);
        calls.end(0, Ending::Rejected(0), 20);
        calls.end(1, Ending::Unknown, 20);
        calls.begin(2, 20);
        calls.begin(3, 20);
        let processes: Vec<_> = calls.spans.iter().map(|span| span.process).collect();
        assert_eq!(processes, [1, 2, 1, 3], "1 is reused, and 2 is retired");
        let order = in_time(&calls);
        let place = |end| order.iter().position(|known| *known == end).unwrap();
        assert!(place((0, true)) < place((2, false)), "a process ends one call before the next");
    }

    #[test]
    fn a_run_with_too_many_calls_keeps_no_history() {
        let mut calls = Calls::up_to(1);
        calls.begin(0, 0);
        assert!(calls.are_whole());
        calls.begin(1, 1);
        assert!(!calls.are_whole());
        calls.end(0, Ending::Unknown, 2);
        assert!(calls.spans.is_empty());
    }
}
