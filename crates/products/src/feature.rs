//! The feature level that each action, set of terms and event needs.
//!
//! The matches are exhaustive on purpose: a new variant does not compile until it has a level. The
//! leader refuses a call above the cluster's level, and the ledger holds back whatever gets past it.

use bincode::Decode;
use ledger::directory::{LEVEL_2, LEVEL_3, LEVEL_FIRST};
use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{Feature, Input, Present, Setting, TenantId, codec};

use crate::credit::line::Line;
use crate::credit::order::CreditEvent;
use crate::customer::access::AccessAction;
use crate::customer::wallet::{Method, WalletEvent};
use crate::event::EventKind;
use crate::household::HouseholdEvent;
use crate::service_order::{Change, ServiceOrderEvent};
use crate::{customer, endpoint, envelope, merchant, offer, repayment};

impl Line {
    /// Whether the line follows a feature's rules. A line has no [`ledger::Present`], so this
    /// depends on its last upgrade. A feature above level 5 needs a further stored upgrade before a
    /// line can have it.
    #[must_use]
    pub const fn has(&self, feature: Feature) -> bool {
        feature.is_on_at(match (self.is_upgraded, self.facts.is_kept) {
            (false, _) => LEVEL_2,
            (true, false) => LEVEL_3,
            (true, true) if !self.later.is_kept => LEVEL_4,
            (true, true) => LEVEL_5,
        })
    }
}

/// Whether a tenant has the credit rules that refuse what a released program could rely on.
pub(crate) fn has_safeguards(tenant: TenantId, present: Present<'_>) -> bool {
    present.has(Feature::CreditSafeguards)
        && present.directory.is_on(Setting::CreditSafeguards, tenant)
}

/// Whether a line's next step at this level runs [`Line::upgrade`].
pub(crate) const fn upgrades_lines(level: u32) -> bool {
    level >= LEVEL_3
}

/// An encoded type whose values each require a minimum feature level.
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

impl Leveled for envelope::NewEnvelope {
    fn level(&self) -> u32 {
        use envelope::Split;
        let Self { terms: envelope::Terms { sender: _, total: _, shares: _, split }, ttl_ms: _ } =
            self;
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
            return Feature::CreditLines.level();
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

impl Leveled for merchant::NewCharge {
    fn level(&self) -> u32 {
        let Self { terms, out_trade_no: _, ttl_ms, bill } = self;
        let merchant::Terms { merchant: _, amount: _, fee: _, share_cap: _ } = terms;
        if bill.is_some() {
            return Feature::HouseholdBills.level();
        }
        if ttl_ms.is_some() { Feature::ChargeDetails.level() } else { LEVEL_FIRST }
    }
}

impl Leveled for customer::Terms {
    fn level(&self) -> u32 {
        let Self { account: _ } = self;
        LEVEL_FIRST
    }
}

impl Leveled for endpoint::NewEndpoint {
    fn level(&self) -> u32 {
        let Self { terms: endpoint::Terms { account, url: _ }, without_postings: _, header } = self;
        if header.is_some() || account.is_all() {
            Feature::WebhookOptions.level()
        } else {
            LEVEL_FIRST
        }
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
            Self::Remind => Feature::NextRelease.level(),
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
            Self::RefundWith(..) => Feature::ChargeDetails.level(),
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
            Self::Card(customer::CardAction::SetFunding(..)) => Feature::CardFunding.level(),
            Self::Card(customer::CardAction::LostPayout | customer::CardAction::LostDebit) => {
                Feature::RestoredSchedules.level()
            }
            Self::Card(..) => Feature::CardPlans.level(),
            Self::Attest(..) => Feature::CreditSafeguards.level(),
            Self::Own(_) => Feature::Owners.level(),
            Self::Access(AccessAction::SetHandle(_) | AccessAction::CountLookup) => {
                Feature::Handles.level()
            }
            Self::Access(_) => Feature::Sessions.level(),
            Self::BillLink(_) => Feature::HouseholdBills.level(),
            Self::Service(action) => action.level(),
            Self::Wallet(action) => action.level(),
        }
    }
}

impl Leveled for customer::ServiceAction {
    fn level(&self) -> u32 {
        match self {
            Self::Authorize { .. } | Self::Prefer(_) => Feature::ServiceOrders.level(),
            Self::AuthorizeWithin { .. } => Feature::ServiceOrderControls.level(),
        }
    }
}

impl Leveled for customer::wallet::WalletAction {
    fn level(&self) -> u32 {
        use customer::wallet::{Scope, Verification};
        let feature = match self {
            Self::Protect | Self::Unprotect(_) | Self::Revoke(_) => Feature::ProtectedWallets,
            Self::Authorize {
                verification: Verification::Signed | Verification::Attested(Method::DeviceKey),
                ..
            }
            | Self::Enrol { .. }
            | Self::RevokeKey(_)
            | Self::SignedConsent(_) => Feature::DeviceKeys,
            Self::Authorize { payments, .. } => {
                let names_credit = payments.iter().any(|(payee, _)| payee.credit().is_some());
                if names_credit { Feature::CreditAuthorizations } else { Feature::ProtectedWallets }
            }
            Self::AuthorizeStanding { terms, .. } => match terms.scope {
                Scope::PaymentCode | Scope::Account(_) => Feature::ProtectedWallets,
                Scope::CreditCode(_) => Feature::CreditAuthorizations,
                Scope::Bills(_) => Feature::HouseholdBills,
            },
            Self::Consent(..) => Feature::BoundConsent,
        };
        feature.level()
    }
}

impl Leveled for WalletEvent {
    fn level(&self) -> u32 {
        let feature = match self {
            Self::KeyCreated(_)
            | Self::KeyRevoked(_)
            | Self::Signed { .. }
            | Self::Created(_, Method::DeviceKey)
            | Self::Used { method: Some(Method::DeviceKey), .. } => Feature::DeviceKeys,
            Self::Protected
            | Self::Unprotected
            | Self::Created(..)
            | Self::Used { .. }
            | Self::Revoked(_) => Feature::ProtectedWallets,
        };
        feature.level()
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
            Self::SetWithHeader { .. } | Self::Record(..) | Self::Part(_) => {
                Feature::WebhookOptions.level()
            }
            Self::RecordRetries(_) | Self::Load(_) => Feature::WebhookBacklog.level(),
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
            Self::Credit(CreditEvent::Case(..)) => Feature::CreditServicing.level(),
            Self::Credit(CreditEvent::PastDue { .. }) => Feature::FullArrears.level(),
            Self::Credit(CreditEvent::AutopayBlocked) => Feature::ReliableAutopay.level(),
            Self::Credit(_) => Feature::CreditLines.level(),
            Self::AccountUpdated { .. } => Feature::Attachments.level(),
            Self::Service(_) => Feature::Onboarding.level(),
            Self::PlanMissed { .. } | Self::SharedCardOwes { .. } => Feature::CardPlans.level(),
            Self::AccountErased => Feature::Erasure.level(),
            Self::Closure(_) => Feature::Closures.level(),
            Self::ServiceOrder(ServiceOrderEvent { change: Change::ReturnRequested, .. }) => {
                Feature::ReturnRequests.level()
            }
            Self::ServiceOrder(_) => Feature::ServiceOrders.level(),
            Self::Household(HouseholdEvent::AutopayEnded(..)) => Feature::EndedMandates.level(),
            Self::Household(_) => Feature::HouseholdBills.level(),
            Self::Score(_) => Feature::PayScore.level(),
            Self::Wallet(event) => event.level(),
            Self::LimitSet { .. } => Feature::Overdrafts.level(),
            Self::Transaction { .. } => Feature::Transactions.level(),
            #[cfg(next_level)]
            Self::OfferWaiting { .. } => Feature::NextRelease.level(),
        }
    }
}
