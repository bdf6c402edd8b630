//! Clearing a payout that a restore has lost.

use std::io::Write as _;
use std::process::Stdio;

use client::{Amount, Currency, Money};
use jiff::{SignedDuration, Timestamp};

use super::{absolute, one_node, restore};
use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free};

/// Opens a tenant's wallet, with a card and a plan.
fn plan_repayment(cluster: &Cluster, wallet: &str) {
    cluster.json(&format!("account open --currency CNY --alias {wallet} --opening 100 --tenant 7"));
    let mut command = cluster.command(&format!("card bind {wallet} sim --label visa --tenant 7"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(b"4111111111111111\n").unwrap();
    assert!(child.wait().unwrap().success());
    let date = (Timestamp::now() + SignedDuration::from_hours(9 * 24)).strftime("%F");
    cluster.json(&format!("card plan {wallet} visa {date}=30.00 --tenant 7"));
}

/// Clears a payout against Lin's wallet, and returns whether the plan will still be paid.
fn is_planned_after_clearing(cluster: &Cluster) -> bool {
    let bank = Bank::open(&cluster.endpoint);
    let money = Money { amount: Amount::from_minor(3_000).unwrap(), currency: Currency::CNY };
    bank.runtime.block_on(bank.client.write_down_payment(("sim", "lost"), money, false)).unwrap();
    cluster.json("repayment clear sim lost acc_lin --collect --tenant 7");
    assert_eq!(cluster.json("balance acc_lin --tenant 7")["balance"]["amount"], 7_000);
    is_planned(cluster, "acc_lin")
}

fn is_planned(cluster: &Cluster, wallet: &str) -> bool {
    cluster.json(&format!("card list {wallet} --tenant 7")).to_string().contains("scheduled")
}

#[test]
fn clearing_a_payout_stops_the_customers_plan_only_after_a_restore() {
    let address = free();
    let section = format!(
        "[[banks]]\nname = 'sim'\nnumber = 1\naddress = '{address}'\nsecret = 'bank.secret'\n"
    );
    let builder = || one_node().secret("bank.secret").config(&section);
    let old = builder().start();
    let _bank = BankSim::start(&old, &address, "");
    plan_repayment(&old, "acc_lin");
    plan_repayment(&old, "acc_wang");
    old.json("cluster backup backup --topology cluster.toml");
    assert!(is_planned_after_clearing(&old));

    let (new, _) = restore(builder(), &absolute(&old, "backup"), "");
    assert!(!is_planned_after_clearing(&new));
    assert_eq!(new.run("repayment clear sim lost acc_wang --collect --tenant 7").0, 3);
    assert!(is_planned(&new, "acc_wang"));
}
