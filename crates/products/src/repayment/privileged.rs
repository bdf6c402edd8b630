//! The inputs of an order at a bank that the audit log records.

use ledger::{AuditAction, Input, Order, Privileged, codec};

use super::{Action, Terms};
use crate::bank::Word;
use crate::event::repayment::Kind;

/// Audits bookings into and out of suspense, settlements, and operators' verdicts.
pub(super) fn of_input(order: &Order, input: Input<'_>, is_attributed: bool) -> Option<Privileged> {
    let (action, detail) = match input {
        Input::Terms(terms) => {
            let Terms { kind, amount, .. } = codec::get_hot(terms).ok()?;
            let (action, what) = match kind {
                Kind::Unasked => (AuditAction::Suspense, "booked an unexpected bank payment"),
                Kind::Unlisted => (AuditAction::Suspense, "booked a missing bank payment"),
                Kind::Clearing => (AuditAction::Suspense, "began the clearing"),
                Kind::Settlement => (AuditAction::Bank, "booked a settlement"),
                Kind::Repayment | Kind::Withdrawal | Kind::TopUp | Kind::Payment | Kind::Refund => {
                    return None;
                }
            };
            let amount = order.currency.display(amount.minor().into());
            (action, format!("{what} of {amount} {}", order.currency.code()))
        }
        Input::Action(action) => match codec::get_hot(action).ok()? {
            Action::Release(account) => (AuditAction::Suspense, format!("released to {account}")),
            Action::NotPaid(_) => (AuditAction::Bank, "resolved as not paid".to_owned()),
            // A leader logs the bank's own answers with the same action.
            Action::Hear(_, Word::Paid) if is_attributed => {
                (AuditAction::Bank, "resolved as paid".to_owned())
            }
            Action::BookUnnoted(_) => {
                (AuditAction::Suspense, "booked a lost payment without a note".to_owned())
            }
            Action::Assign { account, .. } => {
                (AuditAction::Suspense, format!("assigned to {account}"))
            }
            // The opening of the bank's gate is recorded instead.
            Action::Recover(..)
            | Action::AnnounceReturn(..)
            | Action::Doubt(_)
            | Action::Hear(..)
            | Action::HearFrom(..) => {
                return None;
            }
        },
    };
    Some(action.on(format!("rep_{:032x}", order.id.to_u128()), detail))
}
