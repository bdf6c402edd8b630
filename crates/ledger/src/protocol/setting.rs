//! The switches that the operator could set for each tenant below [`Feature::UniformRules`].
//!
//! Logs and directories still hold them. Apply follows three of them until that raise: consent, credit
//! and closed wallets. Only gateways read the others, and no longer do.

use bincode::{Decode, Encode};

use crate::feature::Feature;

/// A switch of one tenant. The enum is encoded, so its order is fixed (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Setting {
    /// API keys may give a customer's consent with a password check. The only one that is safe when off.
    UnboundConsent,
    WalletRateShare,
    JudgeDebtPayments,
    /// Credit needs an attested age and a real history, pays only merchants, and gets dearer only by consent.
    CreditSafeguards,
    /// A closed wallet whose money is paid out loses its sessions, cards and handle, and hides its name.
    RetireClosedWallets,
    StrictLegIndexes,
}

impl Setting {
    /// Its name in the audit log.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::UnboundConsent => "unbound-consent",
            Self::WalletRateShare => "wallet-rate-share",
            Self::JudgeDebtPayments => "judge-debt-payments",
            Self::CreditSafeguards => "credit-safeguards",
            Self::RetireClosedWallets => "retire-closed-wallets",
            Self::StrictLegIndexes => "strict-leg-indexes",
        }
    }

    /// The value that gives a tenant the safe rule.
    pub(crate) const fn safe_value(self) -> bool {
        !matches!(self, Self::UnboundConsent)
    }

    /// The feature that brought the safe rule. An older tenant has the other one by default.
    pub(crate) const fn safe_since(self) -> Feature {
        match self {
            Self::UnboundConsent => Feature::BoundConsent,
            Self::WalletRateShare => Feature::RestrictedCredentials,
            Self::JudgeDebtPayments => Feature::JudgedDebtPayments,
            Self::CreditSafeguards => Feature::CreditSafeguards,
            Self::RetireClosedWallets => Feature::RetiredWallets,
            Self::StrictLegIndexes => Feature::RenumberedLegs,
        }
    }

    /// The feature from which it exists.
    pub(crate) const fn feature(self) -> Feature {
        match self {
            Self::StrictLegIndexes => Feature::RenumberedLegs,
            Self::UnboundConsent
            | Self::WalletRateShare
            | Self::JudgeDebtPayments
            | Self::CreditSafeguards
            | Self::RetireClosedWallets => Feature::TenantSettings,
        }
    }
}
