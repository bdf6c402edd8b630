//! Memos and metadata on three real ledgers: what is stored where, and when.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

mod erasure;

use std::collections::BTreeMap;

use ledger::directory::{LEVEL_2, LEVEL_FIRST};
use ledger::{
    AccountId, AccountKind, Amount, Annotated, Annotation, AnnotationError, Books, ChildScan,
    Command, Currency, Direction, HoldId, IndexEntry, Leg, Message, ObjectType, OrderId, Outcome,
    Rejection, Shards, StoredAnnotation, TenantId, metadata_index,
};
use products::{Business, Rate, envelope, merchant};

use crate::cluster::{Cluster, SHARDS, person};
use crate::world::{World, request};

const CNY: Currency = Currency::CNY;

/// Person `n` has an account on shard `n`.
fn cluster(level: u32) -> Cluster {
    let shards = Shards::new(SHARDS).unwrap();
    let world = |shard| {
        let mut world = World::with_products(Books { shard, shards }, &Business);
        world.ledger.start_at_level(level).unwrap();
        world
    };
    let mut cluster =
        Cluster { shards: (0..SHARDS).map(world).collect(), outcomes: BTreeMap::new(), asked: 0 };
    for who in 0..3 {
        cluster.ask(open(person(who)));
    }
    cluster
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn open(account: AccountId) -> Command {
    Command::Open { account, currency: CNY, kind: AccountKind::Wallet, opening: Some(minor(1_000)) }
}

fn pay(credit: AccountId, units: u64) -> Command {
    Command::Transfer { debit: person(0), credit, amount: minor(units), currency: CNY }
}

fn note(memo: &str, value: &str) -> Annotation {
    Annotation::new(memo.into(), [("k".into(), value.into())].into()).unwrap()
}

fn with(annotation: &Annotation, command: Command) -> Command {
    let mut request = request(0, command);
    request.attach(|attachments| attachments.annotation = annotation.clone());
    request.command
}

/// Runs a command to its end. Every shard restarts before and after the messages are delivered.
fn run(cluster: &mut Cluster, command: Command) -> Outcome {
    let key = cluster.ask(command);
    cluster.shards.iter_mut().for_each(World::checkpoint);
    for from in (0..3).flat_map(|_| 0..SHARDS) {
        (0..SHARDS).for_each(|to| cluster.carry(from, to));
    }
    cluster.shards.iter_mut().for_each(World::checkpoint);
    cluster.outcomes[&key]
}

/// The shards that have this annotation for an object.
fn holders(cluster: &Cluster, object: Annotated, annotation: &Annotation) -> Vec<usize> {
    let has = |world: &World| {
        let is_marked = |span| !world.children(&ChildScan::newest(span)).is_empty();
        let stored =
            world.children(&object.scan()).pop().and_then(|it| StoredAnnotation::read(&it.value));
        object.span().is_none_or(is_marked) && stored.is_some_and(|it| it.annotation == *annotation)
    };
    (0..3).filter(|shard| has(&cluster.shards[*shard])).collect()
}

fn indexed(cluster: &Cluster, kind: ObjectType, key: &str, value: &str) -> Vec<Annotated> {
    let scan =
        ChildScan::new(metadata_index(TenantId(0), kind, key, value), Direction::OldestFirst, 9);
    let children = cluster.shards.iter().flat_map(|world| world.children(&scan));
    children.map(|child| IndexEntry::read(&child.value).unwrap().object).collect()
}

/// 20 pairs of 2,048 bytes.
fn full_metadata() -> BTreeMap<String, String> {
    (10..30).map(|key| (key.to_string(), "v".repeat(if key == 10 { 108 } else { 100 }))).collect()
}

#[test]
fn the_limits_are_exact() {
    let changed = |key: &str, bytes| {
        let mut metadata = full_metadata();
        metadata.insert(key.into(), "v".repeat(bytes));
        Annotation::new(String::new(), metadata)
    };
    assert_eq!(changed("11", 101), Err(AnnotationError::MetadataTooLong(2_049)));
    assert_eq!(changed("30", 0), Err(AnnotationError::TooManyPairs(21)));
    assert_eq!(Annotation::new("m".repeat(257), [].into()), Err(AnnotationError::MemoTooLong(257)));
    for key in ["", "a=b"] {
        let annotation = Annotation::new(String::new(), [(key.into(), "v".into())].into());
        assert_eq!(annotation, Err(AnnotationError::InvalidKey));
    }
}

#[test]
fn the_longest_transfer_sends_one_copy_to_each_shard_and_is_indexed_once() {
    let mut cluster = cluster(LEVEL_2);
    let full = Annotation::new("m".repeat(256), full_metadata()).unwrap();
    let leg = |who| Leg { debit: person(0), credit: person(who), amount: minor(1) };
    let legs = [leg(1), leg(2)].repeat(32);
    let command = with(&full, Command::MultiTransfer { initiator: person(0), currency: CNY, legs });
    let object = Annotated::Transfer(run(&mut cluster, command).unwrap().transfer);
    assert_eq!(holders(&cluster, object, &full), [0, 1, 2]);
    assert_eq!(indexed(&cluster, ObjectType::Transfer, "29", &"v".repeat(100)), [object]);
    let payer = &cluster.shards[0].ledger;
    assert_eq!((payer.last_sent(1), payer.unsettled(1)), (33, 0));
}

#[test]
fn a_copy_goes_ahead_of_its_money_and_a_rejection_leaves_nothing() {
    let mut cluster = cluster(LEVEL_2);
    cluster.ask(with(&note("", "too much"), pay(person(1), 5_000)));
    cluster.ask(pay(person(1), 1));
    cluster.ask(with(&note("rent", "may"), pay(person(1), 1)));
    let sent: Vec<_> = cluster.shards[0].ledger.outbox(1, 0).map(|it| it.message).collect();
    assert!(
        matches!(sent[..], [Message::Pay(_), Message::Annotation(_), Message::Pay(_)]),
        "{sent:?}"
    );
    assert_eq!(indexed(&cluster, ObjectType::Transfer, "k", "too much"), []);
}

#[test]
fn every_post_inherits_from_its_hold() {
    let (mut cluster, note) = (cluster(LEVEL_2), note("deposit", "room 12"));
    let (debit, credit) = (person(0), person(2));
    let hold = HoldId::in_slot(1 << 20, debit.slot());
    let place =
        Command::Hold { debit, hold, credit, amount: minor(9), currency: CNY, timeout_ms: 60_000 };
    run(&mut cluster, with(&note, place)).unwrap();
    for amount in [Some(minor(4)), None] {
        let posted =
            run(&mut cluster, Command::Post { hold, amount, release_rest: false }).unwrap();
        assert_eq!(holders(&cluster, Annotated::Transfer(posted.transfer), &note), [0, 2]);
    }
    assert_eq!(indexed(&cluster, ObjectType::Hold, "k", "room 12"), [Annotated::Hold(hold)]);
}

#[test]
fn an_entry_reports_the_memory_that_its_annotations_take() {
    let mut cluster = cluster(LEVEL_2);
    let full = Annotation::new(String::new(), full_metadata()).unwrap();
    let mut bytes =
        |key, command| cluster.shards[0].decide(vec![request(key, command)]).child_bytes;
    assert!(bytes(98, with(&full, pay(person(1), 1))) > 4_096);
    assert_eq!(bytes(99, pay(person(1), 1)), 0);
}

#[test]
fn an_update_keeps_the_memo_and_the_first_version() {
    let (mut cluster, account) = (cluster(LEVEL_2), person(3));
    run(&mut cluster, with(&note("savings", "old"), open(account))).unwrap();
    for account in [account, account, person(0)] {
        run(&mut cluster, with(&note("", "new"), Command::SetMetadata { account })).unwrap();
    }
    let object = Annotated::Account(account);
    assert_eq!(holders(&cluster, object, &note("savings", "new")), [0]);
    assert_eq!(holders(&cluster, Annotated::Opening(account), &note("savings", "old")), [0]);
    assert_eq!(holders(&cluster, Annotated::Opening(person(0)), &Annotation::default()), [0]);
    assert_eq!(indexed(&cluster, ObjectType::Account, "k", "new").len(), 2);

    let foreign =
        ledger::Request { tenant: TenantId(7), ..request(99, Command::SetMetadata { account }) };
    assert_eq!(cluster.shards[0].apply(vec![foreign])[0].outcome, Err(Rejection::AccountNotFound));
    run(&mut cluster, Command::SetMetadata { account }).unwrap();
    assert_eq!(holders(&cluster, object, &note("savings", "").without_metadata()), [0]);
}

#[test]
fn a_greeting_reaches_the_sender_and_each_receiver() {
    let (mut cluster, greeting) = (cluster(LEVEL_2), note("恭喜发财", "family"));
    let order = OrderId::new(AccountKind::Envelope, 1 << 16, person(1).slot());
    let terms = envelope::Terms {
        sender: person(0),
        total: minor(8),
        shares: 2,
        split: envelope::Split::Even,
    }
    .encode();
    run(
        &mut cluster,
        with(&greeting, Command::Make { order, currency: CNY, terms, seed: [0; 32] }),
    )
    .unwrap();
    run(&mut cluster, pay(order.payee(), 8)).unwrap();
    assert_eq!(holders(&cluster, Annotated::Order(order), &greeting), [0, 1]);
    let action = envelope::Action::Open { receiver: person(2) }.encode();
    run(&mut cluster, Command::Act { order, action }).unwrap();
    assert_eq!(holders(&cluster, Annotated::Order(order), &greeting), [0, 1, 2]);
    assert_eq!(indexed(&cluster, ObjectType::Envelope, "k", "family"), [Annotated::Order(order)]);
}

#[test]
fn the_payer_of_a_charge_gets_its_annotation_and_that_of_a_refund() {
    let (mut cluster, tea, cold) = (cluster(LEVEL_2), note("tea", "1"), note("it was cold", "2"));
    let order = OrderId::new(AccountKind::Charge, 1 << 16, person(1).slot());
    let terms = merchant::Terms {
        merchant: person(1),
        amount: minor(8),
        fee: Rate::ZERO,
        share_cap: Rate::ZERO,
    }
    .encode();
    run(&mut cluster, with(&tea, Command::Make { order, currency: CNY, terms, seed: [0; 32] }))
        .unwrap();
    run(&mut cluster, pay(order.payee(), 7)).unwrap_err();
    assert_eq!(holders(&cluster, Annotated::Order(order), &tea), [1]);
    run(&mut cluster, pay(order.payee(), 8)).unwrap();
    assert_eq!(holders(&cluster, Annotated::Order(order), &tea), [0, 1]);

    let refund = Command::Act { order, action: merchant::Action::Refund(minor(3)).encode() };
    let refund = Annotated::Transfer(run(&mut cluster, with(&cold, refund)).unwrap().transfer);
    assert_eq!(holders(&cluster, refund, &cold), [0, 1]);
    assert_eq!(indexed(&cluster, ObjectType::Refund, "k", "2"), [refund]);
}

#[test]
fn level_1_refuses_an_annotation_and_ignores_a_batch_name() {
    assert_eq!(with(&note("rent", ""), pay(person(1), 1)).level(&Business), LEVEL_2);
    let mut line = request(0, pay(person(1), 1));
    line.attach(|attachments| attachments.batch = Some("may".into()));
    assert_eq!(line.command.level(&Business), LEVEL_FIRST);
    let digest = |level, command: &Command| {
        let mut cluster = cluster(level);
        run(&mut cluster, command.clone()).unwrap();
        cluster.shards[0].ledger.digest()
    };
    assert_eq!(digest(LEVEL_FIRST, &line.command), digest(LEVEL_FIRST, line.command.bare()));
    assert_ne!(digest(LEVEL_2, &line.command), digest(LEVEL_2, line.command.bare()));
}
