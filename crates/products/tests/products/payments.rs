//! Customer payments from accounts and cards, on three real ledgers with delayed cross-shard
//! messages. Balances match the outcomes, no limit is exceeded, and a returned payment no longer
//! counts against a limit.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use crate::cluster::{Cluster, PEOPLE, SHARDS, person};
use ledger::{
    AccountId, AccountKind, Amount, Authority, Command, Currency, EventPlace, FreezeScope, Limit,
    OrderId, Outcome, Posted, Rejection, ScopedKey, TransferId,
};
use products::bank::{Fate, Word};
use products::customer::{self, Body, Card, CardId, Count, Identity, Payment, Way};
use products::repayment::{self, Bank, Kind, LATE_MS, State};
use products::{BusinessDate, EventKind, Rate, envelope, merchant};
use proptest::collection::vec;
use proptest::prelude::*;

const OPENING: u64 = 1_000_000;
const DAY_MS: u64 = 24 * 3_600_000;
/// The lifetime limit of an unverified customer.
const EVER_MAX: u64 = 100_000;
const CARD: CardId = CardId(1);

#[derive(Clone, Debug)]
enum Step {
    /// A payment (payer, payee, amount), by card if the flag is set.
    Pay(u8, u8, u64, bool),
    /// Pays a merchant's new charge, with the exact amount if the flag is set.
    Charge(u8, u8, u64, bool),
    /// A bank pays or declines one of the card payments.
    Hear(usize, bool),
    Freeze(u8, bool),
    Carry(u16, u16),
    Pass(u64),
    Restart(u16),
}

fn step() -> impl Strategy<Value = Step> {
    let people = || 0..PEOPLE;
    prop_oneof![
        8 => (people(), people(), 1..30_000_u64, prop::bool::weighted(0.3))
            .prop_map(|(from, to, units, card)| Step::Pay(from, to, units, card)),
        4 => (people(), people(), 1..30_000_u64, prop::bool::weighted(0.9))
            .prop_map(|(from, to, units, exact)| Step::Charge(from, to, units, exact)),
        4 => (any::<usize>(), prop::bool::weighted(0.7)).prop_map(|(which, paid)| Step::Hear(which, paid)),
        2 => (people(), any::<bool>()).prop_map(|(who, is_frozen)| Step::Freeze(who, is_frozen)),
        12 => (0..SHARDS, 0..SHARDS).prop_map(|(from, to)| Step::Carry(from, to)),
        2 => prop_oneof![1..1_000_u64, Just(DAY_MS)].prop_map(Step::Pass),
        1 => (0..SHARDS).prop_map(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn what_is_paid_has_gone_and_what_comes_back_counts_no_more(steps in vec(step(), 1..80)) {
        let mut run = Run::new();
        for step in steps {
            run.step(&step);
            run.check();
        }
        run.finish();
    }
}

struct Sent {
    from: u8,
    to: u8,
    units: u64,
    how: How,
}

enum How {
    /// Paid from the account. The key has the outcome.
    Account(ScopedKey),
    /// Paid by card. This order has the outcome.
    Card(OrderId),
}

struct Run {
    cluster: Cluster,
    sent: Vec<Sent>,
}

fn customer_of(account: AccountId) -> OrderId {
    OrderId::new(AccountKind::Customer, account.to_u128(), account.slot())
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn payment(payee: AccountId, units: u64) -> Payment {
    let (amount, currency) = (minor(units), Currency::CNY);
    let (way, is_confirmed, from, until) = (Way::Online, false, None, None);
    Payment { payee, amount, currency, way, is_confirmed, from, until }
}

impl Run {
    /// Six people, two on each shard, each with a card.
    fn new() -> Self {
        let mut run = Self { cluster: Cluster::new(OPENING), sent: Vec::new() };
        let (currency, seed) = (Currency::CNY, [0; 32]);
        for who in 0..PEOPLE {
            let account = person(who);
            let (order, terms) = (customer_of(account), customer::Terms { account }.encode());
            run.cluster.ask(Command::Make { order, currency, terms, seed });
            let card = Card {
                id: CARD,
                bank: 7,
                token: "tok_1".to_owned(),
                window_ms: 60_000,
                brand: "unionpay".to_owned(),
                last_four: 1_234,
                fingerprint: None,
                is_others: false,
                label: String::new(),
            };
            run.act(who, &customer::Action::Bind(card)).unwrap();
        }
        run
    }

    /// Sends a customer action whose outcome is immediate.
    fn act(&mut self, who: u8, action: &customer::Action) -> Outcome {
        let order = customer_of(person(who));
        let scoped = self.cluster.ask(Command::Act { order, action: action.encode() });
        self.cluster.outcomes[&scoped]
    }

    fn pay(&mut self, from: u8, to: u8, payment: Payment) {
        let order = customer_of(person(from));
        let action = customer::Action::Pay(payment).encode();
        let scoped = self.cluster.ask(Command::Act { order, action });
        let made = self.cluster.outcomes.get(&scoped).copied();
        let how = match (payment.from, made) {
            (None, _) => How::Account(scoped),
            (Some(_), Some(Ok(posted))) => {
                How::Card(posted.made(AccountKind::Repayment, person(from).slot()))
            }
            (Some(_), _) => return,
        };
        self.sent.push(Sent { from, to, units: payment.amount.minor(), how });
    }

    fn step(&mut self, step: &Step) {
        match *step {
            Step::Pay(from, to, units, is_card) => {
                let from_card = is_card.then_some(CARD);
                self.pay(from, to, Payment { from: from_card, ..payment(person(to), units) });
            }
            Step::Charge(from, to, units, exact) => {
                let (merchant, amount) = (person(to), minor(units));
                let number = u128::from(self.cluster.asked) << 16;
                let order = OrderId::new(AccountKind::Charge, number, merchant.slot());
                let (fee, share_cap) = (Rate::ZERO, Rate::ZERO);
                let terms = merchant::Terms { merchant, amount, fee, share_cap }.encode();
                let (currency, seed) = (Currency::CNY, [0; 32]);
                self.cluster.ask(Command::Make { order, currency, terms, seed });
                let units = if exact { units } else { units + 1 };
                self.pay(from, to, payment(order.payee(), units));
            }
            Step::Hear(which, is_paid) => self.hear(which, is_paid),
            Step::Freeze(who, is_frozen) => {
                let (account, authority) = (person(who), Authority::Risk);
                let scope = FreezeScope::All;
                self.cluster.ask(if is_frozen {
                    Command::Freeze { account, scope, authority }
                } else {
                    Command::Unfreeze { account, authority }
                });
            }
            Step::Carry(from, to) => self.cluster.carry(from, to),
            Step::Pass(ms) => {
                for world in &mut self.cluster.shards {
                    world.at = world.at.plus_ms(ms);
                    let finals = world.decide(Vec::new()).finals;
                    self.cluster.outcomes.extend(finals);
                }
            }
            Step::Restart(shard) => self.cluster.shards[usize::from(shard)].restart(0),
        }
    }

    fn hear(&mut self, which: usize, is_paid: bool) {
        let cards: Vec<OrderId> = self
            .sent
            .iter()
            .filter_map(|sent| match sent.how {
                How::Card(order) => Some(order),
                How::Account(_) => None,
            })
            .collect();
        let Some(order) = cards.get(which % cards.len().max(1)) else { return };
        let word = if is_paid { Word::Paid } else { Word::Declined };
        let action = repayment::Action::Hear(Bank::Payers, word).encode();
        self.cluster.ask(Command::Act { order: *order, action });
    }

    fn counted(&mut self, who: u8, count: Count) -> u64 {
        let order = customer_of(person(who));
        let world = self.cluster.at(order.to_u128());
        let today = BusinessDate::at(world.at);
        Body::of(world.ledger.order(&order).unwrap()).counters.used(count, today).sum()
    }

    /// An account's payments from its balance, except those known to have failed.
    fn paid(&self, who: u8) -> u64 {
        let paid = self.sent.iter().filter(|sent| match &sent.how {
            How::Account(scoped) => !matches!(self.cluster.outcomes.get(scoped), Some(Err(_))),
            How::Card(_) => false,
        });
        paid.filter(|sent| sent.from == who).map(|sent| sent.units).sum()
    }

    fn check(&mut self) {
        for who in 0..PEOPLE {
            let counted = self.counted(who, Count::Ever);
            assert_eq!(counted, self.paid(who), "{who}");
            assert!(counted <= EVER_MAX);
        }
    }

    /// Answers all bank calls, delivers all messages, advances several days, and checks the
    /// balances.
    fn finish(&mut self) {
        for which in 0..self.sent.len() {
            self.hear(which, false);
        }
        for who in 0..PEOPLE {
            self.step(&Step::Freeze(who, false));
        }
        for _ in 0..5 {
            for _ in 0..4 {
                (0..SHARDS)
                    .for_each(|from| (0..SHARDS).for_each(|to| self.cluster.carry(from, to)));
            }
            self.step(&Step::Pass(DAY_MS.max(LATE_MS / 2)));
        }
        self.check();
        let mut expected = [OPENING.cast_signed(); PEOPLE as usize];
        for place in 0..self.sent.len() {
            let Sent { from, to, units, how } = &self.sent[place];
            let (from, to, units) = (usize::from(*from), usize::from(*to), units.cast_signed());
            match how {
                How::Account(scoped) => {
                    if self.cluster.outcomes[scoped].is_ok() {
                        expected[from] -= units;
                        expected[to] += units;
                    }
                }
                How::Card(order) => {
                    let order = *order;
                    let order =
                        self.cluster.at(order.to_u128()).ledger.order(&order).unwrap().clone();
                    assert_eq!(order.balance, 0);
                    let course = repayment::Body::of(&order).course.unwrap();
                    let fate = course.payment(Bank::Payers).unwrap().fate();
                    match course.state() {
                        State::Done => expected[to] += units,
                        State::Refunded => expected[from] += units,
                        // The bank declined, and then paid after all.
                        State::NotFunded if fate == Fate::PaidLate => expected[from] += units,
                        State::NotFunded => {}
                        open @ (State::Funding | State::UnderWay | State::Paying) => {
                            panic!("{} is still {open:?}", order.id)
                        }
                    }
                }
            }
        }
        for who in 0..PEOPLE {
            let account = person(who);
            let posted =
                self.cluster.at(account.to_u128()).ledger.account(&account).unwrap().posted;
            assert_eq!(posted, i128::from(expected[usize::from(who)]), "{who}");
        }
    }
}

#[test]
fn codes_and_classes_have_limits_of_their_own() {
    let mut run = Run::new();
    let neighbour = person(3);
    let pay = |run: &mut Run, payment| run.act(0, &customer::Action::Pay(payment));
    let limit = |left, limit| Err(Rejection::LimitExceeded { left, limit });
    let by = |way, units| Payment { way, ..payment(neighbour, units) };
    pay(&mut run, by(Way::StaticCode, 50_000)).unwrap();
    assert_eq!(pay(&mut run, by(Way::StaticCode, 1)), limit(0, Limit::StaticQr));
    assert_eq!(pay(&mut run, by(Way::Online, 50_001)), limit(50_000, Limit::Ever));

    let identity = |class, is_name_checked, is_face_checked| {
        customer::Action::Identify(Identity { class, is_name_checked, is_face_checked })
    };
    for bad in [identity(0, true, true), identity(2, false, true), identity(3, true, false)] {
        assert_eq!(run.act(0, &bad), Err(Rejection::InvalidCommand));
    }
    run.act(0, &identity(2, true, false)).unwrap();
    assert_eq!(pay(&mut run, by(Way::DynamicCode, 100_001)), limit(100_000, Limit::Code));
    let confirmed = Payment { is_confirmed: true, ..by(Way::PaymentCode, 100_001) };
    pay(&mut run, confirmed).unwrap();
    run.act(0, &customer::Action::Limit(Some(200_000))).unwrap();
    assert_eq!(pay(&mut run, by(Way::Online, 49_999 + 1)), limit(49_999, Limit::User));

    let until = Some(run.cluster.shards[0].at);
    let late = Payment { until, ..payment(neighbour, 1) };
    assert_eq!(pay(&mut run, late), Err(Rejection::CodeExpired));
    assert_eq!(pay(&mut run, payment(person(0), 1)), Err(Rejection::SameAccount));
    let unknown = Payment { from: Some(CardId(9)), ..payment(neighbour, 1) };
    assert_eq!(pay(&mut run, unknown), Err(Rejection::CardNotFound));
    let own = payment(customer_of(person(0)).payee(), 1);
    assert_eq!(pay(&mut run, own), Err(Rejection::SameAccount));
}

/// A caller who knows the shard's time and log index can predict the id of the payment's own order.
#[test]
fn a_payment_to_itself_stays_with_its_payer() {
    let mut run = Run::new();
    let (ledger, at) = (&run.cluster.shards[0].ledger, run.cluster.shards[0].at);
    let transfer = TransferId { shard: 0, index: ledger.index() + 1, position: 0 };
    let itself = Posted { transfer, at }.made(AccountKind::Repayment, person(0).slot());
    run.pay(0, 0, Payment { from: Some(CARD), ..payment(itself.payee(), 500) });
    assert!(matches!(run.sent[..], [Sent { how: How::Card(made), .. }] if made == itself));
    run.hear(0, true);
    let has = run.cluster.shards[0].ledger.account(&person(0)).unwrap().posted;
    assert_eq!(has, i128::from(OPENING + 500));
}

impl Run {
    /// Person 0 pays a new order 10.00 by card. The order is in the slot of person `with`.
    fn paid_by_card(kind: AccountKind, with: u8) -> (Self, OrderId) {
        let (mut run, merchant, amount) = (Self::new(), person(with), minor(1_000));
        let terms = if kind == AccountKind::Charge {
            merchant::Terms { merchant, amount, fee: Rate::ZERO, share_cap: Rate::ZERO }.encode()
        } else {
            let split = envelope::Split::Even;
            envelope::Terms { sender: person(0), total: amount, shares: 2, split }.encode()
        };
        let order = OrderId::new(kind, 1 << 16, merchant.slot());
        run.cluster.ask(Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] });
        run.pay(0, with, Payment { from: Some(CARD), ..payment(order.payee(), 1_000) });
        run.hear(0, true);
        run.rest(1);
        (run, order)
    }

    /// Advances time, and delivers all messages.
    fn rest(&mut self, ms: u64) {
        self.step(&Step::Pass(ms));
        for from in (0..SHARDS).chain(0..SHARDS) {
            (0..SHARDS).for_each(|to| self.cluster.carry(from, to));
        }
    }

    fn refund(&mut self, order: OrderId, units: u64) {
        let action = merchant::Action::Refund(minor(units)).encode();
        self.cluster.ask(Command::Act { order, action });
        self.rest(1);
    }

    /// The bank gives this answer to every refund to person 0's card. Returns the gains of the
    /// account and of the card.
    fn refunds_end(&mut self, word: Word) -> (i128, i128) {
        for (_, event) in self.cluster.shards[0].events(person(0), EventPlace::default()) {
            if let Some(EventKind::Repayment { kind: Kind::Refund, .. }) =
                EventKind::read(&event.what)
            {
                let action = repayment::Action::Hear(Bank::Cards, word).encode();
                self.cluster.ask(Command::Act { order: event.order, action });
            }
        }
        let ledger = &self.cluster.shards[0].ledger;
        let card = ledger.totals().get(&(Currency::CNY, AccountKind::BankOut(7))).copied();
        (ledger.account(&person(0)).unwrap().posted - i128::from(OPENING), card.unwrap_or(0))
    }

    fn has_payment_ended(&self) -> bool {
        let How::Card(order) = self.sent[0].how else { panic!("a card has paid") };
        self.cluster.shards[0].ledger.order(&order).unwrap().ended_at.is_some()
    }
}

#[test]
fn a_refund_goes_back_to_the_card_or_stays_in_the_account() {
    for merchant in [3, 1] {
        let (mut run, charge) = Run::paid_by_card(AccountKind::Charge, merchant);
        run.refund(charge, 100);
        assert_eq!(run.refunds_end(Word::Paid), (0, 100));
        assert_eq!(run.counted(0, Count::Out), 1_000, "the refund counts against no limit");
        run.step(&Step::Freeze(0, true));
        run.refund(charge, 200);
        run.step(&Step::Freeze(0, false));
        assert_eq!(run.refunds_end(Word::Paid), (200, 100), "nothing leaves a frozen account");

        run.cluster.shards[0].checkpoint();
        run.step(&Step::Restart(0));
        run.rest(365 * DAY_MS);
        run.refund(charge, 300);
        assert_eq!(run.refunds_end(Word::Paid), (200, 400));
        run.refund(charge, 400);
        assert_eq!(run.refunds_end(Word::Processing), (200, 400));
        assert_eq!(run.refunds_end(Word::Declined), (600, 400));
        assert!(run.has_payment_ended());
    }
}

#[test]
fn the_rest_of_an_envelope_goes_back_to_the_card() {
    for home in [0, 1] {
        let (mut run, order) = Run::paid_by_card(AccountKind::Envelope, home);
        // A share that the sender claims is not a refund.
        let action = envelope::Action::Open { receiver: person(0) }.encode();
        run.cluster.ask(Command::Act { order, action });
        run.rest(DAY_MS);
        assert_eq!(run.refunds_end(Word::Paid), (500, 500));
        run.rest(2 * DAY_MS);
        assert!(run.has_payment_ended());
    }
}
