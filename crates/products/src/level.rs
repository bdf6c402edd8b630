//! The feature level that each action, set of terms and event needs.
//!
//! The matches are exhaustive on purpose: a new variant does not compile until it has a level. The
//! leader refuses a call above the cluster's level, and the ledger holds back whatever gets past it.

use bincode::Decode;
#[cfg(next_level)]
use ledger::directory::LEVEL_NEXT;
use ledger::directory::{LEVEL_2, LEVEL_3, LEVEL_FIRST};
use ledger::{Input, codec};

use crate::appended::Appended;
use crate::credit::order::CreditEvent;
use crate::event::EventKind;
use crate::{customer, endpoint, envelope, merchant, offer, repayment};

/// Something encoded that exists from a feature level on.
pub(crate) trait Leveled: Decode<()> {
    fn level(&self) -> u32;

    /// Bytes that cannot be decoded are rejected at every level, so they need none.
    fn level_of(bytes: &[u8]) -> u32 {
        codec::get_hot::<Self>(bytes).map_or(LEVEL_FIRST, |decoded| decoded.level())
    }
}

/// The level of an input, for a product with these types of terms and actions.
pub(crate) fn of_input<Terms: Leveled, Action: Leveled>(input: Input<'_>) -> u32 {
    match input {
        Input::Terms(terms) => Terms::level_of(terms),
        Input::Action(action) => Action::level_of(action),
    }
}

pub(crate) fn of_event(event: &[u8]) -> u32 {
    EventKind::read(event).map_or(LEVEL_FIRST, |event| event.level())
}

impl Leveled for envelope::FullTerms {
    fn level(&self) -> u32 {
        use envelope::Split;
        let (envelope::Terms { sender: _, total: _, shares: _, split }, _) = self;
        match split {
            Split::Even | Split::Lucky | Split::Directed(_) => LEVEL_FIRST,
        }
    }
}

impl Leveled for offer::Terms {
    fn level(&self) -> u32 {
        let Self { sender: _, receiver: _, amount: _ } = self;
        LEVEL_FIRST
    }
}

impl Leveled for repayment::Terms {
    fn level(&self) -> u32 {
        use repayment::Kind;
        if self.lender().is_some() {
            return LEVEL_2;
        }
        let Self { kind, account: _, amount: _, fee: _, from: _, to: _, payee: _, counted: _ } =
            self;
        match kind {
            Kind::Repayment
            | Kind::Withdrawal
            | Kind::TopUp
            | Kind::Payment
            | Kind::Unasked
            | Kind::Refund
            | Kind::Clearing
            | Kind::Unlisted
            | Kind::Settlement => LEVEL_FIRST,
        }
    }
}

impl Leveled for merchant::FullTerms {
    fn level(&self) -> u32 {
        let (merchant::Terms { merchant: _, amount: _, fee: _, share_cap: _ }, rest) = self;
        let Appended((_, ttl_ms)) = rest;
        if ttl_ms.get().is_some() { LEVEL_2 } else { LEVEL_FIRST }
    }
}

impl Leveled for customer::Terms {
    fn level(&self) -> u32 {
        let Self { account: _ } = self;
        LEVEL_FIRST
    }
}

impl Leveled for endpoint::FullTerms {
    fn level(&self) -> u32 {
        let (endpoint::Terms { account, url: _ }, Appended((_, Appended(header)))) = self;
        if header.is_some() || account.is_all() { LEVEL_2 } else { LEVEL_FIRST }
    }
}

impl Leveled for envelope::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Open { .. } => LEVEL_FIRST,
        }
    }
}

impl Leveled for offer::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Accept { .. } | Self::Return => LEVEL_FIRST,
            #[cfg(next_level)]
            Self::Remind => LEVEL_NEXT,
        }
    }
}

impl Leveled for repayment::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Hear(..) | Self::HearFrom(..) | Self::NotPaid(..) | Self::Release(..) => {
                LEVEL_FIRST
            }
        }
    }
}

impl Leveled for merchant::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Close | Self::Refund(..) | Self::Share(..) | Self::Settle => LEVEL_FIRST,
            Self::RefundWith(..) => LEVEL_2,
        }
    }
}

impl Leveled for customer::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Bind(..)
            | Self::Label { .. }
            | Self::Unbind(..)
            | Self::Trust(..)
            | Self::Limit(..)
            | Self::Autopay(..)
            | Self::Move(..)
            | Self::Owes(..)
            | Self::Password { .. }
            | Self::Prove(..)
            | Self::Pay(..)
            | Self::Identify(..)
            | Self::Remind(..)
            | Self::IdentifyAs(..)
            | Self::Repay(..) => LEVEL_FIRST,
            Self::Card(..) => LEVEL_2,
            Self::Own(_) | Self::Access(_) => LEVEL_3,
            Self::Service(action) => action.level(),
            Self::Wallet(action) => action.level(),
        }
    }
}

impl Leveled for customer::ServiceAction {
    fn level(&self) -> u32 {
        match self {
            Self::Authorize { .. } | Self::Prefer(_) => LEVEL_2,
            Self::AuthorizeWithin { .. } => LEVEL_3,
        }
    }
}

impl Leveled for customer::wallet::WalletAction {
    fn level(&self) -> u32 {
        use customer::wallet::Scope;
        match self {
            Self::Protect | Self::Unprotect(_) | Self::Revoke(_) => LEVEL_2,
            Self::Authorize { payments, .. } => {
                let names_credit = payments.iter().any(|(payee, _)| payee.credit().is_some());
                if names_credit { LEVEL_3 } else { LEVEL_2 }
            }
            Self::AuthorizeStanding { terms, .. } => match terms.scope {
                Scope::PaymentCode | Scope::Account(_) => LEVEL_2,
                Scope::CreditCode(_) => LEVEL_3,
            },
            Self::Consent(..) => LEVEL_3,
        }
    }
}

impl Leveled for endpoint::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Set(..)
            | Self::Stop
            | Self::Rotate
            | Self::Replay(..)
            | Self::Sent { .. }
            | Self::SetWithoutPostings(..) => LEVEL_FIRST,
            Self::SetWithHeader { .. } | Self::Record(..) | Self::Part(_) => LEVEL_2,
            Self::RecordRetries(_) | Self::Load(_) => LEVEL_3,
        }
    }
}

impl Leveled for EventKind {
    fn level(&self) -> u32 {
        match self {
            Self::ChargePaid { .. }
            | Self::ChargeClosed
            | Self::ChargeRefunded { .. }
            | Self::ChargeShared { .. }
            | Self::ChargeSettled { .. }
            | Self::Repayment { .. }
            | Self::CardOwes { .. }
            | Self::AutopayMissed { .. }
            | Self::EnvelopeEmptied { .. }
            | Self::EnvelopeExpired { .. }
            | Self::OfferPaid { .. }
            | Self::OfferAccepted { .. }
            | Self::OfferReturned { .. }
            | Self::OfferExpired { .. }
            | Self::ShareReturned { .. }
            | Self::RiskAllowed { .. }
            | Self::EnvelopePaid { .. }
            | Self::EnvelopeOpened { .. }
            | Self::CardBound { .. }
            | Self::CardChanged { .. }
            | Self::CardUnbound { .. }
            | Self::CustomerChanged
            | Self::PasswordChanged
            | Self::PasswordLocked
            | Self::AccountFrozen { .. }
            | Self::AccountUnfrozen { .. }
            | Self::AccountClosed
            | Self::EnvelopeClosed { .. }
            | Self::OfferClosed { .. }
            | Self::UnclaimedKept { .. }
            | Self::UnclaimedPaid { .. }
            | Self::SuspenseReleased { .. }
            | Self::SuspenseCollected { .. }
            | Self::RiskDeferred { .. }
            | Self::AccountOpened
            | Self::Hold { .. }
            | Self::Posted { .. }
            | Self::ChargeCreated { .. }
            | Self::EnvelopeCreated { .. }
            | Self::OfferCreated { .. }
            | Self::RepaymentCreated { .. } => LEVEL_FIRST,
            Self::Credit(CreditEvent::Case(..) | CreditEvent::PastDue { .. }) => LEVEL_3,
            Self::AccountUpdated { .. }
            | Self::Service(_)
            | Self::Credit(_)
            | Self::PlanMissed { .. }
            | Self::Closure(_)
            | Self::ServiceOrder(_)
            | Self::Score(_)
            | Self::SharedCardOwes { .. }
            | Self::Wallet(_) => LEVEL_2,
            Self::LimitSet { .. } | Self::Transaction { .. } => LEVEL_3,
            #[cfg(next_level)]
            Self::OfferWaiting { .. } => LEVEL_NEXT,
        }
    }
}
