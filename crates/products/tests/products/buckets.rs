//! Tests a charge in a bucket, on a different shard from its merchant and its payer. The final
//! balances match the reported outcomes, for any batching of requests and any delay of messages.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

mod refunds;

use crate::cluster::{Cluster, SHARDS, person};
use crate::world::request;
use ledger::{
    AccountId, AccountKind, Amount, Authority, Buckets, Command, Currency, FreezeScope, OrderId,
    Outcome, Rejection, ScopedKey, TenantId, Unsettled,
};
use products::Rate;
use products::merchant::{Action, Body, Terms};
use proptest::collection::vec;
use proptest::prelude::*;

const OPENING: u64 = 100_000;
const PAID: u64 = 10_000;
const DAY_MS: u64 = 24 * 3_600_000;
const PAYER: AccountId = person(0);
const PARTNER: AccountId = person(2);

/// The merchant: on the second shard, with buckets on all three.
fn shop() -> AccountId {
    person(7).with_buckets(Buckets::new(6).unwrap())
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn transfer(debit: AccountId, credit: AccountId, units: u64) -> Command {
    Command::Transfer { debit, credit, amount: minor(units), currency: Currency::CNY }
}

/// A charge of 100 yuan, with a fee of 0.6 % and a sharing cap of 30 %.
fn make(order: OrderId) -> Command {
    let [fee, share_cap] = [6_000, 300_000].map(|ppm| Rate::from_ppm(ppm).unwrap());
    let terms = Terms { merchant: shop(), amount: minor(PAID), fee, share_cap }.encode();
    Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] }
}

#[derive(Clone, Copy, Debug)]
enum Wish {
    Refund(u64),
    Fund(u64),
    Deposit(u64),
    Share(u64),
    Return(u64),
    Settle,
}

struct Run {
    cluster: Cluster,
    charge: OrderId,
}

impl Run {
    /// Starts with a paid charge in the given bucket.
    fn new(bucket: u128) -> Self {
        let charge = OrderId::new(AccountKind::Charge, 1 << 16, shop().bucket(bucket).slot());
        let mut run = Self { cluster: Cluster::new(OPENING), charge };
        let (kind, opening) = (AccountKind::Wallet, Some(minor(OPENING)));
        run.ask(Command::Open { account: shop(), currency: Currency::CNY, kind, opening }).unwrap();
        run.ask(make(charge)).unwrap();
        run.ask(transfer(PAYER, charge.payee(), PAID)).unwrap();
        run
    }

    fn command(&self, wish: Wish) -> Command {
        let act = |action: Action| Command::Act { order: self.charge, action: action.encode() };
        match wish {
            Wish::Refund(units) => act(Action::Refund(minor(units))),
            Wish::Fund(units) => transfer(shop(), self.charge.refund_payee(), units),
            Wish::Deposit(units) => transfer(shop(), self.charge.deposit_payee(), units),
            Wish::Share(units) => act(Action::Share(vec![(PARTNER, minor(units))])),
            Wish::Return(units) => transfer(PARTNER, self.charge.return_payee(), units),
            Wish::Settle => act(Action::Settle),
        }
    }

    fn ask(&mut self, command: Command) -> Outcome {
        let key = self.cluster.ask(command);
        self.pass(1);
        self.cluster.outcomes[&key]
    }

    /// Applies the requests in one entry on each shard.
    fn all_at_once(&mut self, wishes: &[Wish]) -> Vec<(Wish, ScopedKey)> {
        let (mut entries, mut keys) = (vec![Vec::new(); SHARDS.into()], Vec::new());
        for wish in wishes {
            self.cluster.asked += 1;
            let request = request(self.cluster.asked, self.command(*wish));
            keys.push((*wish, request.scoped_key()));
            let shard = self.cluster.at(request.command.subject()).ledger.books().shard;
            entries[usize::from(shard)].push(request);
        }
        for (world, entry) in self.cluster.shards.iter_mut().zip(entries) {
            for (said, request) in world.decide(entry.clone()).answers.iter().zip(entry) {
                self.cluster
                    .outcomes
                    .extend(said.now().map(|now| (request.scoped_key(), now.outcome)));
            }
        }
        keys
    }

    /// Advances time by `ms` and a few more milliseconds, and delivers all messages.
    fn pass(&mut self, ms: u64) {
        for ms in [ms, 1, 1, 1] {
            for from in 0..SHARDS {
                let world = &mut self.cluster.shards[usize::from(from)];
                world.at = world.at.plus_ms(ms);
                world.decide(Vec::new());
                (0..SHARDS).for_each(|to| self.cluster.carry(from, to));
            }
        }
    }

    fn gained(&mut self, who: AccountId) -> i128 {
        self.cluster.at(who.to_u128()).ledger.account(&who).unwrap().posted - i128::from(OPENING)
    }

    fn pending(&mut self, bucket: u128) -> Unsettled {
        self.cluster.at(self.charge.to_u128()).ledger.pending_in(TenantId(0), shop().bucket(bucket))
    }
}

#[test]
fn the_fee_comes_back_with_what_the_merchant_funds() {
    let mut run = Run::new(3);
    assert_eq!(run.pending(3), Unsettled { orders: 1, balance: PAID.into() });
    run.pass(31 * DAY_MS);
    assert_eq!((run.gained(shop()), run.pending(3)), (9_940, Unsettled::default()));
    let short = Rejection::Insufficient { available: 0, requested: 3_333 };
    assert_eq!(run.ask(run.command(Wish::Refund(3_333))), Err(short));
    for (part, left) in [(3_333, 6_627), (3_333, 3_314), (3_334, 0)] {
        run.ask(run.command(Wish::Fund(part))).unwrap();
        assert_eq!(run.gained(shop()), left);
    }
    assert!(matches!(run.ask(run.command(Wish::Fund(1))), Err(Rejection::Returned { .. })));
    assert_eq!((run.gained(shop()), run.gained(PAYER)), (0, 0));
}

#[test]
fn only_the_merchant_funds_a_refund_and_only_its_slots_are_buckets() {
    let mut run = Run::new(3);
    assert_eq!(
        run.ask(transfer(PARTNER, run.charge.refund_payee(), 1)),
        Err(Rejection::OrderNotPayable)
    );
    let astray = OrderId::new(AccountKind::Charge, 2 << 16, ledger::Slot::of(5));
    assert_eq!(run.ask(make(astray)), Err(Rejection::InvalidCommand));
}

#[test]
fn a_frozen_merchant_is_paid_once_unfrozen() {
    let (mut run, account, authority) = (Run::new(3), shop(), Authority::Judicial);
    run.ask(Command::Freeze { account, scope: FreezeScope::All, authority }).unwrap();
    run.pass(31 * DAY_MS);
    assert_eq!(run.ask(run.command(Wish::Fund(1))), Err(Rejection::AccountFrozen));
    assert_eq!(run.gained(shop()), 0);
    run.ask(Command::Unfreeze { account, authority }).unwrap();
    run.pass(DAY_MS);
    assert_eq!(run.gained(shop()), 9_940);
}

#[test]
fn what_a_charge_reports_counts_against_its_channel() {
    let mut run = Run::new(3);
    run.all_at_once(&[Wish::Share(1), Wish::Settle]);
    let bucket = &mut run.cluster.shards[2];
    bucket.checkpoint();
    bucket.restart(0);
    assert_eq!(bucket.ledger.unsettled(1), 3, "two notices and a payment");
    run.pass(1);
    assert_eq!(run.cluster.shards[2].ledger.unsettled(1), 0);
}

#[test]
fn a_verdict_reaches_the_merchant_from_a_bucket() {
    let mut run = Run::new(3);
    run.ask(request(0, run.command(Wish::Share(1))).allowed(false).command).unwrap();
    let heard = run.cluster.shards[1].events(shop(), ledger::EventPlace::default());
    assert_eq!(heard.len(), 4, "made, paid, shared, allowed");
}

fn wish() -> impl Strategy<Value = Wish> {
    prop_oneof![
        3 => (1..5_000_u64).prop_map(Wish::Refund),
        4 => (1..3_000_u64).prop_map(Wish::Fund),
        2 => (1..3_000_u64).prop_map(Wish::Share),
        2 => (1..1_000_u64).prop_map(Wish::Return),
        1 => Just(Wish::Settle),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn balances_match_the_outcomes(
        bucket in 0..6_u128,
        rounds in vec((vec(wish(), 1..6), proptest::option::of(0..20_u64)), 1..6),
    ) {
        let (mut run, mut wished) = (Run::new(bucket), Vec::new());
        for (wishes, days) in rounds {
            wished.extend(run.all_at_once(&wishes));
            days.into_iter().for_each(|days| run.pass(days * DAY_MS));
        }
        run.pass(1);
        let (mut refunded, mut shared) = (0, 0);
        for (wish, _) in wished.iter().filter(|(_, key)| run.cluster.outcomes[key].is_ok()) {
            match *wish {
                Wish::Refund(units) | Wish::Fund(units) => refunded += i128::from(units),
                Wish::Share(units) => shared += i128::from(units),
                Wish::Return(units) => shared -= i128::from(units),
                Wish::Settle | Wish::Deposit(_) => {}
            }
        }
        let kept = i128::from(PAID) - refunded;
        prop_assert!(kept >= 0);
        prop_assert_eq!((run.gained(PAYER), run.gained(PARTNER)), (-kept, shared));

        let home = run.cluster.at(run.charge.to_u128());
        home.checkpoint();
        home.restart(0);
        run.pass(31 * DAY_MS);
        let charge = run.cluster.at(run.charge.to_u128()).ledger.order(&run.charge).unwrap();
        let fee = i128::from(Body::of(charge).fee_taken);
        prop_assert_eq!(run.gained(shop()), kept - shared - fee);
        prop_assert_eq!(run.pending(bucket), Unsettled::default());
    }
}
