//! What payment passwords are kept under: the topology's `[passwords]`. Without it nobody has one, and no card has a fingerprint.
//!
//! ```toml
//! [passwords]
//! secret = "secrets/passwords"   # a file with 64 hexadecimal digits, relative to the topology's own; with another one no password is right
//! ```

use std::path::{Path, PathBuf};

use access::MacKey;
use serde::Deserialize;
use utoipa::ToSchema;

use super::secret;
use crate::exit::Failure;

/// What payment passwords are kept under.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordSpec {
    /// File with a secret of 64 hexadecimal digits. Changing it invalidates every stored password.
    #[schema(value_type = String)]
    pub(super) secret: PathBuf,
}

impl PasswordSpec {
    /// Reads the secret.
    ///
    /// # Errors
    /// When the secret cannot be read.
    pub fn read(&self, directory: &Path) -> Result<MacKey, Failure> {
        secret::read(&directory.join(&self.secret))
    }
}
