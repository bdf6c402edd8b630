//! A sample feature for upgrade tests: holds can be extended, and their maximum timeout is shorter.
//!
//! It is compiled only with `cfg(next_level)`. Running that build beside the normal one shows that
//! behaviour depends on the replicated feature level and not on the binary.

use crate::accounts::hold::{Hold, HoldChange};
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{HoldId, TenantId};
use crate::model::rejection::Rejection;

/// The feature level from which holds can be extended, and [`HOLD_MS_AT_ONCE_MAX`] applies.
pub const LEVEL_EXTEND: u32 = crate::directory::LEVEL_NEXT;

/// The longest timeout from [`LEVEL_EXTEND`] on: 30 days. A longer hold must be extended.
pub const HOLD_MS_AT_ONCE_MAX: u64 = 30 * 86_400_000;

impl Ledger {
    /// Sets an active hold's deadline to `timeout_ms` from now. The held amount does not change.
    pub(crate) fn extend_hold(
        &mut self,
        tenant: TenantId,
        (id, timeout_ms): (HoldId, u64),
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        if self.directory.level() < LEVEL_EXTEND {
            return Err(Rejection::LevelNotReady { level: LEVEL_EXTEND.into(), node: 0 });
        }
        if !(1..=HOLD_MS_AT_ONCE_MAX).contains(&timeout_ms) {
            return Err(Rejection::InvalidCommand);
        }
        let hold = self.active_hold(tenant, &id, fetched)?;

        self.holds.unindex(&hold);
        self.write_hold(Hold { expires_at: self.now.plus_ms(timeout_ms), ..hold });
        self.report_hold(&hold, HoldChange::Extended, hold.remaining);
        Ok(())
    }
}
