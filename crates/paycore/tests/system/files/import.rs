//! An import pays each row once, to the account that the user means.

use super::saved::{gb18030, workbook};
use super::{IMPORT, MAP, Workspace};
use crate::support::Cluster;

#[test]
fn a_corrected_or_sorted_file_pays_no_row_twice() {
    let cluster = Cluster::builder()
        .shards(2)
        .password_secret()
        .config("[test_clock]\nstart = '2027-01-15'\n")
        .start();
    cluster.introduced();
    let home = Workspace::of(cluster);
    home.write("first.csv", "from,to,amount\ntill,ann,5.00\ntill,bo,7.00\ntill,cy,2O\n");
    home.fails("import first.csv --map map.toml --on-error continue", 2, &["row 4"]);
    let corrected = "from,to,amount\r\ntill,cy,20\r\ntill,bo,7\r\ntill,ann,5\r\n";
    home.write("in.csv", corrected);
    home.fails(IMPORT, 2, &["2 of 3 rows", "batch refunds", "--skip-paid", "--pay-again"]);
    home.fails(&format!("{IMPORT} --skip-paid --total 31"), 2, &["add up to ¥32.00"]);
    assert_eq!(home.import("--skip-paid --total 32"), [2_000, 1_200]);
    assert_eq!(home.import(""), [0, 3_200]);

    let next_month = format!("{corrected}till,di,12\r\n");
    home.write("in.csv", &next_month);
    assert_eq!(home.import("--pay-again april"), [4_400, 0]);
    home.write("in.csv", next_month.replace(',', ";"));
    assert_eq!(home.import("--pay-again april"), [0, 4_400]);
    assert_eq!(home.import("--skip-paid"), [0, 4_400]);
    assert_eq!(home.import("--pay-again may"), [4_400, 0]);

    check_calls_to_nodes(&home);
    super::payroll::check_an_old_batch_without_a_journal(&home);
}

/// 6,000 rows cost at most 0.05 calls each. Other tests must not use the cluster meanwhile.
#[allow(clippy::float_arithmetic, reason = "metrics are floats")]
fn check_calls_to_nodes(home: &Workspace) {
    let [firm, clerk] = ["--opening 500", ""].map(|flags| {
        let opened = home.json(&format!("account open --currency CNY {flags}"));
        opened["account"].as_str().unwrap().to_owned()
    });
    let map = format!(
        "namespace = 'many'\ncurrency = 'CNY'\n\
         payment = {{ amount = 'amount', identity = '{{id}}' }}\n\
         payer = {{ account = '{firm}', existing = true }}\n\
         payee = {{ account = '{{account}}', existing = true }}"
    );
    home.write("many.toml", map);
    let calls = || home.0.metric("gateway", "paycore_gateway_read_calls_total")[0];
    for (amount, words) in [
        ("0.01", "import many.csv --map many.toml".to_owned()),
        ("0.02", format!("payroll {firm} many.csv --batch b --total 120 --currency CNY")),
    ] {
        let rows: String = (1..=6_000).map(|id| format!("{id},{clerk},{amount}\n")).collect();
        home.write("many.csv", format!("id,account,amount\n{rows}"));
        let before = calls();
        home.json(&words);
        let count = calls() - before;
        assert!((1.0..=300.0).contains(&count), "{words}: {count} calls");
    }
    assert_eq!(home.balance(&clerk), 18_000);
}

#[test]
fn existing_accounts_are_paid_and_a_rejected_row_is_retried_only_on_request() {
    let home = Workspace::start();
    home.open_accounts();
    home.write("in.csv", "from,to,amount\nacc_firm,acc_a,5\nacc_b,acc_c,7\n");
    home.write("map.toml", MAP.replace("existing = false\n", ""));
    home.fails(IMPORT, 78, &["`payer.existing` is missing"]);
    home.write("map.toml", MAP.replace("existing = false", "existing = true"));
    home.fails(IMPORT, 3, &["row 3", "INSUFFICIENT"]);
    home.json("transfer acc_firm acc_b 20 --currency CNY");
    home.fails(IMPORT, 3, &["INSUFFICIENT"]);
    assert_eq!(home.import("--skip-paid"), [700, 500]);
    assert_eq!(home.import(""), [0, 1_200]);
    let id = home.json("account show acc_c")["account"].clone();
    home.write("in.csv", format!("from,to,amount\nacc_b,{id},7\n"));
    home.fails(IMPORT, 2, &["1 of 1 rows were paid"]);
    home.write("in.csv", "from,to,amount\nacc_b,acc_a,1\nacc_b,acc_nobody,7\n");
    home.fails(IMPORT, 2, &["row 3", "acc_nobody"]);
    assert_eq!(home.balances(), [500, 1_300, 700]);
}

#[test]
fn each_tenant_gets_its_own_accounts_and_the_report_lists_them() {
    let home = Workspace::alone();
    for tenant in [7, 8, 9, 8] {
        home.json(&format!("tenants put {tenant} --label t{tenant}"));
        home.write("in.csv", format!("from,to,amount\n=till{tenant},1001,{tenant}\n"));
        home.json(&format!("{IMPORT} --tenant {tenant} --report report.csv"));
        let report = home.read("report.csv");
        let (_, id) = report.lines().find_map(|line| line.split_once(",1001,,")).unwrap();
        assert_eq!(home.balance(&format!("{id} --tenant {tenant}")), tenant * 100);
        assert!(report.contains(",'=till"), "a name is never a formula: {report}");
    }
}

#[test]
fn a_doubtful_file_stops_with_its_row_and_the_remedy() {
    let home = Workspace::start();
    for (rows, parts) in [
        ("t,a,2,500.75", ["row 2", "4 fields under a header of 3"]),
        ("t,a,\"2,500\"", ["row 2: column C", "--decimal"]),
        ("t,a,1.50\nt,b,\"2,50\"", ["row 3", "decimal mark is a point"]),
        ("t,a,$5", ["row 2", "not an amount in CNY"]),
        ("t,a,(5.00)", ["row 2", "negative"]),
        ("t,ann,1\n\nt,Ann,2", ["row 4", "`ann` in row 2"]),
        ("t,a,1\nt,b,2\nt,总计,3", ["the sum of the others", "--totals-row"]),
        ("t,a,1\nt,b,2\nt,c,4\nt,all,7", ["row 5", "the sum of the others"]),
        ("t,a,1\nt,b,2\nt,all,3", ["row 4", "the sum of the others"]),
        ("t,a,10\nt,b,20\nt,all,31", ["row 4", "may be a total"]),
        ("t,a,10\nt,b,20\nt,c,40\nt,all,65", ["row 5", "may be a total"]),
        ("t,a,10\nt,all,95\nt,b,20\nt,c,40", ["row 3", "may be a total"]),
        ("t,a,1\nt,b,2\nTotal,,4", ["row 4", "add up to 3"]),
        ("t,Total,3\nt,b,2\nt,a,1", ["row 2", "SUBTOTAL"]),
        ("t,all,7\nt,a,1\nt,b,2\nt,c,4", ["row 2", "the sum of the others"]),
        ("t,a,1\nt,Sales Total,1\nt,b,5", ["row 3", "SUBTOTAL"]),
        ("t,a,1\nt,销售部 汇总,1\nt,b,5", ["row 3", "SUBTOTAL"]),
        ("t,a,1\nt,b,2\nt,Total for sales,3\nt,c,5", ["row 4", "SUBTOTAL"]),
        ("t,a,1\nt,b,2\nt,c,4\nt,east,7\nt,d,3\nt,e,5\nt,west,8", ["row 5", "subtotals"]),
        (
            "t,a,1\nt,b,2\nt,east,3\nt,c,4\nt,d,3\nt,e,5\nt,west,12\nt,all,15",
            ["row 4", "subtotals"],
        ),
        ("t,007,1\nt,7,2", ["row 3", "`007` in row 2"]),
        ("t,6.22202E+18,1", ["column B", "rounded"]),
        ("t,??,1", ["column B", "characters were lost"]),
        ("t,#N/A,1", ["column B", "formula"]),
        ("t,\",1\nt,\",2", ["row 2", "quote"]),
    ] {
        home.write("in.csv", format!("from,to,amount\n{rows}\n"));
        home.fails(IMPORT, 2, &parts);
    }
    home.write("in.csv", "from,to,amount\nt,a,10\nt,b,2O\nt,c,30\nt,all,60\n");
    home.fails(&format!("{IMPORT} --on-error continue"), 2, &["row 5", "may be a total"]);
    home.write("in.csv", "from,to,amount,Amount\nt,a,1,2\n");
    home.fails(IMPORT, 2, &["both column C", "column D"]);
    home.write("in.csv", "from,to,amount\nt,Total Energy,1\nt,Ada Sum,2\n");
    assert_eq!(home.import(""), [300, 0]);
    home.write("in.csv", "from,to,amount\nt,a,1\nt,b,2\nt,c,4\nt,d,7\nt,e,3\nt,f,5\nt,g,9\n");
    assert_eq!(home.import(""), [3_100, 0]);
    home.write("in.csv", "from;to;amount;net\nt;z;2,500;9\n");
    assert_eq!(home.import("--decimal point"), [250_000, 0]);
    home.write("map.toml", MAP.replace("\"amount\"", "\"net\""));
    home.fails(IMPORT, 2, &["read other payments"]);
}

#[test]
fn a_file_is_read_in_the_encoding_that_is_named_and_then_in_no_other() {
    let home = Workspace::start();
    home.write("in.csv", gb18030("from,to,amount\nt,ann,1\nt,陈静,5\n"));
    let refusal = ["in.csv, line 3: the text is not UTF-8", "--encoding gb18030"];
    home.fails(&format!("{IMPORT} --on-error continue"), 2, &refusal);
    assert_eq!(home.import("--encoding gb18030"), [600, 0]);

    // These bytes are valid UTF-8 too.
    home.write("in.csv", gb18030("from,to,amount\nt,谢强,7\n"));
    assert_eq!(home.import("--encoding gbk --pay-again may"), [700, 0]);
    for flags in ["", "--skip-paid", "--pay-again may"] {
        home.fails(&format!("{IMPORT} {flags}"), 2, &["pass --encoding gb18030"]);
    }
    assert_eq!(home.import("--encoding gb18030 --pay-again may"), [0, 700]);
}

#[test]
fn a_workbook_is_read_exactly() {
    let home = Workspace::start();
    let write = |amount, sheets| {
        let rows = [["from", "to", "amount"], ["till", "ann", amount]];
        home.write("in.csv", workbook(&rows.map(|row| row.map(str::to_owned).to_vec()), sheets));
    };
    write("#9999999999999.9902", 2);
    home.fails(IMPORT, 2, &["--sheet 'S1' or --sheet 'S2'"]);
    assert_eq!(
        home.json(&format!("{IMPORT} --sheet s2 --dry-run"))["wanted_minor"],
        999_999_999_999_999_u64
    );
    write("#1.005", 1);
    home.fails(IMPORT, 2, &["row 2", "3 decimals"]);
}

#[test]
fn a_time_that_is_on_another_business_day_is_a_bad_row() {
    let home = Workspace::start();
    let map = MAP.replace("[payment]", "[payment]\nvalue_date = 'at'");
    home.write("map.toml", &map);
    home.fails(IMPORT, 78, &["`payer.opening`", "past balances"]);
    home.open_accounts();
    home.write(
        "map.toml",
        map.replace("\"{from}\"\nexisting = false", "'acc_firm'\nexisting = true"),
    );
    home.write("in.csv", "from,to,amount,at\nt,a,5,2024-03-01T16:00:00Z\n");
    home.fails(IMPORT, 2, &["row 2", "another day in the cluster's time zone"]);
    home.write("in.csv", "from,to,amount,at\nt,a,5,2024-03-01T15:59:00Z\n");
    assert_eq!(home.import(""), [500, 0]);
}
