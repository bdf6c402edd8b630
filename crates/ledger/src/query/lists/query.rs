//! Finds the ids of a list's objects.

use bincode::{Decode, Encode};

use super::listing::{ListKind, ListState, Listing, Scope};
use super::window::{Slice, Window};
use crate::history::children::{Child, ChildScan};
use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId};

/// The objects that a list shows.
///
/// A reader takes [`Ledger::live_ids`] first, then runs [`Self::scans`], and joins both with
/// [`Window::ids`]. In that order, an object that reaches its final state in between is not missed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Selection {
    pub tenant: TenantId,
    pub kind: ListKind,
    pub states: Vec<ListState>,
    /// An account that they must have. The list of accounts has no such filter.
    pub account: Option<AccountId>,
}

impl Selection {
    /// The scans for the objects in final states, and for dormant orders. Those may have left their state
    /// since, so a reader checks [`Self::matches`].
    #[must_use]
    pub fn scans(&self, window: Window) -> Vec<ChildScan> {
        let stored = self.scopes().filter(|it| it.kind != ListKind::ACCOUNTS);
        stored.map(|scope| window.scan(scope.parent())).collect()
    }

    #[must_use]
    pub fn matches(&self, tenant: TenantId, listing: Listing) -> bool {
        (tenant, listing.kind) == (self.tenant, self.kind)
            && self.states.contains(&listing.state)
            && self.account.is_none_or(|account| listing.accounts.contains(&account))
    }

    fn scopes(&self) -> impl Iterator<Item = Scope> {
        let Self { tenant, kind, account, .. } = *self;
        self.states.iter().map(move |&state| Scope { tenant, kind, state, account })
    }
}

impl Ledger {
    /// The ids of the selected objects that are indexed in memory.
    #[must_use]
    pub fn live_ids(&self, selection: &Selection, window: Window) -> Slice<u128> {
        window.union(selection.scopes().map(|scope| {
            if scope.kind == ListKind::ACCOUNTS {
                self.scan_accounts(scope.tenant, scope.state, window)
            } else {
                self.live_index.scan(scope, window)
            }
        }))
    }
}

impl Window {
    /// Joins the ids from memory with the results of scans of indexes.
    #[must_use]
    pub fn ids(&self, live: Slice<u128>, scanned: Vec<Vec<Child>>) -> Slice<u128> {
        let id = |_, child: Child| Some(u128::from_be_bytes(*child.value.first_chunk()?));
        let stored = scanned.into_iter().map(|children| self.children(children).filter_map(id));
        self.union(stored.chain([live]))
    }
}
