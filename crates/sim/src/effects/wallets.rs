//! A protected wallet's plain transfers count against its limits too.

use std::collections::BTreeSet;

use ledger::{Command, Posted};
use products::customer::wallet::WalletAction;
use products::customer::{Action, Count};

use super::Effects;

impl Effects {
    /// `done` is in log order.
    pub(super) fn count_protected(&mut self, done: &[(Posted, &Command)]) {
        let protect = Action::Wallet(WalletAction::Protect).encode();
        let mut protected = BTreeSet::new();
        for (_, command) in done {
            if let Command::Act { order, action } = command.bare()
                && *action == protect
            {
                protected.extend(self.account_of(*order));
            } else if let Command::Transfer { debit, amount, .. } = command.bare()
                && protected.contains(debit)
            {
                self.count(*debit, &[Count::Out, Count::Ever], amount.minor());
            }
        }
    }
}
