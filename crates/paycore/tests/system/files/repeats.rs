//! A row that has a new key, but looks like an earlier payment.

use super::{IMPORT, MAP, Workspace};

impl Workspace {
    fn edit_map(&self, from: &str, to: &str) {
        self.write("map.toml", self.read("map.toml").replace(from, to));
    }

    fn use_existing_accounts(&self) {
        self.open_accounts();
        self.edit_map("existing = false", "existing = true");
    }

    #[track_caller]
    fn doubts(&self, flags: &str, row: u64) {
        let place = format!("row {row}: MAYBE_PAID");
        self.fails(&format!("{IMPORT} {flags}"), 2, &[&place, "--allow-repeats"]);
    }
}

#[test]
fn a_line_that_was_pasted_twice_stops_the_run() {
    let home = Workspace::start();
    home.rows("1,firm,a,5\n2,firm,a,5\n1,firm,a,5").doubts("", 4);
    assert_eq!(home.import("--allow-repeats"), [1_500, 0]);
}

#[test]
fn a_payment_from_before_the_first_recorded_run_stops_an_equal_row() {
    let home = Workspace::start();
    home.use_existing_accounts();
    home.json("transfer acc_firm acc_a 5 --currency CNY");
    home.rows("1,acc_firm,acc_b,5").import("");
    home.rows("1,acc_firm,acc_a,5").doubts("", 2);
    home.doubts("--skip-paid", 2);
    assert_eq!(home.import("--allow-repeats"), [500, 0]);
    assert_eq!(home.import(""), [0, 500]);
}

#[test]
fn another_namespace_does_not_pay_a_file_again() {
    let home = Workspace::start();
    home.rows("1,t,a,5 2,t,b,7").import("");
    home.edit_map("refunds", "refunds-2");
    home.rows("2,t,b,7.00 1,t,a,5.00").fails(IMPORT, 2, &["the namespace `refunds`"]);
    assert_eq!(home.import("--allow-repeats"), [1_200, 0]);
    assert_eq!(home.import(""), [0, 1_200]);
}

#[test]
fn another_namespace_does_not_pay_the_rows_of_a_longer_file_again() {
    let home = Workspace::start();
    home.identity("{no}");
    home.use_existing_accounts();
    home.rows("1,acc_firm,acc_a,5").import("");
    home.edit_map("refunds", "refunds-2");
    home.rows("2,acc_firm,acc_b,7 1,acc_firm,acc_a,5").doubts("", 3);
    assert_eq!(home.balances(), [500, 0, 0]);
}

#[test]
fn a_used_namespace_does_not_repeat_the_recent_payment_of_another() {
    let home = Workspace::start();
    home.identity("{no}");
    home.use_existing_accounts();
    home.rows("1,acc_firm,acc_c,1").import("");
    home.edit_map("refunds", "wages");
    home.rows("2,acc_firm,acc_a,5").import("");
    home.edit_map("wages", "refunds");
    home.rows("2,acc_firm,acc_a,5 3,acc_firm,acc_b,7").doubts("", 2);
    assert_eq!(home.rows("4,acc_firm,acc_c,1").import(""), [100, 0], "its own payment may recur");
}

#[test]
fn a_respelled_label_does_not_pay_again() {
    let home = Workspace::start();
    home.rows("1,t,a,5").import("");
    assert_eq!(home.import("--pay-again 2027-02"), [500, 0]);
    home.fails(&format!("{IMPORT} --pay-again 2027-2"), 2, &["label `2027-02`"]);
    assert_eq!(home.import("--pay-again 2027-3"), [500, 0]);
}

#[test]
fn a_row_that_was_paid_under_one_identity_is_recognised_under_the_other() {
    let home = Workspace::start();
    home.rows("1,t,a,5").import("");
    home.identity("{no}");
    home.rows("1,t,a,5 2,t,b,7").doubts("--new-identity", 2);
    assert_eq!(home.rows("2,t,b,7").import("--new-identity"), [700, 0]);
    home.rows("1,t,a,5 2,t,b,7").doubts("", 2);
    home.write("map.toml", MAP);
    home.rows("3,t,c,1 2,t,b,7").doubts("", 3);
}

#[test]
fn a_rejected_row_is_not_retried_once_it_has_another_identity() {
    let home = Workspace::start();
    home.identity("{no}");
    home.use_existing_accounts();
    let fund = || home.json("transfer acc_firm acc_b 7 --currency CNY");
    fund();
    home.rows("jan,acc_b,acc_c,7").import("");
    home.rows("feb,acc_b,acc_c,7").fails(IMPORT, 3, &["INSUFFICIENT"]);
    fund();
    assert_eq!(home.import("--skip-paid"), [700, 0], "January's payment is no doubt");

    home.rows("mar,acc_b,acc_c,7").fails(IMPORT, 3, &["INSUFFICIENT"]);
    fund();
    fund();
    home.rows("mar,acc_b,acc_c,7 mar2,acc_b,acc_c,7").doubts("--skip-paid", 3);
    home.rows("mar2,acc_b,acc_c,7").import("");
    home.rows("mar,acc_b,acc_c,7").doubts("--skip-paid", 2);
    home.fails(IMPORT, 3, &["INSUFFICIENT"]);
    assert_eq!(home.balances(), [0, 700, 2_100]);
}

#[test]
fn an_edit_of_a_paid_row_without_an_identity_is_not_paid() {
    let home = Workspace::start();
    home.rows("1,t,a,5 2,t,b,7").import("");
    for edited in ["2,t,b,8", "2,t,c,7", "2,u,b,7"] {
        home.rows(&format!("1,t,a,5 {edited}")).doubts("--skip-paid", 3);
    }
    assert_eq!(home.rows("1,t,a,5 2,t,b,7 3,t,b,5").import("--skip-paid"), [500, 1_200]);
    home.rows("1,t,a,5 2,t,b,7").import("--pay-again feb");
    home.rows("1,t,a,5 2,t,b,8").doubts("--pay-again feb", 3);
    assert_eq!(home.import("--pay-again feb --allow-repeats"), [800, 500]);
}
