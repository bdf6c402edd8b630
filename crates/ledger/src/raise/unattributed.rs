//! Risk freezes from before [`Feature::OperatorFreezes`], which do not say who placed them.
//!
//! A tenant could lift one that the operator had placed, so the raise makes them all the operator's.
//!
//! [`Feature::OperatorFreezes`]: crate::Feature::OperatorFreezes

use crate::ledger::Ledger;
use crate::model::freeze::Authority;
use crate::model::key::Key;
use crate::protocol::batch::{Command, Request};

impl Ledger {
    /// The key of the requests in [`Self::unattributed_freezes`].
    pub(crate) fn takeover_key() -> Key {
        Key::from_digest(*b"operator freezes")
    }

    /// The requests that place these freezes again, as the operator. Empty once log time has moved on
    /// from the raise, since a later freeze may be the tenant's own.
    #[must_use]
    pub fn unattributed_freezes(&self) -> Vec<Request> {
        if self.backfill().is_none_or(|raise| raise.at < self.now) {
            return Vec::new();
        }
        let key = Self::takeover_key();
        let accounts = self.accounts.values().map(|it| &it.account);
        let mut requests: Vec<Request> = accounts
            .filter(|account| !account.freezes.has_operator_risk())
            .filter_map(|account| {
                let scope = Some(account.freezes.of(Authority::Risk)?);
                let command = Command::OperatorFreeze { account: account.id, scope };
                Some(Request { key, tenant: account.tenant, command })
            })
            .collect();
        requests.sort_unstable_by_key(|request| request.command.subject());
        requests
    }
}
