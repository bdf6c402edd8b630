//! A tenant's own assets, such as points.
//!
//! An asset is a [`Currency`] that its tenant has registered in the directory. Two tenants may use
//! one code, and still have two assets.
//!
//! Invariants:
//! - An asset is paid only between accounts of its tenant, and has no opening balances. So these accounts sum to zero.
//! - No order holds an asset, so none reaches a bank.

use crate::directory::Directory;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::id::{OrderId, TenantId};
use crate::model::order_kind::{OrderKind, SubKind};
use crate::protocol::directory::Name;
use crate::protocol::rejection::Rejection;

/// Keeps one tenant from using up the cluster's limit.
const ASSETS_OF_TENANT_MAX: usize = 16;

/// Each asset adds running totals to every shard, audit and day of the books.
const ASSETS_MAX: usize = 1_024;

impl Directory {
    /// All assets, in the order of their tenants.
    pub fn assets(&self) -> impl Iterator<Item = (TenantId, Currency)> {
        self.names_from(Name::Asset(TenantId(0), Currency::MIN)).map_while(|name| {
            if let Name::Asset(tenant, asset) = *name { Some((tenant, asset)) } else { None }
        })
    }

    /// A tenant's assets must differ in their letters, not just in their scale.
    pub(crate) fn check_new_asset(
        &self,
        tenant: TenantId,
        asset: Currency,
    ) -> Result<(), Rejection> {
        let own = || self.assets().filter(|(owner, _)| *owner == tenant);
        if own().any(|(_, known)| known.letters() == asset.letters()) {
            return Err(Rejection::NameTaken);
        }
        if own().count() >= ASSETS_OF_TENANT_MAX || self.assets().count() >= ASSETS_MAX {
            return Err(Rejection::TooManyAssets);
        }
        Ok(())
    }
}

/// An order may be in an asset only if it never holds money.
pub(crate) fn check_order(id: OrderId, currency: Currency) -> Result<(), Rejection> {
    let holds_no_money = matches!(
        id.product(),
        Some(OrderKind::Main(AccountKind::Endpoint) | OrderKind::Sub(SubKind::Bookmark))
    );
    if currency.is_asset() && !holds_no_money { Err(Rejection::AssetNotSupported) } else { Ok(()) }
}
