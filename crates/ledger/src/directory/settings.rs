//! Tenants' stored [settings](Setting), and the census of the tenants that existed when a raise brought new ones.
//!
//! A tenant needs no record, so only the shards know them all. At the raise, the meta group lists
//! the tenants that it knows, and each shard then reports those of its accounts. Until the last
//! shard has answered, every tenant counts as an earlier one.
//!
//! Invariant: an earlier tenant never has the defaults of a new one, on any shard at any time.

use std::collections::BTreeSet;

use crate::accounts::isolation::OPERATOR;
use crate::directory::Directory;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::TenantId;
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::Message;
use crate::protocol::setting::Setting;

/// The record that exists while the census is open.
const CENSUS: Name = Name::EarlierTenant(None);

/// The features whose raise takes a census.
pub(super) const COUNTED_FOR: [Feature; 3] =
    [Feature::TenantSettings, Feature::RenumberedLegs, Feature::RiskRules];

impl Directory {
    /// Whether a setting is on for a tenant. Each is off below the level that brings it, and has its
    /// safe value for every tenant from [`Feature::UniformRules`] on.
    #[must_use]
    pub fn is_on(&self, setting: Setting, tenant: TenantId) -> bool {
        if self.has(Feature::UniformRules) {
            return setting.safe_value();
        }
        if let Some(Record::Switch(is_on)) = self.get(&Name::Setting(tenant, setting)) {
            return *is_on;
        }
        let is_safe = !self.predates(tenant, setting.safe_since());
        self.has(setting.feature()) && is_safe == setting.safe_value()
    }

    /// Whether a tenant may have had a setting's unsafe value at some time.
    pub(crate) fn was_exempt(&self, setting: Setting, tenant: TenantId) -> bool {
        self.get(&Name::Setting(tenant, setting)).is_some()
            || self.predates(tenant, setting.safe_since())
    }

    /// The tenants that have a stored setting, or existed at a census. All others have the safe values.
    /// `None` until the last census is over.
    #[must_use]
    pub fn tenants_with_settings(&self) -> Option<BTreeSet<TenantId>> {
        let is_counting = self.get(&CENSUS).is_some() && !self.is_full();
        if is_counting || !self.has(Feature::RenumberedLegs) {
            return None;
        }
        let tenants = self.changes(0).filter_map(|(_, name, _)| {
            if let Name::Setting(tenant, _) | Name::EarlierTenant(Some(tenant)) = name {
                Some(*tenant)
            } else {
                None
            }
        });
        Some(tenants.collect())
    }

    /// Whether a tenant existed when the cluster was raised from a level without a feature.
    #[must_use]
    pub fn predates(&self, tenant: TenantId, feature: Feature) -> bool {
        let own = self.raised_from(&Name::EarlierTenant(Some(tenant)));
        own.or_else(|| self.raised_from(&CENSUS)).is_some_and(|level| !feature.is_on_at(level))
    }

    fn raised_from(&self, name: &Name) -> Option<u32> {
        if let Record::Level(level) = self.get(name)? { Some(*level) } else { None }
    }
}

impl Ledger {
    /// Opens the census if this record brings settings. It must precede the record, so that no
    /// shard has the level without it.
    pub(super) fn open_census(&mut self, name: &Name, record: &Record) {
        let (Name::Level, Record::Level(level)) = (name, record) else { return };
        let is_new = |feature: Feature| !self.has(feature) && feature.is_on_at(*level);
        if !COUNTED_FOR.into_iter().any(is_new) {
            return;
        }
        // The census of the last raise may still be open, and its tenants are older.
        if self.directory.get(&CENSUS).is_none() {
            self.write_record(&CENSUS, &Record::Level(self.directory.level()));
        }
        let known =
            self.directory.changes(0).filter_map(|(_, name, record)| match (name, record) {
                (Name::Tenant(tenant), Record::Tenant(_)) => Some(*tenant),
                (_, Record::ApiKey(key)) => Some(key.tenant),
                _ => None,
            });
        let known: BTreeSet<_> = known.chain([OPERATOR]).collect();
        for tenant in known {
            self.count_tenant(tenant);
        }
    }

    /// Reports the tenants of this shard's accounts that the meta group has not listed.
    pub(super) fn answer_census(&mut self) {
        let Some(record) = self.directory.get(&CENSUS).cloned() else { return };
        let tenants: BTreeSet<_> = self.accounts.values().map(|it| it.account.tenant).collect();
        for tenant in tenants {
            let name = Name::EarlierTenant(Some(tenant));
            if self.directory.get(&name).is_none() {
                let report = Message::Record { name, version: 0, record: record.clone() };
                self.channels.send(self.books.shards.meta(), report);
            }
        }
    }

    /// Lists a tenant as an earlier one, while the census is open.
    pub(super) fn count_tenant(&mut self, tenant: TenantId) {
        let name = Name::EarlierTenant(Some(tenant));
        if let Some(record) = self.directory.get(&CENSUS).cloned()
            && self.directory.get(&name).is_none()
            && self.directory.has_room(&name)
        {
            self.write_record(&name, &record);
        }
    }

    /// Closes the census once every shard has acknowledged the raise, which it does after its
    /// reports. A full directory may have missed a tenant, so its census stays open.
    pub(super) fn close_census(&mut self) {
        let directory = &self.directory;
        let raise = directory.version_of(&Name::Level);
        let has_answered =
            |shard| directory.heard().get(&shard).is_some_and(|heard| heard.version >= raise);
        if directory.get(&CENSUS).is_some()
            && !directory.is_full()
            && (0..self.books.shards.count()).all(has_answered)
        {
            self.write_record(&CENSUS, &Record::Gone);
        }
    }
}
