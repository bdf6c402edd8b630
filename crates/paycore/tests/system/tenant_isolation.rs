//! Tenant isolation and the operator's freezes, through the command line with real API keys.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use serde_json::{Value, json};

use crate::support::{Cluster, until};
use crate::tenants::key;

pub(crate) const OPERATOR: usize = 0;
/// The key of tenant 1's lender.
pub(crate) const LENDER: usize = 3;

/// Two shards, and a key for each of the operator, tenants 1 and 2, and tenant 1's lender.
pub(crate) struct Tenants {
    cluster: Cluster,
    keys: Vec<String>,
}

impl Tenants {
    pub(crate) fn start() -> Self {
        let mut keys = Vec::new();
        let cluster = Cluster::builder().shards(2).api_keys().start_after(|cluster| {
            let home = cluster.home.path();
            for (tenant, scope) in ["admin", "tenant", "tenant"].into_iter().enumerate() {
                keys.push(key(
                    home,
                    &format!("--tenant {tenant} --scope {scope} --name k{tenant}"),
                ));
            }
            keys.push(key(home, "--tenant 1 --scope lender --name underwriter"));
        });
        Self { cluster, keys }
    }

    pub(crate) fn done(&self, by: usize, words: &str) -> Value {
        self.cluster.json(&format!("{words} --api-key {}", self.keys[by]))
    }

    pub(crate) fn fails(&self, by: usize, words: &str, why: &str) {
        let (code, out, err) =
            self.cluster.run(&format!("{words} -o json --api-key {}", self.keys[by]));
        assert!(code != 0 && (out.contains(why) || err.contains(why)), "{words}: {out}{err}");
    }

    pub(crate) fn open(&self, tenant: usize, flags: &str) -> String {
        let words =
            format!("account open --currency CNY --opening 100.00 --tenant {tenant} {flags}");
        self.done(OPERATOR, &words)["account"].as_str().unwrap().to_owned()
    }
}

#[test]
fn tenants_pay_each_other_only_while_the_operator_allows_it() {
    let tenants = Tenants::start();
    // The last three digits are the slot: the second payee is on the other shard.
    let [payer, payees @ ..] = [(1, "001"), (2, "002"), (2, "f00")].map(|(tenant, slot)| {
        tenants.open(tenant, &format!("--id acc_01920000000070008000000000000{slot}"))
    });
    for (change, is_allowed) in [
        ("show", false),
        ("allow 2 1", true),
        ("disallow 1 2", false),
        ("open", true),
        ("isolate", false),
    ] {
        tenants.fails(1, &format!("tenants {change}"), "PERMISSION_DENIED");
        tenants.done(OPERATOR, &format!("tenants {change}"));
        for (payee, code) in payees.iter().zip(["ACCOUNT_NOT_FOUND", "RETURNED"]) {
            let transfer = format!("transfer {payer} {payee} 0.01 --currency CNY");
            if is_allowed {
                tenants.done(1, &transfer);
            } else {
                tenants.fails(1, &transfer, code);
            }
        }
    }
    tenants.fails(OPERATOR, "tenants allow 2 2", "two different tenants");
    tenants.done(OPERATOR, "tenants allow 2 0");
    let shown = tenants.done(OPERATOR, "tenants show");
    assert_eq!((&shown["isolated"], &shown["allowed_pairs"]), (&json!(true), &json!([[0, 2]])));
}

#[test]
fn the_operators_freeze_holds_a_merchants_pending_money_in_every_bucket() {
    let tenants = Tenants::start();
    let (shop, buyer) = (tenants.open(1, "--buckets 2"), tenants.open(1, ""));
    let mut payouts = Vec::new();
    until("both buckets have a charge", || {
        let made = tenants.done(1, &format!("charge create {shop} 1.00 --currency CNY --shared"));
        let charge = made["charge"].as_str().unwrap();
        tenants.done(1, &format!("charge pay {charge} {buyer} 1.00 --currency CNY"));
        payouts.push(format!("charge share {charge} {buyer}=0.10 --currency CNY"));
        payouts.push(format!("charge refund {charge} 0.10 --currency CNY"));
        let pending = tenants.done(1, &format!("charge pending {shop}"));
        let mut buckets = pending["buckets"].as_array().unwrap().iter();
        buckets.all(|bucket| bucket["charges"].as_u64().unwrap() > 0).then_some(())
    });
    let freeze = format!("account freeze {shop} --scope debit --authority risk --tenant 1");
    let unfreeze = format!("account unfreeze {shop} --authority risk --tenant 1");
    tenants.done(1, &freeze);
    tenants.done(1, &unfreeze);

    tenants.done(OPERATOR, &freeze);
    for words in payouts.iter().chain([&unfreeze]) {
        tenants.fails(1, words, "ACCOUNT_FROZEN");
    }
    tenants.done(OPERATOR, &unfreeze);
    for words in &payouts {
        tenants.done(1, words);
    }
}
