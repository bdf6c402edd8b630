//! The operations that are counted. Each workload checks that they took effect, because a rejection would be cheaper.

use ledger::{AccountId, AccountKind, Command, Currency, OrderId, Request, Shards};
use products::{Rate, envelope, merchant};

use crate::callgrind::{end_part, end_part_of};
use crate::cluster::Cluster;
use crate::festival;
use crate::history::spill;
use crate::work::{
    ACCOUNTS, TENANT, TRANSFERS_PER_BATCH, account_id, amount, key, transfer, uuid_v7,
};

/// Enough to spread the cost of growing tables, and few enough to take seconds under callgrind.
pub(crate) const BATCHES: u64 = 20;

/// Operations in each workload.
pub(crate) const OPERATIONS: u64 = BATCHES * TRANSFERS_PER_BATCH;

/// Each envelope has ten shares.
const ENVELOPES: u64 = OPERATIONS / 10;
const MERCHANTS: u64 = 100;

/// The amount of each envelope and charge, in minor units.
const PRICE: u64 = 8_800;

pub const WORKLOADS: &[(&str, fn())] = &[
    ("local", local_transfers),
    ("cross-shard", cross_shard_transfers),
    ("in-group", transfers_in_a_group),
    ("busy-accounts", ten_transfers_for_each_account),
    ("claim", envelope_claims),
    ("send", festival::sends),
    ("share-of-3", || festival::claims(3)),
    ("share-of-100", || festival::claims(100)),
    ("protected-send", festival::protected_sends),
    ("greeted-share-of-3", || festival::greeted_claims(3)),
    ("greeted-share-of-100", || festival::greeted_claims(100)),
    ("checkout", checkouts),
    ("tables", crate::tables::use_tables),
    ("risk", crate::risk::screen),
    #[cfg(feature = "gateway")]
    ("gateway", crate::gateway::read_and_answer),
    #[cfg(feature = "gateway")]
    ("http", crate::http::count_all),
    #[cfg(feature = "gateway")]
    ("leader", crate::leader::answer_crowd),
    #[cfg(feature = "gateway")]
    ("feed", crate::feed::read_events),
];

fn local_transfers() {
    let mut cluster = Cluster::new(1);
    cluster.start_counting();
    cluster.submit((0..OPERATIONS).map(transfer));
    assert_eq!(cluster.tally.local, OPERATIONS);
    finish("local", cluster);
}

/// The debit, the credit on the other shard, and the answer.
fn cross_shard_transfers() {
    let shards = Shards::new(2).expect("two shards");
    let crosses = |request: &Request| {
        let Command::Transfer { debit, credit, .. } = request.command else { return false };
        shards.shard(debit.slot()) != shards.shard(credit.slot())
    };
    let mut cluster = Cluster::new(shards.count());
    cluster.start_counting();
    let operations = usize::try_from(OPERATIONS).expect("a small number");
    cluster.submit((0..).map(transfer).filter(crosses).take(operations));
    assert_eq!(cluster.tally.remote, OPERATIONS);
    finish("cross-shard", cluster);
}

/// Random payees on 16 shards of one group.
fn transfers_in_a_group() {
    let mut cluster = Cluster::new(16);
    cluster.start_counting();
    cluster.submit_to_group(&(0..OPERATIONS).map(transfer).collect::<Vec<_>>());
    assert_eq!(cluster.tally.local, OPERATIONS);
    finish("in-group", cluster);
}

/// The same with enough payments for each account that its history is stored in runs, as under full batches.
fn ten_transfers_for_each_account() {
    let transfers: Vec<Request> = (0..10 * ACCOUNTS).map(transfer).collect();
    let mut cluster = Cluster::new(16);
    cluster.start_counting();
    cluster.submit_to_group(&transfers);
    end_part_of("busy-accounts/apply", transfers.len());
    let records: u64 = cluster.groups.iter_mut().map(spill).sum();
    assert!(records >= 30 * ACCOUNTS, "{records} records");
    end_part_of("busy-accounts/history", transfers.len());
}

/// Every share of lucky envelopes. Creating and paying them is not counted.
fn envelope_claims() {
    let id =
        |number| OrderId::new(AccountKind::Envelope, uuid_v7(number), account_id(number).slot());
    let mut cluster = Cluster::new(1);
    cluster.submit((0..ENVELOPES).flat_map(|number| {
        let (sender, split) = (account_id(number), envelope::Split::Lucky);
        let terms = envelope::Terms { sender, total: amount(PRICE), shares: 10, split };
        create_and_pay(number, id(number), terms.encode(), sender)
    }));
    assert_eq!(cluster.total(AccountKind::Envelope), i128::from(ENVELOPES * PRICE));
    cluster.start_counting();
    cluster.submit((0..OPERATIONS).map(|number| {
        let action = envelope::Action::Open { receiver: account_id(number % ACCOUNTS) }.encode();
        let command = Command::Act { order: id(number % ENVELOPES), action };
        Request { key: key(number), tenant: TENANT, command }
    }));
    assert_eq!(cluster.tally.shares, OPERATIONS);
    assert_eq!(
        (cluster.total(AccountKind::Envelope), cluster.total(AccountKind::Unclaimed)),
        (0, 0)
    );
    finish("claim", cluster);
}

/// A merchant creates a charge with an order number, and a customer pays it.
fn checkouts() {
    const CUSTOMERS: u64 = ACCOUNTS - MERCHANTS;
    let fee = Rate::from_ppm(6_000).expect("0.6 %");
    let mut cluster = Cluster::new(1);
    let before = cluster.total(AccountKind::Wallet);
    cluster.start_counting();
    cluster.submit((0..OPERATIONS).flat_map(|number| {
        let merchant = account_id(CUSTOMERS.saturating_add(number % MERCHANTS));
        let order = OrderId::new(AccountKind::Charge, uuid_v7(number), merchant.slot());
        let terms = merchant::Terms { merchant, amount: amount(PRICE), fee, share_cap: Rate::ZERO };
        let terms = terms.encode_numbered(&format!("order-{number:08}"));
        create_and_pay(number, order, terms, account_id(number % CUSTOMERS))
    }));
    let paid = before.saturating_sub(cluster.total(AccountKind::Wallet));
    assert_eq!(paid, i128::from(OPERATIONS * PRICE));
    finish("checkout", cluster);
}

fn create_and_pay(number: u64, order: OrderId, terms: Vec<u8>, payer: AccountId) -> [Request; 2] {
    let (currency, amount) = (Currency::CNY, amount(PRICE));
    let create = Command::Make { order, currency, terms, seed: [7; 32] };
    let pay = Command::Transfer { debit: payer, credit: order.payee(), amount, currency };
    [create, pay].map(|command| Request { key: key(number), tenant: TENANT, command })
}

/// Ends the count of apply, and counts writing the history.
pub(crate) fn finish(name: &str, mut cluster: Cluster) {
    end_part(&format!("{name}/apply"));
    let records: u64 = cluster.groups.iter_mut().map(spill).sum();
    assert!(
        records >= 3 * OPERATIONS,
        "{records} records: each operation has an outcome and two postings"
    );
    end_part(&format!("{name}/history"));
}
