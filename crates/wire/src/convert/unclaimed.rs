//! Unclaimed funds: converts an operator's release to a ledger command, and stored orders to API
//! responses.

use ledger::unclaimed::{Action, receiver, retry_time};
use ledger::{Command, IdError, Order, TenantId};

use super::answers::timestamp;
use super::context::TenantContext;
use super::envelopes::money;
use super::invalid;
use super::names::{UNCLAIMED, UnclaimedId, account_name, counter_name, key};
use super::reads::named_account;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

impl ToIntent for v1::ReleaseUnclaimedRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context: TenantContext<'_> = context.into();
        let key = key(&self.idempotency_key)?;
        let order = unclaimed_id("name", &self.name)?.order();
        let credit = named_account("credit_account", &self.credit_account, context)?;
        let action = Action::Release(credit).encode();
        // These orders belong to the operator, whichever tenant's aliases the request uses.
        Ok(intent(key, TenantId(0), Command::Act { order, action }))
    }
}

/// Parses the id of unclaimed funds, with or without `unclaimed/`.
pub fn unclaimed_id(field: &'static str, name: &str) -> Result<UnclaimedId, Refusal> {
    let id = name.strip_prefix(UNCLAIMED).unwrap_or(name);
    id.parse().map_err(|why: IdError| Refusal::field(field, invalid::id(name, &why)))
}

#[must_use]
pub fn unclaimed(order: &Order) -> v1::Unclaimed {
    v1::Unclaimed {
        name: counter_name(order.id.payee()),
        receiver_account: receiver(order).map(account_name).unwrap_or_default(),
        amount: Some(money(order.currency, order.balance)),
        retry_time: retry_time(order).map(timestamp),
    }
}
