//! The feature level that the terms and each action of a customer's record need.

use ledger::Feature;
use ledger::directory::LEVEL_FIRST;

use super::access::AccessAction;
use super::action::{Action, Terms};
use super::wallet::{Scope, Verification, WalletAction};
use super::{CardAction, ServiceAction};
use crate::feature::Leveled;
use crate::message::consent::Method;

impl Leveled for Terms {
    fn level(&self) -> u32 {
        let Self { account: _ } = self;
        LEVEL_FIRST
    }
}

impl Leveled for Action {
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
            Self::Card(CardAction::SetFunding(..)) => Feature::CardFunding.level(),
            Self::Card(CardAction::LostPayout | CardAction::LostDebit) => {
                Feature::RestoredSchedules.level()
            }
            Self::Card(..) => Feature::CardPlans.level(),
            Self::Attest(..) => Feature::CreditSafeguards.level(),
            Self::Own(_) => Feature::Owners.level(),
            Self::Access(AccessAction::SetHandle(_) | AccessAction::CountLookup) => {
                Feature::Handles.level()
            }
            Self::Access(AccessAction::Confirm(_)) => Feature::RestoredAccess.level(),
            Self::Access(_) => Feature::Sessions.level(),
            Self::BillLink(_) => Feature::HouseholdBills.level(),
            Self::Service(action) => action.level(),
            Self::Wallet(action) => action.level(),
        }
    }
}

impl Leveled for ServiceAction {
    fn level(&self) -> u32 {
        match self {
            Self::Authorize { .. } | Self::Prefer(_) => Feature::ServiceOrders.level(),
            Self::AuthorizeWithin { .. } => Feature::ServiceOrderControls.level(),
        }
    }
}

impl Leveled for WalletAction {
    fn level(&self) -> u32 {
        let feature = match self {
            Self::Protect | Self::Unprotect(_) | Self::Revoke(_) => Feature::ProtectedWallets,
            Self::Authorize { payments, .. }
                if payments.iter().any(|(payee, _)| payee.receivers().is_some()) =>
            {
                Feature::AuthorizedReceivers
            }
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
            Self::EnableMethod(..) | Self::DisableMethod(_) => Feature::EnabledMethods,
        };
        feature.level()
    }
}
