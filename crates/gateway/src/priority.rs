//! Which priority a request has. Only the gateway decides; a leader is told in each frame.

#![warn(clippy::wildcard_enum_match_arm, reason = "every new command needs a priority")]

use std::time::Duration;

use group_commit::Priority;
use ledger::codec::get_hot;
use ledger::{AccountId, AccountKind, Command, OrderId, OrderKind, SubKind};
use products::customer::access::AccessAction;
use products::customer::wallet::{Payee, WalletAction};
use products::customer::{Action, Wanted};
use products::repayment::Kind;

/// A lane is shed once its work has waited this long while others were served. Full batches queue for half of it by design. A load
/// of three times the capacity leaves a backlog of three times as long.
pub(crate) const SHED_AFTER: Duration = Duration::from_millis(600);

/// How long an urgent call counts as a sign of more.
pub(crate) const URGENT_FOR: Duration = Duration::from_secs(3);

/// A session's frame with more requests is a batch. An SDK that gathers single calls stays below it.
pub(crate) const GATHERED_MAX: usize = 1_024;

/// The priority of a single call. Every claim counts as one that may pay.
#[inline]
pub(crate) fn of(command: &Command) -> Priority {
    match command.bare() {
        Command::Transfer { credit, .. } | Command::Hold { credit, .. } => of_payee(*credit),
        Command::Act { order, action } => of_action(*order, action),
        Command::Make { order, .. } => of_order(*order),
        Command::Transaction { action, .. } if action.target().is_some() => Priority::Finishing,
        Command::Transaction { .. }
        | Command::MultiTransfer { .. }
        | Command::Open { .. }
        | Command::Close { .. }
        | Command::SetMetadata { .. }
        | Command::Deny { .. }
        | Command::Remember { .. }
        | Command::Defer(_)
        | Command::Allow(_)
        | Command::Attached(_) => Priority::Payment,
        Command::Post { .. }
        | Command::Void { .. }
        | Command::Reverse { .. }
        | Command::Freeze { .. }
        | Command::Unfreeze { .. }
        | Command::OperatorFreeze { .. }
        | Command::SetLimit { .. }
        | Command::PayIncome { .. }
        | Command::Direct { .. }
        | Command::Report { .. }
        | Command::Audit { .. }
        | Command::Cut { .. }
        | Command::WholeCut { .. }
        | Command::StateCut { .. }
        | Command::ForgetKeys { .. }
        | Command::Backfill { .. }
        | Command::Deliver { .. } => Priority::Finishing,
        #[cfg(next_level)]
        Command::Extend { .. } => Priority::Finishing,
    }
}

/// The envelope that a command claims.
#[inline]
pub(crate) fn claimed(command: &Command) -> Option<OrderId> {
    let Command::Act { order, .. } = command.bare() else { return None };
    Some(*order).filter(|order| order.kind() == Some(AccountKind::Envelope))
}

#[inline]
fn of_payee(payee: AccountId) -> Priority {
    OrderId::of_payee(payee).map_or(Priority::Payment, of_order)
}

/// The priority of creating an order, or of paying it.
fn of_order(order: OrderId) -> Priority {
    match order.product() {
        Some(OrderKind::Main(AccountKind::Envelope)) => Priority::Bulk,
        // A customer's record is created as a step of the first payment.
        Some(
            OrderKind::Main(AccountKind::Charge | AccountKind::Repayment | AccountKind::Customer)
            | OrderKind::Sub(SubKind::CreditLine | SubKind::PurchaseRefund | SubKind::ServiceOrder),
        ) => Priority::Merchant,
        Some(OrderKind::Main(_) | OrderKind::Sub(_)) | None => Priority::Payment,
    }
}

fn of_action(order: OrderId, action: &[u8]) -> Priority {
    match order.product() {
        Some(OrderKind::Main(AccountKind::Envelope)) => Priority::Payment,
        Some(OrderKind::Main(AccountKind::Offer | AccountKind::Repayment)) => Priority::Finishing,
        Some(OrderKind::Main(AccountKind::Customer)) => {
            get_hot(action).map_or(Priority::Payment, |action| of_customer(&action))
        }
        Some(OrderKind::Main(_) | OrderKind::Sub(_)) | None => of_order(order),
    }
}

/// The priority of an action on a customer's record, and of the password check before it.
#[expect(clippy::wildcard_enum_match_arm, reason = "most actions only change a setting")]
pub(crate) fn of_customer(action: &Action) -> Priority {
    match action {
        Action::Pay(payment) => of_payee(payment.payee),
        // A consent is a step of a service order or of a credit line.
        Action::Repay(..)
        | Action::Move(Wanted { kind: Kind::Repayment, .. })
        | Action::Wallet(WalletAction::Consent(..) | WalletAction::SignedConsent(_)) => {
            Priority::Merchant
        }
        Action::Wallet(WalletAction::Authorize { payments, .. }) => {
            payments.iter().map(|(payee, _)| of_authorized(*payee)).max().unwrap_or_default()
        }
        Action::Wallet(
            WalletAction::Revoke(_) | WalletAction::RevokeKey(_) | WalletAction::DisableMethod(_),
        )
        | Action::Access(AccessAction::Revoke(_)) => Priority::Finishing,
        _ => Priority::Payment,
    }
}

fn of_authorized(payee: Payee) -> Priority {
    match payee {
        Payee::Account(payee) => of_payee(payee),
        Payee::DirectedEnvelope(envelope, _) => of_payee(envelope.payee()),
        Payee::Card(_) | Payee::AccountOnCredit(..) => Priority::Merchant,
        Payee::TopUp(_) | Payee::CardOnCredit(..) => Priority::Payment,
    }
}
