//! The audit log: who did which privileged action, when and why.
//!
//! A record is a child record, so it is replicated, in the digest, and never changed. The ledger
//! decides from the command what is privileged, and writes the record in the entry that executes
//! it. A caller therefore cannot avoid a record by leaving out the [`Attribution`].
//!
//! Only a gateway knows that the operator has sent an ordinary command for a tenant. It attaches the
//! record of such a write, which the ledger completes and stores in the same way.
//!
//! Each action is a parent of its own. Millions of opening balances thus never slow a search for
//! freezes, and the whole log is the merge of a few scans.

mod classify;

use crate::codec;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::freeze::{Authority, FreezeScope};
use crate::model::id::{AccountId, TenantId};
use crate::protocol::audit::{Attribution, AuditAction, AuditEntry, AuditRecord, Privileged};
use crate::protocol::batch::{Command, Request};
use crate::protocol::rejection::Rejection;

impl Ledger {
    /// Records a request that has just succeeded for the first time, if it is privileged.
    /// A restricted credential gets no record but those of a wallet's keys and of [`Self::audit_freeze`].
    pub(crate) fn audit_request(&mut self, position: u16, request: &Request, fetched: &Fetched) {
        let by = request.command.attachments().and_then(|it| it.attribution.as_ref());
        if !self.has(Feature::AuditLog) {
            return;
        }
        if self.credential_of(&request.command).is_some() {
            if let Some(by) = by.filter(|_| self.has(Feature::DeviceKeys))
                && let Some((tenant, what)) = self.classify(request, true, fetched)
                && what.action == AuditAction::ApiKey
            {
                self.record(&AuditRecord { tenant, what, by: by.clone() });
            }
            return;
        }
        let attached = request.command.operator_write();
        if let Some((tenant, mut what)) = self.classify(request, by.is_some(), fetched) {
            // This is a payment, whose amount and payee the gateway has described.
            if let Some(attached) = attached.filter(|_| what.action == AuditAction::Suspense) {
                let id = self.transfer_at(position);
                what.detail = format!("{}; {} ({id})", what.detail, attached.what.detail);
            }
            let by = by.or(attached.map(|it| &it.by)).cloned().unwrap_or_default();
            self.record(&AuditRecord { tenant, what, by });
        } else if let Some(attached) = attached
            // A change of a limit writes its own record, when it takes effect.
            && !matches!(request.command.bare(), Command::SetLimit { .. })
        {
            self.record_operator_write(position, request.command.bare(), attached.clone(), fetched);
        }
    }

    /// Records a session's freeze that changes the account.
    #[cold]
    pub(crate) fn audit_freeze(
        &mut self,
        request: &Request,
        account: AccountId,
        authority: Authority,
        scope: FreezeScope,
    ) {
        let by = request.command.attachments().and_then(|it| it.attribution.clone());
        let what = classify::freeze(account, authority, Some(scope));
        self.record(&AuditRecord { tenant: request.tenant, what, by: by.unwrap_or_default() });
    }

    /// Runs [`crate::Effect::Audit`].
    #[cold]
    pub(crate) fn audit_policy(&mut self, tenant: TenantId, what: &Privileged) {
        if self.has(Feature::LendingCaps) {
            let by = Attribution { actor: "policy".to_owned(), reason: String::new() };
            self.record(&AuditRecord { tenant, what: what.clone(), by });
        }
    }

    /// Records a wrong password from the operator. Unlike other rejections it changes state: five
    /// of them lock the wallet.
    #[cold]
    pub(crate) fn audit_rejection(
        &mut self,
        position: u16,
        request: &Request,
        why: Rejection,
        fetched: &Fetched,
    ) {
        if matches!(why, Rejection::PasswordWrong { .. } | Rejection::PasswordLocked { .. })
            && let Some(mut record) = request.command.operator_write().cloned()
        {
            record.what.detail = format!("{}, rejected with {}", record.what.detail, why.code());
            self.record_operator_write(position, request.command.bare(), record, fetched);
        }
    }

    /// Adds what a gateway does not know: the request's id, and the account behind an order that has no public id.
    #[cold]
    fn record_operator_write(
        &mut self,
        position: u16,
        command: &Command,
        mut record: AuditRecord,
        fetched: &Fetched,
    ) {
        if let Command::Make { order, .. } | Command::Act { order, .. } = command
            && let Some(order) = self.any_order(order, fetched)
            && let Some(owner) = self.products.owner(order)
        {
            record.what.subject = if owner.is_all() {
                format!("tenants/{}", record.tenant.0)
            } else {
                owner.to_string()
            };
        }
        record.what.detail = format!("{} ({})", record.what.detail, self.transfer_at(position));
        self.record(&record);
    }

    #[cold]
    pub(crate) fn write_audit_entry(
        &mut self,
        tenant: TenantId,
        entry: &AuditEntry,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        if tenant != TenantId(0) || !self.has(Feature::AuditLog) {
            return Err(Rejection::InvalidCommand);
        }
        match entry.clone() {
            AuditEntry::Action(what, by) => self.record(&AuditRecord { tenant, what, by }),
            AuditEntry::Archived(range) => self.keep_range(&range, fetched)?,
            AuditEntry::Entropy(entropy) => self.add_entropy(entropy)?,
            AuditEntry::Subject(wallet, objects) => {
                self.name_subject_everywhere(wallet, objects)?;
            }
            AuditEntry::Seal(seal) => self.keep_seal(&seal)?,
            AuditEntry::Progress { number, state } => self.keep_progress(number, state)?,
            AuditEntry::OperatorWrite(_) if !self.has(Feature::OperatorWrites) => {
                return Err(Rejection::InvalidCommand);
            }
            AuditEntry::OperatorWrite(record) => self.record(&record),
        }
        Ok(())
    }

    pub(crate) fn record(&mut self, record: &AuditRecord) {
        let mut bytes = Vec::with_capacity(128);
        codec::put_cold(&self.protect_record(record), &mut bytes);
        self.chain.last_record = Some(self.add_child(record.what.action.parent(), &bytes));
    }
}
