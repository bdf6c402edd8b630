//! Money that is between two shards at midnight.

use ledger::value_dates::PostingDates;
use ledger::{HoldId, Time};

use super::*;

const PAYER: Who = (0, 0);
const PAYEE: Who = (1, 0);
const NOBODY: Who = (1, 3);
const DAY: &str = "2026-01-01";

fn midnight() -> Time {
    day(DAY).end()
}

fn just_before() -> Time {
    Time(midnight().0 - 1)
}

impl Cluster {
    /// Sets the time of the payer's shard, and that of the others.
    fn set_times(&mut self, payer: Time, others: Time) {
        self.worlds.iter_mut().for_each(|world| world.at = others);
        self.world(PAYER.0).at = payer;
    }

    /// Applies a request of the payer, and delivers nothing.
    fn send(&mut self, command: Command, date: Option<ValueDate>) {
        let request = self.request(PAYER, command, date);
        self.world(PAYER.0).decide(vec![request]);
    }

    /// What all accounts have gained together by the end of the day, by value date.
    fn imbalance(&self) -> i128 {
        let all = (0..SHARDS).flat_map(|shard| (0..3).map(move |number| (shard, number)));
        all.map(|who| self.balance(who, DAY) - OPENING).sum()
    }

    fn newest_date(&self, who: Who) -> Option<ValueDate> {
        let world = &self.worlds[usize::from(who.0)];
        let page = world.statement(id(who));
        PostingDates(world.children(&PostingDates::scan(&page).unwrap())).of(&page[0])
    }
}

fn create(parties: &[(Who, Who)], mode: TransactionMode) -> Command {
    transaction(TransactionAction::Create { legs: legs(parties), mode })
}

/// Prepares and returns a request that moves 7 fen from the payer's shard to others.
type Way = fn(&mut Cluster) -> Command;

const WAYS: [(&str, Way); 8] = [
    ("a transfer", |_| transfer(PAYER, PAYEE, 7)),
    ("a transfer to another tenant", |_| transfer(PAYER, (1, 2), 7)),
    ("legs", |_| {
        let leg = |(to, minor)| Leg {
            debit: id(PAYER),
            credit: id(to),
            amount: Amount::from_minor(minor).unwrap(),
        };
        let legs = [(PAYEE, 3), ((0, 1), 9), ((2, 0), 4)].map(leg).into();
        Command::MultiTransfer { initiator: id(PAYER), currency: Currency::CNY, legs }
    }),
    ("a capture", |cluster| {
        let (debit, credit, hold) = (id(PAYER), id(PAYEE), HoldId::from_u128(id(PAYER).to_u128()));
        let (amount, currency) = (Amount::from_minor(7).unwrap(), Currency::CNY);
        let place = Command::Hold { debit, hold, credit, amount, currency, timeout_ms: DAY_MS };
        cluster.run(PAYER, place, None).unwrap();
        Command::Post { hold, amount: None, release_rest: true }
    }),
    ("a reversal", |cluster| {
        let paid = cluster.run(PAYEE, transfer(PAYEE, PAYER, 7), None).unwrap();
        Command::Reverse { credit: id(PAYER), transfer: paid.transfer }
    }),
    ("a transaction", |_| create(&[(PAYER, PAYEE), ((1, 1), (2, 2))], TransactionMode::Post)),
    ("a held transaction", |cluster| {
        let hold = create(&[(PAYER, PAYEE)], TransactionMode::Hold { timeout_ms: DAY_MS });
        transaction(TransactionAction::Post(cluster.run(PAYER, hold, None).unwrap().transfer))
    }),
    ("a transaction's reversal", |cluster| {
        let parties = [(PAYER, (0, 1)), (PAYEE, PAYER)];
        let paid = cluster.run(PAYER, create(&parties, TransactionMode::Post), None).unwrap();
        let (original, legs, portion) = (paid.transfer, legs(&parties), Portion::Rest);
        let reversal = Reversal { original, posted_at: START, legs, returned: 0, portion };
        transaction(TransactionAction::Reverse(reversal))
    }),
];

#[test]
fn a_payment_counts_on_one_day_whichever_shard_reaches_midnight_first() {
    for (name, way) in WAYS {
        let imbalance = |level, sent, arrived| {
            let mut cluster = Cluster::new(level);
            let command = way(&mut cluster);
            cluster.set_times(sent, arrived);
            cluster.run(PAYER, command, None).unwrap();
            cluster.worlds.iter_mut().for_each(World::checkpoint);
            cluster.imbalance()
        };
        let late = [LEVEL_3, LEVEL_MAX].map(|it| imbalance(it, just_before(), midnight()));
        let early = [LEVEL_3, LEVEL_MAX].map(|it| imbalance(it, midnight(), just_before()));
        assert_eq!((late, early), ([-7, 0], [7, 0]), "{name}");
    }
}

#[test]
fn money_that_returns_after_midnight_leaves_no_trace_in_the_day() {
    let imbalance = |level| {
        let mut cluster = Cluster::new(level);
        cluster.send(transfer(PAYER, NOBODY, 7), None);
        cluster.world(PAYER.0).checkpoint();
        cluster.set_times(midnight(), midnight());
        cluster.send(transfer(PAYER, NOBODY, 100), None);
        cluster.settle();
        assert_eq!(cluster.balance(PAYER, "2026-01-02"), OPENING);
        cluster.imbalance()
    };
    assert_eq!([LEVEL_3, LEVEL_MAX].map(imbalance), [-7, 0]);
}

#[test]
fn a_date_is_stored_only_for_money_that_arrives_on_another_day() {
    let mut cluster = Cluster::new(LEVEL_MAX);
    cluster.run(PAYER, transfer(PAYER, PAYEE, 7), None).unwrap();
    assert_eq!([PAYER, PAYEE].map(|who| cluster.newest_date(who)), [None, None]);

    cluster.set_times(just_before(), midnight());
    let paid = cluster.run(PAYER, transfer(PAYER, PAYEE, 7), None).unwrap();
    assert_eq!([PAYER, PAYEE].map(|who| cluster.newest_date(who)), [None, Some(day(DAY))]);
    let reverse = Command::Reverse { credit: id(PAYEE), transfer: paid.transfer };
    cluster.run(PAYEE, reverse, Some(day(DAY))).unwrap();

    let (given, stranger) = (Some(day("2025-03-10")), (1, 2));
    let both = create(&[(PAYER, PAYEE), ((1, 1), stranger)], TransactionMode::Post);
    cluster.run(PAYER, both, given).unwrap();
    let dates = [PAYEE, (1, 1), stranger].map(|who| cluster.newest_date(who));
    assert_eq!(dates, [given, given, Some(day(DAY))]);
}

#[test]
fn a_shard_that_has_not_heard_of_the_level_keeps_the_senders_day() {
    let mut cluster = Cluster::new(LEVEL_3);
    let raise = Message::Record { name: Name::Level, version: 2, record: Record::Level(LEVEL_MAX) };
    cluster.deliver(SHARDS, PAYER.0, vec![(2, raise)]);
    cluster.set_times(just_before(), midnight());
    cluster.run(PAYER, transfer(PAYER, PAYEE, 7), None).unwrap();
    cluster.run(PAYER, create(&[(PAYER, PAYEE)], TransactionMode::Post), None).unwrap();
    assert_eq!(cluster.imbalance(), 0);
}

#[test]
fn a_period_is_settled_when_it_has_ended_and_none_of_its_money_is_in_transit() {
    let settled = |cluster: &Cluster| {
        [TENANT, OTHER].map(|it| cluster.worlds[0].ledger.has_settled_through(it, day(DAY)))
    };
    let atomic = || create(&[(PAYER, PAYEE)], TransactionMode::Post);
    for (command, at, date, expected) in [
        (transfer(PAYER, PAYEE, 7), just_before(), None, [false, false]),
        (transfer(PAYER, NOBODY, 7), just_before(), None, [false, false]),
        (atomic(), just_before(), None, [false, false]),
        (transfer(PAYER, PAYEE, 7), midnight(), Some(day(DAY)), [false, true]),
        (atomic(), midnight(), Some(day(DAY)), [false, true]),
        (transfer(PAYER, PAYEE, 7), midnight(), None, [true, true]),
    ] {
        let mut cluster = Cluster::new(LEVEL_MAX);
        let held = create(&[(PAYER, PAYEE)], TransactionMode::Hold { timeout_ms: DAY_MS });
        cluster.run(PAYER, held, None).unwrap();
        assert_eq!(settled(&cluster), [false, false], "the day has not ended");
        cluster.set_times(at, at);
        cluster.send(command.clone(), date);
        cluster.set_times(midnight(), midnight());
        cluster.world(PAYER.0).decide(Vec::new());
        assert_eq!(settled(&cluster), expected, "{command:?}");
        cluster.settle();
        assert_eq!((settled(&cluster), cluster.imbalance()), ([true, true], 0), "{command:?}");
    }
}
