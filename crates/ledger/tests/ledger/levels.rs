//! The ledger holds back terms, actions and events that need a higher feature level.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a panic is a test failure"
)]

use ledger::directory::{LEVEL_2, LEVEL_FIRST};
use ledger::{
    AccountId, AccountKind, Batch, Books, Command, Currency, EventRules, Input, Key, Ledger, Order,
    OrderId, Present, Product, Products, Rejection, Report, Request, Shards, Slot, Step, TenantId,
    Time, Trigger,
};

const OWNER: AccountId = AccountId::from_u128(1 << 20);
const OLD: u8 = 1;
const NEW: u8 = 2;

/// A product whose terms, actions and events are one byte: the level that they need. The second
/// release reports an event of level 2 for every step, without looking at the level.
#[derive(Debug)]
struct Release(u8);

impl Release {
    fn level_of(&self, bytes: &[u8]) -> Option<u32> {
        bytes.first().filter(|level| **level <= self.0).map(|level| u32::from(*level))
    }
}

impl Products for Release {
    fn product(&self, _: ledger::OrderKind) -> Option<&dyn Product> {
        Some(self)
    }
}

impl Product for Release {
    fn decide(&self, _: &Order, on: Trigger<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        let (Trigger::Made { terms: bytes, .. } | Trigger::Asked(bytes)) = on else {
            return Err(Rejection::InvalidCommand);
        };
        self.level_of(bytes).ok_or(Rejection::InvalidCommand)?;
        let reports = (self.0 == NEW).then(|| Report { to: OWNER, copy_to: None, what: vec![NEW] });
        Ok(Step::new(bytes.to_vec(), None).report(reports))
    }

    fn level(&self, (Input::Terms(bytes) | Input::Action(bytes)): Input<'_>) -> u32 {
        self.level_of(bytes).unwrap_or(LEVEL_FIRST)
    }
}

impl EventRules for Release {
    fn event_level(&self, event: &[u8]) -> u32 {
        self.level_of(event).unwrap_or(LEVEL_FIRST)
    }
}

fn order(number: u128) -> OrderId {
    OrderId::new(AccountKind::Offer, number << 12, Slot::of(0))
}

fn make(number: u128, level: u8) -> Command {
    let (order, currency) = (order(number), Currency::CNY);
    Command::Make { order, currency, terms: vec![level], seed: [0; 32] }
}

fn act(number: u128, level: u8) -> Command {
    Command::Act { order: order(number), action: vec![level] }
}

/// Applies the same batch at a level. Returns its rejections, its number of events, and the digest.
fn run(release: &'static Release, level: u32) -> (Vec<Option<Rejection>>, usize, u128) {
    let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
    let mut ledger = Ledger::new(books).with_products(release);
    ledger.start_at_level(level).unwrap();
    let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
    let open = Command::Open { account: OWNER, currency, kind, opening: None };
    let commands = [open, make(1, OLD), act(1, OLD), make(2, NEW), act(1, NEW), act(3, NEW)];
    let request =
        |(key, command)| Request { key: Key::from_u128(key), tenant: TenantId(0), command };
    let batch = Batch::new(Time(1), (1..).zip(commands).map(request).collect()).unwrap();
    let fetched = ledger.begin_fetch();
    let decided = ledger.apply(1, &batch, &fetched);
    let rejections = decided.answers.iter().map(|said| said.now().unwrap().outcome.err());
    (rejections.collect(), decided.reported.len(), ledger.digest())
}

#[test]
fn below_a_level_the_release_that_has_it_agrees_with_the_one_before() {
    let before = run(&Release(OLD), LEVEL_FIRST);
    let (invalid, missing) = (Some(Rejection::InvalidCommand), Some(Rejection::OrderNotFound));
    assert_eq!(before.0, [None, None, None, invalid, invalid, missing]);
    assert_eq!(run(&Release(NEW), LEVEL_FIRST), before);
}

#[test]
fn at_its_level_everything_is_in_force() {
    let (rejections, events, _) = run(&Release(NEW), LEVEL_2);
    assert_eq!(rejections, [None, None, None, None, None, Some(Rejection::OrderNotFound)]);
    assert_eq!(events, 4);
}

#[test]
fn a_command_needs_the_level_of_what_it_carries() {
    let request = Request { key: Key::from_u128(1), tenant: TenantId(0), command: act(1, NEW) };
    let commands = [make(1, OLD), make(1, NEW), act(1, NEW), request.allowed(false).command];
    assert_eq!(commands.map(|command| command.level(&Release(NEW))), [1, 2, 2, 2]);
}
