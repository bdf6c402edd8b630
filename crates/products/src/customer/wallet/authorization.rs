//! Bound and standing authorizations.

use std::fmt;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Amount, OrderId, Time};

use crate::credit::order::Instalments;
use crate::customer::CardId;
use crate::envelope;
use crate::household::LinkId;

/// Maximum authorized payments waiting in one wallet: enough for the longest multi-leg transfer.
pub const AUTHORIZED_MAX: usize = ledger::batch::LEGS_MAX;

/// The maximum lifetime of a bound authorization: five minutes.
pub const AUTHORIZED_MS_MAX: u64 = 5 * 60 * 1_000;

/// Maximum standing authorizations per wallet, not counting scheduled repayments.
pub const STANDING_MAX: usize = 16;

/// The maximum lifetime of a standing authorization: 366 days.
pub const STANDING_MS_MAX: u64 = 366 * 24 * 60 * 60 * 1_000;

/// Identifies an authorization within its wallet. It is not a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AuthorizationId(pub u64);

impl AuthorizationId {
    /// Derives the id from a request's nonce and log time, so a replayed outcome yields the same
    /// id.
    #[must_use]
    pub const fn new(nonce: u64, created: Time) -> Self {
        Self(nonce ^ created.0)
    }

    /// Reads `auth_` and 16 hexadecimal digits.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let id = Self(u64::from_str_radix(text.strip_prefix("auth_")?, 16).ok()?);
        (id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for AuthorizationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "auth_{:016x}", self.0)
    }
}

/// How the payer was verified. The tenant attests all but the password and a device key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Method {
    Password,
    OneTimeCode,
    Face,
    Fingerprint,
    DeviceKey,
}

/// Where an authorized payment goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Payee {
    /// An account or an order.
    Account(AccountId),
    /// A bound card, as a repayment or a withdrawal.
    Card(CardId),
    /// The wallet itself, from this card.
    TopUp(CardId),
    /// An account or an order, paid with credit.
    AccountOnCredit(AccountId, CreditTerms),
    /// A bound card, to which credit is drawn.
    CardOnCredit(CardId, CreditTerms),
}

/// The debt that an authorized payment creates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CreditTerms {
    /// The line that lends.
    pub line: OrderId,
    pub plan: Option<Instalments>,
}

impl Payee {
    /// The same payee, paid with credit. `None` if credit cannot pay it.
    #[must_use]
    pub const fn on_credit(self, terms: CreditTerms) -> Option<Self> {
        match self {
            Self::Account(account) => Some(Self::AccountOnCredit(account, terms)),
            Self::Card(card) => Some(Self::CardOnCredit(card, terms)),
            Self::TopUp(_) | Self::AccountOnCredit(..) | Self::CardOnCredit(..) => None,
        }
    }

    /// The same payee, whatever pays it.
    pub(in crate::customer) const fn without_credit(self) -> Self {
        match self {
            Self::AccountOnCredit(account, _) => Self::Account(account),
            Self::CardOnCredit(card, _) => Self::Card(card),
            Self::Account(_) | Self::Card(_) | Self::TopUp(_) => self,
        }
    }

    /// The credit that pays it, if any does.
    #[must_use]
    pub const fn credit(self) -> Option<CreditTerms> {
        match self {
            Self::AccountOnCredit(_, terms) | Self::CardOnCredit(_, terms) => Some(terms),
            Self::Account(_) | Self::Card(_) | Self::TopUp(_) => None,
        }
    }

    #[must_use]
    pub fn envelope(self) -> Option<OrderId> {
        let Self::Account(id) = self else { return None };
        OrderId::of_payee(id).filter(|order| order.kind() == Some(AccountKind::Envelope))
    }

    /// The same payee, with an envelope moved to its payer's shard. Requests name an envelope by its
    /// hash alone, so that they are the same before and after [`ledger::Feature::LocalEnvelopes`].
    #[must_use]
    pub fn on_shard_of(self, payer: AccountId) -> Self {
        self.envelope().map_or(self, |id| Self::of(envelope::on_shard_of(payer, id).payee()))
    }

    /// The same payee under its [spare id](OrderId::spare), if it is an envelope or a charge. An offer's id does not say who gets
    /// the money, so an authorization covers only the offer that it has created.
    pub(super) fn spare(self) -> Option<Self> {
        let (Self::Account(id) | Self::AccountOnCredit(id, _)) = self else { return None };
        let order = OrderId::of_payee(id)?;
        let spare = matches!(order.kind()?, AccountKind::Envelope | AccountKind::Charge)
            .then(|| Self::Account(order.spare().payee()))?;
        self.credit().map_or(Some(spare), |terms| spare.on_credit(terms))
    }

    /// The payee of a transfer. All of a charge's ids map to the same payee.
    #[must_use]
    pub fn of(credit: AccountId) -> Self {
        Self::Account(OrderId::credited_by(credit).map_or(credit, OrderId::payee))
    }
}

/// One unused payment of a bound authorization.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Authorized {
    pub id: AuthorizationId,
    pub method: Method,
    pub payee: Payee,
    /// The exact amount, without fees.
    pub amount: Amount,
    /// The expiry time, exclusive.
    pub expires: Time,
}

/// The payments that a standing authorization covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Scope {
    /// Charges that a merchant collects with the payer's code.
    PaymentCode,
    /// Payments to one account.
    Account(AccountId),
    /// Charges that a merchant collects with the payer's code, from this credit line.
    CreditCode(OrderId),
    /// A link's household bills, which the record pays by itself. `payment_max` caps a calendar month.
    Bills(LinkId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StandingTerms {
    /// What it covers. A wallet has at most one for each scope.
    pub scope: Scope,
    /// The largest single payment.
    pub payment_max: Amount,
    /// The total in a business day.
    pub day_max: Amount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Standing {
    pub id: AuthorizationId,
    pub terms: StandingTerms,
    /// The expiry time, exclusive.
    pub expires: Time,
}
