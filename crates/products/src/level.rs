//! The feature level that each action, set of terms and event needs.
//!
//! The matches are exhaustive on purpose: a new variant does not compile until it has a level. The
//! leader refuses a call above the cluster's level, and the ledger holds back whatever gets past it.

use bincode::Decode;
#[cfg(next_level)]
use ledger::directory::LEVEL_NEXT;
use ledger::directory::{LEVEL_2, LEVEL_FIRST};
use ledger::{AccountKind, OrderId, codec, unclaimed};

use crate::appended::Appended;
use crate::event::Happened;
use crate::{customer, endpoint, envelope, merchant, offer, repayment};

/// Something encoded that exists from a feature level on.
trait Leveled: Decode<()> {
    fn level(&self) -> u32;

    /// Bytes that cannot be decoded are rejected at every level, so they need none.
    fn level_of(bytes: &[u8]) -> u32 {
        codec::get_hot::<Self>(bytes).map_or(LEVEL_FIRST, |decoded| decoded.level())
    }
}

/// Finds the level of encoded terms or of an encoded action.
type LevelOf = fn(&[u8]) -> u32;

/// How to find the level of a product's terms, and of its actions.
fn product(order: OrderId) -> Option<(LevelOf, LevelOf)> {
    Some(match order.kind()? {
        AccountKind::Envelope => (EnvelopeTerms::level_of, envelope::Action::level_of),
        AccountKind::Offer => (offer::Terms::level_of, offer::Action::level_of),
        AccountKind::Repayment => (repayment::Terms::level_of, repayment::Action::level_of),
        AccountKind::Charge => (ChargeTerms::level_of, merchant::Action::level_of),
        AccountKind::Customer => (customer::Terms::level_of, customer::Action::level_of),
        AccountKind::Endpoint => (endpoint::FullTerms::level_of, endpoint::Action::level_of),
        // Only the ledger creates these, without terms.
        AccountKind::Unclaimed => (|_| LEVEL_FIRST, unclaimed::Action::level_of),
        AccountKind::Wallet
        | AccountKind::Opening
        | AccountKind::DueTo(_)
        | AccountKind::DueFrom(_)
        | AccountKind::Suspense
        | AccountKind::BankOut(_)
        | AccountKind::Late
        | AccountKind::Fees
        | AccountKind::BankIn(_)
        | AccountKind::Reserve(_) => return None,
    })
}

pub(crate) fn of_terms(order: OrderId, terms: &[u8]) -> u32 {
    if order.kind() == Some(AccountKind::Endpoint) && crate::memo::content(terms).is_some() {
        return ledger::directory::LEVEL_2;
    }
    product(order).map_or(LEVEL_FIRST, |(level_of, _)| level_of(terms))
}

pub(crate) fn of_action(order: OrderId, action: &[u8]) -> u32 {
    product(order).map_or(LEVEL_FIRST, |(_, level_of)| level_of(action))
}

pub(crate) fn of_event(event: &[u8]) -> u32 {
    Happened::read(event).map_or(LEVEL_FIRST, |event| event.level())
}

/// An envelope's terms, with its time to live.
type EnvelopeTerms = (envelope::Terms, Appended<u64>);

/// A charge's terms, with the merchant's order number.
type ChargeTerms = (merchant::Terms, Appended<String>);

impl Leveled for EnvelopeTerms {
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

impl Leveled for ChargeTerms {
    fn level(&self) -> u32 {
        let (merchant::Terms { merchant: _, amount: _, fee: _, share_cap: _ }, _) = self;
        LEVEL_FIRST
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
        let (endpoint::Terms { account: _, url: _ }, Appended((_, Appended(header)))) = self;
        if header.is_some() { LEVEL_2 } else { LEVEL_FIRST }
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
            Self::SetWithHeader { .. } | Self::Record(..) => LEVEL_2,
        }
    }
}

impl Leveled for unclaimed::Action {
    fn level(&self) -> u32 {
        match self {
            Self::Release(..) => LEVEL_FIRST,
        }
    }
}

impl Leveled for Happened {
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
            #[cfg(next_level)]
            Self::OfferWaiting { .. } => LEVEL_NEXT,
        }
    }
}
