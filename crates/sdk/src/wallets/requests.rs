//! Requests for authorizations. Each holds its idempotency key, and its `Debug` omits the password.

use std::fmt::Display;
use std::time::Duration;

use ledger::{AccountId, Amount};
use wire::convert::{CardId, account_name};
use wire::proto::v1::{self, AuthorizedKind, StandingScope, VerificationMethod};

use crate::credit::{Instalments, LineId};
use crate::money::Money;

/// How the payer was verified. The caller attests all but the password, which needs [`crate::Client::enable_method`].
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Verification<'a> {
    /// This payment password.
    Password(&'a str),
    /// A one-time code.
    OneTimeCode,
    /// Face recognition.
    Face,
    /// A fingerprint.
    Fingerprint,
}

/// A method that the tenant attests, once the wallet has enabled it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AttestedMethod {
    /// A one-time code.
    OneTimeCode,
    /// Face recognition.
    Face,
    /// A fingerprint.
    Fingerprint,
}

impl AttestedMethod {
    pub(super) const fn to_proto(self) -> VerificationMethod {
        match self {
            Self::OneTimeCode => VerificationMethod::OneTimeCode,
            Self::Face => VerificationMethod::Face,
            Self::Fingerprint => VerificationMethod::Fingerprint,
        }
    }
}

/// One payment to authorize.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct AuthorizedPayment(v1::AuthorizedPayment);

// The message has no floats, but prost derives no `Eq` for one with a list of messages.
impl Eq for AuthorizedPayment {}

impl AuthorizedPayment {
    /// Money to an account, a charge, a card or a scanned code.
    pub fn to(payee: impl Display, amount: Money) -> Self {
        Self::of(AuthorizedKind::Payment, payee, amount)
    }

    /// A top-up from a bound card.
    pub fn top_up(card: CardId, amount: Money) -> Self {
        Self::of(AuthorizedKind::TopUp, card, amount)
    }

    /// The offer that will be sent with this idempotency key.
    pub fn offer(receiver: AccountId, amount: Money, key: impl Into<String>) -> Self {
        Self::of(AuthorizedKind::Offer, receiver, amount).with_order_key(key)
    }

    /// The envelope that will be sent with this idempotency key. A directed one needs [`Self::with_receivers`].
    pub fn envelope(total: Money, key: impl Into<String>) -> Self {
        Self::of(AuthorizedKind::Envelope, "", total).with_order_key(key)
    }

    /// Sets the payment's idempotency key. This is required for a merchant's printed code or an
    /// unbound card.
    pub fn with_order_key(mut self, key: impl Into<String>) -> Self {
        self.0.order_key = key.into();
        self
    }

    /// Names the exact shares of a directed envelope.
    pub fn with_receivers(mut self, shares: &[(AccountId, Money)]) -> Self {
        let share = |&(receiver, amount): &(AccountId, Money)| v1::AuthorizedShare {
            account: account_name(receiver),
            amount: Some(amount.into()),
        };
        self.0.receivers = shares.iter().map(share).collect();
        self
    }

    /// Lets this credit line make the payment, in exactly these instalments.
    pub fn on_credit(mut self, line: &LineId, plan: Option<Instalments>) -> Self {
        self.0.credit_line = line.to_string();
        self.0.instalments = plan.map(Into::into);
        self
    }

    fn of(kind: AuthorizedKind, payee: impl Display, amount: Money) -> Self {
        let (payee, amount) = (payee.to_string(), Some(amount.into()));
        Self(v1::AuthorizedPayment { payee, amount, kind: kind.into(), ..Default::default() })
    }
}

/// A request to authorize 1 to 64 payments, each once.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct NewAuthorization {
    pub(super) message: v1::CreateAuthorizationRequest,
}

impl NewAuthorization {
    /// An authorization that lasts five minutes.
    pub fn new(
        payer: AccountId,
        verification: Verification<'_>,
        payments: impl IntoIterator<Item = AuthorizedPayment>,
    ) -> Self {
        let (method, password) = match verification {
            Verification::Password(password) => (VerificationMethod::Password, password),
            Verification::OneTimeCode => (VerificationMethod::OneTimeCode, ""),
            Verification::Face => (VerificationMethod::Face, ""),
            Verification::Fingerprint => (VerificationMethod::Fingerprint, ""),
        };
        let message = v1::CreateAuthorizationRequest {
            idempotency_key: crate::new_key(),
            account: account_name(payer),
            payments: payments.into_iter().map(|payment| payment.0).collect(),
            method: method.into(),
            password: password.to_owned(),
            ttl: None,
        };
        Self { message }
    }

    /// Shortens its lifetime.
    pub fn expiring_in(mut self, ttl: Duration) -> Self {
        self.message.ttl = Some(duration(ttl));
        self
    }

    /// Sets the idempotency key.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// A request to allow small payments without the password.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct NewStandingAuthorization {
    pub(super) message: v1::CreateStandingAuthorizationRequest,
}

impl NewStandingAuthorization {
    /// An authorization that lets merchants collect up to these amounts with the payer's code, for
    /// 366 days.
    pub fn new(payer: AccountId, password: &str, payment_max: Money, day_max: Amount) -> Self {
        let message = v1::CreateStandingAuthorizationRequest {
            idempotency_key: crate::new_key(),
            account: account_name(payer),
            password: password.to_owned(),
            scope: StandingScope::PaymentCode.into(),
            payment_max: Some(payment_max.into()),
            day_max: Some(Money { amount: day_max, ..payment_max }.into()),
            ..Default::default()
        };
        Self { message }
    }

    /// A mandate that pays the household bills of the link with this name, up to `month_max` in each calendar month,
    /// for 366 days.
    pub fn for_bills(link: &str, password: &str, month_max: Money) -> Self {
        let message = v1::CreateStandingAuthorizationRequest {
            idempotency_key: crate::new_key(),
            account: link.split_once("/bill-links/").map_or(link, |(wallet, _)| wallet).to_owned(),
            password: password.to_owned(),
            scope: StandingScope::Bills.into(),
            payee: link.to_owned(),
            payment_max: Some(month_max.into()),
            ..Default::default()
        };
        Self { message }
    }

    /// Covers the payment codes of a credit line instead of the wallet's own.
    pub fn on_credit(mut self, line: &LineId) -> Self {
        self.message.credit_line = line.to_string();
        self
    }

    /// Covers payments to one account instead of payment codes.
    pub fn for_payee(mut self, payee: AccountId) -> Self {
        self.message.scope = StandingScope::Account.into();
        self.message.payee = account_name(payee);
        self
    }

    /// Shortens its lifetime.
    pub fn expiring_in(mut self, ttl: Duration) -> Self {
        self.message.ttl = Some(duration(ttl));
        self
    }

    /// Sets the idempotency key.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// A duration that overflows becomes the maximum, which the gateway refuses.
fn duration(ttl: Duration) -> prost_types::Duration {
    ttl.try_into().unwrap_or(prost_types::Duration { seconds: i64::MAX, nanos: 0 })
}
