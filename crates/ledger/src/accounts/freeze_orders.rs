//! The orders behind an account's risk and judicial freezes, from [`Feature::FreezeOrders`] on.
//!
//! Payments see only the account's [`Freezes`]. The orders are in a child record, which only a freeze or an unfreeze reads.
//!
//! Invariant: each of those freezes has the widest scope of its orders, and ends with the last of them.

use bincode::{Decode, Encode};

use crate::accounts::account::{Account, Freezes};
use crate::codec;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::freeze::{Authority, FreezeScope, Placer};
use crate::model::id::{AccountId, TenantId};
use crate::protocol::batch::Request;
use crate::protocol::child::{Family, Parent};
use crate::protocol::rejection::Rejection;

const FREEZE_ORDERS: Family = Family(96);

/// Enough for a case number.
pub const FREEZE_REFERENCE_BYTES_MAX: usize = 64;

/// For each placer, so that a tenant cannot crowd a court out. All of them fit into one child record.
const ORDERS_MAX: usize = 32;

/// One reason for which an account is frozen, such as a court order or a risk case.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FreezeOrder {
    pub placer: Placer,
    pub scope: FreezeScope,
    /// Unique within the account and the authority.
    pub reference: String,
}

impl FreezeOrder {
    #[must_use]
    pub fn parent(tenant: TenantId, account: AccountId) -> Parent {
        Parent::named(FREEZE_ORDERS, &(tenant, account))
    }

    /// An account's orders, given the newest child of its [parent](Self::parent). Without one, each freeze counts as one order.
    #[must_use]
    pub fn standing(account: &Account, newest: Option<&[u8]>) -> Vec<Self> {
        newest.and_then(|value| codec::get_cold(value).ok()).unwrap_or_else(|| {
            let mut orders = Vec::new();
            for placer in Placer::ALL {
                if let Some(scope) = account.freezes.placed_by(placer) {
                    orders.push(Self { placer, scope, reference: unnamed(&orders) });
                }
            }
            orders
        })
    }

    fn is(&self, authority: Authority, reference: Option<&str>) -> bool {
        self.placer.authority() == authority && reference.is_none_or(|it| it == self.reference)
    }
}

/// A reference for an order that comes without one.
fn unnamed(orders: &[FreezeOrder]) -> String {
    let mut names = (1..=orders.len().saturating_add(1)).map(|number| format!("unnamed-{number}"));
    names.find(|name| orders.iter().all(|it| it.reference != *name)).unwrap_or_default()
}

fn place(
    orders: &mut Vec<FreezeOrder>,
    placer: Placer,
    scope: FreezeScope,
    reference: Option<&str>,
) -> Result<(), Rejection> {
    let reference = reference.map_or_else(|| unnamed(orders), str::to_owned);
    if reference.len() > FREEZE_REFERENCE_BYTES_MAX {
        return Err(Rejection::InvalidCommand);
    }
    let is_same = |it: &FreezeOrder| it.is(placer.authority(), Some(&reference));
    if placer == Placer::Tenant && orders.iter().any(|it| is_same(it) && it.placer != placer) {
        return Err(Rejection::AccountFrozen);
    }
    orders.retain(|it| !is_same(it));
    if orders.iter().filter(|it| it.placer == placer).count() >= ORDERS_MAX {
        return Err(Rejection::TooManyFreezes);
    }
    orders.push(FreezeOrder { placer, scope, reference });
    Ok(())
}

fn lift(
    orders: &mut Vec<FreezeOrder>,
    authority: Authority,
    reference: Option<&str>,
) -> Result<(), Rejection> {
    match orders.extract_if(.., |it| it.is(authority, reference)).count() {
        0 => Err(Rejection::NotFrozen),
        1 => Ok(()),
        _ => Err(Rejection::SeveralFreezes),
    }
}

fn with_orders(freezes: Freezes, orders: &[FreezeOrder]) -> Freezes {
    let widest = |placer| {
        let scopes = orders.iter().filter(|it| it.placer == placer).map(|it| it.scope);
        scopes.max_by_key(|scope| *scope == FreezeScope::All)
    };
    freezes
        .with_operator_risk(widest(Placer::Operator))
        .with(Authority::Risk, widest(Placer::Tenant))
        .with(Authority::Judicial, widest(Placer::Court))
}

impl Ledger {
    /// The account after a request has placed a freeze, or lifted one if `scope` is `None`. Nothing may fail afterwards.
    pub(super) fn ordered_freeze(
        &mut self,
        request: &Request,
        account: &Account,
        placer: Placer,
        scope: Option<FreezeScope>,
        fetched: &Fetched,
    ) -> Result<Account, Rejection> {
        if !self.has(Feature::FreezeOrders) {
            return Ok(if placer == Placer::Operator && self.has(Feature::OperatorFreezes) {
                account.after_operator_freeze(scope)
            } else {
                account.after_freeze(placer.authority(), scope)
            });
        }
        let parent = FreezeOrder::parent(account.tenant, account.id);
        let mut orders = FreezeOrder::standing(account, self.newest_child(parent, fetched));
        let reference = request.command.freeze_reference();
        match scope {
            Some(scope) => place(&mut orders, placer, scope, reference)?,
            None => lift(&mut orders, placer.authority(), reference)?,
        }

        let mut value = Vec::with_capacity(64);
        codec::put_cold(&orders, &mut value);
        self.add_child(parent, &value);
        Ok(Account { freezes: with_orders(account.freezes, &orders), ..account.changed() })
    }
}
