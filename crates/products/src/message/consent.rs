//! What a customer consents to: a payment to a payee, or one request.

use std::fmt;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, OrderId, Time};
use sha2::{Digest, Sha256};

use crate::loan::line::Pricing;
use crate::model::card::CardId;
use crate::model::ids;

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
    /// An envelope for named receivers, with the digest of their shares.
    DirectedEnvelope(OrderId, u128),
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
            Self::TopUp(_)
            | Self::AccountOnCredit(..)
            | Self::CardOnCredit(..)
            | Self::DirectedEnvelope(..) => None,
        }
    }

    /// The same payee, whatever pays it.
    pub(crate) const fn without_credit(self) -> Self {
        match self {
            Self::AccountOnCredit(account, _) => Self::Account(account),
            Self::CardOnCredit(card, _) => Self::Card(card),
            Self::Account(_) | Self::Card(_) | Self::TopUp(_) | Self::DirectedEnvelope(..) => self,
        }
    }

    /// The credit that pays it, if any does.
    #[must_use]
    pub const fn credit(self) -> Option<CreditTerms> {
        match self {
            Self::AccountOnCredit(_, terms) | Self::CardOnCredit(_, terms) => Some(terms),
            Self::Account(_) | Self::Card(_) | Self::TopUp(_) | Self::DirectedEnvelope(..) => None,
        }
    }

    /// The same payee, with any receivers of its shares.
    #[must_use]
    pub fn without_receivers(self) -> Self {
        if let Self::DirectedEnvelope(id, _) = self { Self::Account(id.payee()) } else { self }
    }

    /// The digest of the shares that it names, if it names any.
    #[must_use]
    pub const fn receivers(self) -> Option<u128> {
        if let Self::DirectedEnvelope(_, digest) = self { Some(digest) } else { None }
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
        if let Self::DirectedEnvelope(id, digest) = self {
            return Self::DirectedEnvelope(ids::on_shard_of(payer, id), digest);
        }
        self.envelope().map_or(self, |id| Self::of(ids::on_shard_of(payer, id).payee()))
    }

    /// The same payee under its [spare id](OrderId::spare), if it is an envelope or a charge. An offer's id does not say who gets
    /// the money, so an authorization covers only the offer that it has created.
    pub(crate) fn spare(self) -> Option<Self> {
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

/// The length and price of a new plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Instalments {
    /// The number of monthly periods.
    pub periods: u16,
    pub pricing: Pricing,
}

/// Identifies an action on an order, with all its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RequestDigest {
    order: OrderId,
    action: u128,
}

impl RequestDigest {
    /// The digest of an action as its command carries it.
    #[must_use]
    pub fn new(order: OrderId, action: &[u8]) -> Self {
        let digest = Sha256::digest(action);
        let action = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
        Self { order, action }
    }

    #[must_use]
    pub const fn order_id(self) -> OrderId {
        self.order
    }

    pub(crate) fn is_for(self, order: OrderId) -> bool {
        self.order == order
    }
}
