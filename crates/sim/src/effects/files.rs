//! Models the payments in the bank's files. Each is booked once, whatever the operator's requests
//! returned. The outcomes show which were cleared.

use ledger::{Command, OrderId, Posted, codec};
use products::repayment::Action;
use wire::convert::clearing_id;

use super::{Effects, NOWHERE};
use crate::bank::{Bank, Flow, Surprise};
use crate::work::Work;

impl Effects {
    /// A debit of a known cardholder is credited to that account. The rest stays in suspense until
    /// it is cleared.
    pub(super) fn book_files(&mut self, done: &[(Posted, &Command)], bank: &Bank) {
        for surprise in bank.surprises() {
            if let Some(declined) = surprise.declined {
                let is_told = declined == surprise.booked_by;
                self.ended(Work::Late, if is_told { "told" } else { "apart" });
            }
            if let Some(owner) = surprise.owner {
                self.moves(NOWHERE, owner, surprise.minor);
                self.ended(Work::Late, "credited");
                continue;
            }
            let clearing = clearing_id(surprise.booked_by);
            for (_, command) in done {
                self.clear(clearing, surprise, command);
            }
            if !self.cleared.contains_key(&clearing) {
                self.in_suspense.push(surprise);
                self.ended(Work::Suspense, "left");
            }
        }
        for _day in [Flow::FromCard, Flow::ToCard].into_iter().flat_map(|flow| bank.days(flow)) {
            self.ended(Work::Settlement, "done");
        }
    }

    /// Applies a successful command, if it cleared this payment.
    fn clear(&mut self, clearing: OrderId, surprise: Surprise, command: &Command) {
        if let Command::Act { order, action } = command
            && *order == clearing
            && let Ok(Action::Release(receiver)) = codec::get_hot(action)
        {
            self.moves(NOWHERE, receiver, surprise.minor);
            self.ended(Work::Suspense, "released");
        } else if matches!(command, Command::Transfer { credit, .. } if *credit == clearing.payee())
        {
            self.moves(clearing.payee(), NOWHERE, surprise.minor);
            self.ended(Work::Suspense, "collected");
        } else {
            return;
        }
        let count = self.cleared.entry(clearing).or_default();
        *count = count.saturating_add(1);
    }
}
