//! Terms and actions that no gateway writes must not stop a replica. `World` audits every entry.
#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use ledger::{
    AccountId, AccountKind, Amount, Authority, Books, Command, Currency, FreezeScope, LEVEL_MAX,
    OrderId, Outcome, Posted, Rejection, Shards, TransferId, codec,
};
use products::Business;
use products::bank::Word;
use products::customer::{self, Card, CardId, Count, Payment, Wanted, Way};
use products::repayment::{Action, Bank, BankCard, Kind, Terms};

use crate::encoding::samples;
use crate::mutants::Mutants;
use crate::world::{World, request};

/// The first two accounts that the golden samples name.
const PAYER: AccountId = AccountId::from_u128(0x019b_76da_a800_7000_8000_0000_0000_0001);
const PAYEE: AccountId = AccountId::from_u128(PAYER.to_u128() + 1);
const CNY: Currency = Currency::CNY;

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn id(kind: AccountKind) -> OrderId {
    OrderId::new(kind, 0, PAYER.slot())
}

struct Shard(World);

impl Shard {
    fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut shard = Self(World::with_products(books, &Business));
        shard.0.ledger.start_at_level(LEVEL_MAX).unwrap();
        for account in [PAYER, PAYEE] {
            let (kind, opening) = (AccountKind::Wallet, Some(minor(1_000_000)));
            shard.ask(Command::Open { account, currency: CNY, kind, opening }).unwrap();
        }
        shard
    }

    fn ask(&mut self, command: Command) -> Outcome {
        self.0.apply(vec![request(self.0.ledger.index(), command)])[0].outcome
    }

    fn make(&mut self, order: OrderId, terms: Vec<u8>) -> Outcome {
        self.ask(Command::Make { order, currency: CNY, terms, seed: [7; 32] })
    }

    fn act(&mut self, order: OrderId, action: Vec<u8>) -> Outcome {
        self.ask(Command::Act { order, action })
    }

    fn pay(&mut self, credit: AccountId, units: u64) -> Outcome {
        self.ask(Command::Transfer { debit: PAYER, credit, amount: minor(units), currency: CNY })
    }

    fn make_customer(&mut self) -> OrderId {
        let customer = id(AccountKind::Customer);
        self.make(customer, customer::Terms { account: PAYER }.encode()).unwrap();
        customer
    }
}

fn top_up() -> Terms {
    let from = Some(BankCard { bank: 1, card: "token".into(), window_ms: 1_000 });
    let (kind, amount) = (Kind::TopUp, minor(100));
    Terms { kind, account: PAYER, amount, fee: 0, from, to: None, payee: None, counted: None }
}

/// Declines a top-up that claims a reservation which the customer never made.
fn assert_reservation_is_ignored(day: u32, count: Count) {
    let mut shard = Shard::new();
    let (customer, order) = (shard.make_customer(), id(AccountKind::Repayment));
    let (payee, amount, way, from, until) = (PAYEE, minor(5), Way::Online, None, None);
    let payment = Payment { payee, amount, currency: CNY, way, is_confirmed: true, from, until };
    shard.act(customer, customer::Action::Pay(payment).encode()).unwrap();
    let before = shard.0.ledger.order(&customer).cloned();

    let mut note = Vec::new();
    codec::put_hot(&(day, 100_u64, vec![count]), &mut note);
    shard.make(order, Terms { counted: Some((customer, note)), ..top_up() }.encode()).unwrap();
    shard.act(order, Action::Hear(Bank::Payers, Word::Declined).encode()).unwrap();
    assert_eq!(shard.0.ledger.order(&customer), before.as_ref());
}

#[test]
fn releasing_more_than_was_reserved_changes_no_limit() {
    assert_reservation_is_ignored(0, Count::Ever);
}

#[test]
fn a_reservation_dated_beyond_the_calendar_changes_no_limit() {
    assert_reservation_is_ignored(u32::MAX, Count::Year);
}

#[test]
fn a_frozen_card_payment_is_returned_with_its_fee() {
    let (mut shard, order) = (Shard::new(), id(AccountKind::Repayment));
    let terms = Terms { kind: Kind::Payment, fee: 3, payee: Some(PAYEE), ..top_up() };
    shard.make(order, terms.encode()).unwrap();
    let (scope, authority) = (FreezeScope::All, Authority::Risk);
    shard.ask(Command::Freeze { account: PAYER, scope, authority }).unwrap();
    // The freeze's notices to credit lines would take the positions before the timer.
    shard.0.decide(Vec::new());
    let paid = shard.act(order, Action::Hear(Bank::Payers, Word::Paid).encode()).unwrap();

    let timer = Posted { transfer: TransferId { position: 1, ..paid.transfer }, ..paid };
    let refund = timer.made(AccountKind::Repayment, PAYER.slot());
    assert_eq!(shard.0.ledger.order(&refund).unwrap().balance, 103);
}

#[test]
fn a_new_order_does_not_replace_one_that_holds_money() {
    let mut shard = Shard::new();
    let (customer, card) = (shard.make_customer(), CardId(1));
    let bind = customer::Action::Bind(Card {
        id: card,
        bank: 1,
        token: "token".into(),
        window_ms: 1_000,
        brand: String::new(),
        last_four: 0,
        fingerprint: None,
        is_others: false,
        label: String::new(),
    });
    let mut entry = shard.act(customer, bind.encode()).unwrap();
    // Take the id that the top-up will get, three entries from now.
    entry.transfer.index += 3;
    let taken = entry.made(AccountKind::Repayment, PAYER.slot());
    let terms = Terms { kind: Kind::Withdrawal, from: None, to: top_up().from, ..top_up() };
    shard.make(taken, terms.encode()).unwrap();
    shard.pay(taken.payee(), 100).unwrap();

    let wanted = Wanted { kind: Kind::TopUp, card, from: None, amount: minor(1), currency: CNY };
    let outcome = shard.act(customer, customer::Action::Move(wanted).encode());
    assert_eq!(outcome, Err(Rejection::OrderExists));
    assert_eq!(shard.0.ledger.order(&taken).unwrap().balance, 100);
}

/// An endless supply of one kind of golden record, half of them damaged.
fn records(kind: AccountKind, record: &str) -> impl FnMut() -> Vec<u8> {
    let name = format!("{kind:?}/{record}").to_lowercase();
    let mut sound: Vec<_> = samples().filter(|it| it.kind == name).map(|it| it.bytes).collect();
    // Golden terms only have to decode. These also pass the rules.
    if name == "repayment/terms" {
        let payment = Terms { kind: Kind::Payment, payee: Some(PAYEE), ..top_up() };
        let repayment = Terms { kind: Kind::Repayment, to: top_up().from, ..top_up() };
        sound.extend([top_up(), payment, repayment].map(|terms| terms.encode()));
    } else if name == "envelope/terms" {
        use products::envelope::{Split, Terms};
        let (total, split) = (minor(5_002), Split::Lucky);
        sound.push(Terms { sender: PAYER, total, shares: 3, split }.encode());
    }
    let mut mutants = Mutants::of(sound.clone());
    move || sound.get(mutants.below(2 * sound.len())).cloned().unwrap_or_else(|| mutants.next())
}

#[test]
fn every_product_survives_damaged_terms_and_actions() {
    const ORDERS: usize = 100;
    for kind in AccountKind::CONTROLS.into_iter().filter(|kind| *kind != AccountKind::Unclaimed) {
        let (mut terms, mut actions) = (records(kind, "terms"), records(kind, "action"));
        let mut accepted = 0;
        for _ in 0..ORDERS {
            let (mut shard, order) = (Shard::new(), id(kind));
            assert!((0..1_000).any(|_| shard.make(order, terms()).is_ok()), "{kind:?}");
            let _is_paid = (5_001..5_005).any(|units| shard.pay(order.payee(), units).is_ok());
            // The waits double from a millisecond to more than a year, past every deadline.
            for exponent in 0..36 {
                accepted += usize::from(shard.act(order, actions()).is_ok());
                shard.0.at = shard.0.at.plus_ms(1 << exponent);
            }
        }
        assert!(accepted > ORDERS, "{kind:?} accepted only {accepted} actions");
    }
}
