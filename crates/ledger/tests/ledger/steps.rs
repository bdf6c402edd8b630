//! An invalid step changes nothing and stops no replica, whatever triggers it.

use ledger::batch::LEGS_MAX;
use ledger::directory::LEVEL_FIRST;
use ledger::{
    AccountKind, Amount, BODY_BYTES_MAX, Clearing, Command, Currency, Draw, Effect, EventRules,
    Input, Making, Movement, NOTE_BYTES_MAX, Order, OrderId, Outcome, Payout, Present, Product,
    Products, REPORT_BYTES_MAX, Rejection, Report, Slot, Spending, Step, Time, Trigger,
};

use crate::world::{BOOKS, START, World, account, request};

const BALANCE: u64 = 100;
const DEADLINE: Time = START.plus_ms(1_000);

/// A product that behaves until its order is paid, and then always returns the same step.
#[derive(Debug)]
struct Fixed(Step);

impl EventRules for Fixed {}

impl Products for Fixed {
    fn product(&self, _: ledger::OrderKind) -> Option<&dyn Product> {
        Some(self)
    }
}

impl Product for Fixed {
    fn decide(&self, order: &Order, _: Trigger<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        let is_new = order.id == id(1) && order.balance == 0 && order.ended_at.is_none();
        Ok(if is_new { Step::wait(DEADLINE) } else { self.0.clone() })
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_FIRST
    }
}

fn id(number: u128) -> OrderId {
    OrderId::new(AccountKind::Offer, number << 12, Slot::of(0))
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn ask(world: &mut World, command: Command) -> Outcome {
    world.apply(vec![request(world.ledger.index(), command)])[0].outcome
}

fn make(order: OrderId) -> Command {
    Command::Make { order, currency: Currency::CNY, terms: Vec::new(), seed: [0; 32] }
}

fn pay() -> Command {
    let (debit, credit) = (account(1), id(1).payee());
    Command::Transfer { debit, credit, amount: minor(BALANCE), currency: Currency::CNY }
}

fn act() -> Command {
    Command::Act { order: id(1), action: Vec::new() }
}

fn paid_order(step: Step) -> World {
    let mut world = World::with_products(BOOKS(), Box::leak(Box::new(Fixed(step))));
    for account in [account(1), account(2)] {
        let (currency, kind, opening) = (Currency::CNY, AccountKind::Wallet, Some(minor(1_000)));
        ask(&mut world, Command::Open { account, currency, kind, opening }).unwrap();
    }
    ask(&mut world, make(id(1))).unwrap();
    ask(&mut world, pay()).unwrap();
    world
}

fn payouts(count: usize, units: u64) -> Movement {
    Movement::pay(vec![Payout { receiver: account(2), amount: minor(units) }; count])
}

/// Steps that exceed each limit by `excess`.
fn over_the_limits(excess: u8) -> [Step; 5] {
    let over = |limit: usize| limit + usize::from(excess);
    let report = Report { to: account(1), copy_to: None, what: vec![0; over(REPORT_BYTES_MAX)] };
    let (payer, payee, note) = (account(1), account(2), vec![0; over(NOTE_BYTES_MAX)]);
    let spending =
        Spending { payer, payee, amount: minor(1), agreed_at: None, is_collection: false, note };
    [
        Step::new(vec![0; over(BODY_BYTES_MAX)], None),
        Step::wait(None).report(Some(report)),
        Step::wait(None).with(Effect::Spend(spending)),
        Step::wait(None).post(payouts(over(LEGS_MAX), 1)),
        Step::wait(None).post(payouts(1, BALANCE + u64::from(excess))),
    ]
}

fn invalid_steps() -> impl Iterator<Item = Step> {
    let clear = |credit| Movement::clear([Clearing { debit: None, credit, amount: minor(1) }]);
    let make = |kind: AccountKind, paid| {
        Effect::Make(Making { kind: kind.into(), terms: Vec::new(), paid })
    };
    let loan =
        Clearing { debit: Some(AccountKind::PrincipalReceivable), credit: None, amount: minor(1) };
    let too_much = Draw { payer: id(1).payee(), amount: minor(BALANCE + 1) };
    over_the_limits(1).into_iter().chain([
        Step::END.post(payouts(1, BALANCE - 1)),
        Step::wait(None).post(payouts(1, 1)).post(payouts(1, 1)),
        Step::wait(None).post(payouts(1, 1)).with(Effect::Reject(Rejection::OfferEnded)),
        Step::wait(None).post(clear(None)),
        Step::wait(None).post(clear(Some(AccountKind::InterestReceivable))),
        Step::END.post(payouts(1, BALANCE + 1).after_clearing([loan])),
        Step::wait(None).post(clear(Some(AccountKind::Envelope))),
        Step::wait(None).with(make(AccountKind::Wallet, None)),
        Step::wait(None).with(make(AccountKind::Offer, Some(too_much))),
    ])
}

#[test]
fn a_step_at_a_limit_is_run() {
    for (case, step) in over_the_limits(0).into_iter().enumerate() {
        assert_eq!(ask(&mut paid_order(step), act()).err(), None, "case {case}");
    }
}

#[test]
fn an_invalid_step_rejects_its_command() {
    for (case, step) in invalid_steps().enumerate() {
        let mut world = paid_order(step);
        let before = world.ledger.order(&id(1)).cloned();
        let outcomes = [make(id(2)), act(), pay()].map(|command| ask(&mut world, command));
        let invalid = Err(Rejection::InvalidCommand);
        assert_eq!(outcomes, [invalid, invalid, Err(Rejection::OrderNotPayable)], "case {case}");
        assert_eq!(world.ledger.order(&id(1)), before.as_ref(), "case {case}");
    }
}

#[test]
fn an_invalid_step_at_a_deadline_is_retried_a_day_later() {
    let only_when_asked = [Step::wait(DEADLINE)];
    for (case, step) in invalid_steps().chain(only_when_asked).enumerate() {
        let mut world = paid_order(step);
        let before = world.ledger.order(&id(1)).unwrap().clone();
        world.at = DEADLINE;
        let failed = world.decide(Vec::new()).failed_step;
        assert_eq!(failed, Some((id(1), Rejection::InvalidCommand)), "case {case}");
        let due = Some(DEADLINE.plus_ms(24 * 60 * 60 * 1_000));
        assert_eq!(world.ledger.order(&id(1)), Some(&Order { due, ..before }), "case {case}");
    }
}

#[test]
fn an_order_pays_nothing_while_it_is_paid_or_after_its_end() {
    let mut world = paid_order(Step::wait(None).post(payouts(1, 1)));
    assert_eq!(ask(&mut world, pay()), Err(Rejection::OrderNotPayable));

    let mut world = paid_order(Step::END.post(payouts(1, BALANCE)));
    ask(&mut world, act()).unwrap();
    assert_eq!(ask(&mut world, act()), Err(Rejection::InvalidCommand));
}
