//! Sealing, export and verification against real ledgers.

#![allow(clippy::arithmetic_side_effects, reason = "a test that overflows has failed")]

mod sealing;
mod tampering;
#[path = "../../ledger/tests/world/mod.rs"]
mod world;

use std::convert::Infallible;
use std::task::{Context, Poll, Waker};

use ledger::{AccountKind, Amount, Books, Child, ChildScan, Command, Currency, Leg, Shards};
use products::BusinessDate;

use self::world::{START, World, account, request};
use crate::{Comparison, Export, Fault, Hash, Sealer, ShardSummary, Source, Step, Verifier};

const DAY_MS: u64 = 86_400_000;

impl Source for World {
    type Error = Infallible;

    fn shard(&self) -> u16 {
        self.ledger.books().shard
    }

    async fn children(&self, scans: &[ChildScan]) -> Result<Vec<Vec<Child>>, Infallible> {
        Ok(scans.iter().map(|scan| Self::children(self, scan)).collect())
    }
}

fn ready<T>(future: impl Future<Output = T>) -> T {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => panic!("a world never waits"),
    }
}

fn one_shard() -> Shards {
    Shards::new(1).unwrap()
}

fn group(shard: u16, level: u32) -> World {
    let mut world = World::of(Books { shard, shards: one_shard() });
    world.ledger.start_at_level(level).unwrap();
    world
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn open(number: u128, currency: Currency) -> Command {
    let (kind, opening) = (AccountKind::Wallet, Some(minor(10_000)));
    Command::Open { account: account(number), currency, kind, opening }
}

fn pay(from: u128, to: u128, units: u64) -> Command {
    let (debit, credit) = (account(from), account(to));
    Command::Transfer { debit, credit, amount: minor(units), currency: Currency::CNY }
}

/// Applies commands that must succeed, as one entry.
fn apply(world: &mut World, commands: impl IntoIterator<Item = Command>) {
    let keys = (world.ledger.index() << 32)..;
    for answer in world.apply(keys.zip(commands).map(|(key, it)| request(key, it)).collect()) {
        assert!(answer.outcome.is_ok() && !answer.replayed, "{answer:?}");
    }
}

fn pass_days(world: &mut World, days: u64) {
    world.at = world.at.plus_ms(days * DAY_MS);
    apply(world, []);
}

/// Steps until there is nothing to do but propose.
fn follow(sealer: &mut Sealer, world: &World, days: &mut Vec<Comparison>) -> Step {
    sealer.observe(&world.ledger);
    loop {
        match ready(sealer.step(world)).unwrap() {
            Step::More => {}
            Step::Compared(day) => days.push(day),
            last @ (Step::Idle | Step::Propose(_)) => return last,
        }
    }
}

fn lead(sealer: &mut Sealer, world: &mut World) -> Vec<Comparison> {
    let mut days = Vec::new();
    while let Step::Propose(request) = follow(sealer, world, &mut days) {
        let answer = world.apply(vec![*request])[0];
        assert!(answer.outcome.is_ok() && !answer.replayed, "{answer:?}");
    }
    days
}

fn date(day: u32) -> BusinessDate {
    BusinessDate::at(START).plus_days(day)
}

/// Exports a shard and an idle meta group, and passes each step through a page token.
fn export(shard: &World, from: u32, to: u32) -> Vec<String> {
    let mut meta = group(1, 2);
    apply(&mut meta, []);
    pass_days(&mut meta, u64::from(to) + 1);
    lead(&mut Sealer::default(), &mut meta);
    let (mut export, mut lines) = (Export::new(one_shard(), date(from), date(to)), Vec::new());
    while let Some(token) = export.token() {
        export = Export::resume(&token, one_shard()).unwrap();
        let source = if export.shard() == Some(0) { shard } else { &meta };
        lines.extend(ready(export.step(source)).unwrap());
    }
    lines
}

fn verify(lines: &[String], trusted: &[Hash]) -> Result<Vec<ShardSummary>, Fault> {
    let mut verifier = Verifier::new(trusted);
    lines.iter().try_for_each(|line| verifier.line(line))?;
    verifier.finish()
}

/// Three sealed days, of which the second is idle.
fn three_days() -> World {
    let mut world = group(0, 2);
    apply(&mut world, [1, 2, 3].map(|number| open(number, Currency::CNY)));
    apply(&mut world, [pay(1, 2, 300), pay(2, 3, 5)]);
    pass_days(&mut world, 1);
    world.checkpoint();
    world.at = world.at.plus_ms(DAY_MS);
    let leg = |to| Leg { debit: account(1), credit: account(to), amount: minor(7) };
    let legs = vec![leg(2), leg(3)];
    let split = Command::MultiTransfer { initiator: account(1), currency: Currency::CNY, legs };
    let transfer = ledger::TransferId { shard: 0, index: 2, position: 0 };
    let reversal = Command::Reverse { credit: account(2), transfer };
    apply(&mut world, [split, reversal, open(4, Currency::from_code("USD").unwrap())]);
    pass_days(&mut world, 1);
    lead(&mut Sealer::default(), &mut world);
    world
}

#[test]
fn an_export_with_negative_balances_and_an_asset_verifies() {
    use ledger::directory::{Name, Record};
    let (mut world, points) = (group(0, 3), Currency::from_code("PTS/0").unwrap());
    let (name, record) = (Name::Asset(ledger::TenantId(0), points), Record::Allowed);
    let message = Some((1, ledger::Message::Record { name, version: 1, record }));
    apply(&mut world, [Command::Deliver { books: account(0), from: 1, acked: 0, message }]);
    let kinds = [
        AccountKind::External,
        AccountKind::Overdraft,
        AccountKind::Overdraft,
        AccountKind::Wallet,
    ];
    let open = |(number, kind)| Command::Open {
        account: account(number),
        currency: points,
        kind,
        opening: None,
    };
    apply(&mut world, (1..).zip(kinds).map(open));
    apply(&mut world, [Command::SetLimit { account: account(2), limit: 90 }]);
    let pay = |(from, to, units)| Command::Transfer {
        debit: account(from),
        credit: account(to),
        amount: minor(units),
        currency: points,
    };
    for day in [vec![(2, 3, 40)], vec![(1, 4, 500), (2, 3, 5)], vec![(4, 1, 7), (3, 2, 1)]] {
        apply(&mut world, day.into_iter().map(pay));
        pass_days(&mut world, 1);
    }
    lead(&mut Sealer::default(), &mut world);
    for (from, journals) in [(0, 5), (1, 4), (2, 2)] {
        assert_eq!(verify(&export(&world, from, 2), &[]).unwrap()[0].journals, journals);
    }
}

/// Auditors keep exports for years, so neither the format nor the hash may change.
#[test]
fn a_stored_export_of_the_demo_verifies() {
    let lines: Vec<String> = include_str!("tests/demo.jsonl").lines().map(str::to_owned).collect();
    let hash = "f7b20658f50f180673bd41a8436ed93a4b21db519f71cb6309cae4d615ab2cd0".parse().unwrap();
    let shard = verify(&lines, &[hash]).unwrap().remove(1);
    assert_eq!((shard.journals, shard.audit_records), (3, 4));
}
