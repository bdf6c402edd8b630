//! The record of a payment that the rules have flagged or stopped. Only the tenant reads it.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Currency, Family, Parent, TenantId};

use crate::event::risk::{Judged, Verdict};
use crate::stored::encoded;

const FINDINGS: Family = Family(160);

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Finding {
    pub payer: AccountId,
    /// An account or an order. `None` for a card.
    pub payee: Option<AccountId>,
    pub about: Judged,
    pub amount: Amount,
    pub currency: Currency,
    pub verdict: Verdict,
    /// Whether the verdict has kept it from paying.
    pub is_stopped: bool,
    pub points: i32,
    /// The verdict if the shadow rules counted too.
    pub shadow_verdict: Verdict,
    /// The names that have matched, and whether each runs in shadow.
    pub rules: Vec<(String, bool)>,
}

encoded!(Finding);

impl Finding {
    /// The parent of a tenant's findings on each shard.
    #[must_use]
    pub const fn parent(tenant: TenantId) -> Parent {
        Parent { family: FINDINGS, owner: (tenant.0 as u128) << 96 }
    }
}
