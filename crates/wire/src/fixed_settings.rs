//! Topology settings that stored data depends on.
//!
//! Orders name their bank by number, and password proofs are made under a secret. A topology that changes either would
//! send money to another bank, or lock customers out. Nodes therefore record each such setting when they first see it, and
//! every process compares its own with the record before it serves.

use std::collections::{BTreeMap, btree_map};

/// Values by key, such as `banks.sim.number`. A secret appears only as its fingerprint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FixedSettings(BTreeMap<String, String>);

/// A setting that differs from the recorded one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{key}` is {configured} in the topology, but the data was created with {stored}")]
pub struct ChangedSetting {
    /// The setting.
    pub key: String,
    /// The recorded value.
    pub stored: String,
    /// The topology's value.
    pub configured: String,
}

impl FixedSettings {
    /// This record with the `accepted` changes made and the new settings of `configured` added. Nothing leaves a record: a
    /// removed bank keeps its number.
    ///
    /// # Errors
    /// The first setting that was changed without being accepted.
    pub fn merged(&self, configured: &Self, accepted: &Self) -> Result<Self, ChangedSetting> {
        let mut merged = self.0.clone();
        merged.extend(accepted.clone());
        for (key, configured) in configured.clone() {
            let stored = merged.entry(key.clone()).or_insert_with(|| configured.clone());
            if *stored != configured {
                return Err(ChangedSetting { key, stored: stored.clone(), configured });
            }
        }
        Ok(Self(merged))
    }
}

impl ChangedSetting {
    /// What the operator does about it.
    #[must_use]
    pub fn advice(&self) -> String {
        let Self { key, configured, .. } = self;
        let effect = match key.split('.').next() {
            Some("banks") => "stored cards and open repayments would go to another bank",
            Some("passwords") => "no stored payment password or card fingerprint would match",
            Some("callbacks") => "every webhook endpoint would get new secrets",
            _ => {
                return format!(
                    "set `{key}` back; a cluster keeps the value that it was created with"
                );
            }
        };
        format!(
            "set it back: {effect}. If you mean the change, add \"{key}={configured}\" to `accept_changes` in the topology"
        )
    }
}

impl FromIterator<(String, String)> for FixedSettings {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(settings: I) -> Self {
        Self(settings.into_iter().collect())
    }
}

impl IntoIterator for FixedSettings {
    type Item = (String, String);
    type IntoIter = btree_map::IntoIter<String, String>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}
