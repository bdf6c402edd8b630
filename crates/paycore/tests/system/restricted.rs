//! Customer sessions, merchant keys and checkout links, on a gateway with API keys.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod access;
mod download;
mod lifecycle;
mod narrow;
mod transport;

use crate::script::Script;
use crate::support::sim::BankSim;
use crate::support::{Builder, Cluster, free, until};
use crate::tenants::key;

/// A cluster with a test clock and a bank.
struct Site {
    cluster: Cluster,
    bank: String,
    /// The keys of the operator, and of tenants 1 and 2.
    keys: Vec<String>,
    _bank: BankSim,
}

impl Site {
    fn builder(bank: &str, gateway_flags: &[&str]) -> Builder {
        let config = format!(
            "[test_clock]\nstart = '2027-01-15'\n[passwords]\nsecret = 'secret'\n\
             [[banks]]\nname = 'sim'\nnumber = 1\naddress = '{bank}'\nsecret = 'bank.secret'\nwindow_s = 86400\n"
        );
        let builder = Cluster::builder().shards(2).webhooks().api_keys().config(&config);
        builder.secret("bank.secret").secret("secret").gateway_flags(gateway_flags)
    }

    fn start(gateway_flags: &[&str]) -> Self {
        let (bank, mut keys) = (free(), Vec::new());
        let cluster = Self::builder(&bank, gateway_flags).start_after(|cluster| {
            for (tenant, scope) in ["admin", "tenant", "tenant"].into_iter().enumerate() {
                let words = format!("--tenant {tenant} --scope {scope} --name k{tenant}");
                keys.push(key(cluster.home.path(), &words));
            }
        });
        let flags = format!("--test-clock -e {} --api-key {}", cluster.endpoint, keys[0]);
        let site = Self { _bank: BankSim::start(&cluster, &bank, &flags), cluster, bank, keys };
        until("the shards have leaders", || site.script(1).step("accounts").ok());
        for tenant in [1, 2] {
            let cap = format!("treasury cap {tenant} 10000000 --currency CNY --lending");
            site.cluster.json(&format!("{cap} --api-key {}", site.keys[0]));
        }
        site
    }

    /// Steps that a tenant's server sends, unless they name another caller.
    fn script(&self, tenant: usize) -> Script {
        let mut script = Script::new(&self.cluster.http);
        script.set("$operator", &self.keys[0]);
        script.set("$key", &self.keys[tenant]);
        script.set("$tenant", &tenant.to_string());
        script.set("$password", "834159");
        script
    }
}

fn table(name: &str) -> String {
    std::fs::read_to_string(format!("tests/system/restricted/{name}")).unwrap()
}
