//! The operator's command that advances the retention cut-off. Records before the cut-off no longer
//! affect any outcome.

use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId, Time};
use crate::model::key::RETENTION_MS;
use crate::protocol::rejection::Rejection;

impl Ledger {
    pub(crate) fn forget_keys(
        &mut self,
        tenant: TenantId,
        books: AccountId,
        before: Time,
    ) -> Result<(), Rejection> {
        let is_operators = tenant == TenantId(0);
        if !is_operators || !self.is_here(&books) || before > self.now.minus_ms(RETENTION_MS) {
            return Err(Rejection::InvalidCommand);
        }

        self.retention.forget(before);
        // The digest covers every record ever written, so records dropped from memory count as if
        // they were in a volume.
        self.sealed = self.sealed.wrapping_add(self.recent.forget(&self.retention));
        Ok(())
    }
}
