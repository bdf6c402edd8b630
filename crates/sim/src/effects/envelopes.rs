//! Models envelopes: their terms, their shares and their refunds.

use std::collections::BTreeMap;

use ledger::{AccountKind, Command, OrderId, Rejection, codec, unclaimed};
use products::envelope::{NewEnvelope, Split};

use super::{Effects, NOWHERE};
use crate::accounts::{UNCLAIMED, is_spare};
use crate::oracle::{Promise, Shares};
use crate::work::Work;

impl Effects {
    /// Credits each receiver's share once, however often it was claimed. Spare accounts claim only
    /// while they cannot be credited.
    pub(super) fn open_envelopes(&mut self, promises: &[Vec<Promise>], given: &Shares) {
        let mut ttls: BTreeMap<OrderId, u64> = BTreeMap::new();
        for Promise { request, outcome, .. } in promises.iter().flatten() {
            if let (Command::Make { order, terms, .. }, Some(Ok(_))) = (&request.command, outcome)
                && order.kind() == Some(AccountKind::Envelope)
            {
                let NewEnvelope { terms, ttl_ms } =
                    codec::get_hot(terms).expect("a client wrote it");
                self.envelopes.insert(*order, terms);
                ttls.extend((ttl_ms > 0).then_some((*order, ttl_ms)));
            }
            if *outcome == Some(Err(Rejection::EnvelopeForOthers)) {
                self.ended(Work::Directed, "stranger");
            } else if *outcome == Some(Err(Rejection::EnvelopeExpired)) {
                self.ended(Work::Expiry, "too-late");
            }
        }
        for Promise { request, outcome, .. } in promises.iter().flatten() {
            let Some(Ok(posted)) = outcome else { continue };
            if let Command::Transfer { credit, .. } = &request.command
                && let Some((order, ttl_ms)) =
                    OrderId::of_payee(*credit).and_then(|id| ttls.get_key_value(&id))
            {
                self.brief.insert(*order, posted.at.plus_ms(*ttl_ms));
            } else if let Command::Act { order, action } = &request.command
                && order.kind() == Some(AccountKind::Unclaimed)
            {
                self.moves(
                    NOWHERE,
                    unclaimed::payee(action).expect("a client encoded it"),
                    UNCLAIMED,
                );
                self.unclaimed = self.unclaimed.saturating_sub(UNCLAIMED.into());
            }
        }
        for ((order, receiver), share) in given {
            if is_spare(*receiver) {
                self.moves(order.payee(), NOWHERE, (*share).into());
                self.unclaimed = self.unclaimed.saturating_add((*share).into());
                continue;
            }
            self.moves(order.payee(), *receiver, (*share).into());
            let terms = self.envelopes.get(order);
            if terms.is_some_and(|terms| matches!(terms.split, Split::Directed(_))) {
                self.ended(Work::Directed, "opened");
            }
        }
    }

    /// Refunds the remainder of each short-lived envelope.
    pub(super) fn expire_envelopes(&mut self) {
        for order in self.brief.keys().copied().collect::<Vec<_>>() {
            let rest = self.balances.get(&order.payee()).and_then(|has| u64::try_from(*has).ok());
            let sender = self.envelopes.get(&order).map(|terms| terms.sender);
            if let Some((rest, sender)) = rest.filter(|rest| *rest > 0).zip(sender) {
                self.moves(order.payee(), sender, rest);
                self.expired.insert(order, rest);
                self.ended(Work::Expiry, "refunded");
            }
        }
    }
}
