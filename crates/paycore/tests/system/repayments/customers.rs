//! Customers repay their own cards within their limits, a third of the time from another card for a
//! fee. The bank has every fault at once and is killed, as are a leader and another node. The final
//! balances must follow from the bank's own records.
//!
//! `PAYCORE_REPAYMENTS` sets the number of repayments.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use client::{
    AccountId, Amount, CardId, Currency, Freshness, Money, NewCard, NewRepayment, Repayment,
    RepaymentId, RepaymentStage, RepaymentState, Request,
};
use futures::StreamExt;
use jiff::Timestamp;
use ledger::Time;
use products::BusinessDate;
use serde_json::Value;

use super::{AT_ONCE, OPENING, PAYERS, SHARDS, payer};
use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, sample, until};

const FAULTS: &str = "--drop 5 --slow 5 --later 10 --decline 10 --contradict 5 --call-back 30";

/// If the bank drops four inquiries in a row, the fifth comes after three minutes, and the sixth
/// after ten more.
const BANK_TAKES: Duration = Duration::from_secs(1_200);

/// An account, the card that it repays, and the card that funds repayments.
type Customer = (AccountId, CardId, CardId);

/// One of the bank's records.
struct Booked {
    card: String,
    /// Negative for a debit of the card.
    minor: i64,
    is_declined: bool,
}

#[test]
#[ignore = "slow; run by `make full`"]
fn customers_repayments_end_once_and_match_the_banks_records() {
    let count = std::env::var("PAYCORE_REPAYMENTS")
        .map_or(sample::size(300, 600), |count| count.parse().unwrap());
    let (address, began) = (free(), today());
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).start_with_bank(&address, 20);
    let mut sim = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let customers: Vec<Customer> = (0..PAYERS).map(|number| customer(&bank, number)).collect();

    let mut ids = Vec::new();
    let sending = (0..count).map(|number| send(&bank, &customers, number));
    let mut sending = futures::stream::iter(sending).buffered(AT_ONCE);
    for shard in 0..=u32::from(SHARDS) {
        drop(sim);
        sim = BankSim::start(&cluster, &address, FAULTS);
        let some = sending.by_ref().take(usize::try_from(count.div_ceil(4)).unwrap());
        ids.extend(bank.runtime.block_on(some.collect::<Vec<_>>()));
        if shard < 2 {
            let leader = cluster.leader_of(shard);
            cluster.kill_node(leader);
            cluster.start_node(leader);
        }
    }
    assert_eq!(ids.iter().collect::<BTreeSet<_>>().len(), usize::try_from(count).unwrap());
    let ended = ends(&bank, &ids);

    drop(sim);
    let _honest = BankSim::start(&cluster, &address, "");
    let book = book(&cluster);
    for day in BTreeSet::from([began, today()]) {
        let (code, out, err) =
            cluster.run(&format!("repayment reconcile sim {day} --topology cluster.toml"));
        assert_eq!(code, 0, "{out}{err}");
    }
    judge_repayments(&ended, &book);
    for &(account, ..) in &customers {
        judge_customer(&bank, account, &ended, &book, began);
    }
    let audit = until("the audit answers", || bank.runtime.block_on(bank.client.audit()).ok());
    assert_eq!(audit.discrepancies, [""; 0]);
    let fees: i64 = ended.iter().filter(is_done).map(|one| one.fee).sum();
    let banks: i64 = book.values().map(|booked| booked.minor).sum();
    let sums: Vec<_> = audit.sums.iter().map(|sum| (sum.orders, sum.banks, sum.fees)).collect();
    assert!(sums == [(0, banks, fees)] && fees > 0, "{sums:?}, not {banks} and {fees}");
}

fn now_ms() -> u64 {
    u64::try_from(Timestamp::now().as_millisecond()).unwrap()
}

fn today() -> BusinessDate {
    BusinessDate::at(Time(now_ms()))
}

fn is_done(repayment: &&Repayment) -> bool {
    repayment.state == RepaymentState::Done
}

fn customer(bank: &Bank, number: u64) -> Customer {
    let open = Request::open_account(Currency::CNY).with_account(payer(number));
    let open = open.with_opening(Amount::from_minor(OPENING).unwrap());
    bank.runtime.block_on(bank.client.send(&open)).unwrap();
    let bind = |card: u64| {
        let new = NewCard::new(payer(number), "sim", format!("622202{card:010}"));
        // The bank drops some requests.
        let bound = (0..10).find_map(|_| bank.runtime.block_on(bank.client.bind_card(&new)).ok());
        bound.unwrap().card.unwrap().1
    };
    (payer(number), bind(2 * number), bind(2 * number + 1))
}

async fn send(bank: &Bank, customers: &[Customer], number: u64) -> RepaymentId {
    let (account, repaid, pays) = customers[usize::try_from(number % PAYERS).unwrap()];
    let money = Money::minor(1_000 + number % 1_999, Currency::CNY).unwrap();
    let new = NewRepayment::new(account, repaid.to_string(), money);
    let new = if number.is_multiple_of(3) { new.from_card(pays).no_wait(true) } else { new };
    loop {
        match bank.client.send_repayment(&new).await {
            Ok(posted) => return posted.repayment.unwrap(),
            Err(why) => assert!(why.is_retryable(), "repayment {number}: {why:?}"),
        }
    }
}

/// Waits until each repayment has ended.
fn ends(bank: &Bank, ids: &[RepaymentId]) -> Vec<Repayment> {
    let began = Instant::now();
    let end = async |id: &RepaymentId| loop {
        match bank.client.repayment(*id, Freshness::Linearizable).await {
            Ok(found) if found.state != RepaymentState::UnderWay => return found,
            found => assert!(began.elapsed() < BANK_TAKES, "{found:?}"),
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    };
    bank.runtime.block_on(futures::stream::iter(ids).map(end).buffer_unordered(AT_ONCE).collect())
}

/// The bank's payments by reference, after waiting for the scheduled ones.
fn book(cluster: &Cluster) -> BTreeMap<String, Booked> {
    let text = std::fs::read_to_string(cluster.home.path().join("bank.jsonl")).unwrap();
    let mut book = BTreeMap::new();
    for line in text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
        let Some(at) = line["pays_at_ms"].as_u64() else { continue };
        std::thread::sleep(Duration::from_millis(at.saturating_sub(now_ms())));
        let (text, minor) = (
            |name: &str| line[name].as_str().unwrap().to_owned(),
            line["amount_minor"].as_i64().unwrap(),
        );
        let minor = if line["is_debit"] == true { -minor } else { minor };
        let booked = Booked { card: text("card"), minor, is_declined: line["is_declined"] == true };
        assert!(book.insert(text("reference"), booked).is_none(), "{line}");
    }
    book
}

/// A repayment that is done was paid. Any other was paid only if the bank had declined it first.
fn judge_repayments(ended: &[Repayment], book: &BTreeMap<String, Booked>) {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for repayment in ended {
        let paid = book.get(&repayment.id.to_string()).filter(|booked| booked.minor > 0);
        let ends = [RepaymentStage::Done, RepaymentStage::Refunded, RepaymentStage::NotFunded];
        let reached: Vec<_> =
            repayment.progress.iter().filter(|(stage, _)| ends.contains(stage)).collect();
        assert_eq!(reached.len(), 1, "{repayment:?}");
        if is_done(&repayment) {
            assert_eq!(paid.map(|paid| paid.minor), Some(repayment.amount), "{repayment:?}");
        } else {
            assert!(paid.is_none_or(|paid| paid.is_declined), "{repayment:?}");
        }
        let late = if paid.is_some() && !is_done(&repayment) { ", and paid late" } else { "" };
        *counts.entry(format!("{:?}{late}", reached[0].0)).or_default() += 1;
    }
    eprintln!("{} repayments: {counts:?}", ended.len());
    assert_eq!(counts.len(), 4, "every way of ending was tried: {counts:?}");
}

/// The balance must be the opening plus card debits, less repayments and fees. Only completed
/// repayments count against the daily limit.
fn judge_customer(
    bank: &Bank,
    account: AccountId,
    ended: &[Repayment],
    book: &BTreeMap<String, Booked>,
    began: BusinessDate,
) {
    let his = || ended.iter().filter(|one| one.payer == Some(account));
    let cards: BTreeSet<&str> = his().filter_map(|one| one.from_card.rsplit('/').next()).collect();
    let drawn: i64 =
        book.values().filter(|one| cards.contains(one.card.as_str())).map(|one| -one.minor).sum();
    let (repaid, fees) =
        his().filter(is_done).fold((0, 0), |sum, one| (sum.0 + one.amount, sum.1 + one.fee));
    let (has, known) = until("the customer can be read", || {
        let has =
            bank.runtime.block_on(bank.client.account(account, Freshness::Linearizable)).ok()?;
        Some((
            has,
            bank.runtime.block_on(bank.client.customer(account, Freshness::Linearizable)).ok()?,
        ))
    });
    assert_eq!(has.posted, i64::try_from(OPENING).unwrap() + drawn - repaid - fees, "{account}");
    if BusinessDate::at(known.position.time) == began {
        assert_eq!(known.repaid_today, repaid, "{account}");
    }
}
