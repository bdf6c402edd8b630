//! One history reads the same at level 3, at level 4 and across the raise, from memory and from
//! volumes.

use std::fmt::Debug;

use consensus::Replica;
use ledger::directory::{Name, Record};
use ledger::feature::{LEVEL_3, LEVEL_4};
use ledger::lists::Window;
use ledger::{
    AccountId, AccountKind, Amount, ColdName, ColdValue, Command, Direction, EventFilter, EventId,
    EventKey, EventPlace, JournalKind, Leg, Message, OrderId, Payment, Rejection, Request,
    Sequence, Slot, TenantId, Time, TransferId,
};

use crate::support::{Cluster, NOON, account, answers, batch, key, open, request, transfer, yuan};

const TENANT: TenantId = TenantId(1);
const PEER: u16 = 1;
const META: u16 = 2;
/// An account of the peer.
const AWAY: u16 = 4_000;
const ROUNDS: u64 = 6;
/// Enough for several blocks in an entry, and several runs in a volume.
const SHARES: u64 = 50;
const PAGE: u16 = 67;

fn deliver(from: u16, number: u64, message: Message) -> Request {
    let message = Some((number, message));
    let command = Command::Deliver { books: account(0), from, acked: 0, message };
    Request { tenant: TenantId(0), ..request(key(0, NOON), command) }
}

fn set_level(version: u64, level: u32) -> Request {
    deliver(
        META,
        version,
        Message::Record { name: Name::Level, version, record: Record::Level(level) },
    )
}

/// The peer pays from an order. Every seventh is not an envelope, so its event is stored whole.
fn payout(number: u64) -> Request {
    let kind = if number.is_multiple_of(7) { AccountKind::Offer } else { AccountKind::Envelope };
    let payment = Payment {
        transfer: TransferId { shard: PEER, index: number, position: 3 },
        debit: OrderId::new(kind, u128::from(number / 3) << 12, account(AWAY).slot()).payee(),
        credit: account(if number.is_multiple_of(9) { 2 } else { 1 }),
        amount: Amount::from_minor(number).unwrap(),
        currency: yuan(),
        kind: JournalKind::Order,
        leg: 0,
        is_whole: false,
        reverses: None,
        origin: None,
        financing: None,
        value_date: None,
        sent_on: None,
    };
    deliver(PEER, number, Message::Pay(payment))
}

fn round(number: u64) -> Vec<Request> {
    let pay = |it| [payout(it), transfer(key(it, NOON), 1, if it % 4 == 0 { 2 } else { AWAY }, it)];
    let amount = Amount::from_minor(5).unwrap();
    let legs = [AWAY, 2, AWAY].map(|to| Leg { debit: account(1), credit: account(to), amount });
    let split =
        Command::MultiTransfer { initiator: account(1), currency: yuan(), legs: legs.into() };
    let payments = (1..=SHARES).flat_map(|share| pay(number * SHARES + share));
    payments.chain([request(key(number, NOON - 1), split)]).collect()
}

fn system(kind: AccountKind) -> AccountId {
    kind.system_id(yuan(), Slot::of(0))
}

/// The level changes in the middle of an entry. A volume ends after each of the rounds in `spills`.
async fn write(levels: [u32; 2], spills: &[u64]) -> Cluster {
    let mut cluster = Cluster::planned(1, 2).await;
    cluster.groups = Some(2);
    let cluster = cluster.started().await;
    let opened = [open(key(1, NOON), 1, 1_000_000), open(key(2, NOON), 2, 0)];
    cluster.propose(0, &batch(NOON, vec![set_level(1, levels[0])])).await;
    cluster.propose(0, &batch(NOON, opened.into())).await;
    for number in 0..ROUNDS {
        let mut requests = round(number);
        if number == 2 {
            requests.insert(41, set_level(2, levels[1]));
        }
        cluster.propose(0, &batch(NOON + 1 + number, requests)).await;
        if spills.contains(&number) {
            cluster.replica(1, 0).group().checkpoint().await.unwrap();
        }
    }
    // A step evicts what the last checkpoint wrote.
    cluster.propose(0, &batch(NOON + ROUNDS, Vec::new())).await;
    cluster
}

/// Each row of each answer, with the read that gave it.
#[derive(Default)]
struct Transcript(Vec<String>);

impl Transcript {
    fn add(&mut self, read: &str, rows: &[impl Debug]) {
        self.0.extend(rows.iter().map(|row| format!("{read}: {row:?}")));
    }

    async fn statement(&mut self, replica: &Replica, id: AccountId) {
        let all = replica.postings(id, None, 1_000).await.unwrap();
        assert!(all.len() > PAGE.into(), "{id} has {} postings", all.len());
        self.add("statement", &all);
        for cursor in all.iter().step_by(PAGE.into()).map(|posting| posting.key) {
            self.add("older", &replica.postings(id, Some(cursor), PAGE.into()).await.unwrap());
            self.add("newer", &replica.postings_from(cursor, PAGE.into()).await.unwrap());
        }
        for at in (NOON..=NOON + ROUNDS + 1).map(Time) {
            let end = replica.place_at(id, at).await.unwrap();
            self.add("until", &replica.postings(id, Some(end), 2).await.unwrap());
            let seen = EventId { at, ..EventId::default() };
            self.add(
                "since",
                &replica.events_since(id, seen, (EventFilter::All, 3)).await.unwrap(),
            );
        }
    }

    async fn events(&mut self, replica: &Replica, id: AccountId, filter: EventFilter) {
        let mut after = Some(EventPlace::default());
        while let Some(place) = after {
            let page = replica.events(id, place, (filter, PAGE.into())).await.unwrap();
            self.add("events", &page);
            after = page.last().map(|(place, _)| *place);
        }
    }

    async fn lists(&mut self, replica: &Replica, direction: Direction) {
        let mut next = Some(Window::new(direction, PAGE));
        while let Some(window) = next {
            let page = replica.tenant_reports(TENANT, window).await.unwrap();
            self.add("tenant's reports", &page.rows);
            for id in [1, 2].map(account) {
                let own = replica.account_reports(TENANT, id, window).await.unwrap();
                self.add("account's reports", &own.rows);
                self.add("their cursor", &[own.scanned_to]);
            }
            next = page.scanned_to.map(|end| window.past(end));
        }
        let all = replica.tenant_postings(TENANT, (Sequence::MIN, Sequence::MAX), direction, 1_000);
        self.add("tenant's postings", &all.await.unwrap());
    }
}

async fn read(replica: &Replica) -> Vec<String> {
    let mut transcript = Transcript::default();
    let [due_to, due_from] = [AccountKind::DueTo(PEER), AccountKind::DueFrom(PEER)].map(system);
    let accounts = [account(1), account(2), due_to, due_from];
    for id in accounts {
        transcript.statement(replica, id).await;
        transcript.events(replica, id, EventFilter::All).await;
        transcript.events(replica, id, EventFilter::WithoutPostings).await;
    }
    transcript.lists(replica, Direction::OldestFirst).await;
    transcript.lists(replica, Direction::NewestFirst).await;
    transcript.add("newest", &replica.newest_postings(&accounts, 150).await.unwrap().concat());
    transcript.add("hashed bytes", &replica.journal_blocks((0, 0), 100).await.unwrap());
    transcript.0
}

/// How many of the due account's postings, and of the first wallet's events, are references in volumes.
async fn references(replica: &Replica) -> [usize; 2] {
    let postings = replica.postings(system(AccountKind::DueFrom(PEER)), None, 1_000).await.unwrap();
    let (account, reports) = (account(1), (EventFilter::WithoutPostings, 1_000));
    let events = replica.events(account, EventPlace::default(), reports).await.unwrap();
    let postings = postings.iter().map(|posting| ColdName::Posting(posting.key));
    let events = events.iter().map(|&(place, _)| ColdName::Event(EventKey { account, place }));
    [replica.look_up(postings.collect()).await, replica.look_up(events.collect()).await]
        .map(|found| found.unwrap().iter().filter(|(_, it)| *it == ColdValue::Reference).count())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_read_gives_what_level_3_gives() {
    let expected = read(&write([LEVEL_3; 2], &[]).await.replica(1, 0)).await;
    let compare = async |levels: [u32; 2], spills: &[u64], stored: [usize; 2]| {
        let cluster = write(levels, spills).await;
        let replica = cluster.replica(1, 0);
        let found = read(&replica).await;
        for (found, expected) in found.iter().zip(&expected) {
            assert_eq!(found, expected, "levels {levels:?}, spills {spills:?}");
        }
        assert_eq!((found.len(), references(&replica).await), (expected.len(), stored));
    };
    compare([LEVEL_3; 2], &[3, 5], [0, 0]).await;
    compare([LEVEL_4; 2], &[], [0, 0]).await;
    compare([LEVEL_4; 2], &[3, 5], [300, 229]).await;
    compare([LEVEL_3, LEVEL_4], &[], [0, 0]).await;
    compare([LEVEL_3, LEVEL_4], &[0, 3], [79, 61]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reversal_that_names_a_reference_is_rejected() {
    let cluster = write([LEVEL_4; 2], &[5]).await;
    let credit = system(AccountKind::DueTo(PEER));
    let statement = cluster.replica(1, 0).postings(credit, None, 9).await.unwrap();
    let reversals = (0..).zip(&statement).map(|(number, posting)| {
        request(key(number, NOON), Command::Reverse { credit, transfer: posting.transfer(0) })
    });
    let applied = cluster.propose(0, &batch(NOON, reversals.collect())).await;
    let outcomes: Vec<_> = answers(&applied).iter().map(|answer| answer.outcome).collect();
    assert_eq!(outcomes, [Err(Rejection::AccountNotFound); 9]);
}
