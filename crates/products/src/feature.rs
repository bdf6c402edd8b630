//! How terms, actions and events state the feature level that they need.
//!
//! The matches in each `level.rs` are exhaustive on purpose: a new variant does not compile until
//! it has a level. The leader refuses a call above the cluster's level, and the ledger holds back
//! whatever gets past it.

use bincode::Decode;
use ledger::directory::LEVEL_FIRST;
use ledger::{Feature, Input, Present, Setting, TenantId, codec};

/// Whether a tenant has the credit rules that refuse what a released program could rely on.
pub(crate) fn has_safeguards(tenant: TenantId, present: Present<'_>) -> bool {
    present.has(Feature::CreditSafeguards)
        && present.directory.is_on(Setting::CreditSafeguards, tenant)
}

/// An encoded type whose values each require a minimum feature level.
pub(crate) trait Leveled: Decode<()> {
    fn level(&self) -> u32;

    /// Bytes that cannot be decoded are rejected at every level, so they need none.
    fn level_of(bytes: &[u8]) -> u32 {
        codec::get_hot::<Self>(bytes).map_or(LEVEL_FIRST, |decoded| decoded.level())
    }
}

/// The level of an input, for a product with these types of terms and actions.
pub(crate) fn of_input<Terms: Leveled, Action: Leveled>(input: Input<'_>) -> u32 {
    match input {
        Input::Terms(terms) => Terms::level_of(terms),
        Input::Action(action) => Action::level_of(action),
    }
}
