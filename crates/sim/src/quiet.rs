//! A cluster without clients or random faults, for measuring single requests.

use std::cell::Cell;
use std::time::Duration;

use ledger::{AccountId, Answer, Command, Key, Posted, Request, TenantId};
use runtime::simulated;

use crate::accounts;
use crate::cluster::Cluster;
use crate::draw::Draw;
use crate::gateways::{self, Gateways};
use crate::oracle::Oracle;
use crate::trace::Trace;

/// For a new cluster to elect its leaders, and for gateways to read its directory. It is also each request's deadline.
pub(crate) const START: Duration = Duration::from_secs(8);

pub(crate) struct QuietCluster {
    pub(crate) cluster: Cluster,
    pub(crate) gateways: Gateways,
    accounts: Vec<AccountId>,
    keys: Cell<u128>,
}

impl QuietCluster {
    /// Starts the nodes and gateways of the beginning of a [`Draw`], and opens the accounts.
    pub(crate) async fn start(seed: u64, layout: &str) -> Self {
        let line = format!("{layout} clients=0 harm=0 work= faults=");
        let draw: Draw = line.parse().expect("the line is well formed");
        let cluster = Cluster::new(seed, &draw, Trace::new(false));
        let gateways = Gateways::new(seed, &draw, cluster.clone(), Oracle::default());
        for id in cluster.ids() {
            cluster.start(id).await.expect("a new disk opens");
        }
        for id in gateways.ids() {
            gateways.start(id).await;
        }
        simulated::sleep(START).await;
        let accounts = accounts::all(cluster.plan.shards);
        let quiet = Self { cluster, gateways, accounts, keys: Cell::new(0) };
        for account in &quiet.accounts {
            quiet.apply(accounts::open(*account)).await;
        }
        quiet
    }

    /// Sends a command through the first gateway. `None` if it has no outcome by its deadline.
    pub(crate) async fn send(&self, command: Command) -> Option<Answer> {
        let key = Key::from_digest(self.number().to_be_bytes());
        let request = Request { key, tenant: TenantId::default(), command };
        let replies = self.gateways.send(gateways::FIRST.saturating_add(1), vec![request], START);
        replies.await?.iter().find_map(|reply| reply.answer())
    }

    pub(crate) async fn apply(&self, command: Command) -> Posted {
        let answer = self.send(command).await.expect("the request is applied");
        answer.outcome.expect("it is not rejected")
    }

    pub(crate) fn account(&self, shard: u16, number: usize) -> AccountId {
        let shards = self.cluster.plan.shards;
        let mut of_shard = self.accounts.iter().filter(|it| shards.shard(it.slot()) == shard);
        *of_shard.nth(number).expect("a shard has several accounts")
    }

    pub(crate) fn number(&self) -> u128 {
        self.keys.replace(self.keys.get().saturating_add(1))
    }
}
