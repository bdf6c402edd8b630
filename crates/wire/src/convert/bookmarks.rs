//! Bookmarks: the order that holds one, and the command that creates it.

use ledger::{Command, Currency, Key, OrderId, TenantId};
use products::bookmark::{self, CONTENT_BYTES_MAX};

use super::context::TenantContext;
use super::derive::derived_bookmark;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::limits::TEXT_BYTES_MAX;
use crate::proto::v1;

/// The order that holds a tenant's bookmark with this name.
pub fn bookmark_id(tenant: TenantId, name: &str) -> Result<OrderId, Refusal> {
    if !(1..=TEXT_BYTES_MAX).contains(&name.len()) {
        let why = format!("has {} bytes; use 1 to {TEXT_BYTES_MAX}", name.len());
        return Err(Refusal::field("name", why));
    }
    Ok(derived_bookmark(tenant, name))
}

impl ToIntent for v1::CreateBookmarkRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let tenant = context.into().tenant;
        let order = bookmark_id(tenant, &self.name)?;
        if self.content.len() > CONTENT_BYTES_MAX {
            let why = format!("has {} bytes; use at most {CONTENT_BYTES_MAX}", self.content.len());
            return Err(Refusal::field("content", why));
        }
        Ok(new_bookmark(tenant, order, &self.content))
    }
}

/// The key follows from the id, so the same content is a replay, and any other gets `KEY_REUSED`.
pub(super) fn new_bookmark(tenant: TenantId, order: OrderId, content: &str) -> Intent {
    // Every order has a currency, although a bookmark never holds money.
    let (currency, terms) = (Currency::CNY, bookmark::terms(content));
    let key = Key::from_digest(order.to_u128().to_be_bytes());
    intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] })
}
