//! Envelopes: what they were made with, and what they gave.

use ledger::{AccountKind, Command, Rejection, codec};
use products::envelope::Split;

use super::Effects;
use crate::oracle::{Promise, Shares};
use crate::work::Work;

impl Effects {
    /// Each receiver has his share once, however often he was told of it.
    pub(super) fn open_envelopes(&mut self, promises: &[Vec<Promise>], given: &Shares) {
        for Promise { request, outcome, .. } in promises.iter().flatten() {
            if let (Command::Make { order, terms, .. }, Some(Ok(_))) = (&request.command, outcome)
                && order.kind() == Some(AccountKind::Envelope)
            {
                self.envelopes.insert(*order, codec::get_hot(terms).expect("a client wrote it"));
            }
            if *outcome == Some(Err(Rejection::EnvelopeForOthers)) {
                self.ended(Work::Directed, "stranger");
            }
        }
        for ((order, receiver), share) in given {
            self.moves(order.payee(), *receiver, (*share).into());
            let terms = self.envelopes.get(order);
            if terms.is_some_and(|terms| matches!(terms.split, Split::Directed(_))) {
                self.ended(Work::Directed, "opened");
            }
        }
    }
}
