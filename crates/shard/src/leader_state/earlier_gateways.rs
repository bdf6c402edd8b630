//! What a leader refuses from a gateway that predates [`Feature::OtherScopes`].
//!
//! Some calls have several forms, whose keys have different scopes. Only the gateway knows which forms belong together, and an earlier
//! one does not tell the ledger. It can therefore pay a retry again if that differs from the first attempt. Its other writes are safe,
//! and go on.
//!
//! [`Feature::OtherScopes`]: ledger::Feature::OtherScopes

use ledger::codec::get_hot;
use ledger::{AccountId, AccountKind, Command, OrderId};
use products::customer::Action;
use products::{credit::order as credit, service_order};

/// Whether a command is one form of a call that has several.
pub(super) fn could_pay_again(command: &Command) -> bool {
    match command.bare() {
        Command::Transfer { credit, .. } => is_paid_in_several_ways(*credit),
        Command::Transaction { action, .. } => action.target().is_none(),
        Command::Act { order, action } if order.kind() == Some(AccountKind::Customer) => {
            match get_hot(action) {
                Ok(Action::Pay(payment)) => is_paid_in_several_ways(payment.payee),
                Ok(Action::Move(_) | Action::Repay(..)) => true,
                _ => false,
            }
        }
        Command::Act { order, .. } => {
            credit::is_line(*order) || service_order::is_service_order(*order)
        }
        _ => false,
    }
}

fn is_paid_in_several_ways(payee: AccountId) -> bool {
    matches!(
        OrderId::of_payee(payee).and_then(OrderId::kind),
        Some(AccountKind::Envelope | AccountKind::Offer | AccountKind::Repayment)
    )
}
