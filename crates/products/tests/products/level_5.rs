//! A scene for each rule of level 5 that no other test here reaches. Their logs are [pinned](crate::replay::level_5).

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::batch::RunWriter;
use ledger::directory::{Name, Record};
use ledger::feature::LEVEL_5;
use ledger::privacy::Secret;
use ledger::{
    AccountId, AccountKind, Annotated, Annotation, Attachments, AuditEntry, Batch, Books,
    ChildScan, Command, CredentialKind, Currency, EventPlace, HoldId, Key, Leg, ObjectType,
    OrderId, PairTag, Rejection, Request, Shards, Signature, Signed, TenantId, ValueDate,
    metadata_index,
};
use products::bank::Word;
use products::closure::Wallet;
use products::customer::wallet::{
    Device, PublicKey, Scope, StandingTerms, WalletAction, WalletEvent,
};
use products::customer::{self, Proof};
use products::service::{self, Mode, Policy, Stage};
use products::{Business, EventKind, envelope, merchant};

use crate::cluster::person;
use crate::operations::{self as op, UNITS};
use crate::replay::level_5::{GROUP, record, record_group};
use crate::scene::{BANK, Layout, OPENING, Party, Scene, minor};
use crate::world::{START, World, request, start};

const TENANT: TenantId = TenantId(1);
const CNY: Currency = Currency::CNY;
const HOUR_MS: u64 = 3_600_000;

/// The payer is person 0 on the first shard, and the payee person 1 on the second.
fn scene() -> Scene {
    Scene::new(LEVEL_5, Layout::CrossShard, TENANT.0)
}

fn with(command: Command, attach: impl FnOnce(&mut Attachments)) -> Command {
    let mut request = request(0, command);
    request.attach(attach);
    request.command
}

fn entropy() -> Request {
    AuditEntry::Entropy(Secret([7; 16])).request(Key::from_u128(1))
}

fn note(memo: &str) -> Annotation {
    Annotation::new(memo.into(), [("flat".into(), "4B".into())].into()).unwrap()
}

fn envelope(sender: AccountId) -> (OrderId, Command) {
    let order = OrderId::new(AccountKind::Envelope, 1 << 20, sender.slot());
    let terms =
        envelope::Terms { sender, total: minor(UNITS), shares: 2, split: envelope::Split::Even };
    (order, Command::Make { order, currency: CNY, terms: terms.encode(), seed: [0; 32] })
}

#[test]
fn early_guarded_and_denied_keys_pay_at_most_once() {
    let mut scene = Scene::new(LEVEL_5, Layout::SameShard, TENANT.0);
    let (payer, payee) = (scene.payer, scene.payee);
    let keyed = |key, command| Request { tenant: TENANT, ..request(key, command) };
    let pay = |key, from: Party| keyed(key, op::pays(from, payee.account, 1));
    let world = &mut scene.groups[0];
    let mut send = |request: &Request| {
        let answer = world.apply(vec![request.clone()])[0];
        answer.outcome.map(|_| answer.replayed)
    };

    let later = u128::from(start().plus_ms(HOUR_MS).0);
    let key = Key::from_uuid_v7(later << 80 | 7 << 76 | 0b10 << 62).unwrap();
    let early = Request { key, ..pay(0, payer) };
    assert_eq!([send(&early), send(&early)], [Ok(false), Ok(true)]);

    let mut guarded = keyed(100, op::pays(payee, payer.account, 1));
    guarded.attach(|it| it.other_key = Some(pay(100, payer).scoped_key()));
    assert_eq!([send(&pay(100, payer)), send(&guarded)], [Ok(false), Err(Rejection::KeyReused)]);

    let (order, make) = envelope(payer.account);
    let mut sending = keyed(101, op::pays(payer, order.payee(), UNITS));
    let mut denial = sending.denied().unwrap();
    denial.attach(|it| it.credential = Some(CredentialKind::Session));
    sending.create_first(&make);
    assert_eq!([send(&denial), send(&sending)], [Err(Rejection::RiskDenied); 2]);
    assert!(world.order(&order).is_none());
    assert!(world.ledger.outcome(&denial.scoped_key().mark(CredentialKind::Session)).is_some());
    record("keys", LEVEL_5, [&*world]);
}

#[test]
fn the_post_of_a_hold_takes_its_value_date_to_the_payee() {
    let mut scene = scene();
    let (debit, credit, amount) = (scene.payer.account, scene.payee.account, minor(UNITS));
    let hold = HoldId::from_u128(debit.to_u128());
    let place = Command::Hold { debit, hold, credit, amount, currency: CNY, timeout_ms: HOUR_MS };
    scene.ask(TENANT, place).unwrap();
    let date: ValueDate = "2025-12-24".parse().unwrap();
    let post = Command::Post { hold, amount: None, release_rest: true };
    scene.ask(TENANT, with(post, |it| it.value_date = Some(date))).unwrap();
    let sent = |entry: &Vec<u8>| format!("{:?}", Batch::decode(entry).unwrap().requests());
    assert!(scene.groups[1].entries().iter().any(|it| sent(it).contains(&format!("{date:?}"))));
    assert_eq!(scene.balance(scene.payee), i128::from(OPENING + UNITS));
    record("dated-post", LEVEL_5, &scene.groups[..2]);
}

#[test]
fn a_refund_to_a_closed_wallet_reaches_its_closure_or_its_card() {
    for (name, is_by_card) in [("late-refund", false), ("late-card-refund", true)] {
        let mut scene = scene();
        let (payer @ Party { account, tenant }, payee) = (scene.payer, scene.payee);
        op::begun(&mut scene, if is_by_card { op::pay_charge_by_card } else { op::pay_charge });
        scene.bank_says(Word::Paid);
        let rest = scene.balance(payer).try_into().unwrap();
        scene.ask(tenant, op::pays(payer, payee.account, rest)).unwrap();
        scene.ask(tenant, Command::Close { account }).unwrap();

        let order = op::charge(&mut scene, payee, UNITS);
        let action = merchant::Action::Refund(minor(UNITS)).encode();
        scene.ask(tenant, Command::Act { order, action }).unwrap();
        scene.pass(1);
        scene.bank_says(Word::Paid);
        let closure = scene.home(account).order(&Wallet { tenant, account }.closure()).unwrap();
        let arrived = (closure.balance, scene.total(AccountKind::BankOut(BANK)));
        assert_eq!(arrived, if is_by_card { (0, UNITS.into()) } else { (UNITS, 0) });
        record(name, LEVEL_5, &scene.groups[..2]);
    }
}

#[test]
fn a_wire_to_several_wallets_is_encrypted_and_indexed_by_its_tag() {
    let mut scene = scene();
    for world in &mut scene.groups[..2] {
        world.apply(vec![entropy()]);
    }
    let (payer, bank) = (scene.payer, person(3));
    scene.direct(Name::OverdraftCap(TENANT, CNY), Record::Number(UNITS)).unwrap();
    let kind = AccountKind::External;
    scene.ask(TENANT, Command::Open { account: bank, currency: CNY, kind, opening: None }).unwrap();
    scene.ask(TENANT, Command::SetLimit { account: bank, limit: UNITS }).unwrap();
    let legs = [(scene.payee.account, 1), (payer.account, UNITS - 1)].map(|(credit, units)| Leg {
        debit: bank,
        credit,
        amount: minor(units),
    });
    let wire = Command::MultiTransfer { initiator: bank, currency: CNY, legs: legs.into() };
    let wire = with(wire, |it| {
        (it.annotation, it.pair_tags) = (note("March rent"), Some(vec![PairTag([9; 16])]));
    });
    let wire = Annotated::Transfer(scene.ask(TENANT, wire).unwrap().transfer);

    let order = op::customer(&mut scene, payer);
    let act = Command::Act { order, action: customer::Action::Limit(None).encode() };
    let denial = Request { tenant: TENANT, ..request(100, act) }.denied().unwrap();
    assert_eq!(scene.groups[0].apply(vec![denial])[0].outcome, Err(Rejection::RiskDenied));

    let home = &scene.groups[0];
    let stored = home.children(&wire.scan()).pop().unwrap().value;
    assert_eq!(home.ledger.read_annotation(&stored).unwrap().annotation.memo(), "March rent");
    assert!(!stored.windows(4).any(|it| it == b"rent"));
    let unkeyed = metadata_index(TENANT, ObjectType::Transfer, "flat", "4B");
    assert!(home.children(&ChildScan::newest(unkeyed)).is_empty());
    record("text", LEVEL_5, &scene.groups[..2]);
}

#[test]
fn a_device_key_pays_until_a_new_password_ends_it() {
    let mut scene = Scene::new(LEVEL_5, Layout::SameShard, TENANT.0);
    let (payer, payee, proof) = (scene.payer, scene.payee.account, Proof([1; 32]));
    let order = op::customer(&mut scene, payer);
    let act = |action: customer::Action| Command::Act { order, action: action.encode() };
    let public_key = PublicKey { x: [3; 32], y: [4; 32] };
    let device = Device { public_key, label: "Phone".into(), credential_id: vec![5; 16] };
    let terms = StandingTerms {
        scope: Scope::Account(person(6)),
        payment_max: minor(1),
        day_max: minor(1),
    };
    let standing =
        WalletAction::AuthorizeStanding { nonce: 8, proof, terms, currency: CNY, ttl_ms: HOUR_MS };
    scene.ask(TENANT, act(customer::Action::Password { old: None, new: Some(proof) })).unwrap();
    for action in [WalletAction::Protect, WalletAction::Enrol { nonce: 7, proof, device }, standing]
    {
        scene.ask(TENANT, act(customer::Action::Wallet(action))).unwrap();
    }
    let key = customer::Body::of(&scene.groups[0].order(&order).unwrap()).device_keys()[0].id;
    let expires = start().plus_ms(60_000);
    let signature = Signature::Verified(Signed { wallet: payer.account, key, x: [3; 32], expires });
    let pay = |signature| with(op::pays(payer, payee, UNITS), |it| it.signature = Some(signature));

    scene.ask(TENANT, pay(signature)).unwrap();
    scene.ask(TENANT, pay(Signature::Invalid)).unwrap_err();
    let change = customer::Action::Password { old: Some(proof), new: Some(Proof([2; 32])) };
    scene.ask(TENANT, act(change)).unwrap();
    scene.ask(TENANT, pay(signature)).unwrap_err();
    assert_eq!(scene.balance(payer), i128::from(OPENING - UNITS));
    let events = scene.groups[0].events(payer.account, EventPlace::default());
    let of_wallet = |it| if let EventKind::Wallet(event) = it { Some(event) } else { None };
    let events: Vec<_> =
        events.iter().filter_map(|(_, it)| of_wallet(EventKind::read(&it.what)?)).collect();
    assert!(
        matches!(
            events[..],
            [.., WalletEvent::Signed { .. }, WalletEvent::Revoked(_), WalletEvent::KeyRevoked(_)]
        ),
        "{events:?}"
    );
    record("device-keys", LEVEL_5, scene.groups.first());
}

#[test]
fn a_suspended_gray_release_resumes_as_one() {
    let mut scene = scene();
    let merchant = scene.payer.account;
    let order = service::record_id(TENANT, merchant, "bikes");
    let policy = Policy { mode: Mode::DepositFree, threshold: 550, risk_cap: minor(10_000) };
    let (code, title, licence) = ("bikes".into(), String::new(), String::new());
    let terms = service::Terms { merchant, code, title, licence, policy }.encode();
    scene.ask(TENANT, Command::Make { order, currency: CNY, terms, seed: [0; 32] }).unwrap();
    for (action, stage) in [
        (service::Action::Waive { to: Stage::Gray }, Stage::Gray),
        (service::Action::Suspend("complaints".into()), Stage::Suspended),
        (service::Action::Resume, Stage::Gray),
    ] {
        scene.ask(TENANT, Command::Act { order, action: action.encode() }).unwrap();
        let service = scene.home(order.payee()).order(&order).unwrap();
        assert_eq!(service::Body::read(&service).unwrap().stage, stage);
    }
    record("gray-suspension", LEVEL_5, [scene.home(order.payee())]);
}

/// The group has shards 0 to 2 of four, and each shard has one account.
#[test]
fn a_group_hands_text_over_with_the_money_and_reads_a_run_of_payments() {
    let shards = Shards::new(4).unwrap();
    let [first, second, third, outside] = [0, 1, 2, 3].map(|shard| Party {
        account: AccountId::in_slot(1 << 20, shards.first_slot(shard)),
        tenant: TenantId(0),
    });
    let open = |Party { account, .. }| {
        let (kind, opening) = (AccountKind::Wallet, Some(minor(OPENING)));
        Command::Open { account, currency: CNY, kind, opening }
    };
    let keyed = |from: u64, commands: Vec<Command>| -> Vec<Request> {
        (from..).zip(commands).map(|(key, command)| request(key, command)).collect()
    };
    let (order, make) = envelope(first.account);
    let claim = |Party { account: receiver, .. }| Command::Act {
        order,
        action: envelope::Action::Open { receiver }.encode(),
    };
    let noted = |command, memo| with(command, |it| it.annotation = note(memo));
    let batches = [
        vec![entropy()],
        keyed(10, [first, second, third].map(open).into()),
        keyed(20, vec![noted(op::pays(first, second.account, 1_000), "rent")]),
        keyed(30, vec![noted(make, "恭喜发财"), op::pays(first, order.payee(), UNITS)]),
        keyed(40, vec![claim(second), claim(third)]),
    ];
    let mut entries: Vec<_> =
        batches.map(|requests| Batch::new(START, requests).unwrap().encode().unwrap()).into();

    let mut sender = World::with_products(Books { shard: 3, shards }, &Business);
    sender.ledger.start_at_level(LEVEL_5).unwrap();
    sender.apply(keyed(1, vec![open(outside)]));
    sender.decide(keyed(2, [1, 2].map(|units| op::pays(outside, third.account, units)).into()));
    sender.decide(keyed(4, vec![op::pays(outside, third.account, 4)]));
    let (mut run, deliveries) =
        (RunWriter::default(), Vec::from_iter(sender.ledger.deliveries(2, 0)));
    deliveries.iter().for_each(|delivery| run.push(delivery, true).unwrap());
    let entry = [&Batch::head(START, 3)[..], run.bytes()].concat();
    assert!(entry.len() < Batch::new(START, deliveries).unwrap().encode().unwrap().len());
    entries.push(entry);

    let ledgers = GROUP.after(entries.iter().cloned());
    let gains = [(1, second), (2, third)].map(|(shard, it)| {
        ledgers[shard].account(&it.account).unwrap().posted - i128::from(OPENING)
    });
    assert_eq!(gains, [1_050, 57], "nothing waits in a channel");
    record_group(entries);
}
