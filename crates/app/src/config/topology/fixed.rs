//! Which settings of a topology its stored data depends on.

use access::MacKey;
use wire::{CLUSTER_NAME, FixedSettings, PASSWORDS_SECRET, RISK_HOOK};

use super::Topology;

impl Topology {
    /// The banks' names and numbers, the fingerprints of the secrets that this machine can read, and whether there is a risk hook.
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
        let for_owners =
            self.passwords.as_ref().and_then(|it| it.secret_for_owners(directory).ok());
        let callbacks = self.callbacks.as_ref().and_then(|spec| spec.secrets(directory).ok());
        let secrets = [
            (PASSWORDS_SECRET, self.passwords.as_ref().and_then(|it| it.fingerprints(directory))),
            (
                "callbacks.secret",
                callbacks.map(|it| it.all_and_retired().map(MacKey::fingerprint).collect()),
            ),
            ("passwords.secret_for_owners", for_owners.map(|it| vec![it.fingerprint()])),
        ];
        let secrets = secrets.into_iter().filter_map(|(key, fingerprints)| {
            Some((key.to_owned(), FixedSettings::secrets(fingerprints?.into_iter())))
        });
        let name = self.banks.first().map(|_| (CLUSTER_NAME.to_owned(), self.name.clone()));
        banks.chain(name).chain(secrets).chain(self.risk_hook()).collect()
    }

    fn risk_hook(&self) -> Option<(String, String)> {
        self.risk.as_ref().map(|_| (RISK_HOOK.to_owned(), "present".to_owned()))
    }

    /// Adding a risk hook is always accepted.
    #[must_use]
    pub fn accepted_changes(&self) -> FixedSettings {
        self.accept_changes
            .iter()
            .filter_map(|entry| parse(entry))
            .chain(self.risk_hook())
            .collect()
    }

    pub(super) fn wrong_accepted_changes(&self) -> impl Iterator<Item = String> {
        self.accept_changes.iter().filter(|entry| parse(entry).is_none()).map(|entry| {
            if entry.starts_with(PASSWORDS_SECRET) {
                return format!("`accept_changes`: {entry:?} would lock customers out; remove it, and list the old secret's file in `passwords.retired`");
            }
            format!("`accept_changes`: {entry:?} is not a change that can be accepted; copy KEY=VALUE from the error that refused the start")
        })
    }
}

fn parse(entry: &str) -> Option<(String, String)> {
    let (key, value) = entry.split_once('=')?;
    let can_change = key.starts_with("banks.")
        || matches!(key, "passwords.secret_for_owners" | "callbacks.secret" | RISK_HOOK);
    can_change.then(|| (key.to_owned(), value.to_owned()))
}
