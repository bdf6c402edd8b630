//! Retrying and clearing a payout that a restore has lost.

use std::io::Write as _;
use std::process::Stdio;

use client::{Amount, Currency, Money};
use jiff::{SignedDuration, Timestamp};

use super::{absolute, one_node, restore};
use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Builder, Cluster, free, until};

fn with_bank(address: &str) -> Builder {
    one_node().secret("bank.secret").config(&format!(
        "[[banks]]\nname = 'sim'\nnumber = 1\naddress = '{address}'\nsecret = 'bank.secret'\n"
    ))
}

/// Opens a tenant's wallet with 100.00 and a card.
fn open(cluster: &Cluster, wallet: &str) {
    cluster.json(&format!("account open --currency CNY --alias {wallet} --opening 100 --tenant 7"));
    let mut command = cluster.command(&format!("card bind {wallet} sim --label visa --tenant 7"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(b"4111111111111111\n").unwrap();
    assert!(child.wait().unwrap().success());
}

/// Runs a command that pays a card, and returns the payment's reference at the bank.
fn pay_out(cluster: &Cluster, words: &str) -> String {
    repayment_of(cluster, &format!("{words} --currency CNY"))
}

fn repayment_of(cluster: &Cluster, words: &str) -> String {
    let answer = cluster.json(&format!("{words} --tenant 7 --no-wait")).to_string();
    let name = &answer[answer.find("rep_").unwrap_or_else(|| panic!("{answer}"))..];
    name.split('"').next().unwrap().to_owned()
}

/// Books a payment of 30.00 to suspense, as reconciling does.
fn write_down(cluster: &Cluster, reference: &str) {
    let bank = Bank::open(&cluster.endpoint);
    let money = Money { amount: Amount::from_minor(3_000).unwrap(), currency: Currency::CNY };
    let booked =
        bank.client.write_down_payment(("sim", reference), money, reference.starts_with("from_"));
    bank.runtime.block_on(booked).unwrap();
}

fn collect(reference: &str, wallet: &str) -> String {
    format!("repayment clear sim {reference} {wallet} --collect --tenant 7")
}

fn is_planned(cluster: &Cluster, wallet: &str) -> bool {
    cluster.json(&format!("card list {wallet} --tenant 7")).to_string().contains("scheduled")
}

#[test]
fn clearing_stops_the_customers_plan_only_for_a_payout_that_a_restore_has_lost() {
    let address = free();
    let old = with_bank(&address).start();
    let _bank = BankSim::start(&old, &address, "");
    let date = (Timestamp::now() + SignedDuration::from_hours(9 * 24)).strftime("%F");
    for wallet in ["acc_lin", "acc_wang"] {
        open(&old, wallet);
        old.json(&format!("card plan {wallet} visa {date}=30.00 --tenant 7"));
    }
    old.json("cluster backup backup --topology cluster.toml");
    let lost = pay_out(&old, "repayment send acc_lin visa 30.00");

    let (new, _) = restore(with_bank(&address), &absolute(&old, "backup"), "");
    for (reference, left, is_kept) in [("stray", 7_000, true), (&lost, 4_000, false)] {
        write_down(&new, reference);
        new.json(&collect(reference, "acc_lin"));
        assert_eq!(new.json("balance acc_lin --tenant 7")["balance"]["amount"], left);
        assert_eq!(is_planned(&new, "acc_lin"), is_kept);
    }
    assert_eq!(new.run(&collect(&lost, "acc_wang")).0, 3);
    assert!(is_planned(&new, "acc_wang"));
}

#[test]
fn a_retry_of_a_lost_payout_is_rejected() {
    let address = free();
    let old = with_bank(&address).start();
    let _bank = BankSim::start(&old, &address, "");
    open(&old, "acc_lin");
    old.json("cluster backup backup --topology cluster.toml");
    let send = |key: &str| format!("repayment send acc_lin visa 30.00 --idempotency-key {key}");
    let keys = [client::new_key(), "invoice-1".to_owned()];
    for key in &keys {
        pay_out(&old, &send(key));
    }

    let (new, _) = restore(with_bank(&address), &absolute(&old, "backup"), "");
    for key in &keys {
        let (_, error) = new.refused(&format!("{} --currency CNY --tenant 7", send(key)));
        assert!(error.contains("KEY_TOO_OLD"), "{error}");
    }
    let unbound = "repayment send acc_lin sim/token 30.00 --currency CNY --tenant 7";
    let (_, error) = new.refused(&format!("{unbound} --idempotency-key {}", keys[0]));
    assert!(error.contains("KEY_TOO_OLD"), "{error}");
    pay_out(&new, &send(&client::new_key()));
    assert_eq!(new.json("balance acc_lin --tenant 7")["balance"]["amount"], 7_000);
}

#[test]
fn a_lost_top_up_is_cleared_to_a_wallet_that_has_closed_since() {
    let address = free();
    let old = with_bank(&address).start();
    let _bank = BankSim::start(&old, &address, "");
    open(&old, "acc_lin");
    old.json("cluster backup backup --topology cluster.toml");
    let lost = format!("from_{}", repayment_of(&old, "card top-up acc_lin visa 30.00"));

    let (new, _) = restore(with_bank(&address), &absolute(&old, "backup"), "");
    new.json("closure sweep acc_lin --tenant 7");
    write_down(&new, &lost);
    new.json(&format!("repayment clear sim {lost} acc_lin --tenant 7"));
    let closure = || new.json("closure show acc_lin --tenant 7").to_string();
    until("the closure has both amounts", || closure().contains("13000").then_some(()));
    assert!(new.json("audit log --tenant 7").to_string().contains("noted a lost debit"));
    pay_out(&new, "closure claim acc_lin --card visa --amount 130.00");
    new.json("audit");
}

#[test]
fn a_lost_claim_is_collected_from_the_closed_wallets_money_once() {
    let address = free();
    let old = with_bank(&address).start();
    let _bank = BankSim::start(&old, &address, "");
    open(&old, "acc_lin");
    old.json("closure sweep acc_lin --tenant 7");
    old.json("cluster backup backup --topology cluster.toml");
    let claim = |amount: &str| format!("closure claim acc_lin --card visa --amount {amount}");
    let lost = pay_out(&old, &claim("30.00"));

    let (new, _) = restore(with_bank(&address), &absolute(&old, "backup"), "");
    write_down(&new, &lost);
    let refusal = |words: &str| new.refused(words).1;
    new.json("account freeze acc_lin --scope debit --authority judicial --tenant 7");
    assert!(refusal(&collect(&lost, "acc_lin")).contains("ACCOUNT_FROZEN"));
    new.json("account unfreeze acc_lin --authority judicial --tenant 7");
    for _ in 0..2 {
        new.json(&format!("{} --idempotency-key case", collect(&lost, "acc_lin")));
    }
    assert!(refusal(&collect(&lost, "acc_lin")).contains("ORDER_NOT_PAYABLE"));
    let cases = || new.json("repayment suspense")["suspense"].as_array().unwrap().len();
    until("the case is cleared", || (cases() == 0).then_some(()));
    let too_much = format!("{} --currency CNY --tenant 7", claim("70.01"));
    assert!(refusal(&too_much).contains("INSUFFICIENT"));
    pay_out(&new, &claim("70.00"));
    new.json("audit");
}
