//! Secret rotation: the current secret and others that are also accepted.

use crate::api_key::MacKey;

pub const ALSO_ACCEPTED_MAX: usize = 7;

/// A password check looks for its earlier attempts under each secret.
const RETIRED_MAX: usize = 15;

/// The current secret, which creates new keys and tokens, and others that only verify existing
/// ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Secrets {
    current: MacKey,
    also_accepted: Vec<MacKey>,
    /// These match what is stored under them, but authenticate nothing, because they may have leaked.
    retired: Vec<MacKey>,
}

impl Secrets {
    /// Ignores duplicates. Fails if there are more than [`ALSO_ACCEPTED_MAX`] others.
    pub fn new(current: MacKey, others: Vec<MacKey>) -> Result<Self, String> {
        if others.len() > ALSO_ACCEPTED_MAX {
            return Err(format!(
                "`also_accept` has {} secrets; keep at most {ALSO_ACCEPTED_MAX}",
                others.len()
            ));
        }
        let mut secrets = Self::from(current);
        for other in others {
            if secrets.all().all(|known| *known != other) {
                secrets.also_accepted.push(other);
            }
        }
        Ok(secrets)
    }

    /// Fails if there are too many, or if one of them is still accepted.
    pub fn with_retired(self, retired: Vec<MacKey>) -> Result<Self, String> {
        let count = retired.len();
        if count > RETIRED_MAX {
            return Err(format!("`retired` has {count} secrets; keep at most {RETIRED_MAX}"));
        }
        if let Some(secret) = self.all().find(|secret| retired.contains(secret)) {
            return Err(format!(
                "`retired` has the secret with fingerprint {}, which is still accepted; remove it from `secret` or `also_accept`",
                secret.fingerprint()
            ));
        }
        Ok(Self { retired, ..self })
    }

    #[must_use]
    pub const fn current(&self) -> &MacKey {
        &self.current
    }

    #[must_use]
    pub const fn is_rotating(&self) -> bool {
        !self.also_accepted.is_empty()
    }

    /// The current secret comes first.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = &MacKey> {
        std::iter::once(&self.current).chain(&self.also_accepted)
    }

    /// [`Self::all`], and then the retired ones: every secret under which something may be stored.
    pub fn all_and_retired(&self) -> impl Iterator<Item = &MacKey> {
        self.all().chain(&self.retired)
    }
}

impl From<MacKey> for Secrets {
    fn from(current: MacKey) -> Self {
        Self { current, also_accepted: Vec::new(), retired: Vec::new() }
    }
}
