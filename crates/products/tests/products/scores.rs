//! Pay Score on a real ledger. Stand-ins take the place of service orders and of the credit line.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

mod scripts;

use ledger::directory::LEVEL_2;
use ledger::{
    AccountId, AccountKind, Books, Command, Currency, Effect, EventRules, Input, Leg, Order,
    OrderId, OrderKind, Outcome, Present, Product, Products, Rejection, Shards, Step, SubKind,
    TenantId, Trigger,
};
use products::customer::{self, Card, CardId, Identity, wallet};
use products::score::{
    Action, BirthDate, Body, DailyCounts, ID_BYTES_MAX, INCIDENTS_MAX, Inputs, Message,
    STATEMENT_BYTES_MAX, Terms, record_id, score_day,
};
use products::{Business, tables};

use crate::cluster::person;
use crate::mutants::Mutants;
use crate::scene::{Layout, Scene, minor};
use crate::world::{World, request};

const TENANT: TenantId = TenantId(1);
const CNY: Currency = Currency::CNY;

/// An order that sends its actions to the score, and keeps the last message to it as its body.
#[derive(Debug)]
struct StandIn;

impl Product for StandIn {
    fn decide(&self, _: &Order, trigger: Trigger<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        let mut step = Step::new(Vec::new(), None);
        if let Trigger::Asked(message @ [_, ..]) = trigger {
            step.effects.push(Effect::Send(record(), message.to_vec()));
        } else if let Trigger::Received { message, .. } = trigger {
            step.body = Some(message.to_vec());
        }
        Ok(step)
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_2
    }
}

impl EventRules for StandIn {}

impl Products for StandIn {
    fn product(&self, kind: OrderKind) -> Option<&dyn Product> {
        let is_real = kind == SubKind::Score.into() || kind == AccountKind::Customer.into();
        if is_real { Business.product(kind) } else { Some(self) }
    }
}

fn record() -> OrderId {
    record_id(TENANT, person(0))
}

fn service_order() -> OrderId {
    OrderId::of_kind(SubKind::Bookmark.into(), 0, person(0).slot())
}

fn credit_line() -> OrderId {
    products::credit::order::line_id(TENANT, person(0), tables::PAY_LATER)
}

const fn make(order: OrderId, terms: Vec<u8>) -> Command {
    Command::Make { order, currency: CNY, terms, seed: [0; 32] }
}

fn adult(account: AccountId) -> Terms {
    let born = BirthDate::parse("1990-05-17").unwrap();
    Terms { account, born, guardian_consent: String::new(), inputs: Inputs::default() }
}

/// The commands that create a customer record with these checks, and with an own or another
/// person's card.
fn verify(
    account: AccountId,
    [is_name_checked, is_face_checked, is_own]: [bool; 3],
) -> [Command; 3] {
    let order = wallet::record_id(TENANT, account);
    let card = Card {
        id: CardId(is_own.into()),
        bank: 1,
        token: format!("token-{is_own}"),
        window_ms: 1_000,
        brand: "unionpay".to_owned(),
        last_four: 1_234,
        fingerprint: None,
        is_others: !is_own,
        label: String::new(),
    };
    let identity = Identity { class: 1, is_name_checked, is_face_checked };
    [
        make(order, customer::Terms { account }.encode()),
        Command::Act { order, action: customer::Action::Identify(identity).encode() },
        Command::Act { order, action: customer::Action::Bind(card).encode() },
    ]
}

/// The commands that verify a customer and open a score.
pub(crate) fn opening_verified(account: AccountId) -> impl Iterator<Item = Command> {
    let open = make(record_id(TENANT, account), adult(account).encode());
    verify(account, [true; 3]).into_iter().chain([open])
}

/// Opens the score of a scene's payer.
pub(crate) fn open_verified(scene: &mut Scene) {
    for command in opening_verified(scene.payer.account) {
        scene.ask(TENANT, command).unwrap();
    }
}

/// One shard with a customer, a shop and the stand-ins.
struct Shard(World);

impl Shard {
    fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut shard = Self(World::with_products(books, &StandIn));
        shard.0.ledger.start_at_level(LEVEL_2).unwrap();
        for account in [person(0), person(1)] {
            let (kind, opening) = (AccountKind::Wallet, Some(minor(10_000)));
            shard.ask(Command::Open { account, currency: CNY, kind, opening }).unwrap();
        }
        for order in [service_order(), credit_line()] {
            shard.ask(make(order, Vec::new())).unwrap();
        }
        shard
    }

    fn verified() -> Self {
        let mut shard = Self::new();
        for command in verify(person(0), [true; 3]) {
            shard.ask(command).unwrap();
        }
        shard
    }

    fn ask(&mut self, command: Command) -> Outcome {
        let request = ledger::Request { tenant: TENANT, ..request(self.0.ledger.index(), command) };
        let outcome = self.0.apply(vec![request])[0].outcome;
        self.settle();
        outcome
    }

    fn settle(&mut self) {
        while self.0.ledger.next_timer().is_some_and(|due| due <= self.0.at) {
            self.0.decide(Vec::new());
        }
    }

    fn act(&mut self, action: &Action) -> Outcome {
        self.ask(Command::Act { order: record(), action: action.encode() })
    }

    fn send(&mut self, message: Message) -> Outcome {
        self.ask(Command::Act { order: service_order(), action: message.encode() })
    }

    fn body(&self) -> Body {
        Body::read(&self.0.order(&record()).unwrap().body).unwrap()
    }
}

#[test]
fn the_meter_agrees_with_the_statement_and_survives_a_restart() {
    let mut scene = Scene::new(LEVEL_2, Layout::CrossShard, 1);
    let (payer, payee) = (scene.payer.account, scene.payee.account);
    open_verified(&mut scene);
    let pay = |debit, credit| Command::Transfer { debit, credit, amount: minor(1), currency: CNY };
    let legs = vec![Leg { debit: payer, credit: payee, amount: minor(1) }; 2];
    scene.ask(TENANT, pay(payer, payee)).unwrap();
    scene.ask(TENANT, pay(payee, payer)).unwrap();
    scene.ask(TENANT, Command::MultiTransfer { initiator: payer, currency: CNY, legs }).unwrap();
    assert_eq!(scene.ask(TENANT, pay(payer, person(2))).unwrap_err().code(), "RETURNED");
    scene.restart();

    let meter = |account| scene.home(account).ledger.account(&account).unwrap().payments;
    assert_eq!((meter(payer).map(ledger::MeterReading::count), meter(payee)), (Some(3), None));
    let statement = scene.home(payer).statement(payer);
    assert_eq!(statement.iter().map(ledger::Posting::meter_change).sum::<i16>(), 3);
}

#[test]
fn a_case_counts_once_under_any_key() {
    let mut shard = Shard::verified();
    shard.ask(make(record(), adult(person(0)).encode())).unwrap();
    for case in ["C-1", "C-2", "C-1"] {
        shard.act(&Action::Complain { case: case.into() }).unwrap();
    }
    assert_eq!(shard.body().evidence.complaints, 2);
}

#[test]
fn a_full_record_keeps_the_blacklist_open_appeals_and_defaults() {
    let mut shard = Shard::verified();
    shard.ask(make(record(), adult(person(0)).encode())).unwrap();
    let id = || "i".repeat(ID_BYTES_MAX);
    shard.act(&Action::Blacklist { decision: id() }).unwrap();
    shard.send(Message::Defaulted { at: shard.0.at, amount: 1 }).unwrap();
    let appeal = |incident| Action::Appeal { incident, statement: "s".repeat(STATEMENT_BYTES_MAX) };
    for incident in 3..100 {
        shard.act(&Action::Complain { case: format!("{incident:0ID_BYTES_MAX$}") }).unwrap();
        shard.act(&appeal(incident)).unwrap();
        if incident >= 10 {
            assert_eq!(shard.act(&appeal(1)), Err(Rejection::TooManyAppeals));
            shard.act(&Action::Decide { incident, is_upheld: false, decision: id() }).unwrap();
        }
    }
    let kept: Vec<_> = shard.body().incidents.iter().map(|incident| incident.number).collect();
    assert_eq!((kept.len(), &kept[..10]), (INCIDENTS_MAX, &[1, 2, 3, 4, 5, 6, 7, 8, 9, 77][..]));
}

#[test]
fn damaged_terms_actions_and_messages_stop_nothing() {
    let (at, mut earlier) = (crate::world::START, DailyCounts::default());
    earlier.add(score_day(at), 9);
    let actions = [
        Action::CountEarlier(earlier),
        Action::SetInputs(Inputs { social: Some(900), money_fund: Some(1), ..Inputs::default() }),
        Action::Complain { case: "case".into() },
        Action::Blacklist { decision: "decision".into() },
        Action::Appeal { incident: 1, statement: "statement".into() },
        Action::Decide { incident: 1, is_upheld: true, decision: "decision".into() },
    ];
    let messages = [Message::OnTime { at }, Message::Defaulted { at, amount: u64::MAX }];
    let mut terms = Mutants::of(vec![adult(person(0)).encode()]);
    let mut actions = Mutants::of(actions.iter().map(Action::encode));
    let mut messages = Mutants::of(messages.iter().map(Message::encode));
    let mut accepted = 0;
    for _ in 0..30 {
        let mut shard = Shard::verified();
        assert!((0..1_000).any(|_| shard.ask(make(record(), terms.next())).is_ok()));
        for exponent in 0..36 {
            let acted = shard.ask(Command::Act { order: record(), action: actions.next() });
            accepted += usize::from(acted.is_ok());
            shard.ask(Command::Act { order: service_order(), action: messages.next() }).unwrap();
            shard.0.at = shard.0.at.plus_ms(1 << exponent);
        }
    }
    assert!(accepted > 10, "only {accepted} actions were accepted");
}
