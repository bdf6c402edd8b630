//! What a transaction leaves for its readers: its payers' events, and where its legs were renumbered.

#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

use ledger::TransactionState::{self, Expired, Held, Posted, Voided};
use ledger::directory::{Name, Record};
use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{
    ChildScan, Currency, Direction, EventPlace, Outcome, Parent, Portion, Rejection, Request,
    RequestResult, Setting, Shards, TenantId, TransactionAction, TransactionLeg, TransactionMode,
    TransferId, ValueDate, codec,
};
use products::EventKind;

use crate::cluster::{SHARDS, person};
use crate::replay::level_5::record;
use crate::scene::{Layout, OPENING, Party, Scene, minor};
use crate::world::{request, start};

const TENANT: TenantId = TenantId(1);
const TIMEOUT_MS: u64 = 60_000;
const HOLD: TransactionMode = TransactionMode::Hold { timeout_ms: TIMEOUT_MS };
const POST: TransactionMode = TransactionMode::Post;

/// Payers 0 and 3 are on the coordinator, and payer 1 is on another shard. 2 is only paid.
const SHARED_BILL: [(u8, u8); 4] = [(0, 2), (1, 2), (3, 2), (1, 0)];

/// Person `n` is on shard `n % 3`. 0, 1 and 3 have money, and 2, 4 and 6 have none.
fn scene(level: u32) -> Scene {
    let mut scene = Scene::new(level, Layout::CrossShard, TENANT.0);
    for (who, opening) in [(2, 0), (3, OPENING), (4, 0), (6, 0)] {
        scene.open(Party { account: person(who), tenant: TENANT }, opening);
    }
    scene
}

/// Each leg is for 10 fen.
fn create(legs: &[(u8, u8)], mode: TransactionMode, up_to: u64) -> TransactionAction {
    let legs = legs.iter().map(|&(debit, credit)| TransactionLeg {
        debit: person(debit),
        credit: person(credit),
        amount: minor(10),
        currency: Currency::CNY,
    });
    TransactionAction::create(legs.collect(), mode, up_to)
}

fn shards() -> Shards {
    Shards::new(SHARDS).unwrap()
}

fn ask(scene: &mut Scene, action: TransactionAction) -> Outcome {
    scene.ask(TENANT, action.command(shards()))
}

fn events(scene: &Scene, who: u8) -> Vec<(TransferId, TransactionState)> {
    let all = scene.home(person(who)).events(person(who), EventPlace::default());
    let states = all.iter().filter_map(|(_, event)| {
        let EventKind::Transaction { id, state } = EventKind::read(&event.what)? else {
            return None;
        };
        Some((id, state))
    });
    states.collect()
}

fn children(scene: &Scene, who: u8, parent: Parent) -> Vec<Vec<u8>> {
    let scan = ChildScan::new(parent, Direction::OldestFirst, 9);
    scene.home(person(who)).children(&scan).iter().map(|it| it.value.to_vec()).collect()
}

#[test]
fn each_payer_hears_once_of_each_state_of_a_held_transaction() {
    type End = fn(TransferId) -> Option<TransactionAction>;
    let ends: [(End, _); 4] = [
        (|id| Some(TransactionAction::Post(id)), Posted),
        (|id| Some(TransactionAction::PostPart(id, Portion::Legs(vec![(0, minor(1))]))), Posted),
        (|id| Some(TransactionAction::Void(id)), Voided),
        (|_| None, Expired),
    ];
    for (end, state) in ends {
        for (level, told) in [(LEVEL_4, &[0][..]), (LEVEL_5, &[0, 1, 3])] {
            let mut scene = scene(level);
            let id = ask(&mut scene, create(&SHARED_BILL, HOLD, 0)).unwrap().transfer;
            scene.restart();
            match end(id) {
                Some(action) => _ = ask(&mut scene, action).unwrap(),
                None => scene.pass(TIMEOUT_MS),
            }
            for who in 0..4 {
                let all = [(id, Held), (id, state)];
                let expected = if told.contains(&who) { &all[..] } else { &[] };
                assert_eq!(events(&scene, who), expected, "person {who} at level {level}");
            }
        }
    }
}

#[test]
fn a_transaction_that_was_never_held_has_no_events() {
    let mut scene = scene(LEVEL_5);
    ask(&mut scene, create(&[(0, 2), (1, 2), (4, 2)], HOLD, 0)).unwrap_err();
    ask(&mut scene, create(&SHARED_BILL, POST, 0)).unwrap();
    let key = scene.submit(TENANT, create(&SHARED_BILL, HOLD, 0).command(shards()));
    scene.deliver(0, 1);
    scene.pass(ledger::PREPARE_MS_MAX);
    assert_eq!(scene.outcome(key), Some(Err(Rejection::TransactionTimedOut)));
    assert!((0..5).all(|who| events(&scene, who).is_empty()));
}

#[test]
fn every_payer_hears_of_the_end_of_a_transaction_from_before_the_raise() {
    let mut scene = scene(LEVEL_4);
    let id = ask(&mut scene, create(&SHARED_BILL, HOLD, 0)).unwrap().transfer;
    scene.raise_level_to(LEVEL_5);
    ask(&mut scene, TransactionAction::Void(id)).unwrap();
    assert_eq!([1, 3].map(|who| events(&scene, who)), [[(id, Voided)]; 2]);
    record("held-at-raise", LEVEL_4, scene.groups.iter().take(2));
}

/// Sends a request of the coordinator with an attachment, and returns its transaction.
fn ask_with(
    scene: &mut Scene,
    action: TransactionAction,
    attach: impl FnOnce(&mut ledger::Attachments),
) -> TransferId {
    let mut sent = Request { tenant: TENANT, ..request(0, action.command(shards())) };
    sent.attach(attach);
    scene.ask(TENANT, sent.command).unwrap().transfer
}

#[test]
fn another_payers_shard_has_the_value_date() {
    let (mut scene, date) = (scene(LEVEL_5), ValueDate::at(start()));
    let id = ask_with(&mut scene, create(&SHARED_BILL, HOLD, 0), |it| it.value_date = Some(date));
    let stored = children(&scene, 1, Parent::transaction_date(id));
    assert_eq!(stored.last().and_then(|it| codec::get_cold(it).ok()), Some(date));
    record("held-payers", LEVEL_5, scene.groups.iter().take(2));
}

#[test]
fn an_empty_leg_is_recorded_if_it_renumbers_a_later_one() {
    for (level, legs, up_to, gaps) in [
        (LEVEL_5, [(0, 2), (6, 0), (0, 1)], 0b010, &[[1]][..]),
        (LEVEL_5, [(0, 2), (4, 0), (0, 1)], 0b010, &[[1]]),
        (LEVEL_5, [(6, 2), (4, 0), (1, 2)], 0b011, &[[0]]),
        (LEVEL_5, [(0, 2), (0, 1), (4, 0)], 0b110, &[]),
        (LEVEL_4, [(0, 2), (4, 0), (0, 1)], 0b010, &[]),
    ] {
        let mut scene = scene(level);
        let id = ask(&mut scene, create(&legs, POST, up_to)).unwrap().transfer;
        scene.restart();
        assert_eq!(children(&scene, 0, Parent::renumbering(id)), gaps, "{legs:?} at level {level}");
        if gaps == [[0]] {
            record("empty-leg", level, scene.groups.first());
        }
    }
}

#[test]
fn an_empty_share_is_recorded_and_a_retry_may_differ_in_it() {
    let mut scene = scene(LEVEL_5);
    let split = || create(&[(0, 3), (0, 6)], HOLD, 0);
    let id = ask_with(&mut scene, split(), |it| it.renumbered_from = Some(1));
    assert_eq!(children(&scene, 0, Parent::renumbering(id)), [[1]]);

    let first = Request { tenant: TENANT, ..request(999, split().command(shards())) };
    let mut retry = first.clone();
    retry.attach(|it| it.renumbered_from = Some(1));
    let answers = scene.groups.first_mut().unwrap().decide(vec![first, retry]).answers;
    let [RequestResult::Now(first), RequestResult::Now(retry)] = answers[..] else {
        panic!("{answers:?}")
    };
    assert_eq!((retry.outcome, retry.replayed), (Ok(first.outcome.unwrap()), true));
    record("empty-share", LEVEL_5, scene.groups.first());
}

#[test]
fn bare_indexes_are_refused_for_tenants_that_come_after_the_raise() {
    let mut scene = scene(LEVEL_4);
    let switch_on = |scene: &mut Scene| {
        scene.direct(Name::Setting(TENANT, Setting::StrictLegIndexes), Record::Switch(true))
    };
    let is_on = |scene: &Scene, setting| {
        let directory = scene.home(person(0)).ledger.directory();
        [TENANT, TenantId(77)].map(|tenant| directory.is_on(setting, tenant))
    };
    assert_eq!(switch_on(&mut scene), Err(Rejection::InvalidCommand));
    assert_eq!(is_on(&scene, Setting::StrictLegIndexes), [false, false]);
    scene.raise_level_to(LEVEL_5);
    assert_eq!(is_on(&scene, Setting::StrictLegIndexes), [false, true]);
    assert_eq!(is_on(&scene, Setting::CreditSafeguards), [true, true], "as before the raise");
    switch_on(&mut scene).unwrap();
    assert_eq!(is_on(&scene, Setting::StrictLegIndexes), [true, true]);
    record("strict-indexes", LEVEL_4, scene.groups.last());
}
