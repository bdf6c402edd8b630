//! Where an object is listed, and the names of the indexes.

use bincode::{Decode, Encode};

use crate::accounts::hold::{Hold, HoldState};
use crate::model::id::{AccountId, TenantId};
use crate::protocol::child::{Family, Parent};

/// The objects of one [`Scope`]. A child's value is an id, big-endian.
const OBJECTS: Family = Family(75);
/// A tenant's stored events. A child has its event's time and place, and the account's id as its value.
/// The value is empty if the event is stored as a reference.
const EVENTS: Family = Family(76);

/// A list. The numbers are stored, and never reused. Products define theirs from 16 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct ListKind(pub u8);

impl ListKind {
    pub const ACCOUNTS: Self = Self(1);
    pub const HOLDS: Self = Self(2);
}

/// A state that a list can be filtered by. Each list numbers its own, and the numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum ListState {
    /// The object can still leave this state. It costs memory until it reaches a final one, or is dormant.
    Live(u8),
    /// The object's [`Listing`] never changes again.
    Final(u8),
}

impl ListState {
    #[must_use]
    pub const fn of_account(is_closed: bool) -> Self {
        if is_closed { Self::Final(2) } else { Self::Live(1) }
    }

    pub(super) const fn is_final(self) -> bool {
        matches!(self, Self::Final(_))
    }
}

impl From<HoldState> for ListState {
    fn from(state: HoldState) -> Self {
        match state {
            HoldState::Active => Self::Live(1),
            HoldState::Posted => Self::Final(2),
            HoldState::Voided => Self::Final(3),
            HoldState::Expired => Self::Final(4),
        }
    }
}

/// Where an object appears in its tenant's lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Listing {
    /// The list. It never changes.
    pub kind: ListKind,
    pub state: ListState,
    /// The accounts that it can be found by. An object with one account names it twice.
    pub accounts: [AccountId; 2],
}

impl Listing {
    pub(crate) fn scopes(self, tenant: TenantId) -> impl Iterator<Item = Scope> {
        let Self { kind, state, accounts: [first, second] } = self;
        let accounts =
            [None, Some(first)].into_iter().chain((second != first).then_some(Some(second)));
        accounts.map(move |account| Scope { tenant, kind, state, account })
    }
}

impl Hold {
    #[must_use]
    pub fn listing(&self) -> Listing {
        Listing {
            kind: ListKind::HOLDS,
            state: self.state.into(),
            accounts: [self.debit, self.credit],
        }
    }
}

/// One index: a tenant's objects of one kind in one state, either all or those of one account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode)]
pub(crate) struct Scope {
    pub(super) tenant: TenantId,
    pub(super) kind: ListKind,
    pub(super) state: ListState,
    pub(super) account: Option<AccountId>,
}

impl Scope {
    pub(crate) fn parent(self) -> Parent {
        Parent::named(OBJECTS, &self)
    }
}

/// The index of a tenant's events, other than postings.
#[must_use]
pub fn event_index(tenant: TenantId) -> Parent {
    Parent { family: EVENTS, owner: tenant.0.into() }
}
