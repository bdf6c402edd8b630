//! The three parts of a transfer's way that only compute.

use std::str::FromStr;

use ledger::batch::put_record;
use ledger::{Batch, TenantId};
use prost::Message;
use wire::convert::ToIntent;
use wire::session::{Frame, Outcomes};

use crate::work;

/// A part of the way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// A gateway reads a client's frame, and writes the records of the shard's.
    Read,
    /// A replica decodes an entry of its log and applies it.
    Apply,
    /// A gateway writes the shard's replies as the client's answer.
    Answer,
}

impl FromStr for Part {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        match name {
            "read" => Ok(Self::Read),
            "apply" => Ok(Self::Apply),
            "answer" => Ok(Self::Answer),
            other => Err(format!("no part is called {other:?}: read, apply or answer")),
        }
    }
}

impl Part {
    /// Makes ready what so many batches take. The work itself, which says how many transfers it did, is what counts.
    #[must_use]
    pub fn prepare(self, batches: u64) -> Box<dyn FnOnce() -> u64> {
        let numbers = 0..batches;
        match self {
            Self::Read => {
                let frames: Vec<_> = numbers.map(work::frame).collect();
                Box::new(move || frames.iter().map(|frame| count(&read(frame))).sum())
            }
            Self::Apply => {
                let entries: Vec<_> = numbers.map(entry).collect();
                let (mut ledger, index) = work::bank();
                Box::new(move || {
                    let indexes = index.wrapping_add(1)..;
                    indexes
                        .zip(&entries)
                        .map(|(index, entry)| apply(&mut ledger, index, entry))
                        .sum()
                })
            }
            Self::Answer => {
                let replies: Vec<_> = numbers.map(work::replies).collect();
                Box::new(move || replies.iter().map(|replies| answer(replies)).sum())
            }
        }
    }
}

/// An entry of the log.
fn entry(batch: u64) -> Vec<u8> {
    let count = u32::try_from(work::TRANSFERS_PER_BATCH).expect("a small number");
    let mut entry = Batch::head(work::NOW.plus_ms(batch), count).to_vec();
    entry.extend(work::records(batch));
    entry
}

pub(crate) fn read(frame: &[u8]) -> Vec<u8> {
    let frame = Frame::decode(frame).expect("it was encoded just now");
    let mut records = Vec::new();
    for wanted in &frame.requests {
        let intent = wanted.to_intent(TenantId(1)).expect("a sound request");
        put_record(&intent.request, &mut records).expect("a short record");
    }
    records
}

fn count(records: &[u8]) -> u64 {
    ledger::batch::records(records).map(|_| 1).sum()
}

fn apply(ledger: &mut ledger::Ledger, index: u64, entry: &[u8]) -> u64 {
    let batch = Batch::decode(entry).expect("it was encoded just now");
    // Fresh keys are younger than every volume: the machine fetches nothing.
    let may_be_cold = |scoped: &ledger::ScopedKey| scoped.key.time().is_none();
    ledger.missing_among(&batch, may_be_cold, |name| panic!("{name:?} is fresh"));
    let decided = ledger.apply(index, &batch, &ledger.begin_fetch());
    let posted = decided.answers.iter().filter_map(|said| said.now());
    let posted = posted.map(|answer| u64::from(answer.outcome.is_ok() && !answer.replayed)).sum();
    assert_eq!(
        posted,
        batch.requests().len() as u64,
        "every key is new, and every transfer is posted"
    );
    posted
}

fn answer(replies: &[u8]) -> u64 {
    let count = replies.len() / wire::reply::REPLY_BYTES;
    let replies = wire::reply::decode(replies, count).expect("whole replies");
    let mut outcomes = Outcomes::new(7, count);
    for reply in replies {
        outcomes.push(&reply.expect("a sound reply"), None);
    }
    let answer = outcomes.encode_to_vec();
    assert!(answer.len() > count, "every request is answered");
    u64::try_from(count).expect("a small number")
}
