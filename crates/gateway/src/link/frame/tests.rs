use std::time::Duration;

use ledger::{AccountId, Command, Key, Posted, TenantId, Time, TransferId};
use strum::IntoEnumIterator as _;
use tokio::sync::oneshot;

use super::*;
use crate::write::{Finished, test_call as call};

fn request(key: u128) -> Request {
    let command = Command::Close { account: AccountId::from_u128(1) };
    Request { key: Key::from_u128(key), tenant: TenantId(0), command }
}

fn frame(requests: usize, deadline: Instant) -> (Frame, oneshot::Receiver<Finished>) {
    let (call, finished) = call(requests, deadline);
    let mut draft = Draft::default();
    for place in 0..requests {
        draft.push(0, &request(u128::try_from(place).unwrap()), &call, place).unwrap();
    }
    let mut frame = draft.seal().unwrap();
    frame.sends = 1;
    assert!(draft.seal().is_none());
    (frame, finished)
}

fn in_ms(ms: u64) -> Instant {
    Instant::now().checked_add(Duration::from_millis(ms)).expect("soon")
}

fn posted() -> Reply {
    let transfer = TransferId { shard: 0, index: 1, position: 0 };
    Reply::Answer(Answer { outcome: Ok(Posted { transfer, at: Time(1) }), replayed: false })
}

fn keys(frame: &Frame) -> Vec<u128> {
    let read = records(&frame.records).map(|record| get_record(record.unwrap(), 0).unwrap());
    read.map(|request| request.key.to_u128()).collect()
}

/// The result code of each request of a finished call.
fn codes(mut finished: oneshot::Receiver<Finished>) -> Vec<String> {
    let outcomes = finished.try_recv().expect("finished").outcomes();
    let said = outcomes.into_iter().map(|outcome| match outcome.result.unwrap() {
        wire::proto::v1::outcome::Result::Posted(_) => "posted".to_owned(),
        wire::proto::v1::outcome::Result::Rejected(no)
        | wire::proto::v1::outcome::Result::KeyInUse(no)
        | wire::proto::v1::outcome::Result::PartlyPaid(no) => no.code,
        wire::proto::v1::outcome::Result::Failed(no) => no.code,
    });
    said.collect()
}

#[tokio::test(start_paused = true)]
async fn final_replies_are_settled_and_the_rest_is_resent() {
    let (mut frame, finished) = frame(4, in_ms(100));
    let again = Reply::Failure(Failure::Overloaded);
    let heard =
        frame.hear(&[Some(posted()), Some(again), Some(posted()), Some(again)], Instant::now());
    assert_eq!(heard, Heard { answered: true, not_leader: false });
    let mut rest = frame.rest().unwrap();
    assert_eq!(keys(&rest), [1, 3], "the records are as they were");
    let heard =
        rest.hear(&[Some(Reply::Failure(Failure::NoLeader)), Some(posted())], Instant::now());
    assert_eq!(heard, Heard { answered: true, not_leader: true });
    let mut rest = rest.rest().unwrap();
    assert_eq!(keys(&rest), [1]);
    tokio::time::advance(Duration::from_millis(100)).await;
    rest.expire(Instant::now(), Failure::DeadlinePassed);
    assert!(rest.rest().is_none());
    assert_eq!(codes(finished), ["posted", "NO_LEADER", "posted", "posted"]);
}

#[tokio::test(start_paused = true)]
async fn after_a_lost_stream_only_the_ledger_may_reject() {
    for failure in Failure::iter() {
        let (mut frame, finished) = frame(1, in_ms(100));
        frame.lose();
        frame.hear(&[Some(Reply::Failure(failure))], Instant::now());
        tokio::time::advance(Duration::from_millis(100)).await;
        frame.expire(Instant::now(), Failure::DeadlinePassed);
        assert_eq!(codes(finished), ["OUTCOME_UNKNOWN"], "{failure:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_frame_is_not_sent_for_ever() {
    let (mut frame, finished) = frame(1, in_ms(1_000_000));
    let busy = Reply::Failure(Failure::Overloaded);
    for sends in 1..SENDS_MAX {
        frame.sends = sends;
        frame.hear(&[Some(busy)], Instant::now());
        assert!(!frame.entries[0].settled, "after {sends}");
    }
    frame.sends = SENDS_MAX;
    frame.hear(&[Some(busy)], Instant::now());
    assert!(frame.rest().is_none());
    assert_eq!(codes(finished), ["OVERLOADED"]);
}

#[tokio::test(start_paused = true)]
async fn each_call_has_its_own_deadline() {
    let (soon, soon_finished) = call(2, in_ms(10));
    let (late, late_finished) = call(1, in_ms(50));
    let mut draft = Draft::default();
    draft.push(0, &request(1), &soon, 0).unwrap();
    draft.push(0, &request(2), &late, 0).unwrap();
    draft.push(0, &request(3), &soon, 1).unwrap();
    let (first, last) = (soon.deadline, late.deadline);
    let mut frame = draft.seal().unwrap();
    assert_eq!((frame.earliest, frame.latest), (Some(first), last));
    frame.expire(Instant::now(), Failure::DeadlinePassed);
    assert_eq!(frame.earliest, Some(first), "nothing is due");

    tokio::time::advance(Duration::from_millis(10)).await;
    frame.expire(Instant::now(), Failure::DeadlinePassed);
    assert_eq!(codes(soon_finished), ["DEADLINE_PASSED"; 2]);
    assert_eq!(frame.earliest, Some(last));
    let mut rest = frame.rest().unwrap();
    assert_eq!(keys(&rest), [2]);

    tokio::time::advance(Duration::from_millis(40)).await;
    rest.expire(Instant::now(), Failure::OutcomeUnknown);
    assert_eq!(rest.earliest, None, "all are answered");
    assert_eq!(codes(late_finished), ["OUTCOME_UNKNOWN"], "it was in flight");
}

#[tokio::test(start_paused = true)]
async fn the_first_reply_wins() {
    let (mut frame, finished) = frame(1, in_ms(10));
    tokio::time::advance(Duration::from_millis(10)).await;
    frame.expire(Instant::now(), Failure::OutcomeUnknown);
    frame.hear(&[Some(posted())], Instant::now());
    assert_eq!(codes(finished), ["OUTCOME_UNKNOWN"]);
    assert!(frame.rest().is_none());
}

#[tokio::test(start_paused = true)]
async fn a_draft_is_full_at_its_bounds() {
    let (call, _finished) = call(1, in_ms(10));
    let mut draft = Draft::default();
    for place in 0..FRAME_REQUESTS_MAX {
        assert!(!draft.is_full(), "{place}");
        draft.push(0, &request(1), &call, place).unwrap();
    }
    assert!(draft.is_full());
}

#[tokio::test(start_paused = true)]
async fn two_frames_may_become_one() {
    let (mut first, first_finished) = frame(2, in_ms(100));
    let (mut second, second_finished) = frame(3, in_ms(10));
    first.hear(&[Some(posted()), Some(Reply::Failure(Failure::Overloaded))], Instant::now());
    second.lose();
    let mut both = first.rest().unwrap();
    both.absorb(second).unwrap();
    assert_eq!(keys(&both), [1, 0, 1, 2]);
    tokio::time::advance(Duration::from_millis(10)).await;
    both.expire(Instant::now(), Failure::NoLeader);
    assert_eq!(codes(second_finished), ["OUTCOME_UNKNOWN"; 3]);
    let mut rest = both.rest().unwrap();
    assert_eq!(keys(&rest), [1]);
    rest.hear(&[Some(posted())], Instant::now());
    assert_eq!(codes(first_finished), ["posted"; 2]);

    let (mut full, _finished) = frame(FRAME_REQUESTS_MAX, in_ms(100));
    let (more, _finished) = frame(1, in_ms(100));
    assert!(full.absorb(more).is_err());
}

fn part(places: &[u32], replies: &[Reply], goes_on: bool) -> FrameAnswer {
    let answers = wire::reply::encode(replies.iter()).into();
    FrameAnswer { places: places.to_vec(), answers, goes_on, ..FrameAnswer::default() }
}

#[tokio::test(start_paused = true)]
async fn partial_replies_are_delivered_and_refused_requests_are_resent_separately() {
    let (mut frame, finished) = frame(4, in_ms(100));
    let again = Reply::Failure(Failure::Overloaded);
    let replies = frame.read(&part(&[1, 2], &[again, posted()], true)).unwrap();
    assert_eq!(replies, [None, Some(again), Some(posted()), None]);
    frame.hear(&replies, Instant::now());
    let mut refused = frame.apart(&replies).unwrap();
    assert_eq!(keys(&refused), [1]);
    refused.hear(&[Some(posted())], Instant::now());
    assert!(refused.rest().is_none());
    let replies = frame.read(&part(&[3, 0], &[posted(), posted()], false)).unwrap();
    frame.hear(&replies, Instant::now());
    assert!(frame.rest().is_none());
    assert_eq!(codes(finished), ["posted"; 4]);
}

/// If it were in flight twice, one copy could be applied while the other is refused.
#[tokio::test(start_paused = true)]
async fn a_deferred_request_is_not_resent_even_after_an_earlier_failure() {
    let (mut frame, _) = frame(2, in_ms(100));
    frame.hear(&[Some(Reply::Failure(Failure::Overloaded)); 2], Instant::now());
    let mut frame = frame.rest().unwrap();
    let replies = frame.read(&part(&[1], &[posted()], true)).unwrap();
    frame.hear(&replies, Instant::now());
    assert!(frame.apart(&replies).is_none());
}

#[test]
fn invalid_partial_replies_are_refused() {
    let (frame, _) = frame(2, in_ms(100));
    for nonsense in [
        part(&[2], &[posted()], true),
        part(&[0, 1], &[posted()], false),
        part(&[], &[posted()], true),
        part(&[], &[posted()], false),
    ] {
        assert_eq!(frame.read(&nonsense), None, "{nonsense:?}");
    }
    assert_eq!(frame.read(&part(&[], &[], true)), Some(vec![None, None]));
}
