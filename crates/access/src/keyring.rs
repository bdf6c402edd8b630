//! The keyring: API keys, their scopes, and the rate limits of their tenants.
//!
//! A keyring is immutable. It is built from the cluster's directory and from a file that holds the
//! secret and the operator's first key. When either changes, a new keyring replaces the old one.
//! Rate-limit state carries over, so changing a key does not reset a tenant's allowance.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroU32;
use std::str::FromStr;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ledger::directory::{ApiKeyRecord, Name, Record};
use ledger::{Directory, TenantId};
use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};
use wire::proto::v1;

use crate::api_key::{ApiKey, KeyMac};
use crate::rate::Bucket;
use crate::secrets::Secrets;

pub use crate::rate::Rate;

/// A keyring is loaded whole, and each key takes a few hundred bytes.
pub const KEYS_MAX: usize = 10_000;

const NAME_BYTES_MAX: usize = 64;

/// The tenant whose keys may act for any other tenant.
const OPERATOR: TenantId = TenantId(0);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Scope {
    /// Read its tenant's accounts, holds and outcomes.
    Read,
    /// Read, and make its tenant's lending decisions. It moves none of the tenant's money.
    Lender,
    /// Read, and move its tenant's money.
    Tenant,
    /// Everything, for any tenant that the call names, and cluster-wide operations.
    Admin,
}

impl Scope {
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }
}

impl FromStr for Scope {
    type Err = KeyringError;

    fn from_str(name: &str) -> Result<Self, KeyringError> {
        Self::iter()
            .find(|scope| scope.name() == name)
            .ok_or_else(|| KeyringError::Scope(name.to_owned()))
    }
}

/// A key's scopes. The key may do whatever any of them allows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scopes(BTreeSet<Scope>);

impl Scopes {
    #[must_use]
    pub fn widest(&self) -> Option<Scope> {
        self.0.last().copied()
    }

    #[must_use]
    pub fn allow(&self, scope: Scope) -> bool {
        match scope {
            // A tenant does not decide on its own credit.
            Scope::Lender => self.0.contains(&Scope::Lender) || self.0.contains(&Scope::Admin),
            Scope::Read | Scope::Tenant | Scope::Admin => self.widest() >= Some(scope),
        }
    }
}

impl FromIterator<Scope> for Scopes {
    fn from_iter<T: IntoIterator<Item = Scope>>(scopes: T) -> Self {
        Self(scopes.into_iter().collect())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyEntry {
    pub name: String,
    pub tenant: TenantId,
    pub scopes: Scopes,
    pub mac: KeyMac,
    pub expires: Option<SystemTime>,
}

impl KeyEntry {
    pub fn is_good_at(&self, now: SystemTime) -> bool {
        self.expires.is_none_or(|expires| now < expires)
    }

    fn check(&self) -> Result<(), KeyringError> {
        let plain = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'.');
        let is_named = (1..=NAME_BYTES_MAX).contains(&self.name.len());
        if !is_named || !self.name.bytes().all(plain) {
            return Err(KeyringError::Name(self.name.clone()));
        }
        if self.scopes.0.is_empty() {
            return Err(KeyringError::NoScope(self.name.clone()));
        }
        if self.scopes.allow(Scope::Admin) && self.tenant != OPERATOR {
            return Err(KeyringError::AdminOfTenant(self.name.clone()));
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub struct Keyring {
    secrets: Secrets,
    keys: HashMap<KeyMac, KeyEntry>,
    buckets: BTreeMap<TenantId, Arc<Bucket>>,
    is_file_broken: bool,
}

impl Keyring {
    /// A tenant without an entry in `rates` is not rate-limited.
    pub fn new(
        secrets: impl Into<Secrets>,
        entries: Vec<KeyEntry>,
        rates: BTreeMap<TenantId, Rate>,
    ) -> Result<Self, KeyringError> {
        if entries.len() > KEYS_MAX {
            return Err(KeyringError::TooMany(entries.len()));
        }
        let mut names = BTreeSet::new();
        let mut keys = HashMap::with_capacity(entries.len());
        for entry in entries {
            entry.check()?;
            if !names.insert(entry.name.clone()) {
                return Err(KeyringError::Twice(entry.name));
            }
            if let Some(other) = keys.insert(entry.mac, entry) {
                return Err(KeyringError::SameKey(other.name));
            }
        }
        let bucket = |(tenant, rate)| (tenant, Arc::new(Bucket::new(rate)));
        let buckets = rates.into_iter().map(bucket).collect();
        Ok(Self { secrets: secrets.into(), keys, buckets, is_file_broken: false })
    }

    /// A copy for the time in which its file cannot be read.
    #[must_use]
    pub fn with_broken_file(&self) -> Self {
        Self { is_file_broken: true, ..self.clone() }
    }

    /// Whether any key of the file may have been deleted there.
    #[must_use]
    pub const fn is_file_broken(&self) -> bool {
        self.is_file_broken
    }

    /// Takes over the rate-limit state of `before` for each tenant whose rate is unchanged.
    #[must_use]
    pub fn after(mut self, before: &Self) -> Self {
        for (tenant, bucket) in &mut self.buckets {
            if let Some(old) = before.buckets.get(tenant)
                && old.rate() == bucket.rate()
            {
                *bucket = Arc::clone(old);
            }
        }
        self
    }

    /// Adds the directory's keys and rates. On a conflict this keyring wins, because its file gives
    /// the operator access when the directory cannot be changed. Its revoked keys are left out.
    #[must_use]
    pub fn with(&self, directory: &Directory) -> Self {
        let names: BTreeSet<&str> = self.keys.values().map(|key| key.name.as_str()).collect();
        let (mut keys, mut buckets) = (self.keys.clone(), BTreeMap::new());
        for (_, name, record) in directory.changes(0) {
            match (name, record) {
                (Name::ApiKey(name), Record::ApiKey(record)) if !names.contains(name.as_str()) => {
                    let entry = entry(name, record);
                    if entry.check().is_ok() {
                        keys.entry(entry.mac).or_insert(entry);
                    }
                }
                (Name::RevokedKey(..), Record::ApiKey(record)) => {
                    keys.remove(&KeyMac::of(record.mac));
                }
                (Name::Tenant(tenant), Record::Tenant(record)) => {
                    let rate = record
                        .rate
                        .and_then(|(per_second, burst)| rate(*tenant, per_second, burst).ok());
                    buckets.extend(rate.map(|rate| (*tenant, Arc::new(Bucket::new(rate)))));
                }
                _ => {}
            }
        }
        buckets.extend(self.buckets.iter().map(|(tenant, own)| (*tenant, Arc::clone(own))));
        Self { secrets: self.secrets.clone(), keys, buckets, is_file_broken: self.is_file_broken }
    }

    pub fn entries(&self) -> impl Iterator<Item = &KeyEntry> {
        self.keys.values()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// The key's MAC under the secret that it was stored with, or under the current secret if the
    /// key is unknown.
    pub fn mac(&self, key: &ApiKey) -> KeyMac {
        let mut macs = self.secrets.all().map(|secret| key.mac(secret));
        let known =
            self.secrets.is_rotating().then(|| macs.find(|mac| self.keys.contains_key(mac)));
        known.flatten().unwrap_or_else(|| key.mac(self.secrets.current()))
    }

    pub fn find(&self, mac: &KeyMac) -> Option<&KeyEntry> {
        self.keys.get(mac)
    }

    /// The tenant's token bucket. `None` if it has no rate limit.
    pub fn bucket(&self, tenant: TenantId) -> Option<Arc<Bucket>> {
        self.buckets.get(&tenant).cloned()
    }
}

fn entry(name: &str, record: &ApiKeyRecord) -> KeyEntry {
    let scope = match wire::convert::scope(record.scopes) {
        v1::ApiKeyScope::Unspecified => None,
        v1::ApiKeyScope::Read => Some(Scope::Read),
        v1::ApiKeyScope::Lender => Some(Scope::Lender),
        v1::ApiKeyScope::Tenant => Some(Scope::Tenant),
        v1::ApiKeyScope::Admin => Some(Scope::Admin),
    };
    let expires = record.expires.and_then(|at| UNIX_EPOCH.checked_add(Duration::from_millis(at.0)));
    KeyEntry {
        name: name.to_owned(),
        tenant: record.tenant,
        scopes: scope.into_iter().collect(),
        mac: KeyMac::of(record.mac),
        expires,
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyringError {
    #[error(
        "`{0}` is not a valid key name: use 1 to {NAME_BYTES_MAX} letters, digits, `_`, `-`, `.`"
    )]
    Name(String),
    #[error("`{0}` is not a scope; use one of `read`, `lender`, `tenant` and `admin`")]
    Scope(String),
    #[error("key `{0}` has no scope")]
    NoScope(String),
    #[error("key `{0}` has the scope `admin`, but its tenant is not the operator (0)")]
    AdminOfTenant(String),
    #[error("two keys are called `{0}`")]
    Twice(String),
    #[error("key `{0}` appears twice, under two names")]
    SameKey(String),
    #[error("{0} keys; a keyring holds at most {KEYS_MAX}")]
    TooMany(usize),
    #[error("tenant {0}'s rate: at least 1 request a second, and 1 at once")]
    Rate(u32),
}

pub fn rate(tenant: TenantId, per_second: u32, burst: u32) -> Result<Rate, KeyringError> {
    let read = NonZeroU32::new(per_second).zip(NonZeroU32::new(burst));
    let (per_second, burst) = read.ok_or(KeyringError::Rate(tenant.0))?;
    Ok(Rate { per_second, burst })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MacKey;

    fn entry(name: &str, tenant: u32, scope: Scope) -> KeyEntry {
        KeyEntry {
            name: name.to_owned(),
            tenant: TenantId(tenant),
            scopes: [scope].into_iter().collect(),
            mac: ApiKey::random().unwrap().mac(&MacKey::random().unwrap()),
            expires: None,
        }
    }

    fn refused(entries: Vec<KeyEntry>) -> KeyringError {
        Keyring::new(MacKey::random().unwrap(), entries, BTreeMap::new()).unwrap_err()
    }

    #[test]
    fn a_keyring_is_checked_whole() {
        let shop = entry("shop", 7, Scope::Tenant);
        let same = KeyEntry { name: "other".into(), ..shop.clone() };
        assert_eq!(refused(vec![shop.clone(), same]), KeyringError::SameKey("shop".into()));
        let twice = vec![shop.clone(), entry("shop", 8, Scope::Read)];
        assert_eq!(refused(twice), KeyringError::Twice("shop".into()));
        let admin = entry("boss", 7, Scope::Admin);
        assert_eq!(refused(vec![admin]), KeyringError::AdminOfTenant("boss".into()));
        let useless = KeyEntry { scopes: Scopes::default(), ..shop };
        assert_eq!(refused(vec![useless]), KeyringError::NoScope("shop".into()));
        for bad in ["", "a b", "\"", &"a".repeat(65)] {
            let refused = refused(vec![entry(bad, 7, Scope::Read)]);
            assert_eq!(refused, KeyringError::Name(bad.to_owned()));
        }
        assert_eq!(rate(TenantId(7), 0, 1), Err(KeyringError::Rate(7)));
    }

    #[test]
    fn a_wider_scope_allows_what_a_narrower_one_does() {
        let scopes = |scope| [scope].into_iter().collect::<Scopes>();
        for (has, wants, allowed) in [
            (Scope::Read, Scope::Read, true),
            (Scope::Read, Scope::Tenant, false),
            (Scope::Tenant, Scope::Read, true),
            (Scope::Tenant, Scope::Tenant, true),
            (Scope::Tenant, Scope::Admin, false),
            (Scope::Tenant, Scope::Lender, false),
            (Scope::Lender, Scope::Read, true),
            (Scope::Lender, Scope::Lender, true),
            (Scope::Lender, Scope::Tenant, false),
            (Scope::Admin, Scope::Lender, true),
            (Scope::Admin, Scope::Tenant, true),
            (Scope::Admin, Scope::Admin, true),
        ] {
            assert_eq!(scopes(has).allow(wants), allowed, "{has:?} {wants:?}");
        }
        assert!(!Scopes::default().allow(Scope::Read));
        assert_eq!("Admin".parse::<Scope>(), Err(KeyringError::Scope("Admin".into())));
    }

    #[test]
    fn a_new_keyring_does_not_reset_rate_limits() {
        let keyring = |burst| {
            let rates = BTreeMap::from([(TenantId(7), rate(TenantId(7), 1, burst).unwrap())]);
            Keyring::new(MacKey::random().unwrap(), Vec::new(), rates).unwrap()
        };
        let first = keyring(100);
        assert_eq!(first.bucket(TenantId(7)).unwrap().take(200), 100);
        let same = keyring(100).after(&first);
        assert!(same.bucket(TenantId(7)).unwrap().take(200) < 100);
        let other = keyring(200).after(&same);
        assert_eq!(
            other.bucket(TenantId(7)).unwrap().take(200),
            200,
            "a changed rate starts with a full bucket"
        );
        assert!(other.bucket(TenantId(8)).is_none());
    }
}
