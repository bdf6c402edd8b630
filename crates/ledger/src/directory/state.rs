//! The records of a directory, each with the version of its last change.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use bincode::{Decode, Encode};

use super::fraud_reports::{ALL_REPORTS_MAX, FIRST_PLACES, FraudReports};
use super::rule_files::Compiled;
use super::{CardGate, LEVEL_FIRST, NodeRecord, Placement};
use crate::feature::Feature;
use crate::hash;
use crate::model::id::{AccountId, TenantId, Time};
use crate::protocol::directory::{ERASED_TRAIL, Name, Record};
use crate::protocol::risk::Reporter;

/// The most names in a directory, including tombstones: about 30 MB. Reports of fraud have a bound of their own.
pub const RECORDS_MAX: usize = 100_000;

/// Tenants create aliases, so this limit reserves room for the operator's records.
pub const ALIASES_MAX: usize = 80_000;

/// Keeps one tenant from using up the alias limit.
pub const ALIASES_OF_TENANT_MAX: usize = 10_000;

/// The same, with the records of its erased accounts' aliases, which stay as long as idempotency keys do.
const ALIASES_WITH_ERASED_MAX: usize = 40_000;

/// The minimum time between a table's publication and its effective time.
pub const TABLE_NOTICE_MS: u64 = 60 * 60 * 1_000;

/// A shard whose last heartbeat is older than this refuses requests that need a table.
pub const TABLES_AGE_MS_MAX: u64 = TABLE_NOTICE_MS;

/// The meta group's heartbeat interval. It allows several heartbeats to be missed.
pub const HEARTBEAT_EVERY_MS: u64 = 10 * 60 * 1_000;

/// A new cluster writes its tenants' isolation, and then its level.
const FIRST_LEVEL_VERSION: u64 = 2;

/// The cluster's metadata: all of it in the meta group, and the relevant part in a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Directory {
    head: Head,
    records: BTreeMap<Name, (u64, Record)>,
    /// The names by the version of their last change. Derived.
    by_version: BTreeMap<u64, Name>,
    /// How many aliases each tenant has, including tombstones. Derived.
    aliases: BTreeMap<TenantId, usize>,
    /// The versions of each account's aliases, including tombstones. Derived.
    by_account: BTreeSet<(AccountId, u64)>,
    /// Derived.
    pub(super) reports: BTreeMap<(TenantId, Reporter), FraudReports>,
    /// Derived when it is first needed.
    pub(super) compiled: BTreeMap<TenantId, Compiled>,
    /// The records' contribution to the digest. Derived.
    digest: u128,
    /// Cached, because every payment reads it.
    isolates_tenants: bool,
    /// Cached, because every payment reads it.
    level: Option<u32>,
    /// By bank. Cached, because every request reads whether there are any.
    pub(super) card_gates: BTreeMap<u16, CardGate>,
}

/// The directory's state other than its records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Head {
    version: u64,
    /// The time of the last heartbeat that the meta group sent, or that this shard received.
    told: Time,
    /// Each shard's last acknowledgement. Only the meta group has these.
    heard: BTreeMap<u16, Heard>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Heard {
    /// The time of the last heartbeat that it received.
    pub at: Time,
    /// The version of the last change that it received.
    pub version: u64,
}

/// A record with its name and the version of its last change.
pub(crate) type Row = (Name, u64, Record);

impl Directory {
    /// The version of the last change, or 0 if there was none.
    #[must_use]
    pub const fn version(&self) -> u64 {
        self.head.version
    }

    /// The version of the last change that was sent to the shards.
    #[must_use]
    pub fn version_for_shards(&self) -> u64 {
        let last = self.by_version.iter().rfind(|(_, name)| name.is_for_shards());
        last.map_or(0, |(version, _)| *version)
    }

    /// The time of the last heartbeat that the meta group sent, or that this shard received.
    #[must_use]
    pub const fn told(&self) -> Time {
        self.head.told
    }

    /// Each shard's last acknowledgement. Only the meta group has these.
    #[must_use]
    pub const fn heard(&self) -> &BTreeMap<u16, Heard> {
        &self.head.heard
    }

    /// The record under a name. `None` if it is absent or deleted.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<&Record> {
        self.records
            .get(name)
            .map(|(_, record)| record)
            .filter(|record| !matches!(record, Record::Gone | Record::DeletedAlias(_)))
    }

    #[must_use]
    pub fn number(&self, name: &Name) -> Option<u64> {
        if let Record::Number(number) = self.get(name)? { Some(*number) } else { None }
    }

    /// Empty if the tenant has set none.
    #[must_use]
    pub fn support_url(&self, tenant: TenantId) -> &str {
        if let Some(Record::Table(url)) = self.get(&Name::SupportUrl(tenant)) { url } else { "" }
    }

    pub(crate) fn names_from(&self, first: Name) -> impl Iterator<Item = &Name> {
        self.records.range(first..).map(|(name, _)| name)
    }

    /// The records that changed after a version, oldest change first. Each name appears once, and
    /// tombstones are included.
    pub fn changes(&self, after: u64) -> impl Iterator<Item = (u64, &Name, &Record)> {
        let later = self.by_version.range((Bound::Excluded(after), Bound::Unbounded));
        later.filter_map(|(version, name)| {
            self.records.get(name).map(|(_, record)| (*version, name, record))
        })
    }

    /// The table in force at a log time: its effective time, version and content.
    #[must_use]
    pub fn table_at(&self, name: &str, at: Time) -> Option<(Time, u64, &str)> {
        let earlier = self.records.range(..=Name::Table(name.to_owned(), at)).rev();
        let mut published =
            earlier.take_while(|(it, _)| matches!(it, Name::Table(it, _) if it == name));
        published.find_map(|(name, (version, record))| match (name, record) {
            (Name::Table(_, since), Record::Table(content)) => {
                Some((*since, *version, content.as_str()))
            }
            _ => None,
        })
    }

    /// The versions of a table that take effect after a time, earliest first: each effective time and content.
    pub fn tables_after(&self, name: &str, at: Time) -> impl Iterator<Item = (Time, &str)> {
        let [first, last] = [at, Time(u64::MAX)].map(|at| Name::Table(name.to_owned(), at));
        let later = self.records.range((Bound::Excluded(first), Bound::Included(last)));
        later.filter_map(|(name, (_, record))| match (name, record) {
            (Name::Table(_, since), Record::Table(content)) => Some((*since, content.as_str())),
            _ => None,
        })
    }

    /// The table names that start with a prefix, with the prefix removed. A name appears once per
    /// published version.
    pub fn tables_under<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a str> {
        let later = self.records.range(Name::Table(prefix.to_owned(), Time(0))..);
        later.map_while(move |(name, _)| {
            if let Name::Table(name, _) = name { name.strip_prefix(prefix) } else { None }
        })
    }

    #[must_use]
    pub fn level(&self) -> u32 {
        self.level.unwrap_or(LEVEL_FIRST)
    }

    /// Whether the cluster was created at its present level, and so has no older data. `false` if this copy cannot tell.
    #[must_use]
    pub fn has_its_first_level(&self) -> bool {
        self.version_of(&Name::Level) == FIRST_LEVEL_VERSION
    }

    #[inline]
    #[must_use]
    pub fn has(&self, feature: Feature) -> bool {
        feature.is_on_at(self.level())
    }

    /// Whether tenants need the operator's permission to pay each other.
    #[must_use]
    pub const fn isolates_tenants(&self) -> bool {
        self.isolates_tenants
    }

    /// The tenants with which this one has an allowed pair.
    pub fn paired_with(&self, tenant: TenantId) -> impl Iterator<Item = TenantId> {
        let [first, last] = [0, u32::MAX].map(|it| Name::TenantPair(TenantId(it), TenantId(it)));
        self.records.range(first..=last).filter_map(move |(name, (_, record))| {
            match (name, record) {
                (Name::TenantPair(one, other), Record::Allowed) if *one == tenant => Some(*other),
                (Name::TenantPair(one, other), Record::Allowed) if *other == tenant => Some(*one),
                _ => None,
            }
        })
    }

    /// The version of a record's last change; 0 if it was never written.
    #[must_use]
    pub fn version_of(&self, name: &Name) -> u64 {
        self.records.get(name).map_or(0, |(version, _)| *version)
    }

    /// All nodes, including retired ones.
    pub fn nodes(&self) -> impl Iterator<Item = (u64, &NodeRecord)> {
        let nodes = self.records.range(Name::Node(0)..=Name::Node(u64::MAX));
        nodes.filter_map(|(name, (_, record))| match (name, record) {
            (Name::Node(node), Record::Node(record)) => Some((*node, record)),
            _ => None,
        })
    }

    /// The reported placement of each shard and of the meta group.
    pub fn placements(&self) -> impl Iterator<Item = (u16, &Placement)> {
        let shards = self.records.range(Name::Shard(0)..=Name::Shard(u16::MAX));
        shards.filter_map(|(name, (_, record))| match (name, record) {
            (Name::Shard(shard), Record::Placement(placement)) => Some((*shard, placement)),
            _ => None,
        })
    }

    /// Whether any reported placement includes the node.
    pub(crate) fn is_placed(&self, node: u64) -> bool {
        self.placements().any(|(_, placement)| {
            placement.voters.contains(&node) || placement.learners.contains(&node)
        })
    }

    /// Whether writing this name stays within the size limits.
    pub(crate) fn has_room(&self, name: &Name) -> bool {
        if self.records.contains_key(name) {
            return true;
        }
        if let Name::FraudReport(.., place) = name {
            return *place < FIRST_PLACES || self.report_count() < ALL_REPORTS_MAX;
        }
        let is_alias_room = |tenant: &TenantId| {
            let own = self.aliases.get(tenant).copied().unwrap_or(0);
            // Such a record takes the place of an alias that is about to be erased.
            if name.is_erased_trail() {
                return own < ALIASES_WITH_ERASED_MAX + ALIASES_OF_TENANT_MAX;
            }
            own < ALIASES_WITH_ERASED_MAX
                && (own < ALIASES_OF_TENANT_MAX
                    || own.saturating_sub(self.erased_trails(*tenant)) < ALIASES_OF_TENANT_MAX)
                && self.aliases.values().sum::<usize>() < ALIASES_MAX
        };
        let has_own = !matches!(name, Name::Alias(tenant, _) if !is_alias_room(tenant));
        has_own && !self.is_full()
    }

    fn erased_trails(&self, tenant: TenantId) -> usize {
        let names =
            self.records.range(Name::Alias(tenant, ERASED_TRAIL.into())..).map(|(name, _)| name);
        names.take_while(|it| matches!(it, Name::Alias(owner, _) if *owner == tenant)).count()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.records.len().saturating_sub(self.report_count()) >= RECORDS_MAX
    }

    fn report_count(&self) -> usize {
        self.reports.values().map(FraudReports::place_count).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty() && self.head == Head::default()
    }

    /// Writes a record under the next version, and returns that version.
    pub(crate) fn write(&mut self, name: Name, record: Record) -> u64 {
        let version = self.head.version.saturating_add(1);
        self.take(name, version, record);
        version
    }

    /// Writes a record with the version that the meta group gave it. Shards and gateways follow the
    /// directory this way.
    pub fn take(&mut self, name: Name, version: u64, record: Record) {
        self.head.version = self.head.version.max(version);
        self.digest = self.digest.wrapping_add(part(&name, version, &record));
        if let Some((before, was)) = self.records.get(&name) {
            self.by_version.remove(before);
            if let Some(account) = aliased(&name, was) {
                self.by_account.remove(&(account, *before));
            }
            self.digest = self.digest.wrapping_sub(part(&name, *before, was));
        } else if let Name::Alias(tenant, _) = &name {
            let given = self.aliases.entry(*tenant).or_default();
            *given = given.saturating_add(1);
        }
        self.by_version.insert(version, name.clone());
        self.by_account.extend(aliased(&name, &record).map(|account| (account, version)));
        if name == Name::Level {
            self.level = if let Record::Level(level) = record { Some(level) } else { None };
        } else if let Name::RuleFile(tenant) = name {
            self.compiled.insert(tenant, Compiled::default());
        } else if let Name::FraudReport(tenant, by, place) = name {
            let report = if let Record::FraudReport(it) = &record { Some(**it) } else { None };
            self.reports.entry((tenant, by)).or_default().put(place, report);
        }
        if let (Name::CardGate(bank), Record::CardGate(gate)) = (&name, &record) {
            self.card_gates.insert(*bank, *gate);
        }
        self.records.insert(name, (version, record));
        self.isolates_tenants = match self.get(&Name::AllTenants) {
            Some(record) => *record != Record::Allowed,
            // A shard of a new cluster is isolated before its first message from the meta group.
            None => self.has(Feature::TenantIsolation) && self.version_of(&Name::Level) == 0,
        };
    }

    /// The number of aliases, including tombstones.
    #[must_use]
    pub fn alias_count(&self) -> u64 {
        self.aliases.values().sum::<usize>() as u64
    }

    /// The account of an alias, or of its tombstone.
    pub(crate) fn alias_owner(&self, name: &Name) -> Option<AccountId> {
        aliased(name, &self.records.get(name)?.1)
    }

    /// An account's aliases in every tenant, including tombstones.
    pub fn aliases_of(&self, account: AccountId) -> impl Iterator<Item = &Name> {
        let versions = self.by_account.range((account, 0)..=(account, u64::MAX));
        versions.filter_map(|(_, version)| self.by_version.get(version))
    }

    /// Removes an account's aliases, and leaves no tombstones.
    pub fn remove_aliases(&mut self, account: AccountId) {
        for name in self.aliases_of(account).cloned().collect::<Vec<_>>() {
            let (Name::Alias(tenant, _), Some((version, record))) =
                (&name, self.records.remove(&name))
            else {
                continue;
            };
            self.by_version.remove(&version);
            self.by_account.remove(&(account, version));
            self.digest = self.digest.wrapping_sub(part(&name, version, &record));
            if let Some(count @ 2..) = self.aliases.remove(tenant) {
                self.aliases.insert(*tenant, count.saturating_sub(1));
            }
        }
    }

    pub(crate) fn record_heartbeat(&mut self, at: Time) {
        self.head.told = self.head.told.max(at);
    }

    pub(crate) fn record_ack(&mut self, shard: u16, heard: Heard) {
        self.head.heard.insert(shard, heard);
    }

    /// Updates a follower's copy of the heartbeat time and the shards' acknowledgements.
    pub fn follow(&mut self, told: Time, heard: impl IntoIterator<Item = (u16, Heard)>) {
        self.record_heartbeat(told);
        heard.into_iter().for_each(|(shard, heard)| self.record_ack(shard, heard));
    }

    pub(crate) const fn head(&self) -> &Head {
        &self.head
    }

    /// All records, in the order of their names.
    pub(crate) fn rows(&self) -> impl Iterator<Item = Row> {
        let rows = self.records.iter();
        rows.map(|(name, (version, record))| (name.clone(), *version, record.clone()))
    }

    /// Restores the head from a checkpoint. The rows may be restored in any order.
    pub(crate) fn restore_head(&mut self, head: Head) {
        self.head = head;
    }

    /// The directory's contribution to the digest, which is zero while it is empty.
    pub(crate) fn digest(&self) -> u128 {
        if self.is_empty() {
            return 0;
        }
        self.digest.wrapping_add(hash::part(&(b'd', &self.head)))
    }

    /// Whether the derived fields match the records.
    pub(crate) fn is_sound(&self) -> bool {
        let by_version = self.records.iter().map(|(name, (version, _))| (*version, name));
        let mut by_version: Vec<_> = by_version.collect();
        by_version.sort_unstable();
        let records = self.records.iter();
        let digest = records.fold(0_u128, |sum, (name, (version, record))| {
            sum.wrapping_add(part(name, *version, record))
        });
        digest == self.digest
            && by_version.last().is_none_or(|(last, _)| *last <= self.head.version)
            && by_version.iter().map(|(version, name)| (version, *name)).eq(&self.by_version)
    }
}

const fn aliased(name: &Name, record: &Record) -> Option<AccountId> {
    match (name, record) {
        (Name::Alias(..), Record::Alias(account) | Record::DeletedAlias(account)) => Some(*account),
        _ => None,
    }
}

fn part(name: &Name, version: u64, record: &Record) -> u128 {
    hash::part(&(b'd', name, version, record))
}
