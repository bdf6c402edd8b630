//! The product inputs that the audit log records.

use ledger::{
    AccountId, AccountKind, AuditAction, Input, Order, OrderKind, Privileged, SubKind, codec,
};

use crate::bank::Word;
use crate::customer::access::{AccessAction, CredentialId, CredentialKind};
use crate::customer::wallet::WalletAction;
use crate::repayment::{Action, Kind, Terms};
use crate::service_order::authorization;
use crate::{closure, credit, customer, endpoint, score};

/// [`ledger::Products::owner`].
pub(crate) fn owner(order: &Order) -> Option<AccountId> {
    Some(match order.id.product()? {
        OrderKind::Main(AccountKind::Customer) => {
            codec::get_hot::<customer::Body>(&order.body).ok()?.account
        }
        OrderKind::Main(AccountKind::Endpoint) => {
            codec::get_hot::<endpoint::Body>(&order.body).ok()?.account
        }
        OrderKind::Sub(SubKind::Closure) => closure::Body::read(order)?.account,
        OrderKind::Sub(SubKind::CreditLine) => credit::order::Body::read(order)?.account,
        OrderKind::Sub(SubKind::CreditApplication) => {
            credit::application::Body::read(order)?.account
        }
        OrderKind::Sub(SubKind::PurchaseRefund) => {
            codec::get_hot::<credit::refund::Body>(&order.body).ok()?.terms.merchant
        }
        OrderKind::Sub(SubKind::Score) => score::Body::read(&order.body)?.account,
        OrderKind::Sub(SubKind::ServiceAuthorization) => {
            authorization::Body::read(order)?.parties.customer
        }
        OrderKind::Main(_) | OrderKind::Sub(_) => return None,
    })
}

/// Audits a password that was set without the old one, merchant keys and device keys. Sessions are not audited,
/// because every sign-in creates one.
pub(crate) fn of_customer(order: &Order, input: Input<'_>) -> Option<Privileged> {
    let Input::Action(action) = input else { return None };
    let action: customer::Action = codec::get_hot(action).ok()?;
    let body = || codec::get_hot::<customer::Body>(&order.body).ok();
    let of_key = |id: CredentialId, what| {
        let is_key = id.kind() == CredentialKind::MerchantKey;
        is_key.then(|| (AuditAction::ApiKey, format!("merchant key {id} {what}")))
    };
    let (action, detail) = if let customer::Action::Password { old: None, new } = action {
        let detail = if new.is_some() { "password set" } else { "password removed" };
        (AuditAction::PasswordReset, detail.to_owned())
    } else if let customer::Action::Access(AccessAction::Issue { id, .. }) = action {
        of_key(id, "created")?
    } else if let customer::Action::Access(AccessAction::Revoke(id)) = action {
        of_key(id, "revoked")?
    } else if let customer::Action::Wallet(WalletAction::Enrol { .. }) = action {
        (AuditAction::ApiKey, format!("device key {} created", body()?.device_keys().last()?.id))
    } else if let customer::Action::Wallet(WalletAction::RevokeKey(id)) = action {
        (AuditAction::ApiKey, format!("device key {id} revoked"))
    } else if action == customer::Action::Card(customer::CardAction::LostPayout) {
        (AuditAction::Suspense, "stopped plans and autopay for a lost payout".to_owned())
    } else if action == customer::Action::Card(customer::CardAction::LostDebit) {
        (AuditAction::Suspense, "noted a lost debit of a card".to_owned())
    } else {
        return None;
    };
    Some(action.on(body()?.account.to_string(), detail))
}

/// Audits bookings into and out of suspense, settlements, and operators' verdicts.
pub(crate) fn of_repayment(
    order: &Order,
    input: Input<'_>,
    is_attributed: bool,
) -> Option<Privileged> {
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
            Action::Hear(..) | Action::HearFrom(..) => return None,
        },
    };
    Some(action.on(format!("rep_{:032x}", order.id.to_u128()), detail))
}
