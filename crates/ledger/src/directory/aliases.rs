//! Erases an account's aliases, which may be a person's name or phone number.
//!
//! A tombstone would keep the name. So gateways are told the account instead, in one of 256 records
//! that are used in turn. A gateway that has missed one has more aliases than the meta group, and
//! reads the directory again.

use std::sync::Arc;

use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::AccountId;
use crate::protocol::directory::{Name, Record};

impl Ledger {
    pub(crate) fn erase_aliases(&mut self, account: AccountId) {
        if self.directory.aliases_of(account).next().is_some() {
            Arc::make_mut(&mut self.directory).remove_aliases(account);
            let [slot, ..] = self.directory.version().to_le_bytes();
            self.write_record(&Name::ErasedAliases(slot), &Record::DeletedAlias(account));
        }
    }

    /// What to store instead of `record`, if that deletes an alias.
    pub(super) fn alias_tombstone(&self, name: &Name, record: &Record) -> Option<Record> {
        let Record::Alias(account) = self.directory.get(name)? else { return None };
        (*record == Record::Gone && self.has(Feature::Erasure))
            .then_some(Record::DeletedAlias(*account))
    }
}
