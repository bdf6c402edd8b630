//! The directory's record types, and the names that key them.

use bincode::{Decode, Encode};

use crate::model::amount::{AMOUNT_MAX, Currency};
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::model::value_date::ValueDate;
use crate::protocol::message::privacy::Secret;
use crate::protocol::risk::{FraudReport, RULE_PARTS_MAX, Reporter, RuleFile};
use crate::protocol::setting::Setting;

/// Begins the name under which a gateway records an erased account's alias. No caller's alias can have it.
pub const ERASED_TRAIL: char = '~';

pub const NAME_BYTES_MAX: usize = 64;

/// A table must fit into one log record.
pub const TABLE_BYTES_MAX: usize = 3_072;

/// A host name of 253 bytes and a port.
pub const ADDRESS_BYTES_MAX: usize = 260;

/// As long as a merchant's return address.
pub const SUPPORT_URL_BYTES_MAX: usize = 512;

/// The most members that are recorded for one group.
pub const MEMBERS_MAX: usize = 32;

/// A rate of 100 %, in parts per million.
const PPM_MAX: u64 = 1_000_000;

/// The key of a directory record. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Name {
    Node(u64),
    /// A shard's placement, by shard number. The meta group's number is the shard count.
    Shard(u16),
    Tenant(TenantId),
    ApiKey(String),
    /// A tenant's readable name for an account, without its prefix.
    Alias(TenantId, String),
    /// A table, by its name and effective log time.
    Table(String, Time),
    Level,
    /// The permission for all tenants to pay each other. A cluster created at level 1 has it by default.
    AllTenants,
    /// The permission for two tenants to pay each other, the lower number first.
    TenantPair(TenantId, TenantId),
    /// Whether a tenant's new accounts are protected wallets. The tenant sets it.
    ProtectedByDefault(TenantId),
    /// A tenant's own asset. The tenant creates it, and it cannot be deleted.
    Asset(TenantId, Currency),
    /// The most that a tenant's overdraft limits in a real currency may add up to, in minor units.
    OverdraftCap(TenantId, Currency),
    /// How much of that cap the shards have reserved. No command writes it.
    OverdraftUsed(TenantId, Currency),
    /// A merchant's own fee rate, in parts per million.
    MerchantFee(TenantId, AccountId),
    /// The last day that a tenant has closed to back-dating. The tenant sets it.
    ClosedThrough(TenantId),
    /// The operator's choice for a tenant, in place of the setting's default. Ignored once rules are uniform.
    Setting(TenantId, Setting),
    /// A tenant that existed before settings did, with the level that the cluster was raised from.
    /// `None` stands for every tenant until all are listed. No command writes it.
    EarlierTenant(Option<TenantId>),
    /// Exists for a day after new envelopes moved to their senders' shards. No command writes it.
    EnvelopesMoved,
    /// The most of the operator's money that a tenant's credit lines may have out, in minor units.
    LendingCap(TenantId, Currency),
    /// How much of that cap the shards have reported as used. No command writes it.
    LendingUsed(TenantId, Currency),
    /// Where a tenant's customers reach its support, or empty. The tenant sets it.
    SupportUrl(TenantId),
    /// A recently erased account, whose aliases gateways must drop. No command writes it.
    ErasedAliases(u8),
    /// An account that may send household bills, with the API's number for its kind. The tenant sets it.
    Biller(TenantId, AccountId),
    /// The operator's decision that a tenant's earlier wallets keep the verification methods that they never had to enable.
    KeptMethods(TenantId),
    /// The log time, in milliseconds, before which a tenant's sessions and merchant keys have ended. `None` stands for every tenant.
    /// No command writes it.
    CredentialCutOff(Option<TenantId>),
    /// A revoked key of the gateways' key file, by its name and the start of its MAC.
    RevokedKey(String, u64),
    /// An API key that has created others. Its version is older than any of theirs. No command writes it.
    KeyIssuer(String),
    /// A number that identifies the latest restore. No command writes it.
    Restore,
    /// The risk rules that a tenant has published.
    RuleFile(TenantId),
    /// A part of a rule file, by its set and number. The meta group chooses the set.
    RulePart(TenantId, bool, u8),
    /// Whether a tenant's rules may stop payments, or only flag them. The tenant sets it.
    RulesEnforced(TenantId),
    /// A place in a list of reported payments. The meta group chooses the place.
    FraudReport(TenantId, Reporter, u16),
    /// Whether a restored cluster may use the cards of the bank with this number. A restore shuts it, and the operator opens it.
    CardGate(u16),
    /// The key that seals the notes of bank payments. No command writes it.
    NoteKey,
}

/// The value of a directory record. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum Record {
    /// A tombstone.
    Gone,
    Node(NodeRecord),
    Placement(Placement),
    Tenant(TenantRecord),
    ApiKey(ApiKeyRecord),
    /// The account that an alias stands for.
    Alias(AccountId),
    /// A table's content or a support address, which the ledger does not interpret.
    Table(String),
    Level(u32),
    /// A permission that is in force. A command withdraws it with [`Self::Gone`].
    Allowed,
    /// A permission that was withdrawn at this log time.
    AllowedUntil(Time),
    Switch(bool),
    /// An amount or a rate, depending on the name.
    Number(u64),
    Date(ValueDate),
    /// The tombstone of an alias, with the account whose erasure removes it. No command carries it.
    DeletedAlias(AccountId),
    /// Revokes an API key, and ends what it may have created. It is never stored.
    Leaked,
    RuleFile(Box<RuleFile>),
    FraudReport(Box<FraudReport>),
    /// Withdraws a transfer's reports of fraud. It is never stored.
    Withdrawn(TransferId),
    CardGate(CardGate),
    Secret(Secret),
}

/// A bank's standing since the last restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct CardGate {
    /// The epoch that the bank's adapter gave when the gate was last opened. Payments carry it.
    pub epoch: u64,
    pub loss: Loss,
    pub restored_at: Time,
    pub state: GateState,
}

/// Which of a bank's payments a restore may have lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Loss {
    /// Every shard has all that it did before this log time.
    pub since: Time,
    /// The backup's epoch. All payments of later ones are lost.
    pub epoch: u64,
    /// Whether a release that names no cluster to the bank may have made some.
    pub has_unnamed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum GateState {
    Shut,
    /// Shut, for a bank that the topology had dropped. No debt waits for it.
    Dropped,
    /// Opened at this time, with all lost payments booked.
    Opened(Time),
    /// Opened at this time on the operator's word.
    Forced(Time),
}

impl CardGate {
    /// `None` while it is shut.
    #[must_use]
    pub const fn opened_at(&self) -> Option<Time> {
        match self.state {
            GateState::Shut | GateState::Dropped => None,
            GateState::Opened(at) | GateState::Forced(at) => Some(at),
        }
    }
}

/// A node, as it reports itself.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct NodeRecord {
    /// The id of its data directory. A node id is never accepted with another disk.
    pub disk: [u8; 16],
    /// Where it listens for peers and gateways, as `host:port`.
    pub address: String,
    /// The greatest feature level that its release knows.
    pub level_max: u32,
    /// Whether an operator has permanently removed it from the cluster.
    pub is_retired: bool,
}

/// A shard's replicas, as its leader reports them.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Placement {
    /// The log index of this membership. The greater index wins.
    pub index: u64,
    /// Node ids, in ascending order.
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct TenantRecord {
    /// The operator's name for the tenant. May be empty.
    pub label: String,
    /// Requests per second, and the burst size. `None` is unlimited.
    pub rate: Option<(u32, u32)>,
}

/// A stored API key. It holds the key's MAC, never the key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct ApiKeyRecord {
    pub tenant: TenantId,
    /// A bitmask of scopes, which gateways interpret.
    pub scopes: u8,
    pub mac: [u8; 32],
    pub expires: Option<Time>,
}

impl ApiKeyRecord {
    /// The scope with which a key acts for any tenant.
    pub const ADMIN: u8 = 4;
}

impl Name {
    /// The name of the permission for two tenants, given in either order.
    #[must_use]
    pub fn tenant_pair(one: TenantId, other: TenantId) -> Self {
        Self::TenantPair(one.min(other), one.max(other))
    }

    /// Whether this name is well formed and may hold this record: one of the matching kind, or a
    /// tombstone if it can be deleted.
    pub(crate) fn takes(&self, record: &Record) -> bool {
        self.is_sound()
            && match (self, record) {
                (
                    Self::Tenant(_) | Self::ApiKey(_) | Self::Alias(..) | Self::Table(..),
                    Record::Gone,
                )
                | (Self::ApiKey(_) | Self::RevokedKey(..), Record::ApiKey(_) | Record::Leaked)
                | (Self::Alias(..), Record::Alias(_))
                | (Self::AllTenants | Self::TenantPair(..), Record::Allowed | Record::Gone)
                | (
                    Self::ProtectedByDefault(_) | Self::Setting(..) | Self::RulesEnforced(_),
                    Record::Switch(_),
                )
                | (Self::RuleFile(_), Record::RuleFile(_))
                | (Self::FraudReport(..), Record::FraudReport(_) | Record::Withdrawn(_))
                | (Self::Asset(..) | Self::KeptMethods(_), Record::Allowed)
                | (Self::MerchantFee(..) | Self::RevokedKey(..), Record::Gone)
                | (Self::Biller(..), Record::Number(_) | Record::Gone)
                | (Self::ClosedThrough(_), Record::Date(_))
                | (Self::CardGate(_), Record::CardGate(_))
                | (Self::Level, Record::Level(_)) => true,
                (Self::OverdraftCap(..) | Self::LendingCap(..), Record::Number(cap)) => {
                    *cap <= AMOUNT_MAX
                }
                (Self::MerchantFee(..), Record::Number(ppm)) => *ppm <= PPM_MAX,
                (Self::Node(_), Record::Node(node)) => {
                    (1..=ADDRESS_BYTES_MAX).contains(&node.address.len()) && node.level_max != 0
                }
                (Self::Shard(_), Record::Placement(placement)) => placement.is_sound(),
                (Self::Tenant(_), Record::Tenant(tenant)) => tenant.is_sound(),
                (Self::Table(..) | Self::RulePart(..), Record::Table(content)) => {
                    (1..=TABLE_BYTES_MAX).contains(&content.len())
                }
                (Self::SupportUrl(_), Record::Table(url)) => url.len() <= SUPPORT_URL_BYTES_MAX,
                _ => false,
            }
    }

    /// Whether it belongs to [`crate::treasury`], and so needs feature level 3.
    pub(crate) const fn is_treasury(&self) -> bool {
        matches!(
            self,
            Self::Asset(..)
                | Self::OverdraftCap(..)
                | Self::OverdraftUsed(..)
                | Self::MerchantFee(..)
        )
    }

    /// The tenant whose rules or reports of fraud it belongs to.
    pub(crate) const fn risk_of(&self) -> Option<TenantId> {
        if let Self::RuleFile(tenant)
        | Self::RulePart(tenant, ..)
        | Self::RulesEnforced(tenant)
        | Self::FraudReport(tenant, ..) = *self
        {
            Some(tenant)
        } else {
            None
        }
    }

    fn is_sound(&self) -> bool {
        match self {
            Self::Node(_)
            | Self::Shard(_)
            | Self::Level
            | Self::AllTenants
            | Self::MerchantFee(..)
            | Self::Biller(..)
            | Self::KeptMethods(_)
            | Self::CardGate(_)
            | Self::NoteKey
            | Self::CredentialCutOff(_)
            | Self::Restore
            | Self::ClosedThrough(_)
            | Self::Setting(..)
            | Self::EarlierTenant(_)
            | Self::ErasedAliases(_)
            | Self::EnvelopesMoved
            | Self::SupportUrl(_)
            | Self::RuleFile(_)
            | Self::RulesEnforced(_)
            | Self::FraudReport(..)
            | Self::ProtectedByDefault(_) => true,
            Self::RulePart(_, _, number) => *number < RULE_PARTS_MAX,
            Self::Asset(_, asset) => {
                asset.is_asset() && Currency::from_code(asset.letters()).is_err()
            }
            Self::OverdraftCap(_, currency) | Self::OverdraftUsed(_, currency) => {
                !currency.is_asset()
            }
            Self::LendingCap(tenant, currency) | Self::LendingUsed(tenant, currency) => {
                *tenant != TenantId(0) && !currency.is_asset()
            }
            Self::TenantPair(low, high) => low < high,
            Self::Tenant(tenant) => *tenant != TenantId(0),
            Self::ApiKey(name)
            | Self::RevokedKey(name, _)
            | Self::KeyIssuer(name)
            | Self::Table(name, _) => is_name(name),
            Self::Alias(_, name) => is_name(name.strip_prefix(ERASED_TRAIL).unwrap_or(name)),
        }
    }

    pub(crate) fn is_erased_trail(&self) -> bool {
        matches!(self, Self::Alias(_, name) if name.starts_with(ERASED_TRAIL))
    }

    /// Whether it is sent to the shards. They need the records that affect apply, and the nodes and
    /// placements with which to redirect misrouted requests.
    pub(crate) const fn is_for_shards(&self) -> bool {
        match self {
            Self::Node(_)
            | Self::Shard(_)
            | Self::Table(..)
            | Self::Level
            | Self::AllTenants
            | Self::ClosedThrough(_)
            | Self::ProtectedByDefault(_)
            | Self::Asset(..)
            | Self::MerchantFee(..)
            | Self::Biller(..)
            | Self::KeptMethods(_)
            | Self::CardGate(_)
            | Self::NoteKey
            | Self::CredentialCutOff(_)
            | Self::Restore
            | Self::Setting(..)
            | Self::EarlierTenant(_)
            | Self::LendingCap(..)
            | Self::RuleFile(_)
            | Self::RulePart(..)
            | Self::RulesEnforced(_)
            | Self::FraudReport(_, Reporter::Tenant, _)
            | Self::TenantPair(..) => true,
            Self::Tenant(_)
            | Self::ApiKey(_)
            | Self::RevokedKey(..)
            | Self::KeyIssuer(_)
            | Self::OverdraftCap(..)
            | Self::OverdraftUsed(..)
            | Self::EnvelopesMoved
            | Self::LendingUsed(..)
            | Self::SupportUrl(_)
            | Self::ErasedAliases(_)
            | Self::FraudReport(_, Reporter::Customer, _)
            | Self::Alias(..) => false,
        }
    }
}

impl TenantRecord {
    fn is_sound(&self) -> bool {
        let is_positive = |(rate, burst)| rate > 0 && burst > 0;
        self.label.len() <= NAME_BYTES_MAX && self.rate.is_none_or(is_positive)
    }
}

impl Placement {
    fn is_sound(&self) -> bool {
        let are_in_order =
            |nodes: &[u64]| nodes.iter().zip(nodes.iter().skip(1)).all(|(a, b)| a < b);
        !self.voters.is_empty()
            && self.voters.len().saturating_add(self.learners.len()) <= MEMBERS_MAX
            && are_in_order(&self.voters)
            && are_in_order(&self.learners)
    }
}

/// Whether a text is a valid name: 1 to [`NAME_BYTES_MAX`] letters, digits, `_`, `-`, `.`.
#[must_use]
pub fn is_name(text: &str) -> bool {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'.');
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_plain)
}
