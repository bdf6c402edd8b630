//! The result of a call outside the cluster: a bank's answer, or the result of a webhook delivery.

use ledger::Key;

/// The result of an external call, as an action to apply to the order that requested it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalResult {
    /// The action, in its product's encoding.
    pub action: Vec<u8>,
    /// Its idempotency key: the same answer to the same inquiry has the same key.
    pub key: Key,
}
