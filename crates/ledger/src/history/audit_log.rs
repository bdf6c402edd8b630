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

use bincode::{Decode, Encode};

use crate::codec;
use crate::directory::{LEVEL_2, LEVEL_3};
use crate::history::children::{Family, Parent};
use crate::history::days::Seal;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::batch::{Command, Request};
use crate::model::id::{AccountId, TenantId};
use crate::model::key::Key;
use crate::model::rejection::Rejection;

const AUDIT_RECORDS: Family = Family(65);

/// The kind of a privileged action. The numbers are stored, and are those of the public API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum AuditAction {
    /// An account was opened with money.
    OpeningBalance = 1,
    /// A freeze was placed or lifted.
    Freeze,
    /// A payment password was set or removed without the old one.
    PasswordReset,
    /// An API key was created or revoked.
    ApiKey,
    /// A table was published or withdrawn.
    Table,
    /// A tenant's settings or permissions were changed.
    Tenant,
    /// Money was booked to suspense or out of it, or unclaimed money was released.
    Suspense,
    /// An operator entered a bank's verdict or settlement.
    Bank,
    /// A group's members or leader were changed, or a node was drained, restarted or retired.
    Membership,
    /// The feature level was raised.
    Level,
    /// A jump of the clock was accepted, or a test clock was advanced.
    Clock,
    /// A merchant's service was reviewed, configured, promoted or suspended, or its gates were waived.
    Service,
    /// A lender decided on a credit line: its limit, a price, a freeze, a bounce or its arrears.
    Credit,
    /// The operator made any other write for a tenant.
    OperatorWrite,
    /// An asset was created, an overdraft limit, a cap or a merchant's fee was changed, or income was paid out.
    Treasury,
}

impl AuditAction {
    pub const ALL: [Self; 15] = [
        Self::OpeningBalance,
        Self::Freeze,
        Self::PasswordReset,
        Self::ApiKey,
        Self::Table,
        Self::Tenant,
        Self::Suspense,
        Self::Bank,
        Self::Membership,
        Self::Level,
        Self::Clock,
        Self::Service,
        Self::Credit,
        Self::OperatorWrite,
        Self::Treasury,
    ];

    /// Its public name. It is hashed into the books, and so never changes.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::OpeningBalance => "opening_balance",
            Self::Freeze => "freeze",
            Self::PasswordReset => "password_reset",
            Self::ApiKey => "api_key",
            Self::Table => "table",
            Self::Tenant => "tenant",
            Self::Suspense => "suspense",
            Self::Bank => "bank",
            Self::Membership => "membership",
            Self::Level => "level",
            Self::Clock => "clock",
            Self::Credit => "credit",
            Self::Service => "service",
            Self::OperatorWrite => "operator_write",
            Self::Treasury => "treasury",
        }
    }

    /// The parent of its [`AuditRecord`]s.
    #[must_use]
    pub const fn parent(self) -> Parent {
        Parent { family: AUDIT_RECORDS, owner: self as u128 }
    }

    /// This action on a subject.
    #[must_use]
    pub fn on(self, subject: impl Into<String>, detail: impl Into<String>) -> Privileged {
        Privileged { action: self, subject: subject.into(), detail: detail.into() }
    }
}

/// A privileged action. Apply writes these texts, so changing one needs a new feature level.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Privileged {
    pub action: AuditAction,
    /// What it was done to: an id, or a name such as `keys/shop`.
    pub subject: String,
    /// What was done. Never a secret.
    pub detail: String,
}

/// Who asked for an action, and why.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Attribution {
    /// The credential that the server authenticated. Empty if it is not known.
    pub actor: String,
    /// The caller's reason. May be empty.
    pub reason: String,
}

/// One record of the audit log. Its time is that of its [`crate::Sequence`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AuditRecord {
    /// The tenant that it concerns; 0 for the cluster.
    pub tenant: TenantId,
    pub what: Privileged,
    pub by: Attribution,
}

/// What [`Command::Audit`] writes.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum AuditEntry {
    /// An action on the cluster that is not a ledger command.
    Action(Privileged, Attribution),
    /// The seal of the oldest unsealed day.
    Seal(Seal),
    /// The progress of a day's hash. See [`crate::history::days::Chain::progress`].
    Progress {
        number: u64,
        /// The hasher's state, which the ledger does not read.
        state: Vec<u8>,
    },
    /// An operator's call for a tenant that is not a ledger command. Needs feature level 3.
    OperatorWrite(AuditRecord),
}

impl AuditEntry {
    /// The request that writes it once.
    #[must_use]
    pub fn request(self, key: Key) -> Request {
        let command = Command::Audit { books: AccountId::from_u128(0), entry: Box::new(self) };
        Request { key, tenant: TenantId(0), command }
    }
}

impl Ledger {
    /// Records a request that has just succeeded for the first time, if it is privileged.
    pub(crate) fn audit_request(&mut self, position: u16, request: &Request, fetched: &Fetched) {
        let by = request.command.attachments().and_then(|it| it.attribution.as_ref());
        if self.directory.level() < LEVEL_2 {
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
    ) -> Result<(), Rejection> {
        if tenant != TenantId(0) || self.directory.level() < LEVEL_2 {
            return Err(Rejection::InvalidCommand);
        }
        match entry.clone() {
            AuditEntry::Action(what, by) => self.record(&AuditRecord { tenant, what, by }),
            AuditEntry::Seal(seal) => self.keep_seal(&seal)?,
            AuditEntry::Progress { number, state } => self.keep_progress(number, state)?,
            AuditEntry::OperatorWrite(_) if self.directory.level() < LEVEL_3 => {
                return Err(Rejection::InvalidCommand);
            }
            AuditEntry::OperatorWrite(record) => self.record(&record),
        }
        Ok(())
    }

    pub(crate) fn record(&mut self, record: &AuditRecord) {
        let mut bytes = Vec::with_capacity(128);
        codec::put_cold(record, &mut bytes);
        self.chain.last_record = Some(self.add_child(record.what.action.parent(), &bytes));
    }
}
