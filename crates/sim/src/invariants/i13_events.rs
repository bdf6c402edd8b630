//! I13 for orders: each change gives exactly one event to each account concerned. `callbacks.rs`
//! checks their delivery.
//!
//! A repayment's events show its whole history, which ends in one final state (I7, I12), even if
//! the bank pays late.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{AccountId, Amount, OrderId};
use products::EventKind;
use products::envelope::Terms;
use products::repayment::State;

use super::View;
use crate::accounts::is_spare;
use crate::bank::Flow;
use crate::effects::Effects;
use crate::oracle::Shares;

/// Each order's events, with the account that got each. Those of one account are in log order.
struct Reported(BTreeMap<OrderId, Vec<(AccountId, EventKind)>>);

impl Reported {
    fn by(&self, order: OrderId) -> &[(AccountId, EventKind)] {
        self.0.get(&order).map(Vec::as_slice).unwrap_or_default()
    }

    fn count(&self, order: OrderId, is_it: fn(&EventKind) -> bool) -> usize {
        self.by(order).iter().filter(|(_, event_kind)| is_it(event_kind)).count()
    }

    fn blame(&self, order: OrderId, what: &str) -> String {
        format!("I13: {order} {what}, and has reported {:?}", self.by(order))
    }
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let are_all_read = view.accounts.iter().all(|account| view.events.contains_key(account));
    let Some(effects) = view.effects.filter(|_| are_all_read) else { return Vec::new() };
    let mut reported = Reported(BTreeMap::new());
    for (account, events) in view.events {
        for (_, event) in events {
            let event_kind = EventKind::read(&event.what).map(|event_kind| (*account, event_kind));
            reported.0.entry(event.order).or_default().extend(event_kind);
        }
    }
    let mut broken = repayments(view, effects, &reported);
    broken.extend(shares(&view.oracle.shares(), &reported));
    broken.extend(envelopes(effects, &view.oracle.shares(), &reported));
    broken.extend(others(effects, &reported));
    broken
}

/// Checks the repayments that were requested, that the bank paid, or that have any event.
fn repayments(view: &View<'_>, effects: &Effects, reported: &Reported) -> Vec<String> {
    let bank = &view.cluster.plan.outside.bank;
    let mut known: BTreeSet<OrderId> = effects.ordered.keys().map(|(order, _)| *order).collect();
    known.extend(bank.all_made(Flow::FromCard).into_keys());
    known.extend(bank.all_made(Flow::ToCard).into_keys());
    let is_state = |event_kind: &EventKind| matches!(event_kind, EventKind::Repayment { .. });
    known.extend(reported.0.keys().copied().filter(|order| reported.count(*order, is_state) > 0));
    let wrong = known.into_iter().filter(|order| {
        let states = reported.by(*order).iter().filter_map(|(_, event_kind)| {
            if let EventKind::Repayment { state, .. } = event_kind { Some(*state) } else { None }
        });
        !is_course(&states.collect::<Vec<State>>())
    });
    wrong.map(|order| reported.blame(order, "has ended")).collect()
}

/// Whether this is a valid sequence of repayment states.
fn is_course(states: &[State]) -> bool {
    use State::{Done, Funding, NotFunded, Paying, Refunded, UnderWay};
    matches!(
        states,
        [Funding, NotFunded | Done]
            | [UnderWay, Done | Refunded]
            | [Funding, UnderWay, Done | Refunded]
            | [Funding, UnderWay, Paying, Done | Refunded]
    )
}

/// Each receiver of an envelope share gets one event, however often it claimed.
fn shares(given: &Shares, reported: &Reported) -> Vec<String> {
    let mut broken = Vec::new();
    for ((order, receiver), minor) in given {
        let heard = reported.by(*order).iter().filter_map(|(to, event_kind)| {
            let EventKind::EnvelopeOpened { share } = event_kind else { return None };
            (to == receiver).then_some(share.minor())
        });
        // A spare account could not be credited, so it gets no event.
        if !heard.eq((!is_spare(*receiver)).then_some(u64::from(*minor))) {
            broken.push(reported.blame(*order, &format!("gave {receiver} {minor}")));
        }
    }
    broken
}

/// A sender gets one event each when the envelope is created, paid, and emptied or refunded.
fn envelopes(effects: &Effects, given: &Shares, reported: &Reported) -> Vec<String> {
    let mut broken = Vec::new();
    for (order, Terms { sender, total, shares, .. }) in &effects.envelopes {
        let is_paid = effects.balances.contains_key(&order.payee());
        let is_empty = given.keys().filter(|(of, _)| of == order).count() == usize::from(*shares);
        let rest = effects.expired.get(order).and_then(|rest| Amount::from_minor(*rest).ok());
        let due = [
            Some(EventKind::EnvelopeCreated { total: *total }),
            is_paid.then_some(EventKind::EnvelopePaid { total: *total }),
            is_empty.then_some(EventKind::EnvelopeEmptied { total: *total }),
            rest.map(|rest| EventKind::EnvelopeExpired { rest }),
        ];
        let heard = reported.by(*order).iter().filter(|(to, event_kind)| {
            to == sender && !matches!(event_kind, EventKind::EnvelopeOpened { .. })
        });
        if !heard.map(|(_, event_kind)| event_kind).eq(due.iter().flatten()) {
            broken.push(reported.blame(*order, &format!("was to report {due:?}")));
        }
    }
    broken
}

/// Checks offers, charges and suspense clearings.
fn others(effects: &Effects, reported: &Reported) -> Vec<String> {
    let mut broken = Vec::new();
    for (&offer, &(is_taken, is_back)) in &effects.offers {
        let found = [
            reported
                .count(offer, |event_kind| matches!(event_kind, EventKind::OfferCreated { .. })),
            reported.count(offer, |event_kind| matches!(event_kind, EventKind::OfferPaid { .. })),
            reported
                .count(offer, |event_kind| matches!(event_kind, EventKind::OfferAccepted { .. })),
            reported
                .count(offer, |event_kind| matches!(event_kind, EventKind::OfferReturned { .. })),
        ];
        // Both parties get the final event.
        if found != [1, 1, if is_taken { 2 } else { 0 }, if is_back { 2 } else { 0 }] {
            broken.push(reported.blame(offer, "was paid and has ended"));
        }
    }
    for (&charge, &(_, refunded)) in &effects.charges {
        let made = reported
            .count(charge, |event_kind| matches!(event_kind, EventKind::ChargeCreated { .. }));
        let paid =
            reported.count(charge, |event_kind| matches!(event_kind, EventKind::ChargePaid { .. }));
        let refunds = reported.by(charge).iter().filter_map(|(_, event_kind)| {
            let EventKind::ChargeRefunded { amount, .. } = event_kind else { return None };
            Some(amount.minor())
        });
        if (made, paid) != (1, 1) || refunds.sum::<u64>() != refunded {
            broken.push(reported.blame(charge, &format!("was paid and has refunded {refunded}")));
        }
    }
    let cleared = effects.cleared.keys().filter(|order| reported.by(**order).len() != 1);
    broken.extend(cleared.map(|order| reported.blame(*order, "has cleared a payment")));
    broken
}
