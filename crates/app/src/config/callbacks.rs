//! How events are sent to endpoints: the topology's `[callbacks]`. Without it they are sent nowhere.
//!
//! ```toml
//! [callbacks]
//! secret = "secrets/callbacks"   # a file with 64 hexadecimal digits, relative to the topology's own; every endpoint's secrets follow from it
//! private = false                # whether receivers may be in private networks, and do without TLS: for tests
//! ```

use std::path::{Path, PathBuf};

use gateway::Callbacks;
use serde::Deserialize;

use super::secret;
use crate::exit::Failure;

/// How events are sent.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CallbackSpec {
    pub(super) secret: PathBuf,
    #[serde(default)]
    private: bool,
}

impl CallbackSpec {
    /// What they are signed and sealed with.
    ///
    /// # Errors
    /// When the secret cannot be read.
    pub(crate) fn read(&self, directory: &Path) -> Result<Callbacks, Failure> {
        let secret = secret::read(&directory.join(&self.secret))?;
        Ok(Callbacks::new(secret, self.private))
    }
}
