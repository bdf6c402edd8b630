//! The terms, actions and stored state of a credit application.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Key, Order, OrderId, SubKind, TenantId, Time, codec};
use sha2::{Digest, Sha256};

use super::{History, Turnover};
use crate::event::credit::State;
use crate::model::birth_date::BirthDate;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub account: AccountId,
    pub product: String,
    /// The billing day, 1 to 31.
    pub bill_day: u8,
    /// Only the age is kept.
    pub born: BirthDate,
    /// The highest limit that the applicant wants.
    pub wanted: Option<Amount>,
}

/// A request to an application. Each one names the wallet, because the wallet's lines are fetched
/// before the application is read.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Decides by the product's policy. Only a gateway sends it.
    Assess { account: AccountId, turnover: Turnover },
    /// The lender's decision on a referred application.
    Decide {
        account: AccountId,
        /// The limit and its currency. `None` refuses.
        limit: Option<(Amount, ledger::Currency)>,
        /// The id of the decision: 1 to 64 letters, digits and `_-.`.
        decision: String,
    },
    /// As [`Self::Assess`], for a tenant with safeguards.
    AssessHistory { account: AccountId, history: History },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Reason {
    /// Refused: the name, the face or the date of birth is not checked.
    IdentityNotVerified,
    /// Refused: the applicant is too young.
    UnderAge,
    /// Refused: the applicant has not bound a card of their own.
    NoCard,
    /// Refused: the wallet is frozen or closed.
    WalletBlocked,
    /// Refused: the wallet already has an open line for the product, or a closed one with debt.
    LineExists,
    /// Refused: the person's earlier application for the product is still waiting for the lender.
    AlreadyReferred,
    /// Refused: the person has overdue, restructured or written-off debt.
    Arrears,
    /// Refused: Pay Score has frozen or blacklisted the applicant.
    Sanctioned,
    /// Refused: the score is below every band.
    ScoreTooLow,
    /// The exposure cap lowered the limit, or left no room for one.
    ExposureCap,
    /// Referred: the wallet has no Pay Score.
    NoScore,
    /// Referred: the history supports less than the minimum limit.
    ShortHistory,
    /// Referred: the limit is above what is granted automatically.
    LargeLimit,
    /// Referred: a grant would bypass a lender's decision about the person, or a default that no score has.
    EarlierDecision,
    /// The limit follows from the score's band and the history.
    ScoreAndHistory,
    /// The limit is the lower one that the applicant asked for.
    AsRequested,
    LenderDecided,
    /// Refused: the product has stopped taking applications.
    NotOffered,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Body {
    pub account: AccountId,
    pub product: String,
    pub bill_day: u8,
    pub age: u64,
    pub wanted: Option<Amount>,
    pub created_at: Time,
    pub state: State,
    pub reasons: Vec<Reason>,
    /// The version of the product's table that assessed it. Zero is the built-in one.
    pub table_version: u64,
    /// The history that it was assessed on.
    pub turnover: Turnover,
    /// The limit that was granted, or that the policy proposes to the lender, in minor units.
    pub limit: u64,
    /// When the lender's answer is due, if it was referred.
    pub answer_by: Option<Time>,
    /// The id of the lender's decision, or empty.
    pub decision: String,
}

/// The application id for an idempotency key. It is in the wallet's slot.
#[must_use]
pub fn application_id(tenant: TenantId, account: AccountId, key: Key) -> OrderId {
    let digest = Sha256::new()
        .chain_update(b"paycore/application")
        .chain_update(tenant.0.to_be_bytes())
        .chain_update(account.to_u128().to_be_bytes())
        .chain_update(key.to_u128().to_be_bytes())
        .finalize();
    let bits = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    OrderId::of_kind(SubKind::CreditApplication.into(), bits, account.slot())
}

#[must_use]
pub fn is_application(id: OrderId) -> bool {
    id.product() == Some(SubKind::CreditApplication.into())
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(96);
    codec::put_cold(content, &mut bytes);
    bytes
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        codec::get_cold(bytes).ok()
    }

    pub(super) const fn account(&self) -> AccountId {
        let (Self::Assess { account, .. }
        | Self::Decide { account, .. }
        | Self::AssessHistory { account, .. }) = self;
        *account
    }
}

impl Body {
    /// `None` if the order is not an application.
    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        is_application(order.id).then(|| codec::get_cold(&order.body).ok())?
    }
}
