//! Edits to a file, a map or a flag that would give a paid row a new key.

use super::{IMPORT, MAP, Workspace};

impl Workspace {
    pub(super) fn identity(&self, template: &str) {
        self.write(
            "map.toml",
            MAP.replace("[payment]", &format!("[payment]\nidentity = \"{template}\"")),
        );
    }

    /// Writes `in.csv`. Spaces separate the rows.
    pub(super) fn rows(&self, rows: &str) -> &Self {
        self.write("in.csv", format!("no,from,to,amount\n{}\n", rows.replace(' ', "\n")));
        self
    }
}

#[test]
fn a_changed_identity_stops_until_it_is_accepted() {
    let home = Workspace::start();
    let stops = || home.fails(&format!("{IMPORT} --skip-paid"), 2, &["--new-identity"]);
    home.rows("1,t,a,5").import("");
    home.identity("{no}");
    stops();
    home.rows("2,t,b,5");
    stops();
    assert_eq!(home.import("--new-identity"), [500, 0]);
    assert_eq!(home.rows("3,t,b,5").import(""), [500, 0]);
    home.identity("{no}:{to}");
    stops();
    home.write("map.toml", MAP);
    stops();
}

#[test]
fn another_spelling_of_a_name_or_an_identity_pays_nothing() {
    let home = Workspace::start();
    home.identity("{no}");
    home.rows("001,t,007,5 2,t,8,5 a3,t,b,5 202612270000123756,t,b,5 202612270000987000,t,b,5")
        .import("");
    for (rows, cause) in [
        ("1,t,007,5 009,t,b,1", "`row 2` in an earlier import"),
        ("002,t,8,5", "`2` in an earlier import"),
        ("A3,t,b,5", "`row 4` in an earlier import"),
        ("2,T,8,5", "`row 2` in an earlier import"),
        ("4,t,7,5", "`row 2` in an earlier import"),
        ("4,t,008,5", "leading zeros"),
        ("b1,t,b,5 B1,t,b,5", "identity of row 2"),
        ("202612270000123000,t,b,5", "rounded"),
        ("202612270000124000,t,b,5", "rounded"),
        ("202612270000987654,t,b,5", "rounded"),
    ] {
        home.rows(rows).fails(IMPORT, 2, &[cause, "exact_names"]);
    }
    let next_month = "5,t,007,5 202612270000123757,t,b,5 202612270000123000,t,8,5";
    assert_eq!(home.rows(next_month).import(""), [1_500, 0]);
    home.write("map.toml", format!("exact_names = true{}", home.read("map.toml")));
    assert_eq!(home.rows("A3,t,b,5").import(""), [500, 0]);
}

#[test]
fn renumbered_or_repeated_identities_stop_the_whole_file() {
    let home = Workspace::start();
    home.identity("{no}");
    home.rows("1,t,a,10 1,t,a,10").fails(
        &format!("{IMPORT} --total 20"),
        2,
        &["identity of row 2"],
    );
    assert_eq!(home.rows("1,t,a,10 2,t,b,20").import(""), [3_000, 0]);
    home.rows("1,t,c,5 2,t,a,10 3,t,b,20");
    home.fails(&format!("{IMPORT} --on-error continue"), 3, &["KEY_REUSED", "renumbered"]);
    assert_eq!(home.rows("3,t,c,5 1,t,a,10 2,t,b,20").import(""), [500, 3_000]);
}

#[test]
fn a_rejected_row_is_paid_once_under_its_own_identity() {
    let home = Workspace::start();
    home.open_accounts();
    home.identity("{no}");
    home.write("map.toml", home.read("map.toml").replace("existing = false", "existing = true"));
    let retry = format!("{IMPORT} --skip-paid");
    home.rows("1,acc_firm,acc_a,5 2,acc_b,acc_c,7").fails(IMPORT, 3, &["row 3", "INSUFFICIENT"]);
    home.fails(&retry, 3, &["INSUFFICIENT"]);
    home.json("transfer acc_firm acc_b 20 --currency CNY");
    home.fails(IMPORT, 3, &["INSUFFICIENT", "--skip-paid"]);
    assert_eq!(home.import("--skip-paid"), [700, 500]);
    assert_eq!(home.import("--skip-paid"), [0, 1_200]);

    let later = "1,acc_firm,acc_a,5 2,acc_b,acc_c,7 3,acc_b,acc_a,1";
    assert_eq!(home.rows(later).import(""), [100, 1_200]);
    home.rows("2,acc_b,acc_c,8").fails(&retry, 3, &["KEY_REUSED", "renumbered"]);
    home.rows("002,acc_b,acc_c,7").fails(&retry, 2, &["`2` in an earlier import"]);

    // A rejected row may be corrected.
    home.rows("4,acc_b,acc_c,200").fails(IMPORT, 3, &["INSUFFICIENT"]);
    assert_eq!(home.rows("4,acc_b,acc_c,2").import("--skip-paid"), [200, 0]);
    home.rows("4,acc_b,acc_c,200").fails(&retry, 3, &["KEY_REUSED"]);

    // It is not retried once it was paid in another spelling.
    home.rows("5,acc_a,acc_c,9").fails(IMPORT, 3, &["INSUFFICIENT"]);
    home.json("transfer acc_firm acc_a 20 --currency CNY");
    assert_eq!(home.rows("05,acc_a,acc_c,9").import(""), [900, 0]);
    home.rows("5,acc_a,acc_c,9").fails(&retry, 2, &["in an earlier import"]);
    assert_eq!(home.balances(), [1_700, 1_000, 1_800]);
}

#[test]
fn a_label_does_not_repeat_a_row_that_was_paid_since_its_first_use() {
    let home = Workspace::start();
    home.rows("1,t,a,10").import("");
    assert_eq!(home.import("--pay-again feb"), [1_000, 0]);
    assert_eq!(home.import("--pay-again Feb\u{200b}"), [0, 1_000]);
    assert_eq!(home.rows("1,t,a,10 2,t,b,5").import("--skip-paid"), [500, 1_000]);
    home.fails(&format!("{IMPORT} --pay-again feb"), 2, &["row 3", "after this label"]);
    assert_eq!(home.import("--pay-again mar"), [1_500, 0]);
}

#[test]
fn covers_all_says_how_to_fund_a_corrected_row() {
    let home = Workspace::start();
    home.open_accounts();
    home.write("map.toml", MAP.replace("90000000.00", "covers-all"));
    home.rows("1,t,a,5 2,t,b,1O").fails(
        &format!("{IMPORT} --on-error continue"),
        2,
        &["does not cover"],
    );
    home.rows("1,t,a,5 2,t,b,10");
    home.fails(
        &format!("{IMPORT} --skip-paid --report r.csv"),
        3,
        &["transfer the missing amount"],
    );
    let report = home.read("r.csv");
    let (_, payer) = report.lines().find_map(|line| line.split_once(",t,,")).unwrap();
    home.json(&format!("transfer acc_firm {payer} 10 --currency CNY"));
    assert_eq!(home.import("--skip-paid"), [1_000, 500]);
}

#[test]
fn names_and_identities_do_not_reach_the_nodes() {
    let home = Workspace::alone();
    home.identity("{no}");
    home.rows("private-order,private-payer,private-payee,5").import("--batch public-batch");
    let mut log = String::new();
    for file in std::fs::read_dir(home.0.data(1).join("log")).unwrap() {
        log.push_str(&String::from_utf8_lossy(
            &std::fs::read(file.unwrap().path()).unwrap_or_default(),
        ));
    }
    assert_eq!([log.contains("public-batch"), log.contains("private-")], [true, false]);
    assert_eq!(home.import(""), [0, 500]);
}
