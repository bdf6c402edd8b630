//! Tests of a leader state with a real ledger: frames in, replies out.

#![allow(clippy::arithmetic_side_effects, reason = "tests use small numbers")]

use std::collections::BTreeMap;

use ledger::batch::put_record;
use ledger::directory::{Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, Batch, Books, Command, Currency, Key, Ledger, OrderId, TenantId,
};
use products::envelope::{Action, Split, Terms};
use wire::reply;

use super::{Books as Standing, *};
use crate::cross_shard_batch::Receipt;
use crate::relay::{Relay, Trip};

mod accounts;
mod claims;
mod groups;
mod parts;
mod priorities;

const NOW: Time = Time(1_767_225_600_000);

/// A leader state, its ledger, and its output so far.
struct Counter {
    leader_state: LeaderState<crate::account::ActixAccount>,
    ledger: Ledger,
    under_way: Vec<Entry>,
    /// The replies of fully answered frames.
    answers: BTreeMap<u64, Vec<Reply>>,
    /// The replies so far of partly answered frames.
    heard: BTreeMap<u64, BTreeMap<u32, Reply>>,
    told: Vec<Answered>,
    relay: Relay,
    delivered: Vec<(CrossShardBatchNo, Result<(), Failure>)>,
}

impl Counter {
    fn new() -> Self {
        Self::of(Books { shard: 0, shards: Shards::new(1).unwrap() })
    }

    fn of(books: Books) -> Self {
        Self {
            leader_state: LeaderState::open(1, books.shards, GroupId::single(books.shard)),
            ledger: Ledger::new(books),
            under_way: Vec::new(),
            answers: BTreeMap::new(),
            heard: BTreeMap::new(),
            told: Vec::new(),
            relay: Relay::default(),
            delivered: Vec::new(),
        }
    }

    fn take(&mut self, id: u64, requests: &[Request]) {
        let mut records = Vec::new();
        for request in requests {
            put_record(request, &mut records).unwrap();
        }
        let count = u32::try_from(requests.len()).unwrap();
        self.take_bytes(id, count, records);
    }

    fn take_bytes(&mut self, id: u64, count: u32, records: Vec<u8>) {
        let effects = self.leader_state.take(&frame(id, count, records.into()), NOW, &self.ledger);
        self.perform(effects);
    }

    fn perform(&mut self, effects: Vec<Effect>) {
        self.under_way.extend(std::iter::from_fn(|| self.leader_state.seal(NOW)));
        for effect in effects {
            match effect {
                Effect::Answer(answered) => self.hear(answered),
                Effect::Delivered { cross_shard_batch, result } => {
                    self.delivered.push((cross_shard_batch, result));
                }
            }
        }
    }

    /// Assembles a frame's answers, and checks that each record is answered once.
    fn hear(&mut self, answered: Answered) {
        let Answered { id, replies, places, goes_on, .. } = &answered;
        let count = replies.len() / reply::REPLY_BYTES;
        let replies = reply::decode(replies, count).unwrap().map(Result::unwrap);
        let is_whole = places.is_empty() && !goes_on;
        let places =
            if is_whole { (0..u32::try_from(count).unwrap()).collect() } else { places.clone() };
        assert_eq!(places.len(), count);
        assert!(!self.answers.contains_key(id), "frame {id} is answered");
        let heard = self.heard.entry(*id).or_default();
        for (place, reply) in places.into_iter().zip(replies) {
            assert!(heard.insert(place, reply).is_none(), "record {place} of frame {id}");
        }
        if !goes_on {
            let heard = self.heard.remove(id).unwrap();
            assert!(heard.keys().copied().eq(0..u32::try_from(heard.len()).unwrap()));
            self.answers.insert(*id, heard.into_values().collect());
        }
        self.told.push(answered);
    }

    /// Applies the oldest entry in flight.
    fn land(&mut self) {
        self.land_at(NOW);
    }

    fn land_at(&mut self, now: Time) {
        let entry = self.under_way.remove(0);
        let batch = Batch::decode(&entry.bytes).unwrap();
        let fetched = self.ledger.begin_fetch();
        let answers = self.ledger.apply(self.ledger.index() + 1, &batch, &fetched);
        let effects = self.leader_state.landed(entry, Ok(&answers));
        self.relay.written(self.ledger.books().shard, answers.sent_to);
        self.under_way.extend(self.leader_state.seal(now));
        self.perform(effects);
    }

    fn land_all(&mut self) {
        while !self.under_way.is_empty() {
            self.land();
        }
    }

    fn open(&mut self, count: u128) {
        let opens: Vec<Request> = (0..count).map(|n| request(1_000_000 + n, open(n))).collect();
        self.take(9_999_999, &opens);
        self.land_all();
        assert!(self.answers.remove(&9_999_999).unwrap().iter().all(is_posted));
    }
}

/// A frame. Those with an odd id accept partial answers.
fn frame(id: u64, count: u32, records: Bytes) -> FrameIn {
    let (session, arrived, in_parts) = (SessionId(1), Instant::now(), id % 2 == 1);
    FrameIn {
        session,
        id,
        count,
        records,
        deadline_ms: 1_000,
        arrived,
        in_parts,
        lane: Lane::INTERNAL,
        refusal: None,
    }
}

fn account(number: u128) -> AccountId {
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | number << 12)
}

fn request(key: u128, command: Command) -> Request {
    Request { key: Key::from_digest(key.to_be_bytes()), tenant: TenantId(0), command }
}

fn open(number: u128) -> Command {
    Command::Open {
        account: account(number),
        currency: Currency::CNY,
        kind: AccountKind::Wallet,
        opening: Some(Amount::from_minor(1_000_000).unwrap()),
    }
}

fn transfer(debit: u128, credit: u128, minor: u64) -> Command {
    Command::Transfer {
        debit: account(debit),
        credit: account(credit),
        amount: Amount::from_minor(minor).unwrap(),
        currency: Currency::CNY,
    }
}

fn is_posted(reply: &Reply) -> bool {
    matches!(reply, Reply::Answer(Answer { outcome: Ok(_), replayed: false }))
}

fn is_replayed(reply: &Reply) -> bool {
    matches!(reply, Reply::Answer(Answer { outcome: Ok(_), replayed: true }))
}

#[test]
fn an_idle_leader_proposes_at_once_and_a_busy_one_gathers() {
    let mut counter = Counter::new();
    counter.open(2);
    for frame in 0..10 {
        counter.take(frame, &[request(u128::from(frame), transfer(0, 1, 1))]);
    }
    assert_eq!(counter.under_way.len(), 4, "four entries of one request, then the rest gathers");
    counter.land();
    assert_eq!(counter.under_way.len(), 4);
    let gathered = Batch::decode(&counter.under_way[3].bytes).unwrap();
    assert_eq!(gathered.requests().len(), 6);
    counter.land_all();
    assert_eq!(counter.answers.len(), 10);
    assert!(counter.answers.values().flatten().all(is_posted));
    assert!(counter.leader_state.is_idle());
}

#[test]
fn a_copy_of_a_request_in_flight_joins_it() {
    let mut counter = Counter::new();
    counter.open(2);
    let one = request(7, transfer(0, 1, 100));
    counter.take(1, &[one.clone(), one.clone()]);
    counter.take(2, std::slice::from_ref(&one));
    counter.take(3, &[request(7, transfer(0, 1, 101))]);
    assert_eq!(
        counter.under_way.len(),
        2,
        "one for the request, one for the other one under its key"
    );
    counter.land_all();
    assert!(is_posted(&counter.answers[&1][0]));
    assert!(is_replayed(&counter.answers[&1][1]));
    assert!(is_replayed(&counter.answers[&2][0]));
    let reused =
        Reply::Answer(Answer { outcome: Err(ledger::Rejection::KeyReused), replayed: false });
    assert_eq!(counter.answers[&3], vec![reused]);
    assert_eq!(counter.ledger.account(&account(1)).unwrap().posted, 1_000_100);
}

#[test]
fn a_frame_is_cut_into_entries_and_answered_whole_and_in_order() {
    let mut counter = Counter::new();
    counter.open(100);
    let requests: Vec<Request> = (0..8_192_u128)
        .map(|n| {
            let amount = if n % 10 == 9 { 9_000_000 } else { 1 };
            request(n, transfer(n % 100, (n + 1) % 100, amount))
        })
        .collect();
    counter.take(1, &requests);
    assert_eq!(counter.under_way.len(), 4);
    assert!(counter.answers.is_empty());
    counter.land_all();
    let replies = &counter.answers[&1];
    assert_eq!(replies.len(), 8_192);
    for (n, reply) in replies.iter().enumerate() {
        assert_eq!(is_posted(reply), n % 10 != 9, "record {n}");
    }
}

#[test]
fn a_hot_account_waits_in_a_queue_of_its_own_and_keeps_its_order() {
    let mut counter = Counter::new();
    counter.open(3);
    let hot = |n: u128| request(n, transfer(0, 1, 1));
    let full = 2_048 + 8_192;
    for frame in 0..5 {
        let requests: Vec<Request> =
            (0..2_048).map(|n| hot(u128::from(frame) * 2_048 + n)).collect();
        counter.take(frame, &requests);
    }
    assert_eq!(counter.leader_state.take_activity().waiting, 8_192);
    // The hot account's mailbox is full, but the other account's is not.
    counter.take(10, &[hot(full), request(900_000, transfer(2, 1, 1))]);
    assert_eq!(counter.under_way.len(), 2);
    counter.land_all();
    let refused = Reply::Failure(Failure::Overloaded);
    assert_eq!(counter.answers[&10][0], refused);
    assert!(is_posted(&counter.answers[&10][1]));
    let places: Vec<_> = (0..5)
        .flat_map(|frame| &counter.answers[&frame])
        .map(|reply| match reply {
            Reply::Answer(Answer { outcome: Ok(posted), .. }) => posted.transfer,
            Reply::Answer(_) | Reply::Share { .. } | Reply::Failure(_) => panic!("{reply:?}"),
        })
        .collect();
    assert!(places.is_sorted(), "first in, first out");
    assert_eq!(places.len(), 10_240);
    assert_eq!(counter.leader_state.take_activity().waiting, 0);
    counter.take(11, &[hot(full)]);
    counter.land_all();
    assert!(is_posted(&counter.answers[&11][0]), "the place is free again");
}

#[test]
fn only_a_proposed_request_times_out_as_unknown() {
    let mut counter = Counter::new();
    counter.open(2);
    for frame in 0..6 {
        counter.take(frame, &[request(u128::from(frame), transfer(0, 1, 1))]);
    }
    let effects = counter.leader_state.tick(999);
    counter.perform(effects);
    assert!(counter.answers.is_empty());
    let effects = counter.leader_state.tick(1_000);
    counter.perform(effects);
    for frame in 0..4 {
        assert_eq!(counter.answers[&frame], vec![Reply::Failure(Failure::OutcomeUnknown)]);
    }
    for frame in 4..6 {
        assert_eq!(counter.answers[&frame], vec![Reply::Failure(Failure::DeadlinePassed)]);
    }
    // The late results are dropped, and a retry gets the stored outcome.
    counter.land_all();
    counter.take(10, &[request(0, transfer(0, 1, 1)), request(4, transfer(0, 1, 1))]);
    counter.land_all();
    assert!(is_replayed(&counter.answers[&10][0]));
    assert!(is_posted(&counter.answers[&10][1]), "it was never proposed");
}

#[test]
fn the_end_of_a_term_answers_every_request() {
    let mut counter = Counter::new();
    counter.open(2);
    for frame in 0..6 {
        counter.take(frame, &[request(u128::from(frame), transfer(0, 1, 1))]);
    }
    let shards = Shards::new(1).unwrap();
    let mut ended = std::mem::replace(
        &mut counter.leader_state,
        LeaderState::open(2, shards, GroupId::single(0)),
    );
    let effects = ended.close(Failure::NoLeader);
    counter.perform(effects);
    let unknown = (0..4).all(|n| counter.answers[&n] == [Reply::Failure(Failure::OutcomeUnknown)]);
    let refused = (4..6).all(|n| counter.answers[&n] == [Reply::Failure(Failure::NoLeader)]);
    assert!(unknown && refused, "{:?}", counter.answers);
}

#[test]
#[should_panic(expected = "another leader term")]
fn an_entry_of_another_term_is_refused() {
    let mut counter = Counter::new();
    counter.take(1, &[request(1, open(1))]);
    counter.leader_state = LeaderState::open(2, Shards::new(1).unwrap(), GroupId::single(0));
    counter.land();
}

#[test]
fn a_late_envelope_claim_is_rejected_without_the_log() {
    let mut counter = Counter::new();
    counter.ledger = counter.ledger.with_products(&products::Business);
    counter.open(3);
    let order = OrderId::new(AccountKind::Envelope, 7 << 20, account(0).slot());
    let total = Amount::from_minor(5).unwrap();
    let terms = Terms { sender: account(0), total, shares: 1, split: Split::Even }.encode();
    let currency = Currency::CNY;
    let pay =
        Command::Transfer { debit: account(0), credit: order.payee(), amount: total, currency };
    let claim = |key, who| {
        let action = Action::Open { receiver: account(who) }.encode();
        request(key, Command::Act { order, action })
    };
    let make = Command::Make { order, currency, terms, seed: [0; 32] };
    counter.take(2, &[request(1, make), request(2, pay), claim(3, 1), claim(4, 2)]);
    counter.land_all();
    let first = counter.answers.remove(&2).unwrap();
    assert!(matches!(first[2], Reply::Share { share: 5, .. }), "{first:?}");

    let late = Answer { outcome: Err(ledger::Rejection::EnvelopeEmpty), replayed: false };
    assert_eq!(first[3], Reply::Answer(late));
    counter.take(4, &[claim(5, 2)]);
    assert!(counter.under_way.is_empty(), "nothing is written");
    assert_eq!(counter.answers[&4], [Reply::Answer(late)]);
    // A receiver with a share, and a key that was used before, still go through the log.
    counter.take(6, &[claim(6, 1), claim(4, 2), claim(3, 2)]);
    counter.land_all();
    let again = &counter.answers[&6];
    assert!(matches!(again[0], Reply::Share { share: 5, replayed: false, .. }), "{again:?}");
    assert_eq!(again[1], Reply::Answer(Answer { replayed: true, ..late }));
    let reused = Err(ledger::Rejection::KeyReused);
    assert!(matches!(again[2], Reply::Answer(Answer { outcome, .. }) if outcome == reused));
}

#[test]
fn bad_frames_are_refused_and_their_good_neighbours_are_not() {
    let mut counter = Counter::new();
    counter.open(2);
    let invalid = Reply::Failure(Failure::InvalidRecord);
    let mut records = Vec::new();
    put_record(&request(1, transfer(0, 1, 1)), &mut records).unwrap();
    let good = records.clone();
    records.extend_from_slice(&[3, 0, 1, 2, 3]);
    records.extend_from_slice(&good);
    counter.take_bytes(1, 3, records.clone());
    // A count that is too high, one that is too low, a truncated record, and a count of zero.
    counter.take_bytes(2, 3, good.clone());
    counter.take_bytes(3, 2, records);
    counter.take_bytes(4, 2, [good.clone(), vec![200, 0, 1]].concat());
    counter.take_bytes(5, 0, good.clone());
    counter.take_bytes(6, u32::MAX, good);
    counter.land_all();
    assert!(is_posted(&counter.answers[&1][0]));
    assert_eq!(counter.answers[&1][1], invalid);
    assert!(is_replayed(&counter.answers[&1][2]));
    assert_eq!(counter.answers[&2][1..], [invalid, invalid]);
    assert_eq!(counter.answers[&3].len(), 2);
    assert_eq!(counter.answers[&4][1], invalid);
    assert_eq!(counter.answers[&5], []);
    assert_eq!(counter.answers[&6].len(), wire::limits::FRAME_REQUESTS_MAX);
}

#[test]
fn early_keys_under_a_late_clock_and_records_of_another_shard_are_not_proposed() {
    let shards = Shards::new(2).unwrap();
    let mut counter = Counter::new();
    counter.leader_state = LeaderState::open(1, shards, GroupId::single(1));
    let at = |ms: u64| Key::from_uuid_v7(u128::from(ms) << 80 | 7 << 76 | 0b10 << 62).unwrap();
    let far = AccountId::in_slot(0, Slot::new(4_095).unwrap());
    let open_far = |key| Request {
        key,
        tenant: TenantId(0),
        command: Command::Open {
            account: far,
            currency: Currency::CNY,
            kind: AccountKind::Wallet,
            opening: None,
        },
    };
    let here = open_far(at(NOW.0 + KEY_SKEW_MS));
    let future = open_far(at(NOW.0 + KEY_SKEW_MS + 1));
    let mut records = Vec::new();
    for request in [future, request(1, open(1)), here] {
        put_record(&request, &mut records).unwrap();
    }
    let books = AtLevel(ledger::LEVEL_MAX);
    let effects = counter.leader_state.take(&frame(1, 3, records.into()), NOW, &books);
    counter.perform(effects);
    assert_eq!(counter.under_way.len(), 1);
    let effects = counter.leader_state.close(Failure::NoLeader);
    counter.leader_state = LeaderState::open(2, shards, GroupId::single(1));
    counter.perform(effects);
    assert_eq!(
        counter.answers[&1],
        [
            Reply::Failure(Failure::KeyFromFuture),
            Reply::Failure(Failure::NoLeader),
            Reply::Failure(Failure::OutcomeUnknown),
        ]
    );
}

/// A fake result that gives every request the same answer.
fn decided(requests: usize, said: RequestResult, finals: &[(ScopedKey, Outcome)]) -> Decided {
    Decided { answers: vec![said; requests], finals: finals.to_vec(), ..Decided::default() }
}

const WAITS: RequestResult = RequestResult::Later { replayed: false };
const STILL_WAITS: RequestResult = RequestResult::Later { replayed: true };

#[test]
fn a_pending_request_is_answered_when_the_other_shard_answers() {
    for early in [false, true] {
        let mut counter = Counter::new();
        let one = request(7, transfer(0, 1, 100));
        counter.take(1, &[one.clone(), one.clone()]);
        counter.take(2, &[request(8, transfer(0, 1, 1))]);
        let outcome = Err(ledger::Rejection::AccountClosed);
        let (waits, carries) = (counter.under_way.remove(0), counter.under_way.remove(0));
        let finals = [(one.scoped_key(), outcome)];
        let answer = Answer { outcome: Err(ledger::Rejection::AccountFrozen), replayed: false };
        let mut landings = [
            (waits, decided(1, WAITS, &[])),
            (carries, decided(1, RequestResult::Now(answer), &finals)),
        ];
        if early {
            landings.reverse();
        }
        for (entry, decided) in landings {
            assert!(!counter.answers.contains_key(&1), "the request is still pending");
            let effects = counter.leader_state.landed(entry, Ok(&decided));
            counter.perform(effects);
        }
        let said = |replayed| Reply::Answer(Answer { outcome, replayed });
        assert_eq!(counter.answers[&1], vec![said(false), said(true)]);
        assert_eq!(counter.answers[&2], vec![Reply::Answer(answer)]);
    }
}

#[test]
fn a_copy_of_what_waits_waits_too_and_a_deadline_ends_it() {
    let mut counter = Counter::new();
    let one = request(7, transfer(0, 1, 100));
    for (frame, said) in [(1, WAITS), (2, STILL_WAITS)] {
        counter.take(frame, std::slice::from_ref(&one));
        let entry = counter.under_way.remove(0);
        let effects = counter.leader_state.landed(entry, Ok(&decided(1, said, &[])));
        counter.perform(effects);
    }
    assert!(counter.answers.is_empty() && counter.leader_state.is_idle());
    let effects = counter.leader_state.tick(1_000);
    counter.perform(effects);
    let unknown = vec![Reply::Failure(Failure::OutcomeUnknown)];
    assert_eq!((&counter.answers[&1], &counter.answers[&2]), (&unknown, &unknown));

    // The outcome arrives after all callers have timed out.
    counter.take(4, &[request(8, transfer(0, 1, 1))]);
    let entry = counter.under_way.remove(0);
    let finals = [(one.scoped_key(), Err(ledger::Rejection::AccountClosed))];
    let effects = counter.leader_state.landed(entry, Ok(&decided(1, WAITS, &finals)));
    assert!(effects.is_empty());
}

/// A leader state in which frame 1 waits for another shard.
fn one_that_waits() -> (Counter, Request) {
    let mut counter = Counter::new();
    let one = request(7, transfer(0, 1, 100));
    counter.take(1, std::slice::from_ref(&one));
    let entry = counter.under_way.remove(0);
    let effects = counter.leader_state.landed(entry, Ok(&decided(1, WAITS, &[])));
    counter.perform(effects);
    (counter, one)
}

#[test]
fn a_retry_of_a_pending_request_is_a_replay_after_the_first_caller_timed_out() {
    let (mut counter, one) = one_that_waits();
    let effects = counter.leader_state.tick(1_000);
    counter.perform(effects);
    assert_eq!(counter.answers[&1], [Reply::Failure(Failure::OutcomeUnknown)]);

    counter.take(2, std::slice::from_ref(&one));
    let entry = counter.under_way.remove(0);
    let outcome = Err(ledger::Rejection::AccountClosed);
    let finals = [(one.scoped_key(), outcome)];
    let effects = counter.leader_state.landed(entry, Ok(&decided(1, STILL_WAITS, &finals)));
    counter.perform(effects);
    let replayed = Reply::Answer(Answer { outcome, replayed: true });
    assert_eq!(counter.answers[&2], [replayed], "it had no effect of its own");
}

#[test]
fn a_retry_of_a_pending_request_gets_an_outcome_that_arrived_early() {
    let (mut counter, one) = one_that_waits();
    counter.take(2, std::slice::from_ref(&one));
    let repeated = counter.under_way.remove(0);

    let outcome = Err(ledger::Rejection::AccountClosed);
    let finals = [(one.scoped_key(), outcome)];
    let effects = counter.leader_state.time_passed(&decided(0, WAITS, &finals));
    counter.perform(effects);
    assert_eq!(counter.answers[&1], [Reply::Answer(Answer { outcome, replayed: false })]);
    let effects = counter.leader_state.landed(repeated, Ok(&decided(1, STILL_WAITS, &[])));
    counter.perform(effects);
    assert_eq!(counter.answers[&2], [Reply::Answer(Answer { outcome, replayed: true })]);
}

/// Two shards, each with a leader state and a ledger. The test delivers their batches.
struct Pair([Counter; 2]);

/// An account on one of the two shards.
fn of_shard(shard: u16, number: u128) -> AccountId {
    AccountId::in_slot(number << 20, Shards::new(2).unwrap().first_slot(shard))
}

fn pays_across(key: u128, minor: u64) -> Request {
    let (debit, credit) = (of_shard(0, 1), of_shard(1, 1));
    let amount = Amount::from_minor(minor).unwrap();
    request(key, Command::Transfer { debit, credit, amount, currency: Currency::CNY })
}

impl Pair {
    /// Each shard gets one account.
    fn new() -> Self {
        let shards = Shards::new(2).unwrap();
        let mut pair = Self([0, 1].map(|shard| Counter::of(Books { shard, shards })));
        for (shard, counter) in (0..).zip(&mut pair.0) {
            let open = Command::Open {
                account: of_shard(shard, 1),
                currency: Currency::CNY,
                kind: AccountKind::Wallet,
                opening: Some(Amount::from_minor(1_000_000).unwrap()),
            };
            counter.take(0, &[request(1, open)]);
            counter.land_all();
            assert!(counter.answers.remove(&0).unwrap().iter().all(is_posted));
        }
        pair
    }

    /// The next batch of a shard's relay.
    fn cross_shard_batch(&mut self, from: usize) -> Option<(Trip, CrossShardBatch)> {
        let Counter { relay, ledger, .. } = &mut self.0[from];
        let (trip, bytes) = relay.next_batch(|_, read| read(&*ledger))?;
        let batch = CrossShardBatch::read(&bytes, Shards::new(2).unwrap(), trip.peer).unwrap();
        Some((trip, batch))
    }

    /// Delivers a shard's next batch to the other shard, and returns the receipt to its relay.
    fn carry(&mut self, from: usize) -> Option<()> {
        let (trip, cross_shard_batch) = self.cross_shard_batch(from)?;
        let to = &mut self.0[1 - from];
        let effects = to.leader_state.deliver(CrossShardBatchNo(7), cross_shard_batch);
        to.perform(effects);
        to.land_all();
        assert_eq!(to.delivered.pop(), Some((CrossShardBatchNo(7), Ok(()))));
        let applied = to.ledger.inbox(u16::try_from(from).unwrap());
        self.0[from].relay.answered(&trip, &Receipt { group: trip.peer, cursors: vec![applied] });
        Some(())
    }

    fn carry_all(&mut self) {
        while self.carry(0).or_else(|| self.carry(1)).is_some() {}
    }
}

#[test]
fn money_for_another_shard_is_carried_and_its_payer_is_told() {
    let mut pair = Pair::new();
    pair.0[0].take(1, &[pays_across(7, 100), pays_across(8, 200)]);
    pair.0[0].land_all();
    assert!(pair.0[0].answers.is_empty(), "the payee's shard has not answered yet");
    pair.0[0].take(2, &[pays_across(9, 300)]);
    pair.0[0].land_all();
    pair.carry_all();
    assert!(pair.0[0].answers.remove(&1).unwrap().iter().all(is_posted));
    assert!(pair.0[0].answers.remove(&2).unwrap().iter().all(is_posted));
    let payee = pair.0[1].ledger.account(&of_shard(1, 1)).unwrap();
    assert_eq!(payee.posted, 1_000_600);
    assert!(pair.0[0].ledger.unread().is_empty());
}

#[test]
fn a_lost_or_duplicated_batch_moves_its_money_once() {
    let mut pair = Pair::new();
    pair.0[0].take(1, &[pays_across(7, 100)]);
    pair.0[0].land_all();
    let (trip, cross_shard_batch) = pair.cross_shard_batch(0).unwrap();
    let now_ms = 1;
    pair.0[0].relay.failed(&trip, now_ms);
    // The batch arrives anyway, twice.
    for _ in 0..2 {
        let to = &mut pair.0[1];
        let effects = to.leader_state.deliver(CrossShardBatchNo(1), cross_shard_batch.clone());
        to.perform(effects);
        assert!(to.under_way[0].arrived.is_none(), "no client waits for a cross-shard batch");
        assert_eq!(to.under_way[0].kinds(), [Operation::Deliver]);
        to.land_all();
    }
    let tally = pair.0[1].leader_state.tally();
    let cells = tally.cells().iter().map(|cell| (cell.kind, cell.outcome, cell.requests));
    let open = (Some(Operation::Open), "posted", 1);
    assert_eq!(cells.collect::<Vec<_>>(), [open, (Some(Operation::Deliver), "posted", 2)]);
    assert_eq!(tally.hits(), 0, "no client has repeated anything");
    assert_eq!(pair.0[0].ledger.unread_len(), 1, "the sender has no acknowledgement yet");
    let effects = pair.0[0].leader_state.tick(1_000);
    pair.0[0].relay.tick(1_000);
    pair.0[0].answers.clear();
    pair.0[0].perform(effects);
    pair.carry_all();
    assert_eq!(pair.0[1].ledger.account(&of_shard(1, 1)).unwrap().posted, 1_000_100);
    assert_eq!(pair.0[0].ledger.unsettled(1), 0);
    assert_eq!(pair.0[0].ledger.unread_len(), 0);
    // A retry replays the outcome.
    pair.0[0].take(2, &[pays_across(7, 100)]);
    pair.0[0].land_all();
    assert!(is_replayed(&pair.0[0].answers[&2][0]));
}

#[test]
fn a_new_leader_carries_what_an_earlier_one_left() {
    let mut pair = Pair::new();
    pair.0[0].take(1, &[pays_across(7, 100)]);
    pair.0[0].land_all();
    pair.0[0].relay = Relay::default();
    let shards = Shards::new(2).unwrap();
    pair.0[0].leader_state = LeaderState::open(2, shards, GroupId::single(0));
    let unread = pair.0[0].ledger.unread();
    pair.0[0].relay.written(0, unread);
    pair.0[0].take(2, &[pays_across(7, 100)]);
    pair.0[0].land_all();
    assert!(pair.0[0].answers.is_empty(), "the retry waits for the same outcome");
    pair.carry_all();
    assert!(is_replayed(&pair.0[0].answers[&2][0]), "it was begun before");
}

/// A fake ledger with the given number of unsettled payments per channel.
struct Full(u64);

impl Standing for Full {
    fn order_messages(&self) -> u64 {
        0
    }

    fn unsettled(&self, _: u16) -> u64 {
        self.0
    }

    fn payee_of(&self, _: ledger::HoldId) -> Option<AccountId> {
        Some(of_shard(1, 1))
    }

    fn permanent_refusal(&self, _: &Request) -> Option<ledger::Rejection> {
        None
    }

    fn told(&self) -> Time {
        NOW
    }

    fn level(&self) -> u32 {
        ledger::directory::LEVEL_FIRST
    }
}

#[test]
fn a_full_channel_takes_no_more_payments_and_settling_goes_on() {
    let max = ledger::UNSETTLED_MAX as u64;
    let mut pair = Pair::new();
    let counter = &mut pair.0[0];
    let hold = ledger::HoldId::in_slot(5 << 20, Shards::new(2).unwrap().first_slot(0));
    let post = Command::Post { hold, amount: None, release_rest: true };
    let (debit, currency) = (of_shard(0, 1), Currency::CNY);
    let amount = Amount::from_minor(1).unwrap();
    let legs = vec![ledger::Leg { debit, credit: of_shard(1, 1), amount }; 2];
    let two = Command::MultiTransfer { initiator: debit, currency, legs };
    let mut take = |id: u64, left: u64, requests: &[Request]| {
        let mut records = Vec::new();
        requests.iter().for_each(|request| put_record(request, &mut records).unwrap());
        let count = u32::try_from(requests.len()).unwrap();
        let records = Bytes::from(records);
        let effects = counter.leader_state.take(&frame(id, count, records), NOW, &Full(max - left));
        counter.perform(effects);
        counter.under_way.len()
    };
    let behind = vec![Reply::Failure(Failure::PeerBehind)];
    assert_eq!(take(1, 0, &[pays_across(1, 1)]), 0);
    assert_eq!(take(2, 0, &[request(2, post)]), 0, "a hold pays when it is posted");
    assert_eq!(take(3, 1, &[request(3, two.clone())]), 0, "two payments, and room for one");
    assert_eq!(take(4, 2, &[request(4, two)]), 1);
    assert_eq!(take(5, 2, &[pays_across(5, 1)]), 1, "the two on their way have taken the room");
    assert_eq!(take(6, 3, &[pays_across(6, 1)]), 2);
    for refused in [1, 2, 3, 5] {
        assert_eq!(counter.answers[&refused], behind, "{refused}");
    }
    counter.land_all();
    let mut records = Vec::new();
    put_record(&pays_across(7, 1), &mut records).unwrap();
    let effects = counter.leader_state.take(&frame(7, 1, records.into()), NOW, &Full(max - 1));
    assert!(effects.is_empty() && counter.leader_state.sealable() == Some(1), "room again");
}

/// Empty books at a feature level, under a clock that is behind.
struct AtLevel(u32);

impl Standing for AtLevel {
    fn is_clock_behind(&self) -> bool {
        true
    }

    fn order_messages(&self) -> u64 {
        0
    }

    fn unsettled(&self, _: u16) -> u64 {
        0
    }

    fn payee_of(&self, _: ledger::HoldId) -> Option<AccountId> {
        None
    }

    fn permanent_refusal(&self, _: &Request) -> Option<ledger::Rejection> {
        None
    }

    fn told(&self) -> Time {
        NOW
    }

    fn level(&self) -> u32 {
        self.0
    }
}

#[test]
fn what_the_level_does_not_have_yet_is_not_proposed() {
    let mut counter = Counter::of(Books { shard: 0, shards: Shards::new(2).unwrap() });
    let mut records = Vec::new();
    put_record(&request(1, open(1)), &mut records).unwrap();
    let young = AtLevel(ledger::directory::LEVEL_FIRST - 1);
    let effects = counter.leader_state.take(&frame(1, 1, records.into()), NOW, &young);
    counter.perform(effects);
    assert!(counter.under_way.is_empty());
    assert_eq!(counter.answers[&1], [Reply::Failure(Failure::LevelTooLow)]);
}

#[test]
fn of_a_refused_frame_only_the_cut_of_a_backup_is_proposed() {
    let (mut counter, mut records) = (Counter::new(), Vec::new());
    put_record(&request(1, open(1)), &mut records).unwrap();
    let refused = |id, records: Vec<u8>| FrameIn {
        refusal: Some(Failure::Upgrading),
        ..frame(id, 1, records.into())
    };
    let books = AtLevel(ledger::feature::LEVEL_FIRST);
    let effects = counter.leader_state.take(&refused(1, records), NOW, &books);
    counter.perform(effects);
    assert!(counter.under_way.is_empty());
    assert_eq!(counter.answers[&1], [Reply::Failure(Failure::Upgrading)]);

    let mut records = Vec::new();
    put_record(&request(2, Command::StateCut { books: account(0), cut: 1 }), &mut records).unwrap();
    let effects = counter.leader_state.take(&refused(2, records), NOW, &books);
    counter.perform(effects);
    assert_eq!(counter.under_way.len(), 1);
}

#[test]
fn an_internal_command_in_a_frame_is_not_proposed() {
    let mut counter = Counter::of(Books { shard: 0, shards: Shards::new(2).unwrap() });
    let books = account(0);
    let deliver = Command::Deliver { books, from: 1, acked: 0, message: None };
    let forget = Command::ForgetKeys { books, before: Time(0) };
    counter.take(1, &[request(1, deliver), request(2, forget)]);
    assert!(counter.under_way.is_empty());
    assert_eq!(counter.answers[&1], [Reply::Failure(Failure::InvalidRecord); 2]);
}

#[test]
fn the_meta_group_takes_what_is_its_own_and_shards_take_the_rest() {
    let shards = Shards::new(2).unwrap();
    let books = AccountId::from_u128(0);
    let (name, record) = (Name::Tenant(TenantId(7)), Record::Gone);
    let direct = Command::Direct { books, name, record };
    let money = open(1);
    for (shard, taken, refused) in [(0, &money, &direct), (2, &direct, &money)] {
        let mut counter = Counter::of(Books { shard, shards });
        counter.take(1, &[request(1, refused.clone())]);
        assert_eq!(counter.answers[&1], [Reply::Failure(Failure::InvalidRecord)], "group {shard}");
        counter.take(2, &[request(2, taken.clone())]);
        assert_eq!(counter.under_way.len(), 1, "group {shard}");
    }
    // A node's report comes in a cross-shard batch, never in a frame.
    let mut meta = Counter::of(Books { shard: 2, shards });
    let (name, record) = (Name::Node(1), Record::Gone);
    meta.take(1, &[request(1, Command::Report { books, name, record })]);
    assert_eq!(meta.answers[&1], [Reply::Failure(Failure::InvalidRecord)]);
}

/// A key may be up to ten minutes ahead of the clock that admits it, so its entry must not be
/// stamped earlier than that clock.
#[test]
fn an_entry_is_not_stamped_before_its_keys_were_admitted() {
    let mut counter = Counter::new();
    counter.open(2);
    for id in 0..4 {
        counter.take(id, &[request(id.into(), transfer(0, 1, 1))]);
    }
    counter.take(4, &[request(4, transfer(0, 1, 1))]);
    assert_eq!(counter.under_way.len(), 4, "the fifth waits for a place");
    // An operator has accepted that the cluster's clock was an hour ahead.
    counter.land_at(Time(NOW.0 - 3_600_000));
    let batch = Batch::decode(&counter.under_way.last().unwrap().bytes).unwrap();
    assert_eq!((batch.at(), batch.requests().len()), (NOW, 1));
}
