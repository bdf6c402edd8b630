//! The events of the risk engine's verdicts. The payer gets one for each payment that is allowed or
//! deferred.

use std::collections::BTreeSet;

use ledger::{AccountId, AccountKind, Command, Deferred, Order, OrderId, Posted, Report, codec};

use crate::credit::order as credit;
use crate::customer::{self, Action, CardAction, NewPlan, Payment};
use crate::event::EventKind;
use crate::event::risk::Judged;
use crate::model::ids::is_closure;
use crate::{merchant, service_order};

/// The events for each payer of a command that carries a verdict.
pub(super) fn reports(command: &Command, posted: Posted, order: Option<&Order>) -> Vec<Report> {
    if let Command::Defer(deferred) = command {
        return waits(deferred, order).into_iter().collect();
    }
    let Command::Allow(allowed) = command else { return Vec::new() };
    let (command, is_default) = (command.bare(), allowed.is_default());
    let payers = if let Command::Transfer { debit, credit, .. } = command {
        vec![(*debit, paid(*credit, posted))]
    } else if let Command::Hold { debit, hold, .. } = command {
        vec![(*debit, Judged::Hold(*hold))]
    } else if let Command::MultiTransfer { legs, .. } = command {
        let debits: BTreeSet<AccountId> = legs.iter().map(|leg| leg.debit).collect();
        debits.into_iter().map(|debit| (debit, Judged::Transfer(posted.transfer))).collect()
    } else if let Command::Transaction { action, .. } = command {
        let first = action.legs().first();
        first.map(|leg| (leg.debit, Judged::Transfer(posted.transfer))).into_iter().collect()
    } else if let (Command::Act { action, .. }, Some(order)) = (command, order) {
        asked(order, action, posted).into_iter().collect()
    } else {
        Vec::new()
    };
    let report = |(payer, about)| EventKind::RiskAllowed { about, is_default }.to(payer);
    payers.into_iter().filter_map(report).collect()
}

/// The event of a deferred payment. If a charge is paying, its merchant gets the event.
fn waits(deferred: &Deferred, paying: Option<&Order>) -> Option<Report> {
    let Deferred { payer, deferral, key, order, amount } = *deferred;
    let hears = match paying {
        None => payer,
        Some(charge) if charge.kind() == AccountKind::Charge => {
            merchant::Body::of(charge).terms.merchant
        }
        Some(_) => return None,
    };
    let about = order.map_or(Judged::Request(key), Judged::Order);
    EventKind::RiskDeferred { about, deferral, amount }.to(hears)
}

fn asked(order: &Order, action: &[u8], posted: Posted) -> Option<(AccountId, Judged)> {
    if order.kind() == AccountKind::Charge {
        return Some((merchant::Body::of(order).terms.merchant, Judged::Order(order.id)));
    }
    if is_closure(order.id) {
        let payout = Judged::Order(posted.made(AccountKind::Repayment, order.id.slot()));
        return Some((crate::closure::Body::read(order)?.account, payout));
    }
    if let Some(customer) = service_order::confirming_customer(order.id, action) {
        return Some((customer, Judged::Order(order.id)));
    }
    if let Some(paid) = service_order::Body::read(order) {
        return Some((paid.customer()?, Judged::Order(order.id)));
    }
    if let Some(line) = credit::Body::read(order) {
        if let Some((credit::Action::SetAutopay { card: Some(card), .. }, _)) =
            credit::Action::read(action)
        {
            return Some((line.account, Judged::Autopay(card)));
        }
        return Some((line.account, Judged::Transfer(posted.transfer)));
    }
    if order.kind() != AccountKind::Customer {
        return None;
    }
    let action = codec::get_hot(action).ok()?;
    let about = if let Action::Pay(Payment { payee, from: None, .. }) = action {
        paid(payee, posted)
    } else if let Action::Pay(_) | Action::Move(_) | Action::Repay(..) = action {
        Judged::Order(posted.made(AccountKind::Repayment, order.id.slot()))
    } else if let Action::Autopay(card, _)
    | Action::Card(CardAction::SetPlan(NewPlan { card, .. })) = action
    {
        Judged::Autopay(card)
    } else if let Action::Service(
        customer::ServiceAction::Authorize { service, .. }
        | customer::ServiceAction::AuthorizeWithin { service, .. },
    ) = action
    {
        Judged::Order(service)
    } else if action.mandate_cap().is_some() {
        Judged::Transfer(posted.transfer)
    } else {
        return None;
    };
    Some((customer::Body::account_of(order), about))
}

fn paid(payee: AccountId, posted: Posted) -> Judged {
    OrderId::of_payee(payee).map_or(Judged::Transfer(posted.transfer), Judged::Order)
}
