//! Secret rotation: the current secret and others that are also accepted.

use crate::api_key::MacKey;

pub const ALSO_ACCEPTED_MAX: usize = 7;

/// The current secret, which creates new keys and tokens, and others that only verify existing
/// ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Secrets {
    current: MacKey,
    also_accepted: Vec<MacKey>,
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
}

impl From<MacKey> for Secrets {
    fn from(current: MacKey) -> Self {
        Self { current, also_accepted: Vec::new() }
    }
}
