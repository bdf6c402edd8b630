//! Worked examples of the products' rules, on the real ledger. All amounts are in fen.
//!
//! An example of a single rule is next to that rule: fees (`repayment/cost.rs`), the lucky split
//! (`envelope/draw.rs`), dates (`calendar.rs`), refunds and shares (`charges.rs` in this
//! directory).

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use crate::world;

use crate::cluster;

use crate::cluster::Cluster;
use crate::world::{World, request};
use ledger::{
    AccountId, AccountKind, Amount, Books, Command, Currency, HoldId, OrderId, Outcome, Posted,
    Rejection, Shards, Time,
};
use products::bank::Word;
use products::customer::{self, Card, CardId, Count, Wanted};
use products::envelope::{self, OPEN_MS, Share, Split};
use products::repayment::{self, Bank, BankCard, Kind, State};
use products::{Business, BusinessDate};

const BANK: u16 = 7;
const WINDOW_MS: u32 = 60_000;
const DAY_MS: u64 = 24 * 3_600_000;

struct Run {
    world: World,
    asked: u64,
}

const fn person(who: u8) -> AccountId {
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12)
}

fn fen(minor: u64) -> Amount {
    Amount::from_minor(minor).unwrap()
}

fn transfer(debit: AccountId, credit: AccountId, units: u64) -> Command {
    Command::Transfer { debit, credit, amount: fen(units), currency: Currency::CNY }
}

impl Run {
    /// Starts at this time, with these opening balances.
    fn new(at: Time, openings: &[u64]) -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut run = Self { world: World::with_products(books, &Business), asked: 0 };
        run.world.at = at;
        for (who, opening) in (0..).zip(openings) {
            let (account, currency) = (person(who), Currency::CNY);
            let opening = Amount::from_minor(*opening).ok();
            run.ask(Command::Open { account, currency, kind: AccountKind::Wallet, opening })
                .unwrap();
        }
        run
    }

    fn ask(&mut self, command: Command) -> Outcome {
        self.asked += 1;
        let decided = self.world.decide(vec![request(self.asked, command)]);
        decided.answers[0].now().unwrap().outcome
    }

    fn act(&mut self, order: OrderId, action: Vec<u8>) -> Outcome {
        self.ask(Command::Act { order, action })
    }

    fn make(&mut self, kind: AccountKind, terms: Vec<u8>) -> OrderId {
        let order = OrderId::new(kind, u128::from(self.asked) << 16, person(0).slot());
        let (currency, seed) = (Currency::CNY, [0; 32]);
        self.ask(Command::Make { order, currency, terms, seed }).unwrap();
        order
    }

    fn hear(&mut self, order: OrderId, bank: Bank, word: Word) {
        self.act(order, repayment::Action::Hear(bank, word).encode()).unwrap();
    }

    fn pass(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
        self.world.decide(Vec::new());
    }

    fn has(&self, who: u8) -> i128 {
        self.world.ledger.account(&person(who)).unwrap().posted
    }

    fn total(&self, kind: AccountKind) -> i128 {
        self.world.ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0)
    }
}

#[test]
fn a_transfer_within_a_shard() {
    let mut run = Run::new(world::start(), &[10_000, 0]);
    run.ask(transfer(person(0), person(1), 2_550)).unwrap();
    assert_eq!((run.has(0), run.has(1)), (7_450, 2_550));
    let refused = Err(Rejection::Insufficient { available: 7_450, requested: 7_451 });
    assert_eq!(run.ask(transfer(person(0), person(1), 7_451)), refused);
    assert_eq!((run.has(0), run.has(1)), (7_450, 2_550), "no journal");

    let hold = HoldId::in_slot(0x0192_1111_2222_7333_8444_0000_0000_0000, person(0).slot());
    let (debit, credit, currency) = (person(0), person(1), Currency::CNY);
    let (amount, timeout_ms) = (fen(7_000), DAY_MS);
    run.ask(Command::Hold { debit, hold, credit, amount, currency, timeout_ms }).unwrap();
    assert_eq!(run.world.ledger.account(&person(0)).unwrap().available(), 450);
    let refused = Err(Rejection::Insufficient { available: 450, requested: 451 });
    assert_eq!(run.ask(transfer(person(0), person(1), 451)), refused);
}

/// Each shard balances by itself. The payable on one, less the receivable on the other, is the
/// money in flight.
#[test]
fn a_transfer_between_shards() {
    let mut cluster = Cluster::new(100_000);
    let owed = |cluster: &Cluster| {
        let total = |shard: usize, kind| {
            let totals = cluster.shards[shard].ledger.totals();
            totals.get(&(Currency::CNY, kind)).copied().unwrap_or(0)
        };
        (total(0, AccountKind::DueTo(1)), total(1, AccountKind::DueFrom(0)))
    };
    let asked = cluster.ask(transfer(cluster::person(0), cluster::person(1), 25_000));
    assert_eq!(owed(&cluster), (25_000, 0), "25,000 in flight");
    cluster.carry(0, 1);
    assert_eq!(owed(&cluster), (25_000, 25_000));
    let there = cluster.shards[1].ledger.account(&cluster::person(1)).unwrap().posted;
    assert_eq!(there, 125_000);
    cluster.carry(1, 0);
    assert!(cluster.outcomes[&asked].is_ok(), "the payer has its outcome");
}

/// A customer with two cards, the second of which pays.
fn customer(run: &mut Run) -> OrderId {
    let customer = run.make(AccountKind::Customer, customer::Terms { account: person(0) }.encode());
    for number in [1, 2] {
        let card = Card {
            id: CardId(number),
            bank: BANK,
            token: format!("tok_{number}"),
            window_ms: WINDOW_MS,
            brand: "unionpay".to_owned(),
            last_four: 1_234,
            fingerprint: None,
            is_others: false,
            label: String::new(),
        };
        run.act(customer, customer::Action::Bind(card).encode()).unwrap();
    }
    customer
}

fn repay_by_card(run: &mut Run, customer: OrderId, units: u64) -> OrderId {
    let (kind, card, from) = (Kind::Repayment, CardId(1), Some(CardId(2)));
    let wanted = Wanted { kind, card, from, amount: fen(units), currency: Currency::CNY };
    let made: Posted = run.act(customer, customer::Action::Move(wanted).encode()).unwrap();
    made.made(AccountKind::Repayment, person(0).slot())
}

/// In March 2018 5,000 yuan a month are free, and 4,200 of them were used.
#[test]
fn a_card_repays_another_above_the_free_quota() {
    let march = Time(BusinessDate::default().plus_days(17_591).start().0);
    let mut run = Run::new(march, &[0]);
    let customer = customer(&mut run);
    let before = repay_by_card(&mut run, customer, 420_000);
    run.hear(before, Bank::Payers, Word::Paid);
    run.hear(before, Bank::Cards, Word::Paid);
    let banks = [AccountKind::BankIn(BANK), AccountKind::BankOut(BANK), AccountKind::Fees];
    assert_eq!(banks.map(|kind| run.total(kind)), [420_000, 420_000, 0]);

    let order = repay_by_card(&mut run, customer, 300_000);
    run.hear(order, Bank::Payers, Word::Paid);
    assert_eq!(run.total(AccountKind::Repayment), 300_220);
    run.hear(order, Bank::Cards, Word::Paid);
    let after = banks.map(|kind| run.total(kind));
    assert_eq!(after, [420_000 + 300_220, 420_000 + 300_000, 220]);
    assert_eq!((run.total(AccountKind::Repayment), run.has(0)), (0, 0));
    let body = customer::Body::of(run.world.ledger.order(&customer).unwrap());
    assert_eq!(body.counters.used(Count::ByCard, BusinessDate::at(march)).sum(), 720_000);

    // On the next day the bank settles, debits first.
    run.pass(DAY_MS);
    let day = BusinessDate::at(march);
    let books = [AccountKind::BankIn(BANK), AccountKind::BankOut(BANK), AccountKind::Reserve(BANK)];
    settle(&mut run, Bank::Payers, day, 720_220).unwrap();
    assert_eq!(books.map(|kind| run.total(kind)), [0, 720_000, 720_220]);
    settle(&mut run, Bank::Cards, day, 720_000).unwrap();
    assert_eq!(books.map(|kind| run.total(kind)), [0, 0, 220], "the reserve has the fee");
}

fn settle(run: &mut Run, side: Bank, date: BusinessDate, units: u64) -> Outcome {
    let bits = u128::from(date.day()) << 32 | u128::from(side == Bank::Cards) << 24;
    let order = OrderId::new(AccountKind::Repayment, bits, person(0).slot());
    let terms = repayment::settlement(order, BANK, side, date, fen(units)).encode();
    run.ask(Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] })
}

#[test]
fn a_day_is_settled_once_and_only_while_that_is_remembered() {
    let mut run = Run::new(world::start(), &[0]);
    let today = BusinessDate::at(world::start());
    assert_eq!(
        settle(&mut run, Bank::Payers, today.plus_days(1), 9),
        Err(Rejection::InvalidCommand)
    );
    for days in [1, repayment::SETTLE_DAYS_MAX - 1] {
        run.pass(days * DAY_MS);
        settle(&mut run, Bank::Payers, today, 500).unwrap();
        assert_eq!(settle(&mut run, Bank::Payers, today, 501), Err(Rejection::OrderExists));
        assert_eq!(run.total(AccountKind::Reserve(BANK)), 500);
    }
    run.pass(DAY_MS);
    assert_eq!(settle(&mut run, Bank::Cards, today, 9), Err(Rejection::InvalidCommand));
    run.world.ledger.audit().unwrap();
}

/// The last millisecond of January and the first of February.
#[test]
fn a_repayment_counts_in_the_month_of_its_instant() {
    let february = "2026-02-01".parse::<BusinessDate>().unwrap().start().0;
    let mut run = Run::new(Time(february - 1), &[0]);
    let customer = customer(&mut run);
    repay_by_card(&mut run, customer, 1_000);
    run.pass(1);
    repay_by_card(&mut run, customer, 30);
    let body = customer::Body::of(run.world.ledger.order(&customer).unwrap());
    let used = |ms| body.counters.used(Count::ByCard, BusinessDate::at(Time(ms))).sum();
    assert_eq!((used(february), run.world.at.0), (30, february));
}

/// The wallet has 1,000 yuan and repays 600, and the bank does not answer. At every log index,
/// wallet + transit + bank payouts − late payouts is 1,000 yuan.
#[test]
fn an_unknown_outcome_waits_for_the_banks_file() {
    for ends in [State::Done, State::Refunded] {
        let mut run = Run::new(world::start(), &[100_000]);
        let to = Some(BankCard { bank: BANK, card: "tok_1".to_owned(), window_ms: WINDOW_MS });
        let (kind, account, amount) = (Kind::Repayment, person(0), fen(60_000));
        let (fee, from, payee, counted) = (0, None, None, None);
        let terms = repayment::Terms { kind, account, amount, fee, from, to, payee, counted };
        let order = run.make(AccountKind::Repayment, terms.encode());
        run.ask(transfer(person(0), order.payee(), 60_000)).unwrap();
        let books = |run: &Run| {
            let kinds = [AccountKind::Repayment, AccountKind::BankOut(BANK), AccountKind::Late];
            let [transit, paid, late] = kinds.map(|kind| run.total(kind));
            assert_eq!(run.has(0) + transit + paid - late, 100_000);
            (run.has(0), transit, paid, late)
        };
        assert_eq!(books(&run), (40_000, 60_000, 0, 0));
        for _ in 0..3 {
            run.hear(order, Bank::Cards, Word::Processing);
            run.pass(15_000);
        }
        assert_eq!(books(&run), (40_000, 60_000, 0, 0), "no answer is not a decline");
        run.pass(DAY_MS);
        if ends == State::Done {
            run.hear(order, Bank::Cards, Word::Paid);
            assert_eq!(books(&run), (40_000, 0, 60_000, 0));
            continue;
        }
        run.hear(order, Bank::Cards, Word::NotFound);
        assert_eq!(books(&run), (40_000, 60_000, 0, 0), "it waits for the file");
        run.hear(order, Bank::Cards, Word::NotInFile);
        assert_eq!(books(&run), (100_000, 0, 0, 0));
        let other = repayment::Action::HearFrom(BANK + 1, Bank::Cards, Word::Paid).encode();
        assert_eq!(run.act(order, other), Err(Rejection::OrderNotFound), "another bank's word");
        let its = repayment::Action::HearFrom(BANK, Bank::Cards, Word::Paid).encode();
        run.act(order, its).unwrap();
        assert_eq!(books(&run), (100_000, 0, 60_000, 60_000), "paid late: booked to suspense");
    }
}

/// The lifetime counts from the payment, and may end before the original payment deadline.
#[test]
fn an_envelope_expires_after_its_chosen_lifetime() {
    let mut run = Run::new(world::start(), &[1_000, 0, 0, 0]);
    let terms =
        envelope::Terms { sender: person(0), total: fen(1_000), shares: 4, split: Split::Even };
    assert_eq!(terms.encode_lasting(0), terms.encode());
    let order = run.make(AccountKind::Envelope, terms.encode_lasting(5_000));
    run.pass(60_000);
    run.ask(transfer(person(0), order.payee(), 1_000)).unwrap();
    let open = |run: &mut Run, who| {
        run.act(order, envelope::Action::Open { receiver: person(who) }.encode())
    };
    run.pass(4_999);
    open(&mut run, 1).unwrap();
    run.pass(1);
    assert_eq!((run.has(0), run.has(1), run.total(AccountKind::Envelope)), (750, 250, 0));
    assert_eq!(open(&mut run, 2), Err(Rejection::EnvelopeExpired));
}

/// Seven of ten shares of 100 yuan in total are claimed.
#[test]
fn an_envelope_that_expires_gives_the_rest_back() {
    let amounts = [1_483, 303, 572, 752, 88, 2_361, 485, 2_111, 627, 1_218];
    let mut run = Run::new(world::start(), &[10_000, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    let share = |(who, minor): (u8, u64)| Share { receiver: person(who), amount: fen(minor) };
    let split = Split::Directed((1..).zip(amounts).map(share).collect());
    let terms = envelope::Terms { sender: person(0), total: fen(10_000), shares: 10, split };
    let order = run.make(AccountKind::Envelope, terms.encode());
    run.ask(transfer(person(0), order.payee(), 10_000)).unwrap();
    let open = |run: &mut Run, who| {
        run.act(order, envelope::Action::Open { receiver: person(who) }.encode())
    };
    for who in 1..=6 {
        open(&mut run, who).unwrap();
    }
    run.pass(OPEN_MS - 1);
    open(&mut run, 7).unwrap();
    let body = envelope::Body::of(run.world.ledger.order(&order).unwrap());
    assert_eq!(body.envelope.luckiest().unwrap().receiver, person(6));
    assert_eq!((1..=7).map(|who| run.has(who)).sum::<i128>(), 6_044);
    run.world.at = run.world.at.plus_ms(1);
    assert_eq!(open(&mut run, 8), Err(Rejection::EnvelopeExpired));
    assert_eq!((run.has(0), run.total(AccountKind::Envelope)), (3_956, 0));
}
