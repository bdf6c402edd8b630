//! A secret that is being replaced, side by side with its predecessors or its successor.

use crate::api_key::MacKey;

/// Secrets that may be accepted beside the current one.
pub const ALSO_ACCEPTED_MAX: usize = 7;

/// The secret under which new things are made, and others under which things still count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Secrets {
    current: MacKey,
    also_accepted: Vec<MacKey>,
}

impl Secrets {
    /// A secret that appears twice counts once.
    ///
    /// # Errors
    /// When there are too many.
    pub fn new(current: MacKey, others: Vec<MacKey>) -> Result<Self, String> {
        if others.len() > ALSO_ACCEPTED_MAX {
            return Err(format!(
                "`also_accept` has {} secrets; keep {ALSO_ACCEPTED_MAX} at the most",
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

    /// The secret under which new things are made.
    #[must_use]
    pub const fn current(&self) -> &MacKey {
        &self.current
    }

    /// Whether there is more than one.
    #[must_use]
    pub const fn is_rotating(&self) -> bool {
        !self.also_accepted.is_empty()
    }

    /// All of them, the current one first.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = &MacKey> {
        std::iter::once(&self.current).chain(&self.also_accepted)
    }
}

impl From<MacKey> for Secrets {
    fn from(current: MacKey) -> Self {
        Self { current, also_accepted: Vec::new() }
    }
}
