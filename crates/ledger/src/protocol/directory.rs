//! What the directory knows, each thing under its name.

use bincode::{Decode, Encode};

use crate::model::amount::{AMOUNT_MAX, Currency};
use crate::model::id::{AccountId, TenantId, Time};
use crate::model::value_date::ValueDate;

/// Bytes of a table's, tenant's, key's or alias's name at the most.
pub const NAME_BYTES_MAX: usize = 64;

/// Bytes of a table at the most: a record of the log carries it whole.
pub const TABLE_BYTES_MAX: usize = 3_072;

/// Bytes of a node's address at the most: a host name's 253, and a port.
pub const ADDRESS_BYTES_MAX: usize = 260;

/// Members of one group that are written down at the most.
pub const MEMBERS_MAX: usize = 32;

/// A rate of one whole, in parts per million.
const PPM_MAX: u64 = 1_000_000;

/// Under which name something is known. Encoded: variants are only ever added at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Name {
    /// A node, by its id.
    Node(u64),
    /// Who keeps a shard, by its number; the meta group's own has the number of shards.
    Shard(u16),
    /// A tenant.
    Tenant(TenantId),
    /// An API key, by what the operator calls it.
    ApiKey(String),
    /// A tenant's readable name for an account, without its prefix.
    Alias(TenantId, String),
    /// A table, by its name and the log time from which on it is in force.
    Table(String, Time),
    /// The feature level.
    Level,
    /// The permission for all tenants to pay each other. A cluster created at level 1 has it by default.
    AllTenants,
    /// The permission for two tenants to pay each other, the lower number first.
    TenantPair(TenantId, TenantId),
    /// Whether a tenant's new accounts are protected wallets. The tenant sets it.
    ProtectedByDefault(TenantId),
    /// A tenant's own asset. The tenant creates it, for ever.
    Asset(TenantId, Currency),
    /// The most that a tenant's overdraft limits in a real currency may add up to, in minor units.
    OverdraftCap(TenantId, Currency),
    /// How much of that cap the shards have reserved. No command writes it.
    OverdraftUsed(TenantId, Currency),
    /// A merchant's own fee rate, in parts per million.
    MerchantFee(TenantId, AccountId),
    /// The last day that a tenant has closed to back-dating. The tenant sets it.
    ClosedThrough(TenantId),
}

/// What is known under a name. Encoded: variants are only ever added at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum Record {
    /// Nothing any more.
    Gone,
    /// A node.
    Node(NodeRecord),
    /// Who keeps a shard.
    Placement(Placement),
    /// A tenant.
    Tenant(TenantRecord),
    /// An API key.
    ApiKey(ApiKeyRecord),
    /// The account that an alias stands for.
    Alias(AccountId),
    /// A table's content, as whoever reads it wants it.
    Table(String),
    /// A feature level.
    Level(u32),
    /// A permission that is in force. A command withdraws it with [`Self::Gone`].
    Allowed,
    /// A permission that was withdrawn at this log time.
    AllowedUntil(Time),
    /// A setting that is on or off.
    Switch(bool),
    /// An amount or a rate, as its name says.
    Number(u64),
    /// A calendar day.
    Date(ValueDate),
}

/// A node, as it reports itself.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct NodeRecord {
    /// What its data directory was born with. An id never comes back with another one.
    pub disk: [u8; 16],
    /// Where it listens for peers and gateways, as `host:port`.
    pub address: String,
    /// The greatest feature level that its release knows.
    pub level_max: u32,
    /// An operator has taken it out of the cluster, for good: whatever it says of itself later changes nothing.
    pub is_retired: bool,
}

/// Who keeps a shard, as its leader reports it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Placement {
    /// The index of the membership in the shard's own log: a later one wins.
    pub index: u64,
    /// Who votes, in the order of their ids.
    pub voters: Vec<u64>,
    /// Who follows without a vote.
    pub learners: Vec<u64>,
}

/// A tenant.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct TenantRecord {
    /// What the operator calls it; may be empty.
    pub label: String,
    /// Requests a second that it may send, and at once after a pause; as many as it likes without.
    pub rate: Option<(u32, u32)>,
}

/// An API key: not the key itself, but what recognises it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct ApiKeyRecord {
    /// Whose it is.
    pub tenant: TenantId,
    /// What it may do, a bit for each scope, as gateways read them.
    pub scopes: u8,
    /// Its keyed hash.
    pub mac: [u8; 32],
    /// From when on it is no longer good.
    pub expires: Option<Time>,
}

impl Name {
    /// The name of the permission for two tenants, given in either order.
    #[must_use]
    pub fn tenant_pair(one: TenantId, other: TenantId) -> Self {
        Self::TenantPair(one.min(other), one.max(other))
    }

    /// Whether it has a form that the directory takes, and this record may stand under it: one of its own kind, or, where
    /// somebody may take it away, nothing any more.
    pub(crate) fn takes(&self, record: &Record) -> bool {
        self.is_sound()
            && match (self, record) {
                (
                    Self::Tenant(_) | Self::ApiKey(_) | Self::Alias(..) | Self::Table(..),
                    Record::Gone,
                )
                | (Self::ApiKey(_), Record::ApiKey(_))
                | (Self::Alias(..), Record::Alias(_))
                | (Self::AllTenants | Self::TenantPair(..), Record::Allowed | Record::Gone)
                | (Self::ProtectedByDefault(_), Record::Switch(_))
                | (Self::Asset(..), Record::Allowed)
                | (Self::MerchantFee(..), Record::Gone)
                | (Self::ClosedThrough(_), Record::Date(_))
                | (Self::Level, Record::Level(_)) => true,
                (Self::OverdraftCap(..), Record::Number(cap)) => *cap <= AMOUNT_MAX,
                (Self::MerchantFee(..), Record::Number(ppm)) => *ppm <= PPM_MAX,
                (Self::Node(_), Record::Node(node)) => {
                    (1..=ADDRESS_BYTES_MAX).contains(&node.address.len()) && node.level_max != 0
                }
                (Self::Shard(_), Record::Placement(placement)) => placement.is_sound(),
                (Self::Tenant(_), Record::Tenant(tenant)) => tenant.is_sound(),
                (Self::Table(..), Record::Table(content)) => {
                    (1..=TABLE_BYTES_MAX).contains(&content.len())
                }
                // A record of another kind.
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

    fn is_sound(&self) -> bool {
        match self {
            Self::Node(_)
            | Self::Shard(_)
            | Self::Level
            | Self::AllTenants
            | Self::MerchantFee(..)
            | Self::ClosedThrough(_)
            | Self::ProtectedByDefault(_) => true,
            Self::Asset(_, asset) => {
                asset.is_asset() && Currency::from_code(asset.letters()).is_err()
            }
            Self::OverdraftCap(_, currency) | Self::OverdraftUsed(_, currency) => {
                !currency.is_asset()
            }
            Self::TenantPair(low, high) => low < high,
            Self::Tenant(tenant) => *tenant != TenantId(0),
            Self::ApiKey(name) | Self::Alias(_, name) | Self::Table(name, _) => is_name(name),
        }
    }

    /// Whether shards are told of it: what decides in their ledgers; and the nodes and who keeps what, because every node
    /// keeps some shard, and tells whoever asks it for another one where to go.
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
            | Self::TenantPair(..) => true,
            Self::Tenant(_)
            | Self::ApiKey(_)
            | Self::OverdraftCap(..)
            | Self::OverdraftUsed(..)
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

/// Whether a text can be a name: 1 to [`NAME_BYTES_MAX`] letters, digits, `_`, `-`, `.`.
#[must_use]
pub fn is_name(text: &str) -> bool {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'.');
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_plain)
}
