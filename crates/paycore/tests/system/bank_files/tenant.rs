//! A tenant with a mirror, and a customer on each of two shards.

use std::fs;

use serde_json::Value;

use super::model::IBAN;
use crate::support::Cluster;

pub(super) struct Tenant(pub(super) Cluster);

/// The tenant's own references for its customers.
pub(super) const NEAR: &str = "RF84CUSTOMER1";
pub(super) const FAR: &str = "RF57CUSTOMER2";
pub(super) const RULES: &str = "rules = [{text = 'RF84CUSTOMER1', account = 'acc_near'}, {text = 'RF57CUSTOMER2', account = 'acc_far'}]";

impl Tenant {
    pub(super) fn new() -> Self {
        let cluster = Cluster::shared_tenant();
        let command = cluster.process();
        let number = command.get_envs().find(|(name, _)| *name == "PAYCORE__CLIENT__TENANT");
        let number = number.unwrap().1.unwrap().display().to_string();
        Self::of(cluster, &number)
    }

    pub(super) fn of(cluster: Cluster, number: &str) -> Self {
        cluster.json(&format!("treasury cap {number} 90000 --currency EUR --overdraft"));
        for (slot, rest) in [
            ("001", "acc_bank --kind external --limit 90000"),
            ("002", "acc_near"),
            ("f00", "acc_far"),
        ] {
            cluster.json(&format!("account open --currency EUR --id acc_01920000000070008000000ba{number:0>4}{slot} --alias {rest}"));
        }
        let tenant = Self(cluster);
        tenant.set_profile(RULES);
        tenant
    }

    pub(super) fn set_profile(&self, more: &str) {
        self.write(
            "bank.toml",
            &format!("mirror = 'acc_bank'\nnumber = '{IBAN}'\nholder = 'Tea & Co'\n{more}"),
        );
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.0.home.path().join(name), text).unwrap();
    }

    /// Saves the files, and returns the command that reconciles them.
    pub(super) fn reconciling(&self, files: &[&str]) -> String {
        let names = files.iter().zip(0..).map(|(text, number)| {
            self.write(&format!("in{number}"), text);
            format!(" in{number}")
        });
        format!("bank reconcile --profile bank.toml -o json{}", names.collect::<String>())
    }

    /// Expects findings of these kinds, and success if there are none.
    #[track_caller]
    pub(super) fn reconcile(&self, files: &[&str], expected: &[&str]) -> Value {
        let (code, out, err) = self.0.run(&self.reconciling(files));
        assert_eq!(code, i32::from(!expected.is_empty()), "{out}{err}");
        let report: Value = serde_json::from_str(&out).unwrap();
        assert_eq!(column(&report["findings"], "kind"), expected, "{out}");
        report
    }

    /// Saves rows of `id,payer,amount`, and returns the command that pays them.
    pub(super) fn paying(&self, rows: &str) -> String {
        let rows =
            rows.split(' ').map(|row| format!("{row},Supplier,DE02 1203 0000 0000 2020 51\n"));
        self.write(
            "out.csv",
            &format!("id,payer,amount,name,bank_account\n{}", rows.collect::<String>()),
        );
        "bank payout out.csv --profile bank.toml --out outbox --totals-row no".to_owned()
    }

    /// Empties the outbox, as an upload to the bank would.
    pub(super) fn upload(&self) -> Vec<String> {
        let paths =
            fs::read_dir(self.0.home.path().join("outbox")).unwrap().map(|it| it.unwrap().path());
        let orders = paths.filter(|path| path.extension().is_some_and(|it| it == "xml"));
        let take = |path| {
            let xml = fs::read_to_string(&path).unwrap();
            fs::remove_file(&path).unwrap();
            xml
        };
        orders.map(take).collect()
    }

    /// Posted and held, in euros.
    pub(super) fn balance(&self, account: &str) -> [i64; 2] {
        let shown = self.0.json(&format!("account show {account}"));
        ["balance", "held"].map(|it| shown[it]["amount"].as_i64().unwrap() / 100)
    }
}

pub(super) fn column<'a>(rows: &'a Value, field: &str) -> Vec<&'a str> {
    rows.as_array().unwrap().iter().map(|row| row[field].as_str().unwrap()).collect()
}
