//! The actions on a customer's record that the audit log records.

use ledger::{AuditAction, Input, Order, Privileged, codec};

use super::CardAction;
use super::access::{AccessAction, CredentialId, CredentialKind};
use super::action::Action;
use super::body::Body;
use super::wallet::WalletAction;

/// Audits a password that was set without the old one, merchant keys and device keys. Sessions are not audited,
/// because every sign-in creates one.
pub(super) fn of_input(order: &Order, input: Input<'_>) -> Option<Privileged> {
    let Input::Action(action) = input else { return None };
    let action: Action = codec::get_hot(action).ok()?;
    let body = || codec::get_hot::<Body>(&order.body).ok();
    let of_key = |id: CredentialId, what| {
        let is_key = id.kind() == CredentialKind::MerchantKey;
        is_key.then(|| (AuditAction::ApiKey, format!("merchant key {id} {what}")))
    };
    let (action, detail) = if let Action::Password { old: None, new } = action {
        let detail = if new.is_some() { "password set" } else { "password removed" };
        (AuditAction::PasswordReset, detail.to_owned())
    } else if let Action::Access(AccessAction::Issue { id, .. }) = action {
        of_key(id, "created")?
    } else if let Action::Access(AccessAction::Revoke(id)) = action {
        of_key(id, "revoked")?
    } else if let Action::Access(AccessAction::Confirm(id)) = action {
        of_key(id, "confirmed")?
    } else if let Action::Wallet(WalletAction::Enrol { .. }) = action {
        (AuditAction::ApiKey, format!("device key {} created", body()?.device_keys().last()?.id))
    } else if let Action::Wallet(WalletAction::RevokeKey(id)) = action {
        (AuditAction::ApiKey, format!("device key {id} revoked"))
    } else if action == Action::Card(CardAction::LostPayout) {
        (AuditAction::Suspense, "stopped plans and autopay for a lost payout".to_owned())
    } else if action == Action::Card(CardAction::LostDebit) {
        (AuditAction::Suspense, "noted a lost debit of a card".to_owned())
    } else {
        return None;
    };
    Some(action.on(body()?.account.to_string(), detail))
}
