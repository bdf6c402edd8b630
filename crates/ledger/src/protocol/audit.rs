//! What enters the audit log: privileged actions, their actors, and the seals of days.

use bincode::{Decode, Encode};
use strum::{EnumIter, VariantArray};

use crate::model::date::Date;
use crate::model::id::{AccountId, TenantId};
use crate::model::key::Key;
use crate::protocol::archive::ArchivedRange;
use crate::protocol::batch::{Command, Request};
use crate::protocol::child::{Family, Parent};
use crate::protocol::message::Annotated;
use crate::protocol::message::privacy::Secret;

pub(crate) const AUDIT_RECORDS: Family = Family(65);

/// Precedes a freeze's reference, at the end of its detail.
pub(crate) const REFERENCE: &str = ", reference ";

/// The kind of a privileged action. The numbers are stored, and are those of the public API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, EnumIter, VariantArray)]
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
    /// A closed wallet's personal data was erased.
    Erasure,
}

impl AuditAction {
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
            Self::Erasure => "erasure",
        }
    }

    /// The parent of its [`AuditRecord`]s.
    #[must_use]
    pub const fn parent(self) -> Parent {
        Parent { family: AUDIT_RECORDS, owner: self as u128 }
    }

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

impl Privileged {
    /// The meta group's record of a raise of the feature level.
    #[must_use]
    pub fn raise(level: u32) -> Self {
        AuditAction::Level.on("cluster", format!("raised to {level}"))
    }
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
    /// Needs feature level 4.
    Archived(ArchivedRange),
    /// A leader's random bytes, from which wallets' keys are derived. Needs feature level 4.
    Entropy(Secret),
    /// An erased wallet, and annotations about it whose copies name no parties. Needs feature level 6.
    Subject(AccountId, Vec<Annotated>),
}

impl AuditEntry {
    /// The request that writes it once.
    #[must_use]
    pub fn request(self, key: Key) -> Request {
        let command = Command::Audit { books: AccountId::from_u128(0), entry: Box::new(self) };
        Request { key, tenant: TenantId(0), command }
    }
}

/// A day's link in the hash chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Seal {
    pub number: u64,
    pub date: Date,
    /// The SHA-256 hash, which covers the seal before it.
    pub hash: [u8; 32],
}

impl Seal {
    /// The parent of all seals. Each is backdated to the start of its date.
    pub const PARENT: Parent = Parent { family: Family(67), owner: 0 };
}
