//! A workbook pays what its sheet shows, in `import` and in `payroll`.

use super::saved::{package, row};
use super::{MAP, Workspace};

const HEADER: &str = "id,account,amount";
const FIRST: &str = "1,acc_a,#10";

fn sheet(lines: &[&str]) -> String {
    let rows: String = lines.iter().map(|line| row(line.split(','))).collect();
    format!("<sheetData>{rows}</sheetData>")
}

/// Dry runs of both commands on one file.
struct Wages(Workspace);

impl Wages {
    fn start() -> Self {
        let home = Workspace::start();
        home.open_accounts();
        home.write("map.toml", MAP.replace("{from}", "{id}").replace("{to}", "{account}"));
        Self(home)
    }

    fn save(&self, sheets: &[String]) -> &Self {
        self.0.write("wages", package(sheets, ""));
        self
    }

    #[track_caller]
    fn expect(&self, exits: [i32; 2], flags: &str, parts: &[&str]) {
        let commands = [
            "import wages --map map.toml --report report.csv",
            "payroll acc_firm wages --batch b --currency CNY",
        ];
        for (command, exit) in commands.into_iter().zip(exits) {
            self.0.fails(&format!("{command} --dry-run {flags}"), exit, parts);
        }
    }

    /// `flags` has the `--total` that the rows must add up to.
    #[track_caller]
    fn pays(&self, flags: &str, warnings: &[&str]) {
        self.expect([0, 0], flags, warnings);
    }

    #[track_caller]
    fn stops(&self, parts: &[&str]) {
        self.expect([2, 64], "--total 10", parts);
    }
}

#[test]
fn a_hidden_row_needs_a_decision() {
    let wages = Wages::start();
    let shown = sheet(&[HEADER, "<c/>", "#2,acc_b,#5", FIRST]);
    for hiding in [r#"hidden="1""#, r#"ht="0""#] {
        wages.save(&[shown.replace("<row><c><v>2", &format!("<row {hiding}><c><v>2"))]);
        wages.stops(&["row 3: the row is hidden", "--hidden-rows"]);
        wages.pays("--total 10 --hidden-rows skip", &[]);
        wages.pays("--total 15 --hidden-rows pay", &[]);
    }
}

#[test]
fn a_row_is_not_taken_for_a_hidden_one_that_was_paid() {
    let wages = Wages::start();
    let both = sheet(&[HEADER, "#1,acc_a,#10", "#2,acc_a,#10"]);
    let hide =
        |id| [both.replace(&format!("<row><c><v>{id}"), &format!("<row hidden=\"1\"><c><v>{id}"))];
    let pay = "payroll acc_firm wages --batch b --currency CNY --total 10 --hidden-rows skip";
    wages.save(&hide(2)).0.json(pay);
    wages.save(&hide(1)).0.fails(
        pay,
        64,
        &["already sent ¥10.00 to this account, under another id"],
    );
}

#[test]
fn the_currency_of_a_number_format_counts() {
    let wages = Wages::start();
    let styled = |style| [sheet(&[HEADER, &format!(r#"1,acc_a,<c s="{style}"><v>10</v></c>"#)])];
    wages.save(&styled(1)).stops(&["`$10`, not an amount in CNY"]);
    wages.save(&styled(2)).pays("--total 10", &[]);
}

#[test]
fn a_sheet_that_would_not_be_read_needs_a_decision() {
    let sheets = [sheet(&["2,acc_b,#5"]), sheet(&[HEADER, FIRST]), sheet(&[])];
    let wages = Wages::start();
    wages.save(&sheets).stops(&["`S2` would be read, and not `S1`", "--sheet 'S2'"]);
    wages.pays("--total 10 --sheet S2", &[]);
}

#[test]
fn binary_noise_is_not_a_decimal() {
    let wages = Wages::start();
    let net = "1,acc_a,<c><f>5000.1-4900.2</f><v>99.90000000000055</v></c>";
    wages
        .save(&[sheet(&[HEADER, net, "2,acc_b,#0.30000000000000004"])])
        .pays("--total 100.20", &[]);
    wages.save(&[sheet(&[HEADER, "1,acc_a,<c><f>1/8</f><v>0.125</v></c>"])]).stops(&["3 decimals"]);
}

#[test]
fn signatures_may_follow_the_total_but_payments_may_not() {
    let wages = Wages::start();
    let ending = |last| [sheet(&[HEADER, FIRST, "Total,,#10", last])];
    for note in ["Prepared by:,,", "制表：,审核：,日期：2026-12-01"] {
        wages.save(&ending(note)).pays("--total 10", &[]);
    }
    for payment in ["2,acc_b,#5", "2,acc_b,", ",acc_b,$5"] {
        wages.save(&ending(payment)).stops(&["row 3", "marks a total"]);
    }
}

#[test]
fn a_zero_amount_is_skipped_and_reported() {
    let wages = Wages::start();
    wages.save(&[sheet(&[HEADER, FIRST, "2,acc_b,#0"])]).pays("--total 10", &["row 3", "skipped"]);
    assert!(wages.0.read("report.csv").contains("3,,skipped,ZERO_AMOUNT,3,"));

    // The rows below a skipped one keep the ids that earlier releases gave them.
    wages.0.write("wages", "id,account,amount\n=\"01\",acc_a,0.00\n=\"02\",acc_b,10\n");
    let paid = wages.0.json("payroll acc_firm wages --batch b --currency CNY --total 10");
    assert_eq!((&paid["skipped_rows"][0], &paid["rows"][0]["id"]), (&2.into(), &"=\"02\"".into()));
    assert_eq!(wages.0.balances(), [0, 1_000, 0]);
}

#[test]
fn a_header_may_be_merged_over_two_rows() {
    let wages = Wages::start();
    let merged = r#"<mergeCells><mergeCell ref="A1:A2"/><mergeCell ref="B1:B2"/><mergeCell ref="C1:D1"/></mergeCells>"#;
    let headed = |upper, lower| [sheet(&[upper, lower, "1,acc_a,#12,#10"]) + merged];
    wages.save(&headed("id,account,pay", ",,gross,amount")).pays("--total 10", &[]);
    wages.save(&headed(HEADER, ",,gross,net"));
    wages.expect([78, 64], "--total 12", &["no column has the title `amount`"]);
}

#[test]
fn a_formula_without_a_result_is_neither_empty_nor_zero() {
    let wages = Wages::start();
    let (formula, zero) = ("<c><f>Z1</f><v/></c>", "2,acc_b,<c><f>Z1</f><v>0</v></c>");
    let cause = ["row 3", "a formula without a stored result"];
    for last in [format!("2,acc_b,{formula}"), format!("Total,,{formula}"), [formula; 3].join(",")]
    {
        wages.save(&[sheet(&[HEADER, FIRST, &last])]).stops(&cause);
    }
    let sheets = [sheet(&[HEADER, FIRST, zero, &format!(",,,{formula}")])];
    wages.save(&sheets).pays("--total 10", &["skipped"]);
    wages.0.write("wages", package(&sheets, r#"<calcPr fullCalcOnLoad="1"/>"#));
    wages.stops(&cause);
}
