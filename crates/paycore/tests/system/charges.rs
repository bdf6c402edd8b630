//! Races refunds and shares of the same charges, and captures of the same holds, across a leader
//! failure. No more may be paid out than was paid in or held.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeMap;
use std::time::Duration;

use client::{
    AccountId, Amount, ChargeId, ChargeRequest, ChargeState, Currency, Error, Freshness, Money,
    Request,
};
use futures::StreamExt;
use ledger::{Buckets, Shards};

use crate::support::bank::Bank;
use crate::support::{Cluster, sample, until};

const SHARDS: u16 = 3;
const CHARGES: u64 = 20;
const PAID: u64 = 10_000;

/// Attempts that race for one payment. Together they ask for more than twice its amount.
const RACERS: u64 = 50;

/// Requests in flight.
const AT_ONCE: usize = 128;

fn tries() -> u64 {
    sample::size(1_500, 10_000)
}

fn account(number: u64) -> AccountId {
    let shard = u16::try_from(number).unwrap() % SHARDS;
    AccountId::in_slot(u128::from(number + 1) << 64, Shards::new(SHARDS).unwrap().first_slot(shard))
}

const CUSTOMER: u64 = 1_000;
const PARTNER: u64 = 1_001;

fn money(minor: u64) -> Money {
    Money::minor(minor, Currency::CNY).unwrap()
}

/// An attempt's payment and amount. One payment's attempts are consecutive, so they are in flight
/// together.
fn racer(number: u64) -> (usize, Amount) {
    (usize::try_from(number / RACERS).unwrap(), money(50 + number * 389 % 977).amount)
}

/// Makes all attempts, and kills a leader a third of the way through.
fn race<T>(cluster: &mut Cluster, bank: &Bank, ask: impl AsyncFn(u64) -> T) -> Vec<T> {
    let (leader, mut told) = (cluster.leader_of(0), Vec::new());
    let mut asking =
        futures::stream::iter((0..tries()).map(|number| ask(number))).buffer_unordered(AT_ONCE);
    while let Some(answer) = bank.runtime.block_on(asking.next()) {
        told.push(answer);
        if told.len() as u64 == tries() / 3 {
            cluster.kill_node(leader);
        }
    }
    told
}

#[test]
fn racing_refunds_and_shares_take_no_more_than_was_paid() {
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).start();
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let charges = prepare(&bank);

    // The refunds may win every race for a charge, and the end of this test returns a share.
    let send = |request| bank.runtime.block_on(bank.client.send_charge(&request));
    for charge in charges.iter().take(SHARDS.into()) {
        send(ChargeRequest::share(*charge, &[(account(PARTNER), money(1).amount)])).unwrap();
    }
    let mut told = race(&mut cluster, &bank, async |number| {
        let ((place, amount), is_refund) = (racer(number), !number.is_multiple_of(3));
        let request = if is_refund {
            ChargeRequest::refund(charges[place], amount)
        } else {
            ChargeRequest::share(charges[place], &[(account(PARTNER), amount)])
        };
        loop {
            match bank.client.send_charge(&request).await {
                Ok(_) => return (place, is_refund, amount.minor()),
                Err(Error::Rejected { .. }) => return (place, is_refund, 0),
                Err(why) => assert!(why.is_retryable(), "{why:?}"),
            }
        }
    });
    told.extend((0..SHARDS.into()).map(|place| (place, false, 1)));
    judge(&bank, &charges, &told);

    // On every shard, a returned share is treated as a share and not as a payment.
    for charge in charges.into_iter().take(SHARDS.into()) {
        let paid = send(ChargeRequest::pay(charge, account(PARTNER), money(1)));
        assert!(matches!(paid, Err(Error::Rejected { .. })), "{paid:?}");
        send(ChargeRequest::return_share(charge, account(PARTNER), money(1))).unwrap();
    }
}

#[test]
fn racing_partial_captures_take_no_more_than_was_held() {
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).start();
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    // The customer is on the shard whose leader dies, and the shop on another.
    let (customer, shop, all) = (account(0), account(1), tries() / RACERS * PAID);
    let open = |who| Request::open_account(Currency::CNY).with_account(who);
    for opened in bank.answers(&[&open(customer).with_opening(money(all).amount), &open(shop)]) {
        opened.unwrap();
    }
    let place = |_| Request::place_hold(customer, shop, money(PAID), Duration::from_secs(3_600));
    let placed: Vec<Request> = (0..tries() / RACERS).map(place).collect();
    let placed = bank.answers(&placed.iter().collect::<Vec<_>>()).into_iter();
    let holds: Vec<_> = placed.map(|placed| placed.unwrap().hold.unwrap()).collect();

    let told = race(&mut cluster, &bank, async |number| {
        // Every fourth hold is voided while it is being captured.
        let ((place, amount), is_void) = (racer(number), number % (4 * RACERS) == 9);
        let capture = Request::post_hold(holds[place], Some(amount), false);
        let (request, minor) =
            if is_void { (Request::void_hold(holds[place]), 0) } else { (capture, amount.minor()) };
        loop {
            match bank.client.send(&request).await {
                Ok(_) => return (place, minor),
                Err(Error::Rejected { .. }) => return (place, 0),
                Err(why) => assert!(why.is_retryable(), "{why:?}"),
            }
        }
    });
    for (place, id) in holds.iter().enumerate() {
        let read = || bank.runtime.block_on(bank.client.hold(*id, Freshness::Linearizable));
        let found = until("the hold can be read", || read().ok());
        let captured: u64 = told.iter().filter(|one| one.0 == place).map(|one| one.1).sum();
        assert!(found.posted == signed(captured) && captured <= PAID, "{captured} of {found:?}");
        assert!(place % 4 == 0 || captured > PAID * 8 / 10, "nearly all of it went: {found:?}");
    }
    let captured: u64 = told.iter().map(|(_, minor)| minor).sum();
    arrives(&bank, [(shop, signed(captured)), (customer, signed(all - captured))]);
    eprintln!("{captured} captured of {all}");
}

#[test]
fn refunds_that_a_large_merchant_funds_take_no_more_either() {
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).start();
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let shop = account(0).with_buckets(Buckets::new(6).unwrap());
    let charges = settled_in_buckets(&cluster, &bank, shop);

    // Each refund is sent twice under one key.
    let ask = async |number: u64| {
        let (place, minor) =
            (usize::try_from(number / 2 % CHARGES).unwrap(), 50 + number / 2 % 977);
        let request = ChargeRequest::refund(charges[place], money(minor).amount)
            .with_key((number / 2).to_string());
        loop {
            match bank.client.send_charge(&request).await {
                Ok(_) => return minor,
                Err(why) if why.code() == Some("REFUND_EXCEEDED") => return 0,
                Err(why) => assert!(why.is_retryable(), "{why:?}"),
            }
        }
    };
    let (leader, mut told) = (cluster.leader_of(0), Vec::new());
    let mut asking = futures::stream::iter((0..2_000).map(ask)).buffered(AT_ONCE);
    while let Some(minor) = bank.runtime.block_on(asking.next()) {
        told.push(minor);
        if told.len() == 500 {
            cluster.kill_node(leader);
        }
    }
    assert!(told.chunks(2).all(|both| both[0] == both[1]), "one key, one answer");

    let (mut refunded, mut fees) = (0, 0);
    for id in &charges {
        let read = || bank.runtime.block_on(bank.client.charge(*id, Freshness::Linearizable));
        let found = until("the charge can be read", || read().ok());
        assert!((signed(PAID / 2)..=signed(PAID)).contains(&found.refunded), "{found:?}");
        (refunded, fees) = (refunded + found.refunded, fees + found.fee);
    }
    assert_eq!(refunded, signed(told.iter().sum::<u64>() / 2), "as was told");
    let shops = signed(2 * CHARGES * PAID) - refunded - fees;
    arrives(&bank, [(account(CUSTOMER), refunded), (shop, shops)]);
}

/// Opens a customer and a merchant, and pays and settles charges on every shard.
fn settled_in_buckets(cluster: &Cluster, bank: &Bank, shop: AccountId) -> Vec<ChargeId> {
    for who in [shop, account(CUSTOMER)] {
        cluster.json(&format!("account open --currency CNY --opening 2000.00 --id {who}"));
    }
    let send = |request| bank.runtime.block_on(bank.client.send_charge(&request)).unwrap();
    let charge = |number: u64| {
        let create = ChargeRequest::create(shop, money(PAID), true).with_key(number.to_string());
        let made = send(create).charge.unwrap();
        send(ChargeRequest::pay(made, account(CUSTOMER), money(PAID)));
        made
    };
    let charges: Vec<ChargeId> = (0..CHARGES).map(charge).collect();
    let pending = cluster.json(&format!("charge pending {shop}"));
    for shard in 0..SHARDS {
        let mut buckets = pending["buckets"].as_array().unwrap().iter();
        assert!(buckets.any(|one| one["shard"] == shard && one["charges"] != 0), "{pending}");
    }
    for charge in &charges {
        send(ChargeRequest::settle(*charge));
    }
    charges
}

/// Opens a customer, a partner and the merchants, and pays each merchant once.
fn prepare(bank: &Bank) -> Vec<ChargeId> {
    let open = |number| {
        let open = Request::open_account(Currency::CNY).with_account(account(number));
        if number == CUSTOMER {
            open.with_opening(money(tries() / RACERS * PAID).amount)
        } else {
            open
        }
    };
    let opens: Vec<Request> = (0..tries() / RACERS).chain([CUSTOMER, PARTNER]).map(open).collect();
    for opened in bank.answers(&opens.iter().collect::<Vec<_>>()) {
        opened.unwrap();
    }
    let charge = |merchant| {
        bank.runtime.block_on(async {
            let request = ChargeRequest::create(account(merchant), money(PAID), true);
            let made = bank.client.send_charge(&request).await.unwrap().charge.unwrap();
            let pays = ChargeRequest::pay(made, account(CUSTOMER), money(PAID));
            bank.client.send_charge(&pays).await.unwrap();
            made
        })
    };
    (0..tries() / RACERS).map(charge).collect()
}

fn judge(bank: &Bank, charges: &[ChargeId], told: &[(usize, bool, u64)]) {
    let mut sums: BTreeMap<(usize, bool), u64> = BTreeMap::new();
    for (place, is_refund, minor) in told {
        *sums.entry((*place, *is_refund)).or_default() += minor;
    }
    let (mut refunded, mut shared) = (0, 0);
    for (place, id) in charges.iter().enumerate() {
        let read = || bank.runtime.block_on(bank.client.charge(*id, Freshness::Linearizable));
        let found = until("the charge can be read", || read().ok());
        let (back, out) = (sums[&(place, true)], sums[&(place, false)]);
        assert_eq!(found.state, ChargeState::Paid);
        assert_eq!((found.refunded, found.shared), (signed(back), signed(out)), "as was told");
        assert!(back + out <= PAID && out <= PAID * 3 / 10, "{back} back, {out} shared");
        assert!(back > PAID / 2, "nearly all of it went back: {back}");
        refunded += back;
        shared += out;
    }
    arrives(bank, [(account(CUSTOMER), signed(refunded)), (account(PARTNER), signed(shared))]);
    eprintln!("{refunded} refunded and {shared} shared of {}", tries() / RACERS * PAID);
}

/// Waits until the accounts reach these balances without exceeding them, and audits the books.
fn arrives(bank: &Bank, balances: [(AccountId, i64); 2]) {
    for (who, expected) in balances {
        until("the money arrives", || {
            let read = bank.client.account(who, Freshness::Linearizable);
            let has = bank.runtime.block_on(read).ok()?.posted;
            assert!(has <= expected, "{has} of {expected}");
            (has == expected).then_some(())
        });
    }
    let audit = until("the audit answers", || bank.runtime.block_on(bank.client.audit()).ok());
    assert_eq!(audit.discrepancies, [""; 0]);
}

fn signed(minor: u64) -> i64 {
    i64::try_from(minor).unwrap()
}

#[test]
fn a_share_for_a_wrong_partner_on_another_shard_is_refused() {
    let cluster = Cluster::shared_tenant();
    // The last three digits are the slot, so the shop is alone on its shard.
    let [shop, closed, missing, partner] =
        ["001", "f00", "f01", "f02"].map(|slot| format!("acc_0192000000007000800000005a4e0{slot}"));
    cluster.json(&format!("account open --currency CNY --id {shop}"));
    cluster.json(&format!("account open --currency CNY --id {closed}"));
    cluster.json(&format!("account close {closed}"));
    cluster.json(&format!("account open --currency CNY --id {partner} --opening 10.00"));
    let made = cluster.json(&format!("charge create {shop} 10.00 --currency CNY --shared"));
    let charge = made["charge"].as_str().unwrap();
    cluster.json(&format!("charge pay {charge} {partner} 10.00 --currency CNY"));
    let share = |to| format!("charge share {charge} {to}=1.00 --currency CNY --idempotency-key s");
    for wrong in [&closed, &missing] {
        let (_, _, said) = cluster.run(&share(wrong));
        assert!(said.contains("is not an open account"), "{said}");
    }
    cluster.json(&share(&partner));
}
