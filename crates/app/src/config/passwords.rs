//! The topology's `[passwords]`, which enables payment passwords, payment codes and card fingerprints.

use std::path::{Path, PathBuf};

use access::{MacKey, Secrets};
use serde::Deserialize;
use utoipa::ToSchema;

use super::secret;
use crate::exit::Failure;

/// The length of [`MacKey::fingerprint`].
const FINGERPRINT_DIGITS: usize = 16;

/// What payment passwords are kept under.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordSpec {
    /// File with a secret of 64 hexadecimal digits, under which new passwords are stored.
    #[schema(value_type = String)]
    secret: PathBuf,
    /// Files with up to 7 other secrets, under which stored passwords and payment codes still count.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    also_accept: Vec<PathBuf>,
    /// File with the secret under which customers' owners are stored. It never changes. The default is `secret`, so name the
    /// old file here when you rotate that.
    #[serde(default)]
    #[schema(value_type = Option<String>)]
    secret_for_owners: Option<PathBuf>,
    /// Files with up to 15 former secrets, under which stored passwords still count, but no payment code, session or merchant key.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    retired: Vec<PathBuf>,
    /// Fingerprints of former secrets of which no copy is left. An operator must reset every password that was set under them.
    #[serde(default)]
    lost: Vec<String>,
}

impl PasswordSpec {
    pub fn read(&self, directory: &Path) -> Result<Secrets, Failure> {
        let retired = self.retired.iter().map(|file| secret::read(&directory.join(file)));
        secret::read_all(directory, &self.secret, &self.also_accept)?
            .with_retired(retired.collect::<Result<_, _>>()?)
            .map_err(Failure::config)
    }

    /// The fingerprints of every secret that the section accounts for, if this machine can read the files.
    pub(super) fn fingerprints(&self, directory: &Path) -> Option<Vec<String>> {
        let secrets = self.read(directory).ok()?;
        let known = secrets.all_and_retired().map(MacKey::fingerprint);
        Some(known.chain(self.lost.iter().cloned()).collect())
    }

    pub(super) fn wrong(&self) -> Option<String> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        let is_valid = |it: &str| it.len() == FINGERPRINT_DIGITS && it.bytes().all(is_digit);
        let wrong = self.lost.iter().find(|it| !is_valid(it))?;
        Some(format!(
            "`passwords.lost`: {wrong:?} is not a fingerprint; copy its {FINGERPRINT_DIGITS} digits from the error that refused the start"
        ))
    }

    pub fn secret_for_owners(&self, directory: &Path) -> Result<MacKey, Failure> {
        secret::read(&directory.join(self.secret_for_owners.as_ref().unwrap_or(&self.secret)))
    }
}
