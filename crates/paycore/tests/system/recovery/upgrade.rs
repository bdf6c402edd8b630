//! Payments that the last release has lost. They have no notes.

use serde_json::json;

use super::{
    RECOVER, Site, VISA, assert_is_booked_from_the_file, assert_refused, balance, counts, keys,
    paid, top_up,
};
use crate::support::BINARY;
use crate::support::sim::BankSim;

/// The cluster and the adapter are both of that release.
fn released_site(window_s: u32) -> Site {
    let program = std::fs::canonicalize(std::env::var_os("PAYCORE_RELEASED").unwrap()).unwrap();
    Site::of(window_s, "", |builder| builder.program(&program))
}

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn an_adapter_that_has_learnt_to_list_recovers_the_payments_of_the_last_release() {
    let mut site = released_site(3_600);
    super::open(&site.old, "acc_lin", VISA);
    super::open(&site.old, "acc_wang", "5555555555554444");
    site.back_up();
    let mut lost = keys("invoice-1").map(|key| top_up("acc_lin", "10.00", &key)).to_vec();
    lost.push(
        "repayment send acc_lin visa 30.00 --currency CNY --idempotency-key 1 --tenant 7".into(),
    );
    let payout =
        lost.iter().map(|words| paid(&site.old, words)).fold(String::new(), |_, last| last);
    site.bank = None;
    site.old.set_program(BINARY.as_ref());
    site.bank = Some(BankSim::start(&site.old, &site.address, ""));

    let new = site.restore("");
    assert_eq!(counts(&new.json(RECOVER)), json!([0, 5, 1]));
    assert_eq!(balance(&new, "acc_lin"), 11_000);
    lost.iter().for_each(|retry| assert_refused(&new, retry, "POSSIBLE_REPEAT"));
    new.json(&format!("repayment clear sim {payout} acc_lin --collect --tenant 7"));
    assert_eq!(new.json("repayment suspense")["suspense"], json!([]));
    paid(&new, &top_up("acc_wang", "10.00", "invoice-1"));
    paid(&new, &top_up("acc_lin", "1.00", "invoice-2"));
    assert_eq!((balance(&new, "acc_lin"), site.payments()), (json!(11_100), 7));
}

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn the_adapter_of_the_last_release_debits_no_card_twice() {
    assert_is_booked_from_the_file(&mut released_site(8));
}
