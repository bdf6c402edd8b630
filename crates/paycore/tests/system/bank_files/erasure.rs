//! A wire's text and a payout's payee go with their wallet.

use std::path::Path;

use super::model::{camt053, camt054, entry};
use super::tenant::{FAR, Tenant, column};
use crate::support::{Cluster, until};

fn has(path: &Path, secret: &str) -> bool {
    if path.is_dir() {
        return path.read_dir().unwrap().any(|it| has(&it.unwrap().path(), secret));
    }
    std::fs::read(path)
        .unwrap()
        .windows(secret.len())
        .any(|it| it.eq_ignore_ascii_case(secret.as_bytes()))
}

#[test]
fn a_backup_has_no_text_and_an_erased_wallet_stays_reconciled() {
    let cluster = Cluster::builder().shards(2).password_secret().start();
    cluster.introduced();
    let tenant = Tenant::of(cluster, "0");
    let wires = [entry(3, 40, "Zqxjkvbwref", &format!("{FAR} Wyvernquartz"))];
    let (notice, statement) = (camt054(&wires), camt053(0, &wires));
    tenant.reconcile(&[&notice], &[]);
    tenant.reconcile(&[&statement], &[]);
    let table =
        "id,payer,amount,name,bank_account\n7,acc_far,40,Jorvik Plumbago,DE02120300000000202051\n";
    tenant.write("out.csv", table);
    let pay = "bank payout out.csv --profile bank.toml --out outbox";
    let paid = tenant.0.json(pay);
    let debit =
        camt053(40, &[entry(4, -40, column(&paid["payouts"], "reference")[0], "Jorvik Plumbago")]);
    tenant.reconcile(&[&debit], &[]);
    let lines = || tenant.0.json("statement acc_bank").to_string();
    assert!(lines().contains("Wyvernquartz") && lines().contains("Plumbago"));

    let far = tenant.0.json("account show acc_far")["account"].as_str().unwrap().to_owned();
    tenant.0.json("account close acc_far");
    tenant.0.json("closure erase acc_far");
    until("the text is gone", || {
        (!lines().contains("Wyvernquartz") && !lines().contains("Plumbago")).then_some(())
    });
    tenant.set_profile("");
    assert_eq!(tenant.reconcile(&[&notice, &statement, &debit], &[])["matched"], 2);
    tenant.write("out.csv", &table.replace("acc_far", &far));
    assert_eq!(column(&tenant.0.json(pay)["payouts"], "state"), ["paid"]);

    tenant.0.json("cluster backup backup --topology cluster.toml");
    let backup = tenant.0.home.path().join("backup");
    assert!(has(&backup, "candidates"), "the search must see the bookmarks");
    for secret in ["Wyvernquartz", "Zqxjkvbwref", "Plumbago", "0000202051"] {
        assert!(!has(&backup, secret), "{secret}");
    }
}
