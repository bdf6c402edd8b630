//! Transfers by name, their list, and reversal by name, on real processes.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

mod by_name;
mod leg_order;
mod list;
mod page_time;
mod read_costs;
mod splits;
mod transactions;

use client::{
    AccountId, Amount, Client, Currency, Error, Leg, ListPage, ListQuery, Money, Posted, Request,
    Transfer, TransferFilter, TransferId,
};
use ledger::{Slot, TenantId};
use tokio::runtime::{Builder, Runtime};

use crate::support::{Cluster, PATIENCE};

/// A blocking SDK client for one tenant.
struct Tenant {
    client: Client,
    runtime: Runtime,
}

impl Tenant {
    /// Connects, and opens these accounts with money in them.
    fn new(cluster: &Cluster, tenant: u32, accounts: &[AccountId]) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let client = runtime.block_on(Client::connect(format!("http://{}", cluster.endpoint)));
        let client = client.unwrap().for_tenant(TenantId(tenant)).with_timeout(PATIENCE);
        let tenant = Self { client, runtime };
        let open = |id: &AccountId| {
            Request::open_account(Currency::CNY).with_account(*id).with_opening(fen(1 << 40))
        };
        tenant.post_all(accounts.iter().map(open));
        tenant
    }

    fn send(&self, request: &Request) -> Result<Posted, Error> {
        self.runtime.block_on(self.client.send(request))
    }

    fn post(&self, request: &Request) -> TransferId {
        self.send(request).unwrap().transfer
    }

    fn post_all(&self, requests: impl IntoIterator<Item = Request>) -> Vec<TransferId> {
        let requests: Vec<_> = requests.into_iter().collect();
        let outcomes = self.runtime.block_on(self.client.send_batch(&requests));
        outcomes.into_iter().map(|outcome| outcome.unwrap().transfer).collect()
    }

    fn get(&self, id: TransferId) -> Result<Transfer, Error> {
        self.runtime.block_on(self.client.get_transfer(id))
    }

    fn page(
        &self,
        filter: &TransferFilter,
        query: &ListQuery,
    ) -> Result<ListPage<Transfer>, Error> {
        self.runtime.block_on(self.client.list_transfers(filter, query))
    }

    /// Reads all pages, and calls `between` before each but the first.
    fn walk(
        &self,
        filter: &TransferFilter,
        mut query: ListQuery,
        mut between: impl FnMut(),
    ) -> Vec<Transfer> {
        let mut rows = Vec::new();
        loop {
            let page = self.page(filter, &query).unwrap();
            rows.extend(page.items);
            let Some(cursor) = page.next_cursor else { return rows };
            query = query.cursor(cursor);
            between();
        }
    }

    fn list(&self, filter: &TransferFilter) -> Vec<Transfer> {
        self.walk(filter, ListQuery::default(), || {})
    }
}

/// An account on the first or the second of two shards. Those of one shard share a slot.
fn account(shard: u16, number: u128) -> AccountId {
    let bits = 0x0192_0000_0000_7000_8000_0000_0000_0000 | number << 12;
    AccountId::in_slot(bits, Slot::new(shard * 0xf00).unwrap())
}

fn fen(minor: u64) -> Amount {
    Amount::from_minor(minor).unwrap()
}

fn pay(debit: AccountId, credit: AccountId) -> Request {
    Request::transfer(debit, credit, Money { amount: fen(5), currency: Currency::CNY })
}

fn pay_each(debit: AccountId, payees: &[AccountId]) -> Request {
    let legs: Vec<_> = payees.iter().map(|&credit| Leg { debit, credit, amount: fen(5) }).collect();
    Request::multi_transfer(debit, Currency::CNY, &legs)
}

fn all() -> TransferFilter {
    TransferFilter::default()
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T, Error>, code: &str) {
    let error = result.unwrap_err();
    assert_eq!(error.code(), Some(code), "{error}");
}
