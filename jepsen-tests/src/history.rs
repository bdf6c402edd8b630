//! The history of a run: every call with its result, and the injected faults.
//!
//! `history.jsonl` has one object per line:
//!
//! ```text
//! {"type":"meta","accounts":{"a0":100},"overdraft":false}
//! {"type":"invoke","process":3,"time":1,"index":0,"f":"transfer","value":{"id":"t1","from":"a0","to":"a1","amount":5}}
//! {"type":"ok","process":3,"time":9,"index":1,"f":"transfer","value":{"transfer":"tr_0-7-0","replayed":false}}
//! {"type":"fail","process":3,"time":9,"index":1,"f":"transfer","value":{"rejected":true,"replayed":false},"error":"insufficient"}
//! {"type":"info","process":3,"time":9,"index":1,"f":"transfer","error":"no answer came"}
//! {"type":"fault","fault":{"name":"kill-leader","began":2,"ended":7,"bit":true}}
//! {"type":"phase","name":"liveness","time":9}
//! {"type":"final","balances":{},"journal":[]}
//! ```
//!
//! Times are monotonic nanoseconds since the start of the run. A process has one call open at a
//! time. `info` means that the outcome is unknown, and retires the process. `fail` means that the
//! call had no effect. With `rejected`, that is the ledger's final outcome. Calls with the same id
//! use the same idempotency key.

mod call;
mod event;
mod seen;

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use anyhow::Context;

pub(crate) use call::{Call, Leg, Route};
pub(crate) use event::{
    Answer, Event, FaultWindow, JournalLine, Limits, Meta, NoEffect, Trader, TraderKind,
};
pub(crate) use seen::{
    AccountSeen, BankLine, ChargeSeen, ChargeStage, CustomerSeen, Done, EnvelopeSeen, FeedLine,
    HoldSeen, HoldStage, LineKind, LineSeen, OfferSeen, OfferStage, ReadAllResult, RepaymentSeen,
    RepaymentStage, Share, StatementLine,
};

/// The merchant whose charges are spread over buckets.
pub(crate) const LARGE_MERCHANT: &str = "m0";

pub(crate) const LIMIT_EXCEEDED: &str = "limit_exceeded";

pub(crate) const CREDIT_LIMIT_EXCEEDED: &str = "credit_limit_exceeded";

/// The codes for a used or expired payment code, and for a locked password.
pub(crate) const CODE_EXPIRED: &str = "code_expired";
pub(crate) const PASSWORD_LOCKED: &str = "password_locked";

/// The prefix of the keys of payroll rows. These keys are also their short names.
pub(crate) const PAYROLL: &str = "payroll ";

/// The prefixes of the short names of transfers that are sent in a batch, and in a session's frame.
pub(crate) const BATCHED: &str = "batch";
pub(crate) const FRAMED: &str = "frame";

pub(crate) const DEVICE_KEY_NOT_FOUND: &str = "device_key_not_found";

/// The phase after which old history is only in the archive.
pub(crate) const ARCHIVED: &str = "archived";

/// The prefix of the last phase of a run that ended early. The reason follows.
pub(crate) const STOPPED: &str = "the run stopped: ";

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The result of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Ok(Answer),
    /// The call had no effect. The string is the error code.
    Fail(NoEffect, String),
    /// The outcome is unknown.
    Info,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Op {
    pub(crate) process: u64,
    pub(crate) call: Call,
    /// The start time, in nanoseconds.
    pub(crate) began: u64,
    /// The end time. `u64::MAX` if the outcome is unknown.
    pub(crate) ended: u64,
    pub(crate) end: End,
    /// The line of its `invoke` in the history.
    pub(crate) index: u64,
}

impl Op {
    /// The acknowledgement of a successful write.
    pub(crate) const fn done(&self) -> Option<&Done> {
        match &self.end {
            End::Ok(
                Answer::Transfer(done)
                | Answer::Hold(done)
                | Answer::Post(done)
                | Answer::Void(done)
                | Answer::Freeze(done)
                | Answer::Unfreeze(done)
                | Answer::Envelope(done)
                | Answer::Grab(Share { done, .. })
                | Answer::Charge(done)
                | Answer::Pay(done)
                | Answer::Close(done)
                | Answer::Refund(done)
                | Answer::Share(done)
                | Answer::ReturnShare(done)
                | Answer::Settle(done)
                | Answer::Repay(done)
                | Answer::Offer(done)
                | Answer::Accept(done)
                | Answer::ReturnOffer(done)
                | Answer::Buy(done)
                | Answer::Spend(done)
                | Answer::Move(done)
                | Answer::Collect(done)
                | Answer::Guess(done)
                | Answer::Transaction(done)
                | Answer::PostTransaction(done)
                | Answer::VoidTransaction(done)
                | Answer::ReverseTransaction(done)
                | Answer::CloseAccount(done)
                | Answer::RevokeDevice(done)
                | Answer::Lookup(done),
            ) => Some(done),
            End::Ok(
                Answer::Read(_)
                | Answer::ReadStale(_)
                | Answer::ReadHold(_)
                | Answer::ReadEnvelope(_)
                | Answer::ViewEnvelope(_)
                | Answer::ReadFeed(_)
                | Answer::ReadCharge(_)
                | Answer::ReadRepayment(_)
                | Answer::ReadOffer(_)
                | Answer::ReadLine(_)
                | Answer::ReadCustomer(_)
                | Answer::ReadBank(_)
                | Answer::Statement(_)
                | Answer::ReadAll(_),
            )
            | End::Fail(..)
            | End::Info => None,
        }
    }

    /// The code of the ledger's rejection, in lower case.
    pub(crate) fn rejection(&self) -> Option<&str> {
        match &self.end {
            End::Fail(NoEffect { rejected: true, .. }, code) => Some(code),
            End::Fail(..) | End::Ok(_) | End::Info => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Product {
    Envelope,
    Charge,
    Repayment,
    Offer,
    /// An operation on a customer's record: a payment under limits or by payment code, or a card
    /// operation.
    Payment,
}

/// Payer and payee, by a hold's short name.
pub(crate) type Holds<'a> = BTreeMap<&'a str, (&'a str, &'a str)>;

/// Payer, payee and amount.
pub(crate) type Movement<'a> = (&'a str, &'a str, i64);

impl Call {
    /// The movement between wallets if the call succeeds. `None` if it moves no money, posts an
    /// unknown hold, or involves an order.
    pub(crate) fn movement<'a>(&'a self, holds: &Holds<'a>) -> Option<Movement<'a>> {
        match self {
            Self::Transfer { from, to, amount, .. }
            | Self::Spend { from, to, amount, is_scanned: false, .. } => Some((from, to, *amount)),
            Self::Post { hold, amount, .. } => {
                let (from, to) = holds.get(hold.as_str())?;
                Some((from, to, *amount))
            }
            _ => None,
        }
    }
}

/// A history in the form that the checkers use.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) meta: Meta,
    /// All calls, by start time.
    pub(crate) ops: Vec<Op>,
    pub(crate) faults: Vec<FaultWindow>,
    /// Phases with their start times.
    pub(crate) phases: Vec<(String, u64)>,
}

impl History {
    /// Pairs each call with its result.
    ///
    /// # Errors
    /// When lines are missing or out of order.
    pub(crate) fn of(events: &[Event]) -> anyhow::Result<Self> {
        let mut history = Self::default();
        let mut open: BTreeMap<u64, usize> = BTreeMap::new();
        let mut latest = 0;
        for event in events {
            match event {
                Event::Meta(meta) => history.meta = meta.clone(),
                Event::Invoke { process, time, index, call } => {
                    anyhow::ensure!(*time >= latest, "line {index}: time goes backwards");
                    latest = *time;
                    let earlier = open.insert(*process, history.ops.len());
                    anyhow::ensure!(earlier.is_none(), "line {index}: two calls of one process");
                    history.ops.push(Op {
                        process: *process,
                        call: call.clone(),
                        began: *time,
                        ended: u64::MAX,
                        end: End::Info,
                        index: *index,
                    });
                }
                Event::Ok { process, time, index, answer } => {
                    let place = open.remove(process);
                    history.end(place, *time, End::Ok(answer.clone())).context(*index)?;
                }
                Event::Fail { process, time, index, value, error, .. } => {
                    let place = open.remove(process);
                    history.end(place, *time, End::Fail(*value, error.clone())).context(*index)?;
                }
                // The call stays open, and its process is never reused.
                Event::Info { .. } | Event::Final { .. } => {}
                Event::Fault { fault } => history.faults.push(fault.clone()),
                Event::Phase { name, time } => history.phases.push((name.clone(), *time)),
            }
        }
        // The final state of a stopped run was read in part at most, so only its calls are judged.
        if history.stopped().is_some() {
            history
                .phases
                .retain(|(name, _)| !["liveness", "final", "end"].contains(&name.as_str()));
        }
        Ok(history)
    }

    fn end(&mut self, place: Option<usize>, time: u64, end: End) -> anyhow::Result<()> {
        let op = place.and_then(|place| self.ops.get_mut(place));
        let op = op.context("an end without a call, on the line with this index")?;
        op.ended = time;
        op.end = end;
        Ok(())
    }

    /// The calls of each key, by start time.
    pub(crate) fn keys(&self) -> BTreeMap<&str, Vec<&Op>> {
        let mut keys: BTreeMap<&str, Vec<&Op>> = BTreeMap::new();
        for op in &self.ops {
            if let Some(id) = op.call.id() {
                keys.entry(id).or_default().push(op);
            }
        }
        keys
    }

    /// Every hold that was requested.
    pub(crate) fn holds(&self) -> Holds<'_> {
        let mut holds = Holds::new();
        for op in &self.ops {
            if let Call::Hold { id, from, to, .. } = &op.call {
                holds.insert(id, (from, to));
            }
        }
        holds
    }

    /// The accounts that use orders, with their product. An order's payouts reach them shortly
    /// after the acknowledgement.
    pub(crate) fn customers(&self) -> BTreeMap<&str, Product> {
        let mut customers = BTreeMap::new();
        for op in &self.ops {
            if let Call::Offer { from, to, .. } = &op.call {
                customers.extend([from, to].map(|account| (account.as_str(), Product::Offer)));
            }
            if let Call::Spend { from, to, .. }
            | Call::Buy { borrower: from, shop: to, .. }
            | Call::Collect { payer: from, merchant: to, .. } = &op.call
            {
                customers.extend([from, to].map(|account| (account.as_str(), Product::Payment)));
            }
            let (account, product) = if let Call::Envelope { from: account, .. }
            | Call::Grab { user: account, .. } = &op.call
            {
                (account, Product::Envelope)
            } else if let Call::Charge { merchant: account, .. }
            | Call::Pay { payer: account, .. }
            | Call::Share { partner: account, .. } = &op.call
            {
                (account, Product::Charge)
            } else if let Call::Repay { payer: account, .. } = &op.call {
                (account, Product::Repayment)
            } else if let Call::Move { account, .. } = &op.call {
                (account, Product::Payment)
            } else {
                continue;
            };
            customers.insert(account.as_str(), product);
        }
        customers
    }

    /// The time from the last fault until the end of the final reads, in nanoseconds. The wait for
    /// the bank is excluded.
    pub(crate) fn healed(&self) -> Option<u64> {
        let between = |from, to| Some(self.phase(to)?.saturating_sub(self.phase(from)?));
        let waited = between("banks", "final").unwrap_or(0);
        Some(between("liveness", "end")?.saturating_sub(waited))
    }

    /// Why the run ended early, if it did.
    pub(crate) fn stopped(&self) -> Option<&String> {
        self.phases.iter().map(|(name, _)| name).find(|name| name.starts_with(STOPPED))
    }

    /// The start time of a phase. The final reads can start again, and then the last start counts.
    pub(crate) fn phase(&self, name: &str) -> Option<u64> {
        self.phases.iter().rfind(|(known, _)| known == name).map(|(_, time)| *time)
    }

    /// Every account's final statement, oldest line first.
    pub(crate) fn last_statements(&self) -> BTreeMap<&str, &[StatementLine]> {
        let from = self.phase("final").unwrap_or(u64::MAX);
        let mut last = BTreeMap::new();
        for op in self.ops.iter().filter(|op| op.began >= from) {
            if let (Call::Statement { account }, End::Ok(Answer::Statement(lines))) =
                (&op.call, &op.end)
            {
                last.insert(account.as_str(), lines.as_slice());
            }
        }
        last
    }
}

/// The debits in a statement that were not returned.
pub(crate) fn gone_for_good(lines: &[StatementLine]) -> Vec<&StatementLine> {
    let back = lines.iter().filter(|line| line.kind == LineKind::Return);
    let back: BTreeSet<&str> = back.map(|line| line.transfer.as_str()).collect();
    lines.iter().filter(|line| line.amount < 0 && !back.contains(line.transfer.as_str())).collect()
}

/// Reads `history.jsonl`.
pub(crate) fn read(from: impl BufRead) -> anyhow::Result<Vec<Event>> {
    let mut events = Vec::new();
    for (number, line) in (1_u64..).zip(from.lines()) {
        let line = line?;
        events.push(serde_json::from_str(&line).with_context(|| format!("line {number}"))?);
    }
    Ok(events)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_written_as_they_are_read() {
        let call = Call::Transfer { id: "t1".into(), from: "a".into(), to: "b".into(), amount: 5 };
        let done = Done { transfer: "tr_0-1-0".into(), replayed: false };
        let events = [
            Event::Meta(Meta::default()),
            Event::Invoke { process: 3, time: 1, index: 0, call },
            Event::Ok { process: 3, time: 9, index: 1, answer: Answer::Transfer(done) },
            Event::Invoke { process: 3, time: 9, index: 2, call: Call::ReadAll },
            Event::Info { process: 3, time: 9, index: 3, f: "read-all".into(), error: "-".into() },
        ];
        let text: String =
            events.iter().map(|event| serde_json::to_string(event).unwrap() + "\n").collect();
        assert!(text.contains(r#""f":"transfer","value":{"id":"t1""#), "{text}");
        assert_eq!(read(text.as_bytes()).unwrap(), events);
        let history = History::of(&events).unwrap();
        assert_eq!((history.ops.len(), history.ops[1].ended), (2, u64::MAX));
        assert!(History::of(&events[2..]).is_err(), "an end without a call");
    }
}
