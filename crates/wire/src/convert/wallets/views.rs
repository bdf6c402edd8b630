//! Authorizations, limits and their events as the API shows them.

use ledger::{Account, AccountId, Currency, Directory, Order, Time};
use products::BusinessDate;
use products::customer::wallet::{
    Allowance, AuthorizationId, Authorized, Method, Payee, Scheduled, Scope, Standing, WalletEvent,
};
use products::customer::{Body, Count, OldKey};

use super::device_keys;
use crate::convert::credit::shown_instalments;
use crate::convert::envelopes::money;
use crate::convert::names::bill_link_name;
use crate::convert::{account_name, card_name, counter_name, timestamp};
use crate::proto::v1::{self, AuthorizedKind, StandingScope, VerificationMethod};

type Wallet = (AccountId, Currency);

/// An account's protection at a log time. `record` is its customer record, if it has one.
#[must_use]
pub fn protection(
    account: &Account,
    record: Option<&Order>,
    directory: &Directory,
    now: Time,
) -> v1::Protection {
    let wallet = (account.id, account.currency);
    let body = record.map_or_else(|| Body::new(account.id), Body::of);
    let bound: Vec<Authorized> = body.authorized(now).copied().collect();
    let bound = bound.chunk_by(|one, next| one.id == next.id);
    let used = |id| body.counters.used(Count::Standing(id), BusinessDate::at(now)).sum();
    let explicit = body.standing(now).map(|one| standing(one, used(one.id), wallet));
    let repayments = body
        .scheduled(directory, account.currency, now)
        .into_iter()
        .map(|one| scheduled(one, wallet));
    let limits = body.allowances(account.protected, directory, account.currency, now);
    v1::Protection {
        is_protected: account.protected,
        enabled_methods: body
            .enabled_methods(account.tenant, directory)
            .map(verification)
            .collect(),
        authorizations: bound.map(|payments| authorization(payments, wallet)).collect(),
        standing_authorizations: explicit.chain(repayments).collect(),
        limits: limits.into_iter().filter_map(|one| limit(one, account.currency)).collect(),
        device_keys: body
            .device_keys()
            .iter()
            .map(|key| v1::DeviceKey {
                needs_confirmation: body.needs_confirmation(OldKey::Device(key.id)),
                ..device_keys::view(account.id, key)
            })
            .collect(),
    }
}

pub(super) fn authorization(
    payments: &[Authorized],
    (account, currency): Wallet,
) -> v1::Authorization {
    let Some(first) = payments.first() else { return v1::Authorization::default() };
    let payment = |one: &Authorized| {
        let is_top_up = matches!(one.payee, Payee::TopUp(_));
        let credit = one.payee.credit();
        v1::AuthorizedPayment {
            payee: payee_name(account, one.payee),
            amount: Some(money(currency, one.amount.minor())),
            kind: if is_top_up { AuthorizedKind::TopUp } else { AuthorizedKind::Payment }.into(),
            order_key: String::new(),
            receivers: Vec::new(),
            credit_line: credit.map(|it| counter_name(it.line.payee())).unwrap_or_default(),
            instalments: credit.and_then(|it| it.plan).map(shown_instalments),
        }
    };
    v1::Authorization {
        name: name(account, first.id),
        payments: payments.iter().map(payment).collect(),
        method: verification(first.method),
        expire_time: Some(timestamp(first.expires)),
        replayed: false,
    }
}

pub(in crate::convert) fn standing(
    Standing { id, terms, expires }: &Standing,
    used: u64,
    (account, currency): Wallet,
) -> v1::StandingAuthorization {
    let (scope, payee) = match terms.scope {
        Scope::PaymentCode | Scope::CreditCode(_) => (StandingScope::PaymentCode, String::new()),
        Scope::Account(payee) => (StandingScope::Account, account_name(payee)),
        Scope::Bills(link) => (StandingScope::Bills, bill_link_name(account, link)),
    };
    let day_max = (scope != StandingScope::Bills).then_some(terms.day_max.minor());
    v1::StandingAuthorization {
        name: name(account, *id),
        scope: scope.into(),
        payee,
        payment_max: Some(money(currency, terms.payment_max.minor())),
        day_max: day_max.map(|max| money(currency, max)),
        day_left: day_max.map(|max| money(currency, max.saturating_sub(used))),
        expire_time: Some(timestamp(*expires)),
        credit_line: match terms.scope {
            Scope::CreditCode(line) => counter_name(line.payee()),
            Scope::PaymentCode | Scope::Account(_) | Scope::Bills(_) => String::new(),
        },
    }
}

fn scheduled(one: Scheduled, (account, currency): Wallet) -> v1::StandingAuthorization {
    let scope = if one.is_plan { StandingScope::RepaymentPlan } else { StandingScope::Autopay };
    v1::StandingAuthorization {
        name: name(account, one.id()),
        scope: scope.into(),
        payee: card_name(account, one.card),
        payment_max: Some(money(currency, one.payment_max)),
        ..v1::StandingAuthorization::default()
    }
}

fn limit(Allowance { count, max, used }: Allowance, currency: Currency) -> Option<v1::WalletLimit> {
    let name = match count {
        Count::Out => "own_day",
        Count::Ever => "class_ever",
        Count::Year => "class_year",
        Count::TopUpsEver => "top_up_ever",
        Count::TopUpsYear => "top_up_year",
        Count::Moved => "card_day",
        Count::Others => "others_cards_month",
        Count::StaticCodes => "static_code_day",
        Count::Codes => "code_day",
        Count::OneTimeCode => "one_time_code_day",
        Count::Biometric => "biometric_day",
        Count::ByCard | Count::Standing(_) | Count::Bills(_) => return None,
    };
    let [max, used, left] =
        [max, used, max.saturating_sub(used)].map(|it| Some(money(currency, it)));
    Some(v1::WalletLimit { name: name.to_owned(), max, used, left })
}

pub(in crate::convert) const fn event_word(event: &WalletEvent) -> &'static str {
    match event {
        WalletEvent::Protected => "account.protected",
        WalletEvent::Unprotected => "account.unprotected",
        WalletEvent::Created(..) => "authorization.created",
        WalletEvent::Used { .. } | WalletEvent::Signed { .. } => "authorization.used",
        WalletEvent::Revoked(_) => "authorization.revoked",
        WalletEvent::KeyCreated(_) => "device_key.created",
        WalletEvent::KeyRevoked(_) => "device_key.revoked",
    }
}

pub(in crate::convert) fn event(
    shown: v1::Event,
    event: WalletEvent,
    (account, currency): Wallet,
) -> v1::Event {
    match event {
        WalletEvent::Protected | WalletEvent::Unprotected => {
            v1::Event { subject: account_name(account), ..shown }
        }
        WalletEvent::Created(id, method) => {
            v1::Event { subject: name(account, id), method: verification(method), ..shown }
        }
        WalletEvent::Used { id, method, payee, amount } => v1::Event {
            subject: name(account, id),
            method: method.map_or(0, verification),
            counter_account: payee_name(account, payee),
            amount: Some(money(currency, amount.minor())),
            ..shown
        },
        WalletEvent::Revoked(id) => v1::Event { subject: name(account, id), ..shown },
        WalletEvent::KeyCreated(key) | WalletEvent::KeyRevoked(key) => {
            v1::Event { subject: device_keys::name(account, key), ..shown }
        }
        WalletEvent::Signed { key, payee, amount } => v1::Event {
            subject: device_keys::name(account, key),
            method: verification(Method::DeviceKey),
            counter_account: payee_name(account, payee),
            amount: Some(money(currency, amount.minor())),
            ..shown
        },
    }
}

fn name(account: AccountId, id: AuthorizationId) -> String {
    format!("{}/authorizations/{id}", account_name(account))
}

fn payee_name(account: AccountId, payee: Payee) -> String {
    match payee {
        Payee::Account(id) | Payee::AccountOnCredit(id, _) => counter_name(id),
        Payee::DirectedEnvelope(id, _) => counter_name(id.payee()),
        Payee::Card(card) | Payee::TopUp(card) | Payee::CardOnCredit(card, _) => {
            card_name(account, card)
        }
    }
}

fn verification(method: Method) -> i32 {
    i32::from(match method {
        Method::Password => VerificationMethod::Password,
        Method::OneTimeCode => VerificationMethod::OneTimeCode,
        Method::Face => VerificationMethod::Face,
        Method::Fingerprint => VerificationMethod::Fingerprint,
        Method::DeviceKey => VerificationMethod::DeviceKey,
    })
}
