//! The records that a batch needs and memory lacks, read from the volumes before the batch is
//! applied.

use hashbrown::HashMap;

use crate::accounts::hold::Hold;
use crate::hash::Fixed;
use crate::history::cold::{ColdName, ColdValue, Corrupt, KeptOutcome};
use crate::model::id::{HoldId, OrderId, TransferId};
use crate::model::key::ScopedKey;
use crate::orders::order::Order;
use crate::protocol::child::Parent;

/// The cold records that one batch needs.
///
/// Invariant: the caller has looked up *every* key from [`crate::Ledger::missing`] in the volumes,
/// so a record that is neither in memory nor here does not exist. The value is valid only until the
/// next eviction ([`crate::Ledger::evict`]), which apply checks.
#[derive(Debug)]
pub struct Fetched {
    pub(crate) evictions: u64,
    found: HashMap<ColdName, ColdValue, Fixed>,
}

const READ_BY_NAME: &str = "a value is decoded according to its key";

impl Fetched {
    pub(crate) fn new(evictions: u64) -> Self {
        Self { evictions, found: HashMap::with_hasher(Fixed) }
    }

    /// Adds a record from a volume. If it does not decode, the node must stop.
    pub fn put(&mut self, name: ColdName, value: &[u8]) -> Result<(), Corrupt> {
        self.found.insert(name, ColdValue::read(&name, value)?);
        Ok(())
    }

    pub(crate) fn outcome(&self, scoped: &ScopedKey) -> Option<&KeptOutcome> {
        let value = self.found.get(&ColdName::Outcome(*scoped))?;
        let ColdValue::Outcome(kept) = value else { unreachable!("{READ_BY_NAME}") };
        Some(kept)
    }

    pub(crate) fn hold(&self, hold: &HoldId) -> Option<&Hold> {
        let value = self.found.get(&ColdName::Hold(*hold))?;
        let ColdValue::Hold(hold) = value else { unreachable!("{READ_BY_NAME}") };
        Some(hold)
    }

    pub(crate) fn order(&self, order: &OrderId) -> Option<&Order> {
        let value = self.found.get(&ColdName::Order(*order))?;
        let ColdValue::Order(order) = value else { unreachable!("{READ_BY_NAME}") };
        Some(order)
    }

    pub(crate) fn newest_child(&self, parent: Parent) -> Option<&[u8]> {
        let value = self.found.get(&ColdName::Newest(parent))?;
        let ColdValue::Child(child) = value else { unreachable!("{READ_BY_NAME}") };
        Some(child)
    }

    pub(crate) fn has_reversal(&self, transfer: &TransferId) -> bool {
        self.found.contains_key(&ColdName::Reversal(*transfer))
    }

    pub(crate) fn get(&self, name: &ColdName) -> Option<&ColdValue> {
        self.found.get(name)
    }
}
