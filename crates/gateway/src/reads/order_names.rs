//! Readable names for the orders that statements and transfers show only by an id.
//!
//! Released clients fail to parse a statement that names an unknown collection, so these names go
//! in separate fields.

use std::collections::BTreeMap;

use crate::reads::ReadOptions;
use ledger::{AccountId, AccountKind, Order, OrderId, OrderKind, SubKind, TenantId};
use products::service_order::is_service_order;
use tonic::{Code, Status};
use wire::convert::credit::LineId;
use wire::convert::{account_name, counter_name, read_counter};
use wire::proto::v1;

use super::Reads;

impl Reads {
    /// Fills in `counter_resource`. It reads each of the account's own lines at most once, and asks no other shard.
    pub(super) async fn name_counterparties(
        &self,
        tenant: TenantId,
        account: AccountId,
        postings: &mut [v1::Posting],
        options: ReadOptions,
    ) -> Result<(), Status> {
        let mut names: BTreeMap<OrderId, String> = BTreeMap::new();
        for posting in postings {
            if posting.kind() == v1::JournalKind::Transfer && posting.exact_kind.is_empty() {
                continue;
            }
            let order = read_counter(&posting.counter_account).ok().and_then(OrderId::of_payee);
            let Some(order) = order else { continue };
            if is_service_order(order) {
                posting.counter_resource = counter_name(order.payee());
            } else if let Some(name) = names.get(&order) {
                posting.counter_resource.clone_from(name);
            } else if order.slot() == account.slot() && !AccountKind::reserves(account) {
                posting.counter_resource = self.order_resource(tenant, order, options).await?;
                names.insert(order, posting.counter_resource.clone());
            }
        }
        Ok(())
    }

    /// The name of a tenant's credit line or closure. Empty for any other order.
    pub(super) async fn order_resource(
        &self,
        tenant: TenantId,
        id: OrderId,
        options: ReadOptions,
    ) -> Result<String, Status> {
        let name: fn(&Order) -> Option<String> = match id.product() {
            Some(OrderKind::Sub(SubKind::CreditLine)) => line_name,
            Some(OrderKind::Sub(SubKind::Closure)) => closure_name,
            Some(_) | None => return Ok(String::new()),
        };
        Ok(self.own_order(tenant, id, options).await?.as_ref().and_then(name).unwrap_or_default())
    }

    /// An order, if the tenant has it.
    pub(crate) async fn own_order(
        &self,
        tenant: TenantId,
        id: OrderId,
        options: ReadOptions,
    ) -> Result<Option<Order>, Status> {
        match self.order(tenant.into(), id, options).await {
            Ok((order, ..)) => Ok(Some(order)),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }
}

fn line_name(order: &Order) -> Option<String> {
    let line = products::credit::order::Body::read(order)?;
    Some(LineId::new(line.account, &line.product).to_string())
}

fn closure_name(order: &Order) -> Option<String> {
    let closure = products::closure::Body::read(order)?;
    Some(format!("{}/closure", account_name(closure.account)))
}
