//! Tests risk denials: whichever of a request and its denial comes first under a key is final,
//! across checkpoints and restarts.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use std::collections::BTreeMap;

use crate::world::{World, account, request};
use ledger::{
    AccountId, AccountKind, Amount, Books, Command, Currency, Deferral, Deferred, Outcome,
    Rejection, Request, RequestResult, Shards, Slot, TenantId,
};
use proptest::collection::vec;
use proptest::prelude::*;

const KEYS: u64 = 8;
const OPENING: u64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// A key's payment or its denial. `is_other` uses different fields under the same key.
    Ask {
        key: u64,
        is_denial: bool,
        is_other: bool,
    },
    Checkpoint,
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    let ask = (1..=KEYS, any::<bool>(), prop::bool::weighted(0.2));
    prop_oneof![
        8 => ask.prop_map(|(key, is_denial, is_other)| Step::Ask { key, is_denial, is_other }),
        1 => Just(Step::Checkpoint),
        1 => Just(Step::Restart),
    ]
}

fn open(world: &mut World, number: u128) {
    let (account, currency, kind) = (account(number), Currency::CNY, AccountKind::Wallet);
    let opening = Some(Amount::from_minor(OPENING).unwrap());
    let open = request(
        u64::MAX - u64::try_from(number).unwrap(),
        Command::Open { account, currency, kind, opening },
    );
    world.apply(vec![open])[0].outcome.unwrap();
}

fn pay(key: u64, credit: AccountId, units: u64) -> Request {
    let (debit, amount) = (account(0), Amount::from_minor(units).unwrap());
    request(key, Command::Transfer { debit, credit, amount, currency: Currency::CNY })
}

proptest! {
    #![proptest_config(crate::properties::sampled(128))]

    #[test]
    fn the_first_one_counts(steps in vec(step(), 1..80)) {
        let mut world = World::of(Books { shard: 0, shards: Shards::new(1).unwrap() });
        (0..2).for_each(|number| open(&mut world, number));
        let mut first: BTreeMap<u64, (bool, Outcome)> = BTreeMap::new();
        let mut paid = 0;
        for step in steps {
            let Step::Ask { key, is_denial, is_other } = step else {
                world.checkpoint();
                if matches!(step, Step::Restart) {
                    world.restart(0);
                }
                continue;
            };
            let asked = pay(key, account(1), key + u64::from(is_other) * 100);
            let asked = if is_denial { asked.denied().unwrap() } else { asked };
            let answer = world.apply(vec![asked])[0];
            let Some((was_other, outcome)) = first.get(&key) else {
                prop_assert!(!answer.replayed);
                prop_assert_eq!(answer.outcome.err(), is_denial.then_some(Rejection::RiskDenied));
                paid += if is_denial { 0 } else { key + u64::from(is_other) * 100 };
                first.insert(key, (is_other, answer.outcome));
                continue;
            };
            let expected = if *was_other == is_other { *outcome } else { Err(Rejection::KeyReused) };
            prop_assert_eq!(answer.outcome, expected);
        }
        let posted = world.ledger.account(&account(1)).unwrap().posted;
        prop_assert_eq!(posted, i128::from(OPENING + paid));
    }
}

#[test]
fn what_is_under_way_to_another_shard_is_not_denied() {
    let mut world = World::of(Books { shard: 0, shards: Shards::new(2).unwrap() });
    open(&mut world, 0);
    let away = AccountId::in_slot(7 << 64, Slot::new(4_095).unwrap());
    let asked = pay(1, away, 5);
    let denial = asked.denied().unwrap();
    let mut said = |asked| world.decide(vec![asked]).answers[0];
    assert!(matches!(said(asked), RequestResult::Later { replayed: false }));
    assert!(
        matches!(said(denial), RequestResult::Later { replayed: true }),
        "the denial gets the same answer"
    );
}

#[test]
fn only_the_payers_tenant_records_a_deferral_and_the_key_stays_free() {
    let mut world = World::new();
    (0..2).for_each(|number| open(&mut world, number));
    let payment = pay(1, account(1), 5);
    let note = |deferral| {
        let (payer, key) = (account(0), payment.key);
        let deferred = Deferred { payer, deferral, key, order: None, amount: None };
        request(1, Command::Defer(Box::new(deferred)))
    };
    let answers = world.apply(vec![
        Request { tenant: TenantId(payment.tenant.0 + 1), ..note(Deferral::Review) },
        note(Deferral::Review),
        note(Deferral::Challenge),
        note(Deferral::Review),
        payment.clone(),
    ]);
    let said: Vec<_> = answers.iter().map(|said| (said.outcome.err(), said.replayed)).collect();
    let (foreign, new) = ((Some(Rejection::AccountNotFound), false), (None, false));
    assert_eq!(said, [foreign, new, new, (None, true), new]);
    assert_eq!(world.statement(account(0)).len(), 2, "its opening, and the payment");
}
