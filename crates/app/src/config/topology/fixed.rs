//! Which settings of a topology its stored data depends on.

use access::{MacKey, Secrets};
use wire::FixedSettings;

use super::Topology;

impl Topology {
    /// The banks' names and numbers, and the fingerprints of the secrets that this machine can read.
    #[must_use]
    pub fn fixed_settings(&self) -> FixedSettings {
        let banks = self.banks.iter().flat_map(|bank| {
            let (name, number) = (&bank.name, bank.number);
            [
                (format!("banks.{name}.number"), number.to_string()),
                (format!("banks.{number}.name"), name.clone()),
            ]
        });
        let directory = self.directory();
        let for_owners = self.passwords.as_ref().map(|spec| spec.secret_for_owners(directory));
        let secrets = [
            ("passwords.secret", self.passwords.as_ref().map(|spec| spec.read(directory))),
            ("passwords.secret_for_owners", for_owners.map(|secret| secret.map(Secrets::from))),
            ("callbacks.secret", self.callbacks.as_ref().map(|spec| spec.secrets(directory))),
        ];
        let secrets = secrets.into_iter().filter_map(|(key, secrets)| {
            let value = FixedSettings::secrets(secrets?.ok()?.all().map(MacKey::fingerprint));
            Some((key.to_owned(), value))
        });
        banks.chain(secrets).collect()
    }

    #[must_use]
    pub fn accepted_changes(&self) -> FixedSettings {
        self.accept_changes.iter().filter_map(|entry| parse(entry)).collect()
    }

    pub(super) fn wrong_accepted_changes(&self) -> impl Iterator<Item = String> {
        self.accept_changes.iter().filter(|entry| parse(entry).is_none()).map(|entry| {
            format!("`accept_changes`: {entry:?} is not a change that can be accepted; copy KEY=VALUE from the error that refused the start")
        })
    }
}

fn parse(entry: &str) -> Option<(String, String)> {
    let (key, value) = entry.split_once('=')?;
    let can_change = key.starts_with("banks.")
        || matches!(key, "passwords.secret" | "passwords.secret_for_owners" | "callbacks.secret");
    can_change.then(|| (key.to_owned(), value.to_owned()))
}
