//! A gateway's work for a transfer: reading the client's frame, and writing the answer.

mod crowd;

use ledger::batch::put_record;
use ledger::{Answer, Command, Posted, Request, TenantId, TransferId};
use prost::Message;
use wire::Reply;
use wire::convert::{ToIntent, account_name};
use wire::proto::v1;
use wire::session::{Frame, Outcomes};
use wire::strict::Incoming;

use crate::callgrind::{count, end_part};
use crate::work::{NOW, TRANSFERS_PER_BATCH, records, transfers};
use crate::workloads::BATCHES;

const MEMO: &str = "Rent for November";

pub(crate) fn read_and_answer() {
    // Made in advance: freeing their parts between batches would have the allocator fetch new pages inside the count.
    let frames: Vec<_> = (0..BATCHES).map(|batch| (frame(batch, ""), records(batch))).collect();
    for (frame, records) in &frames {
        assert_eq!(count(|| read(frame)), *records);
    }
    end_part("read");
    // A memo sends a transfer down the general path, which every other kind of request takes too.
    for frame in (0..BATCHES).map(|batch| frame(batch, MEMO)).collect::<Vec<_>>() {
        assert!(!count(|| read(&frame)).is_empty());
    }
    end_part("read-memo");
    for batch in 0..BATCHES {
        let replies = replies(batch);
        assert_eq!(count(|| answer(&replies)), TRANSFERS_PER_BATCH);
    }
    end_part("answer");
    crowd::count_all();
}

fn read(frame: &[u8]) -> Vec<u8> {
    let frame = Frame::read(frame).expect("it was encoded just now");
    let mut records = Vec::new();
    for wanted in &frame.requests {
        let intent = wanted.to_intent(TenantId(1)).expect("a sound request");
        put_record(&intent.request, &mut records).expect("a short record");
    }
    records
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

/// A batch's transfers as a client sends them.
fn frame(batch: u64, memo: &str) -> Vec<u8> {
    let requests =
        transfers(batch).map(|request| v1::Request { command: Some(wanted(&request, memo)) });
    let requests = requests.collect();
    v1::SessionRequest {
        id: batch,
        requests,
        timeout_ms: 10_000,
        traceparent: None,
        reads: Vec::new(),
    }
    .encode_to_vec()
}

/// A shard's replies to a batch's transfers.
fn replies(batch: u64) -> Vec<u8> {
    let index = batch.wrapping_add(1_000_000);
    let replies: Vec<Reply> = (0_u16..)
        .zip(transfers(batch))
        .map(|(position, _)| {
            let transfer = TransferId { shard: 3, index, position };
            let outcome = Ok(Posted { transfer, at: NOW.plus_ms(batch) });
            Reply::Answer(Answer { outcome, replayed: false })
        })
        .collect();
    wire::reply::encode(replies.iter())
}

fn wanted(request: &Request, memo: &str) -> v1::request::Command {
    let Command::Transfer { debit, credit, amount, .. } = &request.command else {
        unreachable!("only transfers are made here")
    };
    let units_minor = i64::try_from(amount.minor()).expect("a small amount");
    v1::request::Command::Transfer(v1::TransferRequest {
        idempotency_key: uuid_text(request.key.to_u128()),
        debit_account: account_name(*debit),
        credit_account: account_name(*credit),
        amount: Some(v1::Money { currency_code: "CNY".into(), units_minor }),
        memo: memo.to_owned(),
        ..Default::default()
    })
}

fn uuid_text(bits: u128) -> String {
    let digits = format!("{bits:032x}");
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| digits.get(group).unwrap_or("")).join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frame_is_read_as_its_records_and_answered() {
        assert_eq!(read(&frame(3, "")), records(3));
        assert_eq!(answer(&replies(3)), TRANSFERS_PER_BATCH);
    }
}
