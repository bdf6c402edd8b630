//! The verdict that let a payment pass is an event of its payer's, about the order that it made or paid.

use std::collections::BTreeSet;

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Command, HoldId, Order, OrderId, Posted, Report, TransferId, codec,
};

use crate::customer::{self, Action, CardId, Payment};
use crate::event::Happened;
use crate::merchant;

/// What a verdict is about. Encoded: it only grows at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Judged {
    /// The order that was made, paid or shared.
    Order(OrderId),
    /// A transfer between accounts.
    Transfer(TransferId),
    /// A hold.
    Hold(HoldId),
    /// A card's autopay.
    Autopay(CardId),
}

/// What each payer hears of a command that carries a verdict.
pub(crate) fn reports(command: &Command, posted: Posted, order: Option<&Order>) -> Vec<Report> {
    let Command::Allow(allowed) = command else { return Vec::new() };
    let (command, is_default) = (command.bare(), allowed.is_default());
    let payers = if let Command::Transfer { debit, credit, .. } = command {
        vec![(*debit, paid(*credit, posted))]
    } else if let Command::Hold { debit, hold, .. } = command {
        vec![(*debit, Judged::Hold(*hold))]
    } else if let Command::MultiTransfer { legs, .. } = command {
        let debits: BTreeSet<AccountId> = legs.iter().map(|leg| leg.debit).collect();
        debits.into_iter().map(|debit| (debit, Judged::Transfer(posted.transfer))).collect()
    } else if let (Command::Act { action, .. }, Some(order)) = (command, order) {
        asked(order, action, posted).into_iter().collect()
    } else {
        Vec::new()
    };
    let report = |(payer, about)| Happened::RiskAllowed { about, is_default }.to(payer);
    payers.into_iter().filter_map(report).collect()
}

fn asked(order: &Order, action: &[u8], posted: Posted) -> Option<(AccountId, Judged)> {
    if order.kind() == AccountKind::Charge {
        return Some((merchant::Body::of(order).terms.merchant, Judged::Order(order.id)));
    }
    if order.kind() != AccountKind::Customer {
        return None;
    }
    let action = codec::get_hot(action).ok()?;
    let about = if let Action::Pay(Payment { payee, from: None, .. }) = action {
        paid(payee, posted)
    } else if let Action::Pay(_) | Action::Move(_) = action {
        Judged::Order(posted.made(AccountKind::Repayment, order.id.slot()))
    } else if let Action::Autopay(card, _) = action {
        Judged::Autopay(card)
    } else {
        return None;
    };
    Some((customer::Body::of(order).account, about))
}

fn paid(payee: AccountId, posted: Posted) -> Judged {
    OrderId::of_payee(payee).map_or(Judged::Transfer(posted.transfer), Judged::Order)
}
