//! The topology's `[passwords]`, which enables payment passwords, payment codes and card fingerprints.

use std::path::{Path, PathBuf};

use access::{MacKey, Secrets};
use serde::Deserialize;
use utoipa::ToSchema;

use super::secret;
use crate::exit::Failure;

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
}

impl PasswordSpec {
    pub fn read(&self, directory: &Path) -> Result<Secrets, Failure> {
        secret::read_all(directory, &self.secret, &self.also_accept)
    }

    pub fn secret_for_owners(&self, directory: &Path) -> Result<MacKey, Failure> {
        secret::read(&directory.join(self.secret_for_owners.as_ref().unwrap_or(&self.secret)))
    }
}
