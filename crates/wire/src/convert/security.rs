//! The parts of a security status that no other read has.

use ledger::{Account, Child, Deferral, FreezeOrder, RiskRecord, Time};
use products::customer::Password;
use products::risk::Verdict;
use products::{EventKind, Judged};

use super::answers::timestamp;
use super::envelopes::money;
use super::events::judged;
use crate::proto::v1;

/// The state of a payment password at a log time.
#[must_use]
pub fn password_status(password: Option<Password>, now: Time) -> v1::PasswordStatus {
    let Some(password) = password else { return v1::PasswordStatus::default() };
    let unlock_time = password.lock_end(now).map(timestamp);
    let attempts_left = if unlock_time.is_some() { 0 } else { password.attempts_left().into() };
    v1::PasswordStatus { is_set: true, attempts_left, unlock_time }
}

#[must_use]
pub fn freeze_order(order: &FreezeOrder) -> v1::FreezeOrder {
    let v1::Freeze { authority, scope } =
        super::reads::freeze(order.placer.authority(), order.scope);
    v1::FreezeOrder { authority, scope, reference: order.name() }
}

/// One of an account's risk decisions. `None` if a newer release wrote it.
#[must_use]
pub fn risk_decision(account: &Account, record: &Child) -> Option<v1::RiskDecision> {
    let mut reason = "";
    let (verdict, about, amount) = match RiskRecord::read(&record.value)? {
        RiskRecord::Denied(key) => ("denied", Judged::Request(key), None),
        RiskRecord::Event(event) => match EventKind::read(&event) {
            Some(EventKind::RiskAllowed { about, is_default }) => {
                (if is_default { "allowed_by_default" } else { "allowed" }, about, None)
            }
            Some(EventKind::RiskDeferred { about, deferral, amount }) => match deferral {
                Deferral::Challenge => ("challenged", about, amount),
                Deferral::Review => ("held", about, amount),
            },
            Some(EventKind::Screened { about, verdict, reason: why, amount }) => {
                reason = why.name();
                let verdict = match verdict {
                    Verdict::Allow | Verdict::Flag => return None,
                    Verdict::Challenge => "challenged",
                    Verdict::Hold => "held",
                    Verdict::Deny => "denied",
                };
                (verdict, about, Some(amount))
            }
            Some(_) | None => return None,
        },
    };
    Some(v1::RiskDecision {
        verdict: verdict.to_owned(),
        reason: reason.to_owned(),
        decide_time: Some(timestamp(record.sequence.at)),
        subject: judged(about, account.id),
        amount: amount.map(|amount| money(account.currency, amount.minor())),
    })
}
