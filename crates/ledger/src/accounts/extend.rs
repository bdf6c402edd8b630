//! Extending a hold: the command of the `next_level` test build, against which upgrades are tested.

use crate::accounts::hold::{Hold, HoldChange};
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{HoldId, TenantId};
use crate::protocol::rejection::Rejection;

/// With [`Feature::NextRelease`], a hold that must last longer than 30 days has to be extended.
pub const HOLD_TIMEOUT_MS_MAX: u64 = 30 * 86_400_000;

impl Ledger {
    /// Sets an active hold's deadline to `timeout_ms` from now. The held amount does not change.
    pub(crate) fn extend_hold(
        &mut self,
        tenant: TenantId,
        id: HoldId,
        timeout_ms: u64,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        if !self.has(Feature::NextRelease) {
            let level = Feature::NextRelease.level().into();
            return Err(Rejection::LevelNotReady { level, node: 0 });
        }
        if !(1..=HOLD_TIMEOUT_MS_MAX).contains(&timeout_ms) {
            return Err(Rejection::InvalidCommand);
        }
        let hold = self.active_hold(tenant, &id, fetched)?;

        self.holds.unindex(&hold);
        self.write_hold(Hold { expires_at: self.now.plus_ms(timeout_ms), ..hold });
        self.report_hold(&hold, HoldChange::Extended, hold.remaining);
        Ok(())
    }
}
