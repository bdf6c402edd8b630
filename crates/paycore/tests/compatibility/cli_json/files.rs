//! The commands that read a bank's files, or whose result is a file.

use std::path::{Path, PathBuf};

use super::recorder::Recorder;

/// `config_keys` does not read a profile's type. This profile has every key instead.
const PROFILE: &str = r#"
mirror = "acc_giro"
former_mirror = "acc_old_giro"
number = "DE89370400440532013000"
other_numbers = ["37040044/0532013000"]
holder = "Example Marketplace"
bic = "COBADEFFXXX"
address = { street = "Hafenweg 1", postcode = "24103", town = "Kiel", country = "DE" }
transfer_codes = ["N426"]
payout_format = "pain.001.001.09"
rules = [
    { account = "acc_seller", direction = "in", text = "C-1042" },
    { account = "acc_seller", virtual_account = "DE02120300000000202051" },
    { account = "acc_seller", direction = "out", counterparty = "GB82WEST12345698765432" },
]
"#;

/// The first entry is proposed, and no rule fits the others. So findings are left when it is settled.
const STATEMENT: &str = ":20:EXAMPLE
:25:DE89370400440532013000
:28C:1/1
:60F:C270901EUR0,
:61:2709020902C500,00NTRFNONREF//88231
:86:Top-up for customer C-1042
:61:2709020902C7,00NTRFNONREF//88232
:86:Unknown sender
:61:2709020902C9,00NTRFNONREF//88233
:86:Another sender
:62F:C270902EUR516,00
-
";

const STATUS_REPORT: &str = r#"<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.002.001.10"><CstmrPmtStsRpt>
<OrgnlGrpInfAndSts><OrgnlMsgId>M-1</OrgnlMsgId><GrpSts>RJCT</GrpSts></OrgnlGrpInfAndSts>
</CstmrPmtStsRpt></Document>"#;

/// The payer cannot afford the second row, which brings out its error.
const PAYOUTS: &str = "id,payer,name,bank_account,amount,bic,memo,address_town,address_country
P-1,acc_seller,Example Supplies,GB82WEST12345698765432,400.00,WESTGB22,Invoice 77,Leeds,GB
P-2,acc_seller,Example Supplies,GB82WEST12345698765432,900.00,WESTGB22,Invoice 78,Leeds,GB
";

/// The test clock must be past the statement's date.
pub(super) fn bank_account(cli: &mut Recorder) {
    cli.write("profile.toml", PROFILE);
    cli.write("statement.sta", STATEMENT);
    cli.write("status.xml", STATUS_REPORT);
    cli.write("payouts.csv", PAYOUTS);
    cli.run("treasury cap 0 1000 --currency EUR");
    cli.run("account open --currency EUR --kind external --limit 1000 --alias acc_giro");
    cli.run("account open --currency EUR --kind external --alias acc_old_giro");
    cli.run("account open --currency EUR --alias acc_seller");
    cli.run("bank read statement.sta status.xml");
    let report = cli.fail("bank reconcile statement.sta --profile profile.toml");
    let finding = report["findings"][0]["id"].as_str().unwrap();
    cli.run(&format!("bank settle {finding} --account acc_seller --profile profile.toml"));
    cli.fail("bank payout payouts.csv --profile profile.toml --out outbox");
}

/// Also pins the position of each table's columns.
pub(super) fn export_tables(cli: &mut Recorder) {
    cli.run("export tables --format csv");
    for table in ["postings", "transfers", "balances"] {
        let day = any_entry(&cli.cluster.home.path().join("tables").join(table));
        let part = std::fs::read_to_string(any_entry(&day)).unwrap();
        for (column, position) in part.lines().next().unwrap().split(',').zip(1..) {
            cli.surface.add(&format!("export {table}.{column}"), [format!("column {position}")]);
        }
    }
}

/// The command prints no JSON, so its file is pinned.
pub(super) fn download_wallet(cli: &mut Recorder) {
    let download = "wallet download acc_home --internal --out home.json --timeout 60s";
    let (code, _, stderr) = cli.cluster.run(download);
    assert_eq!(code, 0, "{stderr}");
    let file = std::fs::read(cli.cluster.home.path().join("home.json")).unwrap();
    cli.record(download, &file);
}

pub(super) fn any_entry(folder: &Path) -> PathBuf {
    folder.read_dir().unwrap().next().unwrap().unwrap().path()
}
