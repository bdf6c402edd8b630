//! A local alias never overrides the cluster's, and a moved alias pays no row twice.

use client::Client;
use wire::proto::v1;

use super::{IMPORT, Workspace};
use crate::support::{free, until};

const CONTEXT: &str = ".config/paycore/context.toml";
const PAYROLL: &str = "payroll acc_firm in.csv --total 12 --currency CNY --batch";

const MAP: &str = r#"
namespace = "wages"
currency = "CNY"
payer = { account = "acc_firm", existing = true }
payee = { account = "{account}", existing = true }
[payment]
amount = "amount"
"#;

impl Workspace {
    fn with_wages() -> Self {
        let home = Self::start();
        home.open_accounts();
        home.write("map.toml", MAP);
        home.write("in.csv", "id,account,amount\n1,acc_a,5\n2,acc_b,7\n");
        home
    }

    fn id(&self, name: &str) -> String {
        self.json(&format!("account show {name}"))["account"].as_str().unwrap().to_owned()
    }

    fn on_another_machine(&self, words: &str) {
        let mut command = self.0.command(words);
        let output = command.env("PAYCORE_CONTEXT", "other.toml").output().unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
    }

    fn move_alias(&self, alias: &str, account: &str) {
        self.on_another_machine(&format!("alias drop {alias}"));
        self.on_another_machine(&format!("alias put {alias} {account}"));
    }

    fn forget_everything(&self) {
        std::fs::remove_dir_all(self.0.home.path().join(".config")).unwrap();
    }
}

fn transfer(payee: &str) -> String {
    format!("transfer acc_firm {payee} 1 --currency CNY")
}

#[test]
fn commands_follow_an_alias_that_was_moved_or_deleted_elsewhere() {
    let home = Workspace::with_wages();
    let old = home.id("acc_a");
    assert_eq!(home.json(&format!("account show {old}"))["alias"], "acc_a");
    home.move_alias("acc_a", "acc_c");
    for words in [transfer("acc_a"), IMPORT.to_owned(), format!("{PAYROLL} may --allow-repeats")] {
        home.json(&words);
    }
    assert_eq!([home.balance(&old), home.balance("acc_c")], [0, 1_100]);
    assert!(home.json(&format!("account show {old}"))["alias"].is_null());

    home.on_another_machine("alias drop acc_a");
    home.fails(&transfer("acc_a"), 2, &["deleted"]);
    assert_eq!(home.json("account open --currency CNY --alias acc_a")["alias_scope"], "cluster");
}

#[test]
fn a_command_pays_once_under_its_key_after_the_payers_alias_has_moved() {
    let home = Workspace::with_wages();
    home.json("account open --currency CNY --opening 100 --alias acc_new");
    let transfer = format!("{} --idempotency-key invoice-1", transfer("acc_a"));
    let pay = "pay acc_firm acc_b 2 --currency CNY --idempotency-key invoice-2".to_owned();
    home.json(&transfer);
    home.json(&pay);
    let payer = home.id("acc_firm");
    home.move_alias("acc_firm", "acc_new");
    let replay = home.json(&transfer);
    assert_eq!(replay["replayed"], true);
    assert_eq!(replay["postings"][0]["account"], payer);
    let (code, _, error) = home.0.run(&pay);
    assert!(code != 0 && error.contains("KEY_REUSED"), "{code}: {error}");
    assert_eq!(["acc_a", "acc_b", "acc_new"].map(|it| home.balance(it)), [100, 200, 10_000]);
}

#[test]
fn a_released_context_file_that_contradicts_the_cluster_stops_the_payment() {
    let home = Workspace::with_wages();
    let [old, new] = ["acc_a", "acc_c"].map(|name| home.id(name));
    home.write(CONTEXT, format!("[aliases]\nacc_a = '{old}'\nacc_mine = '{old}'\n"));
    assert_eq!([home.id("acc_a"), home.id("acc_mine")], [old.as_str(); 2]);
    home.on_another_machine("alias drop acc_a");
    home.fails(&transfer("acc_a"), 2, &["was deleted in the cluster", old.as_str()]);
    home.on_another_machine("alias put acc_a acc_c");
    let remedy = format!("alias put acc_a {new}");
    for words in [transfer("acc_a"), format!("{PAYROLL} may"), IMPORT.to_owned()] {
        home.fails(&words, 2, &[old.as_str(), remedy.as_str()]);
    }
    home.json(&remedy);
    home.json(&transfer("acc_a"));
    assert_eq!([home.balance(&old), home.balance(&new)], [0, 100]);
    assert_eq!(home.read(CONTEXT), format!("[aliases]\nacc_mine = \"{old}\"\n"));
}

#[test]
fn a_local_alias_belongs_to_one_cluster_and_tenant() {
    let (home, other) = (Workspace::start(), Workspace::alone());
    home.json("account open --currency CNY --alias till");
    let id = home.id("till");
    home.fails("balance till --tenant 999", 2, &["another cluster or tenant"]);
    let there = format!("-e {}", other.0.endpoint);
    home.json(&format!("account open --currency CNY --id {id} {there}"));
    home.fails(&format!("balance till {there}"), 2, &["another cluster or tenant"]);

    let places = ["", "--tenant 999", there.as_str()];
    let opened =
        places.map(|at| home.json(&format!("account open --currency CNY --alias acc_own {at}")));
    for (at, opened) in places.iter().zip(opened) {
        assert_eq!(opened["account"], home.id(&format!("acc_own {at}")));
    }
}

#[test]
fn a_paid_file_is_not_paid_again_after_a_payees_alias_has_moved() {
    let home = Workspace::with_wages();
    home.forget_everything();
    let old = home.id("acc_a");
    home.json(&format!("{PAYROLL} may"));
    home.import("--allow-repeats");
    home.import("--pay-again june");
    home.move_alias("acc_a", "acc_c");
    home.fails(&format!("{PAYROLL} may"), 5, &[]);
    for flags in ["--skip-paid", "--pay-again june", ""] {
        home.fails(&format!("{IMPORT} {flags}"), 2, &["has moved", old.as_str()]);
    }
    home.write("in.csv", "id,account,amount\n1,acc_a,5\n");
    home.fails(IMPORT, 2, &["has moved"]);
    home.write("in.csv", format!("id,account,amount\n1,{old},5\n"));
    assert_eq!(home.import("--skip-paid"), [0, 500]);
    assert_eq!(home.balance("acc_c"), 0);

    home.write("in.csv", "id,account,amount\n1,acc_a,5\n2,acc_b,7\n");
    assert_eq!(home.import("--pay-again july"), [1_200, 0]);
    assert_eq!(home.import("--pay-again july"), [0, 1_200]);
    assert_eq!(home.balance("acc_c"), 500);
}

#[test]
fn a_paid_file_is_not_paid_again_after_the_payers_alias_has_moved() {
    let home = Workspace::with_wages();
    home.json("account open --currency CNY --opening 100 --alias acc_new");
    home.forget_everything();
    home.write("map.toml", format!("{MAP}identity = '{{id}}'"));
    let (old, payroll) = (home.id("acc_firm"), format!("{PAYROLL} may"));
    home.json(&payroll);
    home.import("--allow-repeats");
    home.move_alias("acc_firm", "acc_new");
    home.write("in.csv", "id,account,amount\n2,acc_b,7\n1,acc_a,5\n");
    home.fails(&payroll, 64, &["use that payer", old.as_str()]);
    home.fails(IMPORT, 2, &["has moved", old.as_str()]);
    home.json(&payroll.replace("acc_firm", &old));
    assert_eq!(home.balances(), [1_000, 1_400, 0]);

    home.write("in.csv", "id,account,amount\n3,acc_a,5\n4,acc_b,7\n");
    home.json(&format!("{PAYROLL} june"));
    home.fails(IMPORT, 2, &["outside this namespace", "--allow-repeats"]);
    home.import("--allow-repeats");
    assert_eq!(home.balance("acc_new"), 7_600);
}

#[test]
fn every_gateway_resolves_a_moved_alias_at_once() {
    let home = Workspace::start();
    let grpc = free();
    let words = format!(
        "gateway --topology cluster.toml --listen {grpc} --http {} --admin {}",
        free(),
        free()
    );
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let connect = |address: &str| {
        let client = runtime.block_on(Client::connect(format!("http://{address}"))).ok()?;
        runtime.block_on(client.directory()).ok()?;
        Some(client.for_tenant(client::TenantId(998)))
    };
    let accounts = [(); 4].map(|()| {
        let opened = home.json("account open --currency CNY --tenant 998");
        opened["account"].as_str().unwrap().to_owned()
    });
    let mut gateway = home.0.command(&words).stderr(std::process::Stdio::null()).spawn().unwrap();
    let first = until("the first gateway serves", || connect(&home.0.endpoint));
    let second = until("the second gateway serves", || connect(&grpc));
    let seen = runtime.block_on(async {
        let (mut seen, name) = (Vec::new(), || "acc_moving".to_owned());
        for account in accounts.clone() {
            let alias = Some(v1::Alias { alias: name(), account });
            first
                .put_alias(v1::PutAliasRequest { idempotency_key: client::new_key(), alias })
                .await?;
            seen.push(second.alias(&name()).await?.to_string());
            first
                .delete_alias(v1::DeleteAliasRequest {
                    idempotency_key: client::new_key(),
                    alias: name(),
                })
                .await?;
        }
        Ok::<_, client::Error>(seen)
    });
    gateway.kill().unwrap();
    gateway.wait().unwrap();
    assert_eq!(seen.unwrap(), accounts);
}
