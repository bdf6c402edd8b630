//! What the festival's envelopes cost each replica, on 16 shards of one group.

use std::collections::BTreeMap;

use ledger::{
    AccountId, AccountKind, Annotated, Annotation, Command, Currency, OrderId, Request,
    SIGNED_MS_MAX, Signature, Signed,
};
use products::customer::wallet::{Device, PublicKey, WalletAction, record_id};
use products::customer::{self, CLASS_MAX, Identity, Proof};
use products::envelope::{Action, Split, Terms};
use products::tables::PAYMENTS;

use crate::cluster::Cluster;
use crate::work::{ACCOUNTS, TENANT, account_id, amount, key, uuid_v7};
use crate::workloads::{OPERATIONS, finish};

pub(crate) const SHARDS: u16 = 16;

/// The amount of each envelope, in minor units.
const TOTAL: u64 = 8_800;

pub(crate) const GREETING: &str = "恭喜发财，大吉大利";

const PASSWORD: Proof = Proof([1; 32]);

const PUBLIC_KEY: PublicKey = PublicKey { x: [1; 32], y: [2; 32] };

pub(crate) fn sends() {
    let mut cluster = Cluster::new(SHARDS);
    cluster.start_counting();
    send(&mut cluster, OPERATIONS, 3);
    finish("send", cluster);
}

/// Envelopes with a greeting and a device's signature, from protected wallets with limits.
pub(crate) fn protected_sends() {
    let mut cluster = Cluster::new(SHARDS);
    cluster.publish(PAYMENTS, r#"{ "class_3_year_max_minor": 20000000 }"#);
    cluster.submit((0..OPERATIONS).flat_map(protection));
    let signatures: Vec<_> = (0..OPERATIONS).map(|it| signature(&cluster, it)).collect();
    cluster.start_counting();
    send_with(&mut cluster, OPERATIONS, 3, GREETING, &signatures);
    let used = |ledger: &ledger::Ledger, number| {
        let record = ledger.order(&record_id(TENANT, account_id(number)))?;
        let today = products::BusinessDate::at(ledger.now());
        Some(customer::Body::of(record).counters.used(customer::Count::Out, today).sum())
    };
    assert!((0..OPERATIONS).all(|it| used(cluster.home(account_id(it)), it) == Some(TOTAL)));
    finish("protected-send", cluster);
}

/// Paying claims, by receivers on any shard.
pub(crate) fn claims(shares: u16) {
    let mut cluster = Cluster::new(SHARDS);
    let envelopes = OPERATIONS.div_ceil(shares.into());
    send(&mut cluster, envelopes, shares);
    cluster.start_counting();
    claim_all(&mut cluster, envelopes);
    finish(&format!("share-of-{shares}"), cluster);
}

/// The same claims, of envelopes with a greeting. No receiver's shard has the sender's key yet.
pub(crate) fn greeted_claims(shares: u16) {
    let mut cluster = Cluster::new(SHARDS);
    let envelopes = OPERATIONS.div_ceil(shares.into());
    send_with(&mut cluster, envelopes, shares, GREETING, &[]);
    cluster.start_counting();
    claim_all(&mut cluster, envelopes);
    for number in 0..OPERATIONS {
        let (ledger, envelope) = (cluster.home(receiver(number)), claimed(number, envelopes));
        if ledger.order(&envelope).is_some() {
            // The envelope's own shard has the original, which has left memory.
            continue;
        }
        let scan = Annotated::Order(envelope).scan();
        let copy = ledger.recent_children(&scan).pop().expect("the receiver's shard has a copy");
        let read = ledger.read_annotation(&copy.value).expect("it decodes");
        assert_eq!(read.annotation.memo(), GREETING);
    }
    finish(&format!("greeted-share-of-{shares}"), cluster);
}

fn claim_all(cluster: &mut Cluster, envelopes: u64) {
    cluster.submit_to_group(&(0..OPERATIONS).map(|it| claim(it, envelopes)).collect::<Vec<_>>());
    assert_eq!((cluster.tally.shares, cluster.total(AccountKind::Unclaimed)), (OPERATIONS, 0));
}

/// Gives a wallet a verified identity, a daily limit, a password and a device key, and protects it.
fn protection(number: u64) -> impl Iterator<Item = Request> {
    let account = account_id(number);
    let (order, terms) = (record_id(TENANT, account), customer::Terms { account }.encode());
    let identity = Identity { class: CLASS_MAX, is_name_checked: true, is_face_checked: true };
    let device =
        Device { public_key: PUBLIC_KEY, label: "Phone".to_owned(), credential_id: vec![3; 20] };
    let actions = [
        customer::Action::Identify(identity),
        customer::Action::Limit(Some(100 * TOTAL)),
        customer::Action::Password { old: None, new: Some(PASSWORD) },
        customer::Action::Wallet(WalletAction::Protect),
        customer::Action::Wallet(WalletAction::Enrol { nonce: number, proof: PASSWORD, device }),
    ];
    let make = Command::Make { order, currency: Currency::CNY, terms, seed: [7; 32] };
    let actions = actions.map(|it| Command::Act { order, action: it.encode() });
    let commands = [make].into_iter().chain(actions).zip(1..);
    commands.map(|(command, step)| Request { key: key(step), tenant: TENANT, command })
}

fn signature(cluster: &Cluster, number: u64) -> Signature {
    let (wallet, x) = (account_id(number), PUBLIC_KEY.x);
    let ledger = cluster.home(wallet);
    let record = ledger.order(&record_id(TENANT, wallet)).expect("it was made");
    let key = customer::Body::of(record).device_keys().first().expect("it was enrolled").id;
    Signature::Verified(Signed { wallet, key, x, expires: ledger.now().plus_ms(SIGNED_MS_MAX) })
}

pub(crate) fn envelope_id(number: u64) -> OrderId {
    OrderId::new(AccountKind::Envelope, uuid_v7(number), account_id(number).slot())
}

/// Claims go to the envelopes in turn.
fn claimed(number: u64, envelopes: u64) -> OrderId {
    envelope_id(number.checked_rem(envelopes).expect("there are envelopes"))
}

fn receiver(number: u64) -> AccountId {
    account_id(number.wrapping_add(ACCOUNTS / 2 + 1) % ACCOUNTS)
}

pub(crate) fn claim(number: u64, envelopes: u64) -> Request {
    let action = Action::Open { receiver: receiver(number) }.encode();
    let command = Command::Act { order: claimed(number, envelopes), action };
    Request { key: key(number), tenant: TENANT, command }
}

pub(crate) fn send(cluster: &mut Cluster, envelopes: u64, shares: u16) {
    send_with(cluster, envelopes, shares, "", &[]);
}

fn send_with(
    cluster: &mut Cluster,
    envelopes: u64,
    shares: u16,
    greeting: &str,
    signatures: &[Signature],
) {
    let mut signatures = signatures.iter().copied();
    let request = |number| {
        let mut request = sending(number, shares, greeting);
        request.attach(|it| it.signature = signatures.next());
        request
    };
    cluster.submit_to_group(&(0..envelopes).map(request).collect::<Vec<_>>());
    assert_eq!(cluster.total(AccountKind::Envelope), i128::from(envelopes.saturating_mul(TOTAL)));
}

/// The request that creates an envelope and pays it.
pub(crate) fn sending(number: u64, shares: u16, greeting: &str) -> Request {
    let annotation = Annotation::new(greeting.to_owned(), BTreeMap::new()).expect("it is short");
    let (total, currency) = (amount(TOTAL), Currency::CNY);
    let (sender, order) = (account_id(number), envelope_id(number));
    let terms = Terms { sender, total, shares, split: Split::Lucky }.encode();
    let make = Command::Make { order, currency, terms, seed: [7; 32] };
    let mut make = Request { key: key(number), tenant: TENANT, command: make };
    make.attach(|it| it.annotation = annotation);
    let pay = Command::Transfer { debit: sender, credit: order.payee(), amount: total, currency };
    let mut request = Request { key: key(number), tenant: TENANT, command: pay };
    request.create_first(&make.command);
    request
}
