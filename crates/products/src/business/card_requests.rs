//! The requests that use a card, and so wait for its bank's gate after a restore.

use ledger::{AccountKind, Input, OrderId, Present, TenantId, codec};

use super::owner::owner;
use crate::credit::order::{self as credit, Servicing};
use crate::event::repayment::Kind;
use crate::message::service_order::Source;
use crate::model::card::CardId;
use crate::model::ids::{is_closure, record_id};
use crate::model::pause::DebtPause;
use crate::{closure, customer, repayment, service_order};

/// The card that a request names, and the card that funds it.
type Cards = (CardId, Option<CardId>);

/// [`ledger::Products::waits_for_cards`]. A card that the cluster does not know may be one of any bank, whose binding was lost too.
pub(super) fn must_wait(
    tenant: TenantId,
    order: OrderId,
    input: Input<'_>,
    present: Present<'_>,
) -> bool {
    let directory = present.directory;
    let is_any_shut = || DebtPause::shut_until(directory, present.now).is_some();
    let action = match input {
        Input::Action(action) => action,
        // Reconciliation waits too, or it would put the lost payments into suspense.
        Input::Terms(terms) => {
            return repayment_terms(order, terms).is_some_and(
                |repayment::Terms { kind, from, to, .. }| {
                    matches!(kind, Kind::Repayment | Kind::Unasked)
                        && from.iter().chain(&to).any(|card| directory.is_gate_shut(card.bank))
                },
            );
        }
    };
    if service_order::is_service_order(order) {
        use service_order::Action;
        let collects =
            matches!(Action::read(action), Ok(Action::Pay(Source::Card(_)) | Action::Collect));
        return collects && is_any_shut();
    }
    let Some((card, funding)) = cards(order, action) else { return false };
    let wallet = present.open_order(order).and_then(owner);
    let record = wallet.and_then(|wallet| present.open_order(record_id(tenant, wallet)));
    let record = record.map(customer::Body::of);
    std::iter::once(card).chain(funding).any(|card| {
        let known = record.as_ref().and_then(|record| record.card(card));
        known.map_or_else(is_any_shut, |card| directory.is_gate_shut(card.bank))
    })
}

/// Whether a request asks for a bank payment.
pub(super) fn names_card(order: OrderId, input: Input<'_>) -> bool {
    match input {
        Input::Terms(terms) => {
            repayment_terms(order, terms).is_some_and(|it| it.kind == Kind::Repayment)
        }
        Input::Action(action) => cards(order, action).is_some(),
    }
}

fn repayment_terms(order: OrderId, terms: &[u8]) -> Option<repayment::Terms> {
    (order.kind() == Some(AccountKind::Repayment)).then(|| codec::get_hot(terms).ok()).flatten()
}

#[expect(clippy::wildcard_enum_match_arm, reason = "few actions name a card")]
fn cards(order: OrderId, action: &[u8]) -> Option<Cards> {
    let card = if order.kind() == Some(AccountKind::Customer) {
        use customer::Action::{Move, Pay, Repay};
        match codec::get_hot(action).ok()? {
            Move(wanted) | Repay(wanted, _) => return Some((wanted.card, wanted.from)),
            Pay(payment) => payment.from,
            _ => None,
        }
    } else if credit::is_line(order) {
        use credit::Action::{Draw, Prepay, Repay, Service, Settle};
        match credit::Action::read(action)?.0 {
            Draw { card, .. }
            | Repay { card, .. }
            | Settle { card, .. }
            | Prepay { card, .. }
            | Service(Servicing::PayOff { card, .. }) => card,
            _ => None,
        }
    } else if is_closure(order) {
        codec::get_hot::<closure::Action>(action).ok()?.payout().map(|payout| payout.card)
    } else if service_order::is_service_order(order)
        && let Ok(service_order::Action::Pay(Source::Card(card))) =
            service_order::Action::read(action)
    {
        Some(card)
    } else {
        None
    };
    Some((card?, None))
}
