//! Value dates: the rules, and balances and statements against a naive model.

mod midnight;

use std::collections::BTreeMap;

use ledger::directory::{LEVEL_2, LEVEL_3, LEVEL_MAX, Name, Record};
use ledger::value_dates::{StatementRead, ValueLine, ValueStatement};
use ledger::{
    AccountId, AccountKind, Amount, Books, ChildScan, Command, Currency, Direction, Feature,
    HoldId, JournalBlock, Leg, Message, Outcome, Parent, Portion, Rejection, Request,
    RequestResult, Reversal, Shards, Side, Slot, TenantId, TransactionAction, TransactionLeg,
    TransactionMode, TransferId, ValueDate, ValueDateError,
};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::world::{START, World, account, request};

const SHARDS: u16 = 3;
const DAY_MS: u64 = 86_400_000;
const OPENING: i128 = 1_000_000;
const TENANT: TenantId = TenantId(1);
const OTHER: TenantId = TenantId(2);

/// An account's shard and number. Numbers 0 and 1 are the tenant's, 2 is another tenant's, and 3 does not exist.
type Who = (u16, u8);

fn id((shard, number): Who) -> AccountId {
    let shards = Shards::new(SHARDS).unwrap();
    let slot = (0..).map(|slot| Slot::new(slot).unwrap()).find(|slot| shards.shard(*slot) == shard);
    AccountId::in_slot(account(u128::from(number) + 1).to_u128(), slot.unwrap())
}

fn owner((_, number): Who) -> TenantId {
    if number == 2 { OTHER } else { TENANT }
}

fn day(text: &str) -> ValueDate {
    text.parse().unwrap()
}

fn transfer(debit: Who, credit: Who, minor: u64) -> Command {
    let amount = Amount::from_minor(minor).unwrap();
    Command::Transfer { debit: id(debit), credit: id(credit), amount, currency: Currency::CNY }
}

/// Legs of 7 fen each.
fn legs(parties: &[(Who, Who)]) -> Vec<TransactionLeg> {
    let (amount, currency) = (Amount::from_minor(7).unwrap(), Currency::CNY);
    let leg = |&(from, to): &(Who, Who)| TransactionLeg {
        debit: id(from),
        credit: id(to),
        amount,
        currency,
    };
    parties.iter().map(leg).collect()
}

fn transaction(action: TransactionAction) -> Command {
    action.command(Shards::new(SHARDS).unwrap())
}

struct Cluster {
    worlds: Vec<World>,
    keys: u64,
    records: u64,
}

impl Cluster {
    /// Tenants may pay each other. Today is 2026-01-01.
    fn new(level: u32) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let worlds = (0..SHARDS).map(|shard| World::of(Books { shard, shards })).collect();
        let mut cluster = Self { worlds, keys: 0, records: 0 };
        cluster.publish(&Name::Level, &Record::Level(level));
        for who in (0..SHARDS).flat_map(|shard| (0..3).map(move |number| (shard, number))) {
            let opening = Some(Amount::from_minor(OPENING.try_into().unwrap()).unwrap());
            let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
            let open = Command::Open { account: id(who), currency, kind, opening };
            cluster.run(who, open, None).unwrap();
        }
        cluster
    }

    fn world(&mut self, shard: u16) -> &mut World {
        &mut self.worlds[usize::from(shard)]
    }

    fn today(&self) -> ValueDate {
        ValueDate::at(self.worlds[0].at)
    }

    fn deliver(&mut self, from: u16, to: u16, messages: Vec<(u64, Message)>) {
        let books = id((to, 0));
        let deliver =
            |it| request(0, Command::Deliver { books, from, acked: 0, message: Some(it) });
        self.world(to).decide(messages.into_iter().map(deliver).collect());
    }

    fn publish(&mut self, name: &Name, record: &Record) {
        self.records += 1;
        let (name, record, version) = (name.clone(), record.clone(), self.records);
        let message = Message::Record { name, version, record };
        for shard in 0..SHARDS {
            self.deliver(SHARDS, shard, vec![(version, message.clone())]);
        }
    }

    fn settle(&mut self) {
        for (from, to) in (0..4 * SHARDS * SHARDS).map(|n| (n / SHARDS % SHARDS, n % SHARDS)) {
            let seen = self.world(to).ledger.inbox(from);
            let waiting = self.world(from).ledger.outbox(to, seen);
            let waiting: Vec<_> = waiting.map(|it| (it.number, it.message)).collect();
            if !waiting.is_empty() {
                self.deliver(from, to, waiting);
            }
        }
    }

    fn request(&mut self, who: Who, command: Command, date: Option<ValueDate>) -> Request {
        self.keys += 1;
        let mut request = Request { tenant: owner(who), ..request(self.keys, command) };
        request.attach(|attachments| attachments.value_date = date);
        request
    }

    fn run(&mut self, who: Who, command: Command, date: Option<ValueDate>) -> Outcome {
        let request = self.request(who, command, date);
        let said = self.world(who.0).decide(vec![request.clone()]).answers[0];
        if let RequestResult::Now(answer) = said {
            return answer.outcome;
        }
        self.settle();
        self.world(who.0).ledger.outcome(&request.scoped_key()).unwrap()
    }

    /// The balance by value date, and the statement up to that day in pages of `limit`, read as a replica does.
    fn read(&self, who: Who, date: ValueDate, limit: u16) -> (i128, Vec<ValueLine>, usize) {
        let (world, account) = (&self.worlds[usize::from(who.0)], id(who));
        let (query, booked) = (world.ledger.balance_query(account, date), world.statement(account));
        let children = |scans: &[ChildScan]| -> Vec<_> {
            scans.iter().map(|scan| world.children(scan)).collect()
        };
        let (later, earlier) = booked.split_at(booked.partition_point(|it| it.at >= date.end()));
        let adjustment = query.adjustment(&children(&query.scans())).unwrap();
        let balance = earlier.first().map_or(0, |it| it.balance) + adjustment;
        let mut next = Some(query.cursor(later.last().map_or(query.end(), |it| it.key), balance));
        let (mut lines, mut reads) = (Vec::new(), 0);
        while let Some(cursor) = next {
            let mut page = ValueStatement::new(account, Side::Credit, cursor, None, limit);
            while let Some(read) = page.next_read() {
                match read {
                    StatementRead::Dated(scan) => page.take_dated(&world.children(&scan)).unwrap(),
                    StatementRead::Booked(before, count) => {
                        let older = booked.iter().filter(|it| it.key < before);
                        let found: Vec<_> = older.take(count).copied().collect();
                        page.take_booked(&found, children(&ValueStatement::scans_for(&found)));
                        reads += 1;
                    }
                }
            }
            let (more, cursor) = page.finish();
            lines.extend(more);
            next = cursor;
        }
        (balance, lines, reads)
    }

    fn balance(&self, who: Who, date: &str) -> i128 {
        self.read(who, day(date), 100).0
    }
}

#[derive(Clone, Debug)]
enum Step {
    /// One entry of transfers from a shard: payer, payee, amount, and how many days back.
    Pay(u16, Vec<(u8, Who, u64, Option<u64>)>),
    /// A transfer with two legs.
    Split(Who, Who, Who, u64),
    /// A transaction: its payers and payees, and how many days back.
    Transact(Vec<(Who, Who)>, u64),
    Settle,
    Pass(u64),
    Spill(u16),
    Checkpoint(u16),
    Restart(u16, usize),
}

fn step() -> impl Strategy<Value = Step> {
    let payee = || (0..SHARDS, 0..4_u8);
    let back = || prop_oneof![0..3_u64, 0..70_u64, 0..3_000_u64];
    let payment = (0..3_u8, payee(), 1..500_u64, proptest::option::weighted(0.7, back()));
    prop_oneof![
        8 => (0..SHARDS, vec(payment, 1..6)).prop_map(|(shard, all)| Step::Pay(shard, all)),
        1 => ((0..SHARDS, 0..2_u8), payee(), payee(), back())
            .prop_map(|(payer, one, other, back)| Step::Split(payer, one, other, back)),
        2 => (vec(((0..SHARDS, 0..2_u8), payee()), 1..4), back()).prop_map(|(legs, back)| Step::Transact(legs, back)),
        2 => Just(Step::Settle),
        2 => (1..40 * DAY_MS).prop_map(Step::Pass),
        1 => (0..SHARDS).prop_map(Step::Spill),
        1 => (0..SHARDS).prop_map(Step::Checkpoint),
        1 => (0..SHARDS, 0..2_usize).prop_map(|(shard, back)| Step::Restart(shard, back)),
    ]
}

/// What each account gained or lost on each day.
#[derive(Default)]
struct Model(BTreeMap<Who, Vec<(ValueDate, i128)>>);

impl Model {
    /// A date applies only to the payer's tenant.
    fn pay(&mut self, payer: Who, payee: Who, minor: u64, dates: (Option<ValueDate>, ValueDate)) {
        if payer != payee && payee.1 != 3 {
            let (date, today) = dates;
            let received = date.filter(|_| owner(payer) == owner(payee)).unwrap_or(today);
            self.0.entry(payer).or_default().push((date.unwrap_or(today), -i128::from(minor)));
            self.0.entry(payee).or_default().push((received, minor.into()));
        }
    }

    fn balance(&self, who: Who, date: ValueDate) -> i128 {
        let changes = self.0.get(&who).into_iter().flatten().copied();
        let all = changes.chain([(ValueDate::at(START), OPENING)]);
        all.filter(|(on, _)| *on <= date).map(|(_, change)| change).sum()
    }
}

fn take_step(cluster: &mut Cluster, model: &mut Model, step: Step) {
    let today = cluster.today();
    let ago = |days: u64| ValueDate::from_days(u64::from(today.days()) - days);
    match step {
        Step::Pay(shard, payments) => {
            let requests = payments.into_iter().map(|(payer, payee, minor, back)| {
                let (payer, date) = ((shard, payer), back.map(ago));
                model.pay(payer, payee, minor, (date, today));
                cluster.request(payer, transfer(payer, payee, minor), date)
            });
            let requests = requests.collect();
            cluster.world(shard).decide(requests);
        }
        Step::Split(payer, one, other, back) => {
            let amount = Amount::from_minor(7).unwrap();
            let legs = [one, other].map(|to| Leg { debit: id(payer), credit: id(to), amount });
            let (initiator, currency) = (id(payer), Currency::CNY);
            let split = Command::MultiTransfer { initiator, currency, legs: legs.into() };
            if let Ok(_) | Err(Rejection::Returned { .. }) =
                cluster.run(payer, split, Some(ago(back)))
            {
                for payee in [one, other] {
                    model.pay(payer, payee, 7, (Some(ago(back)), today));
                }
            }
        }
        Step::Transact(parties, back) => {
            let create =
                TransactionAction::Create { legs: legs(&parties), mode: TransactionMode::Post };
            let outcome = cluster.run(parties[0].0, transaction(create), Some(ago(back)));
            assert_eq!(outcome.is_ok(), parties.iter().all(|(from, to)| from != to && to.1 != 3));
            for (payer, payee) in parties.into_iter().filter(|_| outcome.is_ok()) {
                model.pay(payer, payee, 7, (Some(ago(back)), today));
            }
        }
        Step::Settle => cluster.settle(),
        Step::Pass(ms) => {
            if !cluster.world(0).ledger.has(Feature::PaymentDates) {
                cluster.settle();
            }
            for world in &mut cluster.worlds {
                world.at = world.at.plus_ms(ms);
            }
        }
        Step::Spill(shard) => {
            cluster.world(shard).freeze();
            cluster.world(shard).seal();
        }
        Step::Checkpoint(shard) => cluster.world(shard).checkpoint(),
        Step::Restart(shard, back) => cluster.world(shard).restart(back),
    }
}

proptest! {
    #![proptest_config(crate::properties::sampled(48))]

    #[test]
    fn balances_and_statements_agree_with_a_naive_model(steps in vec(step(), 1..50), limit in 1..9_u16, level in LEVEL_3..=LEVEL_MAX) {
        let (mut cluster, mut model) = (Cluster::new(level), Model::default());
        for step in steps {
            take_step(&mut cluster, &mut model, step);
        }
        cluster.settle();
        for (&who, changes) in &model.0 {
            let days = changes.iter().map(|(date, _)| u64::from(date.days()));
            for date in days.flat_map(|day| [day - 1, day]).map(ValueDate::from_days) {
                prop_assert_eq!(cluster.read(who, date, 100).0, model.balance(who, date), "{}", date);
            }
            let (_, lines, _) = cluster.read(who, cluster.today(), limit);
            prop_assert!(lines.is_sorted_by(|a, b| (a.date, a.posting.key) > (b.date, b.posting.key)));
            let mut shown: Vec<_> = lines.iter().map(|line| line.posting).collect();
            shown.sort_by_key(|posting| std::cmp::Reverse(posting.key));
            prop_assert_eq!(shown, cluster.world(who.0).statement(id(who)));
            for last in lines.chunk_by(|a, b| a.date == b.date).map(|of_day| of_day[0]) {
                prop_assert_eq!(last.balance, model.balance(who, last.date), "{}", last.date);
            }
        }
    }
}

#[test]
fn a_statement_skips_a_long_run_of_dated_postings() {
    let mut cluster = Cluster::new(LEVEL_3);
    let (payer, payee) = ((0, 0), (0, 1));
    for _ in 0..3 {
        let pay = |_| cluster.request(payer, transfer(payer, payee, 1), Some(day("2025-06-01")));
        let requests = (0..300).map(pay).collect();
        cluster.world(0).decide(requests);
    }
    cluster.run(payer, transfer(payer, payee, 5), None).unwrap();
    let (balance, lines, reads) = cluster.read(payee, cluster.today(), 127);
    assert_eq!((balance, lines.len(), reads), (OPENING + 905, 902, 2 + 7));
}

#[test]
fn a_date_must_be_neither_in_the_future_nor_in_a_closed_period() {
    let mut cluster = Cluster::new(LEVEL_3);
    let closed_through = day("2025-11-30");
    cluster.publish(&Name::ClosedThrough(TENANT), &Record::Date(closed_through));
    let mut pay = |payer, date| cluster.run(payer, transfer(payer, (1, 0), 5), Some(date)).err();
    let (date, today) = (day("2026-01-02"), day("2026-01-01"));
    assert_eq!(pay((0, 0), date), Some(Rejection::ValueDateInFuture { date, today }));
    let date = closed_through;
    assert_eq!(pay((0, 0), date), Some(Rejection::PeriodClosed { date, closed_through }));
    assert_eq!([pay((0, 0), day("2025-12-01")), pay((0, 0), today)], [None, None]);
    // Another tenant's period is open, and its date does not reach into the closed one.
    assert_eq!(pay((0, 2), date), None);
    let balances = [(0, 2), (1, 0)].map(|who| cluster.balance(who, "2025-11-30"));
    assert_eq!(balances, [-5, 0]);
}

#[test]
fn a_reversal_cannot_count_before_its_original() {
    for payee in [(0, 1), (1, 1)] {
        let mut cluster = Cluster::new(LEVEL_3);
        let mut pay =
            |date| cluster.run((0, 0), transfer((0, 0), payee, 5), date).unwrap().transfer;
        let (dated, undated) = (pay(Some(day("2025-03-10"))), pay(None));
        cluster.world(payee.0).checkpoint();
        let mut reverse = |transfer: TransferId, date: &str| {
            cluster
                .run(payee, Command::Reverse { credit: id(payee), transfer }, Some(day(date)))
                .err()
        };
        let too_early = |date, original| {
            Some(Rejection::ValueDateTooEarly { date: day(date), original: day(original) })
        };
        assert_eq!(reverse(dated, "2025-03-09"), too_early("2025-03-09", "2025-03-10"));
        assert_eq!(reverse(undated, "2025-12-31"), too_early("2025-12-31", "2026-01-01"));
        assert_eq!(reverse(dated, "2025-03-12"), None);
        let on = |date| [(0, 0), payee].map(|who| cluster.balance(who, date));
        assert_eq!([on("2025-03-11"), on("2025-03-12")], [[-5, 5], [0, 0]]);
    }
}

#[test]
fn a_held_transaction_is_checked_again_when_it_is_posted_and_can_be_reversed() {
    let mut cluster = Cluster::new(LEVEL_3);
    let (first, date) = ((0, 0), day("2025-03-10"));
    let legs = legs(&[(first, (1, 0)), ((1, 1), (2, 0))]);
    let mode = TransactionMode::Hold { timeout_ms: 60_000 };
    let hold = transaction(TransactionAction::Create { legs: legs.clone(), mode });
    let original = cluster.run(first, hold.clone(), Some(date)).unwrap().transfer;
    let post = || transaction(TransactionAction::Post(original));
    cluster.publish(&Name::ClosedThrough(TENANT), &Record::Date(date));
    let closed = Err(Rejection::PeriodClosed { date, closed_through: date });
    assert_eq!(
        [cluster.run(first, hold, Some(date)), cluster.run(first, post(), None)],
        [closed; 2]
    );
    cluster.publish(&Name::ClosedThrough(TENANT), &Record::Date(day("2024-12-31")));
    cluster.worlds.iter_mut().for_each(World::checkpoint);
    cluster.run(first, post(), None).unwrap();
    cluster.worlds.iter_mut().for_each(World::checkpoint);

    let portion = Portion::Legs(vec![(1, Amount::from_minor(2).unwrap())]);
    let reversal = Reversal { original, posted_at: START, legs, returned: 0, portion };
    let reverse = || transaction(TransactionAction::Reverse(reversal.clone()));
    let early = day("2025-03-09");
    let too_early = Rejection::ValueDateTooEarly { date: early, original: date };
    assert_eq!(cluster.run(first, reverse(), Some(early)), Err(too_early));
    cluster.run(first, reverse(), Some(day("2025-03-11"))).unwrap();
    let on = |date| [first, (1, 0), (1, 1), (2, 0)].map(|who| cluster.balance(who, date));
    assert_eq!(
        ["2025-03-09", "2025-03-10", "2025-03-11"].map(on),
        [[0; 4], [-7, 7, -7, 7], [-7, 7, -5, 5]]
    );
}

#[test]
fn the_date_is_part_of_the_request_and_of_the_journal() {
    let mut cluster = Cluster::new(LEVEL_3);
    let date = Some(day("2025-03-10"));
    let mut first = cluster.request((0, 0), transfer((0, 0), (0, 1), 5), date);
    let world = cluster.world(0);
    world.apply(vec![first.clone()])[0].outcome.unwrap();
    assert!(world.apply(vec![first.clone()])[0].replayed);
    for other in [None, Some(day("2025-03-11"))] {
        first.attach(|attachments| attachments.value_date = other);
        assert_eq!(world.apply(vec![first.clone()])[0].outcome, Err(Rejection::KeyReused));
    }
    let newest =
        world.children(&ChildScan::new(Parent::JOURNAL, Direction::NewestFirst, 1)).remove(0);
    assert_eq!(
        JournalBlock::read(newest).unwrap().journals(0).unwrap()[0].legs[0].value_date,
        date
    );
}

#[test]
fn only_payments_at_level_3_take_a_date() {
    let date = Some(day("2025-03-10"));
    let refused = Err(Rejection::InvalidCommand);
    assert_eq!(Cluster::new(LEVEL_2).run((0, 0), transfer((0, 0), (0, 1), 5), date), refused);
    let close = Command::Close { account: id((0, 0)) };
    assert_eq!(Cluster::new(LEVEL_3).run((0, 0), close, date), refused);
}

#[test]
fn the_post_of_a_hold_takes_a_date_from_its_level_on() {
    for payee in [(0, 1), (1, 0)] {
        for (level, paid) in [(Feature::DatedPosts.level() - 1, 0), (LEVEL_MAX, 7)] {
            let mut cluster = Cluster::new(level);
            let (debit, credit) = (id((0, 0)), id(payee));
            let (hold, amount) =
                (HoldId::from_u128(debit.to_u128()), Amount::from_minor(7).unwrap());
            let (currency, timeout_ms) = (Currency::CNY, DAY_MS);
            let place = Command::Hold { debit, hold, credit, amount, currency, timeout_ms };
            cluster.run((0, 0), place, None).unwrap();
            let post = Command::Post { hold, amount: None, release_rest: false };
            assert_eq!(cluster.run((0, 0), post, Some(day("2025-03-10"))).is_ok(), paid > 0);
            assert_eq!(
                [(0, 0), payee].map(|who| cluster.balance(who, "2025-03-10")),
                [-paid, paid]
            );
        }
    }
}

#[test]
fn dates_are_read_strictly() {
    for (text, days) in [("1970-01-02", 1), ("2000-02-29", 11_016), ("2149-06-06", u16::MAX)] {
        assert_eq!((day(text).days(), day(text).to_string().as_str()), (days, text));
    }
    for (why, texts) in [
        (ValueDateError::Form, ["2026-1-02", "2026-01-02T00:00:00Z", "+026-01-02"]),
        (ValueDateError::NoSuchDay, ["2100-02-29", "2026-13-01", "2026-01-00"]),
        (ValueDateError::OutOfRange, ["1970-01-01", "1969-12-31", "2149-06-07"]),
    ] {
        assert_eq!(texts.map(str::parse::<ValueDate>), [Err(why); 3]);
    }
}
