//! Topology settings that stored data depends on.
//!
//! Orders name their bank by number, and password proofs are made under a secret. A topology that changes either would
//! send money to another bank, or lock customers out. Nodes therefore record each such setting when they first see it, and
//! every process compares its own with the record before it serves.

use std::collections::{BTreeMap, BTreeSet, btree_map};

use ledger::DayOffset;

/// Present unless the offset is the default. It is recorded only when the data is created.
const DAY_OFFSET: &str = "day_offset";

/// Present in the record of a cluster that was restored for a drill.
const DRILL: &str = "drill";

/// Present once a gateway with API keys has served the cluster.
const API_KEYS: &str = "api_keys";

/// The secrets under which passwords may be stored. Nothing tells which of them are still needed, so none is ever dropped.
pub const PASSWORDS_SECRET: &str = "passwords.secret";

/// Present once the cluster has had a bank, which keeps its payments under this name.
pub const CLUSTER_NAME: &str = "name";

/// Present once a process has had a risk hook, and [`ABSENT`] once its removal was accepted.
pub const RISK_HOOK: &str = "risk";

/// What precedes each secret's fingerprint.
const FINGERPRINT: &str = "fingerprint:";

/// The value of a section that the topology lacks.
const ABSENT: &str = "absent";

/// The separator between the fingerprints of secrets that are accepted side by side.
const BESIDE: &str = "|";

/// Values by key, such as `banks.sim.number`. A secret appears only as its fingerprint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FixedSettings(BTreeMap<String, String>);

/// A setting that differs from the recorded one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{key}` is {configured} in the topology, but the data was created with {stored}")]
pub struct ChangedSetting {
    pub key: String,
    pub stored: String,
    pub configured: String,
}

impl FixedSettings {
    /// This record with the `accepted` changes applied and the new settings in `configured` added.
    /// Nothing is ever removed: a dropped bank keeps its number. Adding a secret next to the
    /// recorded ones is allowed, but dropping one counts as a change.
    ///
    /// # Errors
    /// The first setting that was changed without being accepted.
    pub fn merged(&self, configured: &Self, accepted: &Self) -> Result<Self, ChangedSetting> {
        let mut merged = self.0.clone();
        merged.extend(accepted.clone());
        for (key, configured) in configured.clone() {
            let stored = merged.entry(key.clone()).or_insert_with(|| configured.clone());
            if !stored.split(BESIDE).all(|old| configured.split(BESIDE).any(|new| new == old)) {
                return Err(ChangedSetting { key, stored: stored.clone(), configured });
            }
            *stored = configured;
        }
        Ok(Self(merged))
    }

    /// The recorded value for a set of secrets, given their fingerprints. It does not depend on
    /// which one is current.
    pub fn secrets(fingerprints: impl Iterator<Item = String>) -> String {
        let sorted: BTreeSet<_> = fingerprints.map(|one| format!("{FINGERPRINT}{one}")).collect();
        Vec::from_iter(sorted).join(BESIDE)
    }

    /// The number of every bank that was ever configured.
    pub fn banks(&self) -> impl Iterator<Item = u16> {
        let is_number = |key: &str| key.starts_with("banks.") && key.ends_with(".number");
        self.0.iter().filter(move |(key, _)| is_number(key)).filter_map(|(_, it)| it.parse().ok())
    }

    /// Whether the cluster is a drill, which calls no bank and no webhook.
    #[must_use]
    pub fn is_drill(&self) -> bool {
        self.0.contains_key(DRILL)
    }

    /// This record for a drill, or for a real cluster.
    #[must_use]
    pub fn with_drill(mut self, is_drill: bool) -> Self {
        self.0.remove(DRILL);
        self.0.extend(is_drill.then(|| (DRILL.to_owned(), true.to_string())));
        self
    }

    /// Whether every gateway of the cluster must check API keys.
    #[must_use]
    pub fn requires_api_keys(&self) -> bool {
        self.0.contains_key(API_KEYS)
    }

    #[must_use]
    pub fn with_api_keys(mut self) -> Self {
        self.0.insert(API_KEYS.to_owned(), "required".to_owned());
        self
    }

    #[must_use]
    pub fn day_offset(&self) -> DayOffset {
        self.0.get(DAY_OFFSET).and_then(|text| text.parse().ok()).unwrap_or_default()
    }

    #[must_use]
    pub fn with_day_offset(mut self, offset: DayOffset) -> Self {
        self.0.extend(offset.unless_default().map(|it| (DAY_OFFSET.to_owned(), it.to_string())));
        self
    }

    /// # Errors
    /// When the data was created with another offset.
    pub fn check_day_offset(&self, configured: DayOffset) -> Result<(), ChangedSetting> {
        let (stored, configured) = (self.day_offset().to_string(), configured.to_string());
        if stored == configured {
            return Ok(());
        }
        Err(ChangedSetting { key: DAY_OFFSET.to_owned(), stored, configured })
    }

    /// Checks that a gateway has not left out `[passwords]`. Nodes need no secret, and a drill has no customers.
    ///
    /// # Errors
    /// When this record has a password secret, and the gateway's settings have none.
    pub fn check_has_passwords(&self, gateway: &Self) -> Result<(), ChangedSetting> {
        match self.0.get(PASSWORDS_SECRET) {
            Some(stored) if !gateway.0.contains_key(PASSWORDS_SECRET) && !self.is_drill() => {
                let (key, configured) = (PASSWORDS_SECRET.to_owned(), ABSENT.to_owned());
                Err(ChangedSetting { key, stored: stored.clone(), configured })
            }
            _ => Ok(()),
        }
    }

    /// Checks that a gateway has not left out `[risk]` by mistake, as with an old copy of the topology.
    ///
    /// # Errors
    /// When this record has a risk hook, and neither the gateway's settings nor its accepted changes mention one.
    pub fn check_has_risk_hook(
        &self,
        gateway: &Self,
        accepted: &Self,
    ) -> Result<(), ChangedSetting> {
        let is_decided = gateway.0.contains_key(RISK_HOOK) || accepted.0.contains_key(RISK_HOOK);
        match self.0.get(RISK_HOOK) {
            Some(stored) if stored != ABSENT && !is_decided && !self.is_drill() => {
                let (key, configured) = (RISK_HOOK.to_owned(), ABSENT.to_owned());
                Err(ChangedSetting { key, stored: stored.clone(), configured })
            }
            _ => Ok(()),
        }
    }

    /// A setting in which a node's record differs from the cluster's, which is `self`.
    #[must_use]
    pub fn difference(&self, node: &Self) -> Option<ChangedSetting> {
        let drill = (self.is_drill() != node.is_drill()).then(|| ChangedSetting {
            key: DRILL.to_owned(),
            stored: self.is_drill().to_string(),
            configured: node.is_drill().to_string(),
        });
        // Only gateways call the risk hook.
        let risk_hook = node.clone().into_iter().filter(|(key, _)| key == RISK_HOOK).collect();
        drill
            .or_else(|| self.check_day_offset(node.day_offset()).err())
            .or_else(|| self.merged(node, &risk_hook).err())
    }
}

impl ChangedSetting {
    #[must_use]
    pub fn advice(&self) -> String {
        let Self { key, configured, .. } = self;
        let (remedy, effect) = match key.split('.').next() {
            Some("banks") => {
                ("set it back", "stored cards and open repayments would go to another bank")
            }
            Some(CLUSTER_NAME) => (
                "set it back",
                "a restore would not find the payments that were made under the old name",
            ),
            Some("passwords") if key == "passwords.secret_for_owners" => (
                "this secret never rotates; set `passwords.secret_for_owners` to the file of the former `passwords.secret`",
                "a customer's next wallet would count as another person's",
            ),
            Some("passwords") => return self.passwords_advice(),
            Some("callbacks") => (
                "a secret is missing; list it in `callbacks.also_accept`, or in `callbacks.retired` if it is replaced",
                "receivers that have only its keys would refuse every webhook",
            ),
            Some(RISK_HOOK) => {
                ("put `[risk]` back", "this gateway would pay without asking the risk engine")
            }
            Some(DRILL) => return "a drill takes no new node, since that would call banks".into(),
            _ => {
                return format!(
                    "set `{key}` back; a cluster keeps the value that it was created with"
                );
            }
        };
        format!(
            "{remedy}, or {effect}. If you mean the change, add \"{key}={configured}\" to `accept_changes` in the topology"
        )
    }

    fn passwords_advice(&self) -> String {
        if self.configured == ABSENT {
            return "put `[passwords]` back; without it, no customer who has a password could pay"
                .into();
        }
        let is_missing = |old: &&str| self.configured.split(BESIDE).all(|new| new != *old);
        let missing = self.stored.split(BESIDE).filter(is_missing);
        let missing: Vec<_> = missing.map(|it| it.trim_start_matches(FINGERPRINT)).collect();
        format!(
            "a secret is missing, so the customers who set their passwords under it would be locked out. List its file in \
             `passwords.also_accept`, or in `passwords.retired` if it has leaked. Only if no copy is left, add {missing:?} to \
             `passwords.lost`, and reset those passwords"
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

#[cfg(test)]
mod tests {
    use super::*;

    fn record(fingerprints: &[&str]) -> FixedSettings {
        let value = FixedSettings::secrets(fingerprints.iter().map(|one| (*one).to_owned()));
        FixedSettings::from_iter([("callbacks.secret".to_owned(), value)])
    }

    #[test]
    fn a_secret_is_added_freely_and_dropped_only_when_that_is_accepted() {
        let (old, both, new) = (record(&["a"]), record(&["b", "a"]), record(&["b"]));
        assert_eq!(old.merged(&both, &FixedSettings::default()), Ok(record(&["a", "b"])));
        assert!(old.merged(&new, &FixedSettings::default()).is_err());
        assert!(both.merged(&new, &FixedSettings::default()).is_err());
        assert_eq!(both.merged(&new, &new), Ok(new));
    }

    #[test]
    fn a_new_node_differs_from_a_drill() {
        let drill = record(&["a"]).with_drill(true);
        assert_eq!(drill.difference(&drill), None);
        assert_eq!(drill.difference(&record(&["a"])).unwrap().key, "drill");
    }
}
