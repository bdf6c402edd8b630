//! Repayments on the real ledger, with a bank that gives any answer at any time. A repayment's
//! money ends at the bank or with its payer, and a late bank payment is booked to suspense.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use crate::world::{World, request};
use ledger::{
    AccountId, AccountKind, Amount, Blocker, Books, Command, Currency, Decided, Limit, OrderId,
    Outcome, Rejection, Shards,
};
use products::Business;
use products::bank::Word;
use products::repayment::{
    Action, Bank, BankCard, Body, Kind, LATE_MS, ORDER_MAX_OWN, PAY_MS, State, Terms,
    WINDOW_MS_MAX, bank_call,
};
use proptest::collection::vec;
use proptest::prelude::*;

const PEOPLE: u8 = 4;
const OPENING: u64 = 100_000;
const WINDOW_MS: u32 = 60_000;
const BANK: u16 = 7;
const DAY_MS: u64 = 24 * 3_600_000;
const WORDS: [Word; 5] =
    [Word::Paid, Word::Declined, Word::Processing, Word::NotFound, Word::NotInFile];

#[derive(Clone, Debug)]
enum Step {
    /// Creates a repayment (payer, amount), and pays the exact amount if the flag is set.
    Repay(u8, u64, bool),
    /// The bank reports on one of the repayments.
    Hear(usize, usize),
    Pass(u64),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0..PEOPLE, 1..500_u64, prop::bool::weighted(0.9))
            .prop_map(|(who, units, pays)| Step::Repay(who, units, pays)),
        12 => (any::<usize>(), 0..WORDS.len()).prop_map(|(which, word)| Step::Hear(which, word)),
        4 => prop_oneof![1..10_000_u64, Just(WINDOW_MS.into()), Just(PAY_MS), Just(DAY_MS)]
            .prop_map(Step::Pass),
        1 => Just(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn a_repayments_money_has_one_end(steps in vec(step(), 1..80)) {
        let mut run = Run::new();
        for step in steps {
            run.step(&step);
            run.check();
        }
    }
}

/// A repayment's expected state, given the bank's reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Unpaid,
    /// The start time, whether the bank reported not-found after the cut-off, and whether its file
    /// lacked the payment.
    UnderWay {
        since: u64,
        unknown: bool,
        unlisted: bool,
    },
    Repaid,
    Refunded {
        at: u64,
    },
    PaidLate,
}

struct Sent {
    id: OrderId,
    who: u8,
    amount: u64,
    end: End,
}

struct Run {
    world: World,
    sent: Vec<Sent>,
    asked: u64,
}

const fn person(who: u8) -> AccountId {
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12)
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn card(card: &str, window_ms: u32) -> BankCard {
    BankCard { bank: BANK, card: card.to_owned(), window_ms }
}

fn terms(who: u8, units: u64) -> Terms {
    let (payer, amount) = (person(who), minor(units));
    let to = Some(card("tok_1", WINDOW_MS));
    let (kind, fee, from, payee, counted) = (Kind::Repayment, 0, None, None, None);
    Terms { kind, account: payer, amount, fee, from, to, payee, counted }
}

impl Run {
    fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let world = World::with_products(books, &Business);
        let mut run = Self { world, sent: Vec::new(), asked: 0 };
        for who in 0..PEOPLE {
            let (account, currency) = (person(who), Currency::CNY);
            let opening = Some(minor(OPENING));
            run.ask(Command::Open { account, currency, kind: AccountKind::Wallet, opening })
                .0
                .unwrap();
        }
        run
    }

    fn ask(&mut self, command: Command) -> (Outcome, Decided) {
        self.asked += 1;
        let decided = self.world.decide(vec![request(self.asked, command)]);
        (decided.answers[0].now().unwrap().outcome, decided)
    }

    fn make(&mut self, terms: &Terms) -> (OrderId, Outcome) {
        let bits = u128::from(self.asked) << 16;
        let order = OrderId::new(AccountKind::Repayment, bits, terms.account.slot());
        let (currency, terms) = (Currency::CNY, terms.encode());
        (order, self.ask(Command::Make { order, currency, terms, seed: [0; 32] }).0)
    }

    fn pay(&mut self, who: u8, order: OrderId, units: u64) -> (Outcome, Decided) {
        let (debit, credit, amount) = (person(who), order.payee(), minor(units));
        self.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY })
    }

    fn hear(&mut self, order: OrderId, word: Word) -> Outcome {
        self.ask(Command::Act { order, action: Action::Hear(Bank::Cards, word).encode() }).0
    }

    fn now(&self) -> u64 {
        self.world.at.0
    }

    fn step(&mut self, step: &Step) {
        match *step {
            Step::Repay(who, units, pays) => {
                let (id, made) = self.make(&terms(who, units));
                made.unwrap();
                let paid = self.pay(who, id, units + u64::from(!pays)).0;
                assert!(pays || paid.is_err());
                let since = self.now();
                let under_way = End::UnderWay { since, unknown: false, unlisted: false };
                let end = if paid.is_ok() { under_way } else { End::Unpaid };
                self.sent.push(Sent { id, who, amount: units, end });
            }
            Step::Hear(which, word) if !self.sent.is_empty() => {
                let which = which % self.sent.len();
                let (word, now) = (WORDS[word], self.now());
                let heard = self.hear(self.sent[which].id, word);
                let sent = &mut self.sent[which];
                assert!(heard.is_ok() || sent.end == End::Unpaid, "{heard:?}");
                sent.end = after(sent.end, word, now);
            }
            Step::Hear(..) => {}
            Step::Pass(ms) => {
                self.world.at = self.world.at.plus_ms(ms);
                self.world.decide(Vec::new());
            }
            Step::Restart => self.world.restart(0),
        }
    }

    /// Checks the balances of the payers and the bank.
    fn check(&self) {
        let mut expected = [i128::from(OPENING); PEOPLE as usize];
        let (mut in_transit, mut repaid, mut late) = (0, 0, 0);
        for Sent { who, amount, end, .. } in &self.sent {
            let amount = i128::from(*amount);
            match end {
                End::Unpaid | End::Refunded { .. } => {}
                End::UnderWay { .. } => {
                    expected[usize::from(*who)] -= amount;
                    in_transit += amount;
                }
                End::Repaid => {
                    expected[usize::from(*who)] -= amount;
                    repaid += amount;
                }
                End::PaidLate => {
                    repaid += amount;
                    late += amount;
                }
            }
        }
        let ledger = &self.world.ledger;
        for (who, expected) in (0..PEOPLE).zip(expected) {
            assert_eq!(ledger.account(&person(who)).unwrap().posted, expected, "{who}");
        }
        let total = |kind| ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0);
        assert_eq!(total(AccountKind::Repayment), in_transit);
        assert_eq!(total(AccountKind::BankOut(BANK)), repaid);
        assert_eq!(total(AccountKind::Late), late);
    }
}

fn after(end: End, word: Word, now: u64) -> End {
    match (end, word) {
        (End::UnderWay { .. }, Word::Paid) => End::Repaid,
        (End::UnderWay { .. }, Word::Declined) => End::Refunded { at: now },
        (End::UnderWay { since, unknown, unlisted }, word) => {
            let is_too_late = since + u64::from(WINDOW_MS) <= now;
            let unknown = unknown || word == Word::NotFound && is_too_late;
            let unlisted = unlisted || word == Word::NotInFile;
            if unknown && unlisted {
                End::Refunded { at: now }
            } else {
                End::UnderWay { since, unknown, unlisted }
            }
        }
        (End::Refunded { at }, Word::Paid) if now < at + LATE_MS => End::PaidLate,
        (end, _) => end,
    }
}

/// Checks the times of the bank calls, and their reference.
#[test]
fn a_bank_is_queried_until_its_result_is_certain() {
    let mut run = Run::new();
    let (id, made) = run.make(&terms(0, 60_000));
    made.unwrap();
    let (paid, decided) = run.pay(0, id, 60_000);
    assert_eq!(
        (paid.is_ok(), decided.external_calls),
        (true, vec![id]),
        "called in the entry that paid it"
    );
    let asked = bank_call(run.world.ledger.order(&id).unwrap()).unwrap();
    assert_eq!((asked.bank, asked.reference, asked.card.as_str()), (BANK, id, "tok_1"));

    let begun = run.now();
    let mut seconds = Vec::new();
    while run.now() < begun + 3_600_000 {
        run.world.at = run.world.at.plus_ms(1_000);
        let external_calls = run.world.decide(Vec::new()).external_calls;
        if external_calls == [id] {
            seconds.push((run.now() - begun) / 1_000);
        }
    }
    assert_eq!(seconds, [5, 15, 30, 60, 180, 600, 1_800, 3_600]);

    run.hear(id, Word::Paid).unwrap();
    let order = run.world.ledger.order(&id).unwrap();
    assert_eq!(Body::of(order).course.unwrap().state(), State::Done);
    assert!(order.ended_at.is_some());
    run.step(&Step::Pass(DAY_MS));
    assert!(run.world.decide(Vec::new()).external_calls.is_empty(), "no call is left");
    assert!(run.hear(id, Word::Declined).is_ok(), "a late report changes nothing");
}

/// A refund is final for the payer, but the bank is queried for three more days.
#[test]
fn a_late_payment_is_booked_to_suspense() {
    let mut run = Run::new();
    let (id, _made) = run.make(&terms(1, 500));
    run.pay(1, id, 500).0.unwrap();
    run.hear(id, Word::Declined).unwrap();
    let has = |run: &Run| run.world.ledger.account(&person(1)).unwrap().posted;
    assert_eq!(has(&run), i128::from(OPENING));
    run.world.at = run.world.at.plus_ms(DAY_MS);
    assert_eq!(run.world.decide(Vec::new()).external_calls, [id]);
    run.hear(id, Word::Paid).unwrap();
    assert_eq!(has(&run), i128::from(OPENING), "never taken again");
    let late = run.world.ledger.totals()[&(Currency::CNY, AccountKind::Late)];
    assert_eq!(late, 500);
}

#[test]
fn an_invalid_repayment_is_refused_and_costs_nothing() {
    let mut run = Run::new();
    let good = terms(0, 500);
    let requested = ORDER_MAX_OWN + 1;
    let limit = Rejection::LimitExceeded { left: ORDER_MAX_OWN, limit: Limit::Single };
    let nobody = AccountKind::Suspense.system_id(Currency::CNY, good.account.slot());
    let to = |card| Terms { to: Some(card), ..good.clone() };
    for (bad, why) in [
        (Terms { amount: minor(requested), ..good.clone() }, limit),
        (Terms { account: nobody, ..good.clone() }, Rejection::AccountNotFound),
        (to(card("", WINDOW_MS)), Rejection::InvalidCommand),
        (to(card("a b", WINDOW_MS)), Rejection::InvalidCommand),
        (to(card(&"x".repeat(65), WINDOW_MS)), Rejection::InvalidCommand),
        (to(card("tok_1", 0)), Rejection::InvalidCommand),
        (to(card("tok_1", WINDOW_MS_MAX + 1)), Rejection::InvalidCommand),
        (Terms { to: None, ..good.clone() }, Rejection::InvalidCommand),
        (Terms { kind: Kind::TopUp, ..good.clone() }, Rejection::InvalidCommand),
    ] {
        assert_eq!(run.make(&bad).1, Err(why), "{bad:?}");
    }
    let (id, _made) = run.make(&good);
    assert_eq!(run.hear(id, Word::Paid), Err(Rejection::OrderNotFound), "it is not paid yet");
    assert_eq!(run.pay(1, id, 500).0, Err(Rejection::OrderNotPayable), "another's");
    run.step(&Step::Pass(PAY_MS));
    assert_eq!(run.pay(0, id, 500).0, Err(Rejection::OrderNotPayable), "too late");
}

/// A declined repayment could not be refunded to a closed account.
#[test]
fn an_open_repayment_blocks_closing_its_payer() {
    let mut run = Run::new();
    let close = Command::Close { account: person(0) };
    let in_use = |blocker| {
        let blockers = [blocker].into_iter().collect();
        Err(Rejection::AccountInUse { blockers })
    };
    for (word, left) in [(Word::Declined, in_use(Blocker::Balance)), (Word::Paid, Ok(()))] {
        let (id, made) = run.make(&terms(0, OPENING));
        made.unwrap();
        run.pay(0, id, OPENING).0.unwrap();
        assert_eq!(run.ask(close.clone()).0.map(drop), in_use(Blocker::Repayments));
        run.world.checkpoint();
        assert_eq!(run.ask(close.clone()).0.map(drop), in_use(Blocker::Repayments));
        run.hear(id, word).unwrap();
        assert_eq!(run.ask(close.clone()).0.map(drop), left, "{word:?}");
    }
}

#[test]
fn an_operator_cannot_refund_before_the_cut_off() {
    let mut run = Run::new();
    let (order, _made) = run.make(&terms(0, 500));
    run.pay(0, order, 500).0.unwrap();
    let until = run.world.at.plus_ms(WINDOW_MS.into());
    let not_paid = Command::Act { order, action: Action::NotPaid(Bank::Cards).encode() };
    let has = |run: &Run| run.world.ledger.account(&person(0)).unwrap().posted;
    run.world.at = until.minus_ms(1);
    assert_eq!(run.ask(not_paid.clone()).0, Err(Rejection::BankMayStillPay { until }));
    assert_eq!(has(&run), i128::from(OPENING - 500));
    run.world.at = until;
    for _ in 0..2 {
        run.ask(not_paid.clone()).0.unwrap();
        assert_eq!(has(&run), i128::from(OPENING));
    }
}
