//! Customer records on the real ledger. For any cards, repayments, autopays and bank answers, a
//! day's counter equals that day's repayments (I8), and no limit is exceeded.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

mod cards;

use crate::world;

use std::collections::{BTreeMap, BTreeSet};

use crate::world::{World, request};
use ledger::directory::{Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, Authority, Books, Command, Currency, Decided, EventPlace,
    FreezeScope, Limit, Message, OrderId, Outcome, Posted, Rejection, Shards, Time,
};
use products::bank::Word;
use products::customer::{
    Action, Autopay, Bill, Body, CARDS_MAX, Card, CardId, Count, DAY_MAX, DECLINES_MAX, End,
    Identity, LOCKED_MS, OWNER_ACCOUNTS_MAX, Owner, PASSWORD_TRIES_MAX, Part, Payment, Proof,
    SHOWN_MS, Schedule, TRIES_MAX, TRY_AGAIN_MS, Terms, Wanted, Way, bills,
};
use products::repayment::{self, Bank, Kind, ORDER_MAX_OTHER, ORDER_MAX_OWN, State};
use products::{Business, BusinessDate, EventKind};
use proptest::collection::vec;
use proptest::prelude::*;

const OPENING: u64 = 10_000_000;
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

const fn person(who: u8) -> AccountId {
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12)
}

fn customer_of(account: AccountId) -> OrderId {
    OrderId::new(AccountKind::Customer, account.to_u128(), account.slot())
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn card(number: u64) -> Card {
    Card {
        id: CardId(number),
        bank: 7,
        token: format!("tok_{number}"),
        window_ms: 60_000,
        brand: "unionpay".to_owned(),
        last_four: 1_234,
        fingerprint: None,
        is_others: number >= 100,
        label: "salary".to_owned(),
    }
}

struct Run {
    world: World,
    asked: u64,
    /// Every repayment that has had a bank call.
    repayments: BTreeSet<OrderId>,
}

impl Run {
    /// Two accounts. The first has a customer record with two cards, one of which belongs to
    /// another person.
    fn new() -> Self {
        Self::at_level(ledger::feature::LEVEL_FIRST)
    }

    fn at_level(level: u32) -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut world = World::with_products(books, &Business);
        world.ledger.start_at_level(level).unwrap();
        let mut run = Self { world, asked: 0, repayments: BTreeSet::new() };
        for who in 0..2 {
            let (account, currency) = (person(who), Currency::CNY);
            let opening = Some(minor(OPENING));
            run.ask(Command::Open { account, currency, kind: AccountKind::Wallet, opening })
                .0
                .unwrap();
        }
        run.make(0).unwrap();
        run.act(&Action::Bind(card(1))).unwrap();
        run.act(&Action::Bind(card(100))).unwrap();
        run
    }

    fn ask(&mut self, command: Command) -> (Outcome, Decided) {
        self.asked += 1;
        let decided = self.world.decide(vec![request(self.asked, command)]);
        self.note(&decided);
        (decided.answers[0].now().unwrap().outcome, decided)
    }

    fn make(&mut self, who: u8) -> Outcome {
        let (order, terms) = (customer_of(person(who)), Terms { account: person(who) }.encode());
        let (currency, seed) = (Currency::CNY, [0; 32]);
        self.ask(Command::Make { order, currency, terms, seed }).0
    }

    fn act(&mut self, action: &Action) -> Outcome {
        self.ask(Command::Act { order: customer_of(person(0)), action: action.encode() }).0
    }

    fn repay(&mut self, card: u64, units: u64) -> (OrderId, Outcome) {
        self.moves(Kind::Repayment, card, None, units)
    }

    /// Moves money, and returns the order's id with the outcome.
    fn moves(
        &mut self,
        kind: Kind,
        card: u64,
        from: Option<u64>,
        units: u64,
    ) -> (OrderId, Outcome) {
        let (card, from) = (CardId(card), from.map(CardId));
        let (amount, currency) = (minor(units), Currency::CNY);
        let moved = self.act(&Action::Move(Wanted { kind, card, from, amount, currency }));
        let none = || OrderId::new(AccountKind::Repayment, 0, person(0).slot());
        let made = |posted: Posted| posted.made(AccountKind::Repayment, person(0).slot());
        (moved.map_or_else(|_| none(), made), moved)
    }

    fn hear(&mut self, order: OrderId, word: Word) -> Outcome {
        self.hear_of(order, Bank::Cards, word)
    }

    fn hear_of(&mut self, order: OrderId, bank: Bank, word: Word) -> Outcome {
        self.ask(Command::Act { order, action: repayment::Action::Hear(bank, word).encode() }).0
    }

    fn total(&self, kind: AccountKind) -> i128 {
        self.world.ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0)
    }

    fn body(&self) -> Body {
        Body::of(self.world.ledger.order(&customer_of(person(0))).unwrap())
    }

    fn autopay(&self) -> Autopay {
        self.body().autopays[0]
    }

    fn has(&self) -> u64 {
        u64::try_from(self.world.ledger.account(&person(0)).unwrap().posted).unwrap()
    }

    fn used(&self) -> u64 {
        self.body().used_on(BusinessDate::at(self.world.at)).sum()
    }

    /// This month's repayments that were funded by other cards.
    fn by_card(&self) -> u64 {
        self.body().counters.used(Count::ByCard, BusinessDate::at(self.world.at)).sum()
    }

    fn pass(&mut self, ms: u64) -> Decided {
        self.world.at = self.world.at.plus_ms(ms);
        let decided = self.world.decide(Vec::new());
        self.note(&decided);
        decided
    }

    fn note(&mut self, decided: &Decided) {
        let external_calls = decided.external_calls.iter().copied();
        let repayments =
            external_calls.filter(|order| order.kind() == Some(AccountKind::Repayment));
        self.repayments.extend(repayments);
    }
}

#[test]
fn a_repayment_is_made_and_counted_or_neither() {
    let mut run = Run::new();
    let (order, made) = run.repay(1, 60_000);
    made.unwrap();
    assert_eq!((run.has(), run.used()), (OPENING - 60_000, 60_000));
    let repaid = repayment::Body::of(run.world.ledger.order(&order).unwrap());
    assert_eq!(repaid.course.unwrap().state(), State::UnderWay);

    let limit = |left, limit| Err(Rejection::LimitExceeded { left, limit });
    assert_eq!(run.repay(100, ORDER_MAX_OTHER + 1).1, limit(ORDER_MAX_OTHER, Limit::Single));
    let (others, made) = run.repay(100, 600_000);
    made.unwrap();
    run.act(&Action::Trust(3)).unwrap();
    assert_eq!(run.repay(100, 400_001).1, limit(400_000, Limit::Month), "on others' cards");
    run.act(&Action::Trust(1)).unwrap();
    run.hear(others, Word::Declined).unwrap();
    assert_eq!(run.repay(1, ORDER_MAX_OWN + 1).1, limit(ORDER_MAX_OWN, Limit::Single));
    assert_eq!(run.repay(1, 940_001).1, limit(940_000, Limit::Day), "10,000 yuan a day");
    run.act(&Action::Limit(Some(100_000))).unwrap();
    assert_eq!(run.repay(1, 40_001).1, limit(40_000, Limit::User), "the own limit is lower");
    run.act(&Action::Limit(None)).unwrap();
    run.act(&Action::Trust(5)).unwrap();
    assert_eq!(run.repay(2, 1).1, Err(Rejection::CardNotFound));
    let (account, scope, authority) = (person(0), FreezeScope::Debit, Authority::User);
    run.ask(Command::Freeze { account, scope, authority }).0.unwrap();
    assert_eq!(run.repay(1, 1).1, Err(Rejection::AccountFrozen));
    run.ask(Command::Unfreeze { account, authority }).0.unwrap();
    assert_eq!((run.has(), run.used()), (OPENING - 60_000, 60_000), "nothing has changed");

    run.hear(order, Word::Declined).unwrap();
    assert_eq!((run.has(), run.used()), (OPENING, 0), "the limit is released");
    let (order, made) = run.repay(1, 70_000);
    made.unwrap();
    run.hear(order, Word::Paid).unwrap();
    assert_eq!((run.has(), run.used()), (OPENING - 70_000, 70_000));
    let (order, _) = run.repay(1, 80_000);
    run.pass(DAY_MS);
    assert_eq!(run.used(), 0, "a new day");
    run.repay(1, 5).1.unwrap();
    run.hear(order, Word::Declined).unwrap();
    assert_eq!(run.used(), 5, "the refund belongs to another day");
}

fn bill(full: u64) -> Bill {
    Bill { full, minimum: full / 10, due: BusinessDate::at(world::start()).plus_days(20) }
}

/// The first account's events, oldest first.
fn events(run: &Run) -> Vec<EventKind> {
    let events = run.world.events(person(0), EventPlace::default()).into_iter();
    events.filter_map(|(_, event)| EventKind::read(&event.what)).collect()
}

/// The events without those of card settings.
fn told(run: &Run) -> Vec<EventKind> {
    let mut told = events(run);
    told.retain(|one| !matches!(one, EventKind::CardBound { .. } | EventKind::CardChanged { .. }));
    told
}

#[test]
fn each_change_is_an_event_and_no_refusal_is() {
    let mut run = Run::new();
    let (account, card, authority) = (person(0), CardId(1), ledger::Authority::Risk);
    run.act(&Action::Label { card, label: "rent".to_owned() }).unwrap();
    run.act(&Action::Unbind(card)).unwrap();
    run.act(&Action::Trust(2)).unwrap();
    run.act(&Action::Trust(9)).unwrap_err();
    run.act(&Action::Password { old: None, new: Some(Proof([1; 32])) }).unwrap();
    for _ in 0..PASSWORD_TRIES_MAX + 2 {
        run.act(&Action::Prove(Proof([2; 32]))).unwrap_err();
    }
    run.ask(Command::Freeze { account, scope: ledger::FreezeScope::All, authority }).0.unwrap();
    run.ask(Command::Unfreeze { account, authority }).0.unwrap();
    run.ask(Command::Close { account }).0.unwrap_err();
    let (credit, amount, currency) = (person(1), minor(OPENING), Currency::CNY);
    run.ask(Command::Transfer { debit: account, credit, amount, currency }).0.unwrap();
    run.ask(Command::Close { account }).0.unwrap();
    let expected = [
        EventKind::CardBound { card },
        EventKind::CardBound { card: CardId(100) },
        EventKind::CardChanged { card },
        EventKind::CardUnbound { card },
        EventKind::CustomerChanged,
        EventKind::PasswordChanged,
        EventKind::PasswordLocked,
        EventKind::AccountFrozen { authority },
        EventKind::AccountUnfrozen { authority },
        EventKind::AccountClosed,
    ];
    assert_eq!(events(&run), expected);
}

#[test]
fn a_table_counts_from_its_time_on() {
    let mut run = Run::new();
    let since = run.world.at.plus_ms(DAY_MS);
    let content = r#"{ "order_max_minor": 500, "withdrawal": { "fee_ppm": 10000 } }"#.to_owned();
    let (name, record) = (Name::Table("cards".to_owned(), since), Record::Table(content));
    let message = Some((1, Message::Record { name, version: 1, record }));
    let (books, from, acked) = (AccountId::from_u128(0), 1, 0);
    run.ask(Command::Deliver { books, from, acked, message }).0.unwrap();
    run.moves(Kind::Withdrawal, 1, None, 50_000).1.unwrap();
    assert_eq!(run.has(), OPENING - 50_050, "a thousandth, as before");
    run.pass(DAY_MS);
    let refused = run.moves(Kind::Withdrawal, 1, None, 501).1;
    assert_eq!(refused, Err(Rejection::LimitExceeded { left: 500, limit: Limit::Single }));
    run.moves(Kind::Withdrawal, 1, None, 500).1.unwrap();
    assert_eq!(run.has(), OPENING - 50_050 - 505);
}

/// The next occurrence of a minute from now, on today's day of the month.
fn soon(now: Time, part: Part) -> Schedule {
    let today = BusinessDate::at(now);
    let minute = (now.0 - today.start().0) / MINUTE_MS + 1;
    let day = today.to_string().rsplit('-').next().unwrap().parse().unwrap();
    Schedule { day, minute: u16::try_from(minute).unwrap(), part, or_card: None }
}

#[test]
fn autopay_repays_a_card_once_a_month() {
    let mut run = Run::new();
    let schedule = soon(run.world.at, Part::Fixed(minor(30_000)));
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    run.pass(MINUTE_MS - 1 - run.world.at.0 % MINUTE_MS);
    assert_eq!(run.has(), OPENING, "not before its minute");
    let external_calls = run.pass(1).external_calls;
    assert_eq!((run.has(), run.used()), (OPENING - 30_000, 30_000));
    assert_eq!(external_calls.len(), 1, "and its bank is asked in the same entry");
    run.hear(external_calls[0], Word::Paid).unwrap();
    assert_eq!(run.autopay().last.unwrap().1, End::Repaid);
    for _ in 0..27 {
        run.pass(DAY_MS);
    }
    assert_eq!(run.has(), OPENING - 30_000, "once");
    for _ in 0..4 {
        run.pass(DAY_MS);
    }
    assert_eq!(run.has(), OPENING - 60_000, "and in the next month again");
    let later = Schedule { day: 31, ..schedule };
    run.act(&Action::Autopay(CardId(1), Some(later))).unwrap();
    let month = BusinessDate::at(run.world.at).month();
    assert!(BusinessDate::at(run.autopay().next).month() > month, "not twice in a month");
    run.act(&Action::Autopay(CardId(1), None)).unwrap();
    run.pass(40 * DAY_MS);
    assert_eq!(run.has(), OPENING - 60_000);
}

/// Sets an autopay of 300.00 for the first card in the next minute, and advances past it. Returns
/// the repayment, if one was created.
fn autopay_soon(run: &mut Run) -> Option<OrderId> {
    let schedule = soon(run.world.at, Part::Fixed(minor(30_000)));
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    run.pass(MINUTE_MS).external_calls.first().copied()
}

#[test]
fn an_autopay_that_is_set_again_does_not_repay_its_month_twice() {
    for stop in [Action::Autopay(CardId(1), None), Action::Unbind(CardId(1))] {
        let mut run = Run::new();
        autopay_soon(&mut run);
        run.act(&stop).unwrap();
        run.act(&Action::Bind(card(1))).unwrap();
        autopay_soon(&mut run);
        assert_eq!(run.has(), OPENING - 30_000, "{stop:?}");
        run.pass(31 * DAY_MS);
        assert_eq!(run.has(), OPENING - 60_000, "the next month is repaid");
    }
}

#[test]
fn an_autopay_that_is_moved_between_tries_does_not_repay_its_month_twice() {
    let mut run = Run::new();
    run.act(&Action::Limit(Some(1))).unwrap();
    autopay_soon(&mut run);
    let tomorrow = soon(run.world.at.plus_ms(DAY_MS), Part::Fixed(minor(30_000)));
    run.act(&Action::Autopay(CardId(1), Some(tomorrow))).unwrap();
    run.act(&Action::Limit(None)).unwrap();
    for ms in [TRY_AGAIN_MS, DAY_MS] {
        run.pass(ms);
        assert_eq!(run.has(), OPENING - 30_000);
    }
}

#[test]
fn a_declined_autopay_is_tried_again_and_then_missed() {
    let mut run = Run::new();
    let missed = EventKind::AutopayMissed { card: CardId(1) };
    let mut made = autopay_soon(&mut run);
    for _ in 0..DECLINES_MAX {
        assert_eq!((run.has(), told(&run).contains(&missed)), (OPENING - 30_000, false));
        run.hear(made.unwrap(), Word::Declined).unwrap();
        made = run.pass(TRY_AGAIN_MS).external_calls.first().copied();
    }
    assert_eq!((made, run.has(), run.autopay().last.unwrap().1), (None, OPENING, End::Missed));
    assert_eq!(told(&run).last(), Some(&missed));
    assert!(autopay_soon(&mut run).is_some(), "a missed month can be repaid");
}

#[test]
fn an_autopay_that_is_declined_a_day_later_is_missed() {
    let mut run = Run::new();
    let made = autopay_soon(&mut run).unwrap();
    run.pass(DAY_MS);
    run.hear(made, Word::Declined).unwrap();
    run.pass(TRY_AGAIN_MS);
    assert_eq!((run.has(), run.autopay().last.unwrap().1), (OPENING, End::Missed));
    assert_eq!(told(&run).last(), Some(&EventKind::AutopayMissed { card: CardId(1) }));
}

#[test]
fn autopay_fetches_the_bill_first() {
    let mut run = Run::new();
    let schedule = soon(run.world.at, Part::Minimum);
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    let customer = customer_of(person(0));
    assert_eq!(run.pass(MINUTE_MS).external_calls, [customer]);
    let asked = bills(run.world.ledger.order(&customer).unwrap());
    assert_eq!(asked.iter().map(|(card, _)| card.id).collect::<Vec<_>>(), [CardId(1)]);
    assert_eq!(run.pass(TRY_AGAIN_MS).external_calls, [customer], "the inquiry is retried");
    run.act(&Action::Owes(CardId(1), bill(50_000))).unwrap();
    assert_eq!(run.has(), OPENING - 5_000);
    run.act(&Action::Owes(CardId(1), bill(50_000))).unwrap();
    assert_eq!(run.has(), OPENING - 5_000, "no second repayment");

    run.pass(31 * DAY_MS);
    run.act(&Action::Owes(CardId(1), bill(0))).unwrap();
    assert_eq!((run.has(), run.autopay().last.unwrap().1), (OPENING - 5_000, End::NothingOwed));
}

#[test]
fn what_cannot_be_repaid_is_tried_again_and_then_missed() {
    let mut run = Run::new();
    let schedule = soon(run.world.at, Part::Fixed(minor(30_000)));
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    let (account, scope, authority) = (person(0), FreezeScope::Debit, Authority::Risk);
    run.ask(Command::Freeze { account, scope, authority }).0.unwrap();
    run.pass(MINUTE_MS);
    assert_eq!((run.has(), run.autopay().tries, run.used()), (OPENING, 1, 0));
    run.ask(Command::Unfreeze { account, authority }).0.unwrap();
    run.pass(TRY_AGAIN_MS);
    assert_eq!((run.has(), run.autopay().tries), (OPENING - 30_000, 0));

    run.ask(Command::Freeze { account, scope, authority }).0.unwrap();
    run.pass(31 * DAY_MS);
    for _ in 1..TRIES_MAX {
        assert_eq!(run.autopay().last.unwrap().1, End::Repaid);
        run.pass(TRY_AGAIN_MS);
    }
    assert_eq!((run.has(), run.autopay().last.unwrap().1), (OPENING - 30_000, End::Missed));
}

#[test]
fn another_card_pays_where_the_account_cannot() {
    let mut run = Run::new();
    run.act(&Action::Bind(card(2))).unwrap();
    let fixed = soon(run.world.at, Part::Fixed(minor(30_000)));
    for bad in [CardId(1), CardId(9), CardId(100)] {
        let schedule = Schedule { or_card: Some(bad), ..fixed };
        assert!(run.act(&Action::Autopay(CardId(1), Some(schedule))).is_err());
    }
    let schedule = Schedule { or_card: Some(CardId(2)), ..fixed };
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    let (account, scope, authority) = (person(0), FreezeScope::Debit, Authority::Risk);
    run.ask(Command::Freeze { account, scope, authority }).0.unwrap();
    run.pass(MINUTE_MS);
    run.pass(1);
    let made = *run.repayments.last().unwrap();
    let terms = repayment::Body::of(run.world.ledger.order(&made).unwrap()).terms;
    assert_eq!(terms.from.unwrap().card, "tok_2");
    assert_eq!((run.has(), run.autopay().last.unwrap().1), (OPENING, End::Repaid));
}

#[test]
fn what_is_refused_takes_nothing_of_the_days_limit() {
    let mut run = Run::new();
    run.act(&Action::Bind(card(2))).unwrap();
    let fixed = soon(run.world.at, Part::Fixed(minor(30_000)));
    let schedule = Schedule { or_card: Some(CardId(2)), ..fixed };
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    // The fallback card is now another person's, so it cannot be debited.
    run.act(&Action::Bind(Card { is_others: true, ..card(2) })).unwrap();
    let (account, scope, authority) = (person(0), FreezeScope::Debit, Authority::Risk);
    run.ask(Command::Freeze { account, scope, authority }).0.unwrap();
    run.pass(MINUTE_MS);
    run.pass(1);
    assert_eq!((run.used(), run.has(), run.repayments.len()), (0, OPENING, 0));
    run.act(&Action::Unbind(CardId(2))).unwrap();
    assert_eq!(run.autopay().schedule.or_card, None);
}

#[test]
fn autopay_can_report_the_bill_without_repaying() {
    let mut run = Run::new();
    let schedule = soon(run.world.at, Part::Nothing);
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    run.pass(MINUTE_MS);
    run.act(&Action::Owes(CardId(1), bill(50_000))).unwrap();
    let Bill { full, minimum, due } = bill(50_000);
    assert_eq!(told(&run), [EventKind::CardOwes { card: CardId(1), full, minimum, due }]);
    assert_eq!((run.has(), run.autopay().last.unwrap().1), (OPENING, End::Told));
    run.pass(31 * DAY_MS);
    for _ in 0..TRIES_MAX {
        run.pass(TRY_AGAIN_MS);
    }
    assert_eq!(told(&run)[1..], [EventKind::AutopayMissed { card: CardId(1) }], "silence");
}

#[test]
fn money_comes_from_a_card_and_goes_to_one() {
    let mut run = Run::new();
    let (top_up, made) = run.moves(Kind::TopUp, 1, None, 50_000);
    made.unwrap();
    assert!(run.repayments.contains(&top_up), "its bank is asked in the same entry");
    assert_eq!(run.has(), OPENING, "nothing has come yet");
    run.hear_of(top_up, Bank::Payers, Word::Paid).unwrap();
    assert_eq!((run.has(), run.total(AccountKind::BankIn(7))), (OPENING + 50_000, 50_000));

    let (withdrawal, made) = run.moves(Kind::Withdrawal, 1, None, 50_000);
    made.unwrap();
    assert_eq!(run.has(), OPENING - 50, "a thousandth is the fee");
    run.hear(withdrawal, Word::Paid).unwrap();
    assert_eq!((run.total(AccountKind::BankOut(7)), run.total(AccountKind::Fees)), (50_000, 50));
    let (back, made) = run.moves(Kind::Withdrawal, 1, None, 50_000);
    made.unwrap();
    run.hear(back, Word::Declined).unwrap();
    assert_eq!(run.has(), OPENING - 50, "with the fee");
    assert_eq!((run.used(), run.total(AccountKind::Repayment)), (50_000, 0));

    let (declined, made) = run.moves(Kind::TopUp, 1, None, 700);
    made.unwrap();
    run.hear_of(declined, Bank::Payers, Word::Declined).unwrap();
    assert_eq!(run.has(), OPENING - 50);
    run.hear_of(declined, Bank::Payers, Word::Paid).unwrap();
    assert_eq!(run.has(), OPENING + 650, "a late debit is credited");
    let refused = run.moves(Kind::TopUp, 100, None, 1).1;
    assert_eq!(refused, Err(Rejection::LimitExceeded { left: 0, limit: Limit::Single }));
}

/// Under today's tariff, the whole amount bears a fee of 0.1 %.
#[test]
fn a_card_repays_another() {
    let mut run = Run::new();
    run.act(&Action::Bind(card(2))).unwrap();
    let (order, made) = run.moves(Kind::Repayment, 1, Some(2), 300_000);
    made.unwrap();
    assert_eq!((run.has(), run.used(), run.by_card()), (OPENING, 300_000, 300_000));
    run.hear_of(order, Bank::Payers, Word::Paid).unwrap();
    assert_eq!(run.total(AccountKind::Repayment), 300_300, "in transit");
    run.hear(order, Word::Paid).unwrap();
    let totals = [AccountKind::BankIn(7), AccountKind::BankOut(7), AccountKind::Fees];
    assert_eq!(totals.map(|kind| run.total(kind)), [300_300, 300_000, 300]);

    let (order, made) = run.moves(Kind::Repayment, 1, Some(2), 1_000);
    made.unwrap();
    run.hear_of(order, Bank::Payers, Word::Declined).unwrap();
    assert_eq!((run.has(), run.used(), run.by_card()), (OPENING, 300_000, 300_000));
    let (order, made) = run.moves(Kind::Repayment, 1, Some(2), 1_000);
    made.unwrap();
    run.hear_of(order, Bank::Payers, Word::Paid).unwrap();
    run.hear(order, Word::Declined).unwrap();
    assert_eq!(run.has(), OPENING + 1_010, "the card's money is in the account");
    assert_eq!((run.used(), run.total(AccountKind::Repayment)), (300_000, 0));
}

#[test]
fn cards_are_bound_labelled_and_forgotten() {
    let mut run = Run::new();
    assert_eq!(run.make(0), Err(Rejection::OrderExists));
    run.act(&Action::Label { card: CardId(1), label: "travel".to_owned() }).unwrap();
    assert_eq!(run.body().card(CardId(1)).unwrap().label, "travel");
    run.act(&Action::Bind(card(1))).unwrap();
    assert_eq!(run.body().cards.len(), 2, "the same card");
    for number in 2..CARDS_MAX as u64 {
        run.act(&Action::Bind(card(number))).unwrap();
    }
    assert_eq!(run.act(&Action::Bind(card(50))), Err(Rejection::TooManyCards));
    run.act(&Action::Unbind(CardId(2))).unwrap();
    assert_eq!(run.act(&Action::Unbind(CardId(2))), Err(Rejection::CardNotFound));
    let no_day = Schedule { day: 32, minute: 0, part: Part::Full, or_card: None };
    for bad in [
        Action::Bind(Card { token: "a b".to_owned(), ..card(60) }),
        Action::Bind(Card { last_four: 10_000, ..card(60) }),
        Action::Bind(Card { label: "a\nb".to_owned(), ..card(60) }),
        Action::Trust(0),
        Action::Trust(6),
        Action::Autopay(CardId(1), Some(no_day)),
    ] {
        assert_eq!(run.act(&bad), Err(Rejection::InvalidCommand), "{bad:?}");
    }
    assert_eq!(run.body().allowed(&DAY_MAX), (Limit::Day, DAY_MAX[0]));
    // A missing or closed account cannot use a customer record.
    let terms = Terms { account: person(9) }.encode();
    let (order, currency, seed) = (customer_of(person(9)), Currency::CNY, [0; 32]);
    let nobody = Command::Make { order, currency, terms, seed };
    assert_eq!(run.ask(nobody).0, Err(Rejection::AccountNotFound));
    let account = person(1);
    run.make(1).unwrap();
    let order = customer_of(account);
    let act = |action: Action| Command::Act { order, action: action.encode() };
    run.ask(act(Action::Bind(card(1)))).0.unwrap();
    let (debit, credit, amount) = (account, person(0), minor(OPENING));
    run.ask(Command::Transfer { debit, credit, amount, currency }).0.unwrap();
    run.ask(Command::Close { account }).0.unwrap();
    let (kind, card, from, amount) = (Kind::TopUp, CardId(1), None, minor(5));
    let wanted = Wanted { kind, card, from, amount, currency };
    assert_eq!(run.ask(act(Action::Move(wanted))).0, Err(Rejection::AccountClosed));
}

#[derive(Clone, Debug)]
enum Step {
    Repay(bool, u64),
    Autopay(bool, u64),
    Hear(usize, bool),
    Limit(u64),
    Pass(u64),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (any::<bool>(), 1..400_000_u64).prop_map(|(others, units)| Step::Repay(others, units)),
        2 => (any::<bool>(), 1..400_000_u64).prop_map(|(others, units)| Step::Autopay(others, units)),
        6 => (any::<usize>(), any::<bool>()).prop_map(|(which, paid)| Step::Hear(which, paid)),
        1 => (1..2_000_000_u64).prop_map(Step::Limit),
        4 => prop_oneof![1..MINUTE_MS, Just(MINUTE_MS), Just(TRY_AGAIN_MS), Just(DAY_MS)].prop_map(Step::Pass),
        1 => Just(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(200))]

    #[test]
    fn a_limit_counts_what_its_day_has_taken(steps in vec(step(), 1..60)) {
        let mut run = Run::new();
        // Each repayment's day, amount, and whether it was refunded.
        let mut all: BTreeMap<OrderId, (BusinessDate, u64, bool)> = BTreeMap::new();
        for step in steps {
            match step {
                Step::Repay(others, units) => {
                    let _refused = run.repay(if others { 100 } else { 1 }, units).1;
                }
                Step::Autopay(others, units) => {
                    let at = run.world.at;
                    // Just before midnight, the schedule's next time would be a month away.
                    if BusinessDate::at(at) == BusinessDate::at(at.plus_ms(2 * MINUTE_MS)) {
                        let schedule = soon(at, Part::Fixed(minor(units)));
                        let card = CardId(if others { 100 } else { 1 });
                        run.act(&Action::Autopay(card, Some(schedule))).unwrap();
                        run.pass(MINUTE_MS);
                    }
                }
                Step::Hear(which, paid) => {
                    let known: Vec<OrderId> = all.keys().copied().collect();
                    if let Some(order) = known.get(which.checked_rem(known.len()).unwrap_or(0)) {
                        run.hear(*order, if paid { Word::Paid } else { Word::Declined }).unwrap();
                    }
                }
                Step::Limit(units) => drop(run.act(&Action::Limit(Some(units))).unwrap()),
                Step::Pass(ms) => drop(run.pass(ms)),
                Step::Restart => run.world.restart(0),
            }
            for order in run.repayments.iter().filter_map(|id| run.world.ledger.order(id)) {
                let body = repayment::Body::of(order);
                let course = body.course.unwrap();
                let payment = course.payment(repayment::Bank::Cards).unwrap();
                let is_back = course.state() == State::Refunded;
                let made_on = BusinessDate::at(payment.asked_at());
                all.insert(order.id, (made_on, body.terms.amount.minor(), is_back));
            }
            let today = BusinessDate::at(run.world.at);
            let taken = all.values().filter(|(made, _, is_back)| *made == today && !is_back);
            prop_assert_eq!(run.used(), taken.map(|(_, units, _)| units).sum::<u64>());
            prop_assert!(run.used() <= DAY_MAX[0]);
            let gone: u64 = all.values().filter(|(.., is_back)| !is_back).map(|(_, units, _)| units).sum();
            prop_assert_eq!(run.has(), OPENING - gone);
        }
    }
}

#[test]
fn a_password_may_be_guessed_five_times() {
    let mut run = Run::new();
    let [right, wrong, other] = [1, 2, 3].map(|byte| Proof([byte; 32]));
    let prove = |run: &mut Run, proof| run.act(&Action::Prove(proof)).map(drop);
    let set = |run: &mut Run, old, new| run.act(&Action::Password { old, new }).map(drop);
    assert_eq!(prove(&mut run, right), Err(Rejection::PasswordNotSet));
    // No password is set yet, so the old one is not checked.
    assert_eq!(set(&mut run, Some(wrong), Some(right)), Ok(()));
    for round in 0..2 {
        for left in (1..u64::from(PASSWORD_TRIES_MAX)).rev() {
            assert_eq!(prove(&mut run, wrong), Err(Rejection::PasswordWrong { left }), "{round}");
        }
        if round == 0 {
            assert_eq!(prove(&mut run, right), Ok(()), "success resets the count");
        }
    }
    let until = run.world.at.plus_ms(LOCKED_MS);
    let locked = Err(Rejection::PasswordLocked { until });
    assert_eq!(set(&mut run, Some(wrong), Some(other)), locked, "a failed change counts too");
    assert_eq!(prove(&mut run, right), locked, "not checked while locked");
    run.pass(LOCKED_MS);
    assert_eq!(prove(&mut run, right), Ok(()));
    assert_eq!(set(&mut run, None, Some(other)), Ok(()), "an operator needs none");
    assert_eq!(prove(&mut run, right), Err(Rejection::PasswordWrong { left: 4 }));
    assert_eq!(set(&mut run, Some(other), None), Ok(()));
    assert_eq!(prove(&mut run, other), Err(Rejection::PasswordNotSet));
}

#[test]
fn a_password_check_allows_one_payment() {
    let mut run = Run::new();
    let [right, wrong] = [1, 2].map(|byte| Proof([byte; 32]));
    let pay = |run: &mut Run, way, units| {
        let (payee, amount, currency) = (person(1), minor(units), Currency::CNY);
        let (is_confirmed, from, until) = (true, None, None);
        run.act(&Action::Pay(Payment { payee, amount, currency, way, is_confirmed, from, until }))
            .map(drop)
    };
    let needed = Err(Rejection::PasswordNeeded);
    assert_eq!(pay(&mut run, Way::Online, 1), Ok(()), "no password set");
    run.act(&Action::Password { old: None, new: Some(right) }).unwrap();
    assert_eq!((pay(&mut run, Way::Online, 1), run.repay(1, 1).1.map(drop)), (needed, needed));
    let schedule = soon(run.world.at, Part::Fixed(minor(1)));
    assert_eq!(run.act(&Action::Autopay(CardId(1), Some(schedule))).map(drop), needed);
    assert_eq!(pay(&mut run, Way::PaymentCode, 1), Ok(()));
    run.act(&Action::Prove(wrong)).unwrap_err();
    assert_eq!(pay(&mut run, Way::StaticCode, 1), needed);

    run.act(&Action::Prove(right)).unwrap();
    assert_ne!(pay(&mut run, Way::StaticCode, 50_001), Ok(()), "too much, and nothing is used up");
    assert_eq!((pay(&mut run, Way::Online, 1), pay(&mut run, Way::Online, 1)), (Ok(()), needed));
    run.act(&Action::Prove(right)).unwrap();
    assert_eq!((run.repay(1, 1).1.map(drop), run.repay(1, 1).1.map(drop)), (Ok(()), needed));
    run.act(&Action::Prove(right)).unwrap();
    run.pass(SHOWN_MS);
    assert_eq!(pay(&mut run, Way::Online, 1), needed, "too long ago");
    run.act(&Action::Prove(right)).unwrap();
    run.act(&Action::Password { old: Some(right), new: Some(right) }).unwrap();
    assert_eq!(pay(&mut run, Way::Online, 1), needed, "the check was for the old password");

    run.act(&Action::Prove(right)).unwrap();
    for _ in 0..PASSWORD_TRIES_MAX {
        run.act(&Action::Prove(wrong)).unwrap_err();
    }
    for way in [Way::Online, Way::PaymentCode] {
        assert!(matches!(pay(&mut run, way, 1), Err(Rejection::PasswordLocked { .. })));
    }
}

#[test]
fn a_customer_is_reminded_once_before_an_unpaid_bill_is_due() {
    for owed in [50_000, 0] {
        let mut run = Run::new();
        let asked =
            |run: &Run| bills(run.world.ledger.order(&customer_of(person(0))).unwrap()).len();
        run.act(&Action::Remind(CardId(1), 3)).unwrap();
        // The bill is due on day 20.
        for day in 0..22 {
            assert_eq!(asked(&run), 1);
            run.act(&Action::Owes(CardId(1), bill(owed))).unwrap();
            assert_eq!((asked(&run), told(&run).len()), (0, usize::from(owed > 0 && day >= 17)));
            run.pass(DAY_MS);
        }
        assert_eq!(run.pass(DAY_MS / 6).external_calls.len(), 1, "the inquiry is retried");
        assert!(autopay_soon(&mut run).is_some(), "an autopay works beside it");
        run.act(&Action::Unbind(CardId(1))).unwrap();
        assert_eq!(run.world.ledger.order(&customer_of(person(0))).unwrap().due, None);
    }
}

#[test]
fn the_fullest_record_fits_its_order() {
    let mut run = Run::new();
    let long = "x".repeat(64);
    for number in 200..280 {
        if let cards @ [oldest, ..] = &run.body().cards[..]
            && cards.len() == CARDS_MAX
        {
            run.act(&Action::Unbind(oldest.id)).unwrap();
        }
        let (token, brand, label) = (long.clone(), long.clone(), long.clone());
        run.act(&Action::Bind(Card { token, brand, label, ..card(number) })).unwrap();
        run.act(&Action::Remind(CardId(number), 25)).unwrap();
        run.act(&Action::Owes(CardId(number), bill(1))).unwrap();
        let schedule = soon(run.world.at, Part::Fixed(minor(1)));
        run.act(&Action::Autopay(CardId(number), Some(schedule))).unwrap();
        run.pass(MINUTE_MS);
    }
    let bytes = run.world.ledger.order(&customer_of(person(0))).unwrap().body.len();
    // The rest is room for a password, more counters, and the state of autopay retries.
    assert!(bytes + 1_024 < ledger::BODY_BYTES_MAX, "{bytes}");
}

fn act_for(run: &mut Run, who: u8, action: &Action) -> Outcome {
    run.ask(Command::Act { order: customer_of(person(who)), action: action.encode() }).0
}

#[test]
fn a_second_account_brings_no_second_limit_or_quota() {
    let mut run = Run::new();
    let content = r#"{ "repayment": { "fee_ppm": 1000, "month_free_minor": 500000 } }"#.to_owned();
    let (name, record) = (Name::Table("cards".to_owned(), run.world.at), Record::Table(content));
    let message = Some((1, Message::Record { name, version: 1, record }));
    run.ask(Command::Deliver { books: AccountId::from_u128(0), from: 1, acked: 0, message })
        .0
        .unwrap();
    run.make(1).unwrap();
    for who in 0..2 {
        let owner = Action::IdentifyAs(Identity::UNKNOWN, Owner(7));
        for action in [Action::Bind(card(1)), Action::Bind(card(2)), owner] {
            act_for(&mut run, who, &action).unwrap();
        }
    }
    let fee_of_second = |run: &mut Run, units| {
        let (kind, card, from) = (Kind::Repayment, CardId(1), Some(CardId(2)));
        let wanted = Wanted { kind, card, from, amount: minor(units), currency: Currency::CNY };
        let posted = act_for(run, 1, &Action::Move(wanted))?;
        let made = posted.made(AccountKind::Repayment, person(1).slot());
        Ok(repayment::Body::of(run.world.ledger.order(&made).unwrap()).terms.fee)
    };
    let (first, _) = run.moves(Kind::Repayment, 1, Some(2), 420_000);
    run.world.checkpoint();
    run.world.restart(0);
    assert_eq!(fee_of_second(&mut run, 300_000), Ok(220));
    let refused = Err(Rejection::LimitExceeded { left: 280_000, limit: Limit::Day });
    assert_eq!(fee_of_second(&mut run, 280_001), refused);
    run.hear_of(first, Bank::Payers, Word::Declined).unwrap();
    assert_eq!(fee_of_second(&mut run, 200_000), Ok(0), "the released quota is shared");
}

#[test]
fn an_owner_from_before_the_keyed_form_stays_one_person() {
    const KEYED: u128 = 1_000;
    let mut run = Run::at_level(ledger::feature::LEVEL_5);
    let identify = |run: &mut Run, who, owner| {
        let (account, currency, kind) = (person(who), Currency::CNY, AccountKind::Wallet);
        run.ask(Command::Open { account, currency, kind, opening: None }).0.unwrap();
        run.make(who).unwrap();
        let action = Action::IdentifyAs(Identity::UNKNOWN, Owner(owner)).encode();
        let plain = request(500, Command::Act { order: customer_of(account), action });
        let mut keyed = plain.clone();
        keyed.attach(|it| it.owner = Some(owner + KEYED));
        let answers = run.world.apply(vec![keyed, plain]);
        assert!(answers[0].outcome.is_ok() && answers[1].replayed, "{answers:?}");
        Body::of(run.world.ledger.order(&customer_of(account)).unwrap()).owner
    };
    assert_eq!(identify(&mut run, 2, 7), Some(Owner(7)));
    let record = Record::Level(ledger::Feature::KeyedOwners.level());
    let message = Some((1, Message::Record { name: Name::Level, version: 1, record }));
    let books = AccountId::from_u128(0);
    run.ask(Command::Deliver { books, from: 1, acked: 0, message }).0.unwrap();
    assert_eq!(identify(&mut run, 3, 7), Some(Owner(7)));
    assert_eq!(identify(&mut run, 4, 8), Some(Owner(8 + KEYED)));
    assert_eq!(identify(&mut run, 5, 8), Some(Owner(8 + KEYED)));
}

#[test]
fn an_account_keeps_its_owner_and_an_owners_accounts_are_limited() {
    let mut run = Run::new();
    let of = |owner| Action::IdentifyAs(Identity::UNKNOWN, Owner(owner));
    for (others, who) in (0..=OWNER_ACCOUNTS_MAX).zip(2..) {
        let (account, currency, kind) = (person(who), Currency::CNY, AccountKind::Wallet);
        run.ask(Command::Open { account, currency, kind, opening: None }).0.unwrap();
        run.make(who).unwrap();
        assert_eq!(act_for(&mut run, who, &of(7)).is_ok(), others < OWNER_ACCOUNTS_MAX);
    }
    act_for(&mut run, 2, &of(7)).unwrap();
    assert_eq!(act_for(&mut run, 2, &of(8)), Err(Rejection::OwnerConflict));
}
