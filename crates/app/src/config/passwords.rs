//! The topology's `[passwords]`, which enables payment passwords, payment codes and card fingerprints.

use std::path::{Path, PathBuf};

use access::Secrets;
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
}

impl PasswordSpec {
    pub fn read(&self, directory: &Path) -> Result<Secrets, Failure> {
        secret::read_all(directory, &self.secret, &self.also_accept)
    }
}
