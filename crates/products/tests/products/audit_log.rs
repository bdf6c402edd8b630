//! Which requests the audit log records, and which seals the ledger accepts.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::days::{Chain, Date, Seal};
use ledger::directory::{ApiKeyRecord, LEVEL_2, LEVEL_FIRST, Name, Placement, Record};
use ledger::{
    Attribution, AuditAction, AuditEntry, AuditRecord, Authority, ChildScan, Command, Direction,
    FreezeScope, Key, Rejection, Request, TenantId, codec,
};
use products::bank::Word;
use products::customer::{Action, Proof};
use products::repayment::Kind;
use strum::IntoEnumIterator as _;

use super::operations::{self as op, Step};
use super::scene::{Layout, OPERATOR, Scene};
use crate::world::{START, request};

const DAY_MS: u64 = 86_400_000;

fn records(scene: &Scene, action: AuditAction) -> Vec<AuditRecord> {
    let scan = ChildScan::new(action.parent(), Direction::OldestFirst, 100);
    let children = scene.groups.iter().flat_map(|group| group.children(&scan));
    children.map(|child| codec::get_cold(&child.value).unwrap()).collect()
}

fn log(scene: &Scene) -> Vec<String> {
    let all = AuditAction::iter().flat_map(|action| records(scene, action));
    all.map(|it| format!("{} {} {}", it.what.action.name(), it.tenant.0, it.what.detail)).collect()
}

fn run(scene: &mut Scene, prepare: fn(&mut Scene) -> Step) {
    let Step::Ask(tenant, command) = prepare(scene) else { panic!("not a request") };
    scene.ask(tenant, command).unwrap();
}

/// One privileged command of each kind, among ordinary ones. None names an actor.
fn busy_day(level: u32) -> Scene {
    let mut scene = Scene::new(level, Layout::Buckets, 1);
    let (payer, authority) = (scene.payer, Authority::Judicial);
    let (account, tenant) = (payer.account, payer.tenant);
    run(&mut scene, op::transfer);
    run(&mut scene, |scene| op::card_order(scene, Kind::TopUp, None));
    scene.bank_says(Word::Paid);
    run(&mut scene, |scene| op::clear_suspense(scene, false));
    scene.ask(tenant, Command::Freeze { account, scope: FreezeScope::All, authority }).unwrap();
    scene.ask(tenant, Command::Unfreeze { account, authority }).unwrap();
    scene.ask(tenant, Command::Unfreeze { account, authority }).unwrap_err();
    let (order, proof) = (op::customer(&mut scene, payer), Some(Proof([1; 32])));
    for (old, new) in [(proof, proof), (None, None)] {
        let action = Action::Password { old, new }.encode();
        scene.ask(tenant, Command::Act { order, action }).unwrap();
    }
    let key = ApiKeyRecord { tenant: TenantId(7), scopes: 2, mac: [9; 32], expires: None };
    for (name, record) in [
        (Name::ApiKey("shop".into()), Record::ApiKey(key)),
        (Name::ApiKey("shop".into()), Record::Gone),
        (Name::Alias(tenant, "lin".into()), Record::Alias(account)),
        (Name::Table("fees".into(), START.plus_ms(DAY_MS)), Record::Table("{}".into())),
    ] {
        scene.direct(name, record).unwrap();
    }
    for (index, learners) in [(1, vec![]), (2, vec![]), (3, vec![4]), (4, vec![])] {
        let record = Record::Placement(Placement { index, voters: vec![1], learners });
        scene
            .ask(OPERATOR, Command::Report { books: account, name: Name::Shard(0), record })
            .unwrap();
    }
    scene
}

#[test]
fn privileged_commands_are_recorded_and_no_others() {
    let mut scene = busy_day(LEVEL_2);
    scene.direct(Name::tenant_pair(TenantId(1), TenantId(2)), Record::Allowed).unwrap();
    scene.restart();
    let expected = [
        "opening_balance 1 1000.00 CNY",
        "opening_balance 1 1000.00 CNY",
        "freeze 1 judicial freeze placed on debits and credits",
        "freeze 1 judicial freeze lifted",
        "password_reset 1 password removed",
        "api_key 7 created with scope tenant",
        "api_key 0 revoked",
        "table 0 published the version effective at 1767312000000 ms",
        "tenant 1 payments with tenant 2 allowed",
        "suspense 0 began the clearing of 1.00 CNY",
        &format!("suspense 0 released to {}", scene.payee.account),
        "membership 0 now has voters [1] and learners [4]",
        "membership 0 now has voters [1] and learners []",
    ];
    assert_eq!(log(&scene), expected);
}

#[test]
fn the_log_begins_with_the_raise() {
    let mut scene = busy_day(LEVEL_FIRST);
    let entry = AuditEntry::Action(AuditAction::Clock.on("cluster", ""), Attribution::default());
    let early = scene.ask(OPERATOR, entry.request(Key::from_u128(0)).command);
    assert_eq!(early, Err(Rejection::InvalidCommand));
    assert!(scene.groups.iter().all(|group| *group.ledger.chain() == Chain::default()));
    scene.raise_level();
    assert_eq!(log(&scene), ["level 0 raised to 2"]);
}

#[test]
fn a_retry_by_another_actor_replays_and_records_nothing() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    let (account, tenant) = (scene.payer.account, scene.payer.tenant);
    let by = |actor: &str| Attribution { actor: actor.into(), reason: "case 17".into() };
    let attempts = [Some(by("key:first")), Some(by("key:second")), None].map(|by| {
        let freeze = Command::OperatorFreeze { account, scope: Some(FreezeScope::Debit) };
        let mut request = Request { tenant, ..request(999, freeze) };
        request.attach(|it| it.attribution = by);
        let answer = scene.groups[0].apply(vec![request])[0];
        answer.outcome.map(|_| answer.replayed)
    });
    assert_eq!(attempts, [Ok(false), Ok(true), Ok(true)]);
    let what = AuditAction::Freeze.on(account.to_string(), "risk freeze placed on debits");
    let expected = AuditRecord { tenant, what, by: by("key:first") };
    assert_eq!(records(&scene, AuditAction::Freeze), [expected]);
}

#[test]
fn days_are_sealed_in_order_after_their_end_and_once() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    for ms in [1, DAY_MS, 900 * DAY_MS] {
        scene.pass(ms);
    }
    let taken = [(1, 1), (0, 2), (0, 1), (0, 1), (0, 2), (0, 3)].map(|(tenant, number)| {
        let seal = AuditEntry::Seal(Seal { number, date: Date(u64::MAX), hash: [1; 32] });
        scene.restart();
        scene.ask(TenantId(tenant), seal.request(Key::from_u128(0)).command).is_ok()
    });
    assert_eq!(taken, [false, false, true, false, true, false]);
}
