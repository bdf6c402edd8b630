//! The freezes that other shards learn of only from a higher level on.

use crate::accounts::account::Account;
use crate::ledger::Ledger;

impl Ledger {
    /// Sends the freezes that an earlier level did not send. Runs once, when the shard reaches a level.
    pub(crate) fn send_earlier_freezes(&mut self, is_unsent: fn(&Account) -> bool) {
        let accounts = self.accounts.values().map(|stored| stored.account).filter(is_unsent);
        let mut frozen: Vec<_> = accounts.filter(|account| account.freezes.stops_debit()).collect();
        // The table's order differs between replicas.
        frozen.sort_unstable_by_key(|account| account.id);
        for account in &frozen {
            self.send_freeze(account, None);
        }
    }
}
