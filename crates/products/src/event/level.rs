//! The feature level that each event needs.

use ledger::Feature;
use ledger::directory::LEVEL_FIRST;

use super::credit::CreditEvent;
use super::kind::EventKind;
use super::service_order::{Change, ServiceOrderEvent};
use super::wallet::WalletEvent;
use crate::feature::Leveled;
use crate::message::consent::Method;
use crate::message::household::HouseholdEvent;

pub(crate) fn of_event(event: &[u8]) -> u32 {
    EventKind::read(event).map_or(LEVEL_FIRST, |event| event.level())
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
            Self::Screened { .. } | Self::FraudReportRequested { .. } => Feature::RiskRules.level(),
            Self::LimitSet { .. } => Feature::Overdrafts.level(),
            Self::Transaction { .. } => Feature::Transactions.level(),
            #[cfg(next_level)]
            Self::OfferWaiting { .. } => Feature::NextRelease.level(),
        }
    }
}
