//! The switches that the operator sets for each tenant, and their defaults.
//!
//! A released program must keep working after a raise. So a rule that it could trip over is a
//! setting, whose default depends on whether the tenant is older than the rule.

use bincode::{Decode, Encode};

use crate::feature::Feature;

/// The tenants for which a setting is on until the operator decides.
enum OnFor {
    /// Those that existed when the cluster was raised from a level without this feature.
    TenantsBefore(Feature),
    /// All others.
    TenantsSince(Feature),
}

macro_rules! settings {
    ($(#[doc = $doc:literal] $variant:ident($name:literal, $on_for:expr),)+) => {
        /// A switch of one tenant. The enum is encoded, so new variants go at the end (A10).
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
        pub enum Setting {
            $(#[doc = $doc] $variant,)+
        }

        impl Setting {
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Its name in the API and on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }

            /// What holds while it is on, in one sentence.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self {
                    $(Self::$variant => $doc.trim_ascii(),)+
                }
            }

            const fn on_for(self) -> OnFor {
                match self {
                    $(Self::$variant => $on_for,)+
                }
            }
        }
    };
}

settings! {
    /// API keys may give a customer's consent as in release 0.2.0, with a password check.
    UnboundConsent("unbound-consent", OnFor::TenantsBefore(Feature::BoundConsent)),
    /// One wallet's sessions get at most half of the tenant's rate limit.
    WalletRateShare("wallet-rate-share", OnFor::TenantsSince(Feature::RestrictedCredentials)),
    /// The risk engine also judges credit that a card pays off, and payments of service orders.
    JudgeDebtPayments("judge-debt-payments", OnFor::TenantsSince(Feature::JudgedDebtPayments)),
    /// Credit needs an attested age and a real history, pays only merchants, and gets dearer only by consent.
    CreditSafeguards("credit-safeguards", OnFor::TenantsSince(Feature::CreditSafeguards)),
    /// A closed wallet whose money is paid out loses its sessions, cards and handle, and hides its name.
    RetireClosedWallets("retire-closed-wallets", OnFor::TenantsSince(Feature::RetiredWallets)),
    /// A post or a reversal must name a leg's accounts if its index is not the one that it had in the request.
    StrictLegIndexes("strict-leg-indexes", OnFor::TenantsSince(Feature::RenumberedLegs)),
}

impl Setting {
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|setting| setting.name() == name)
    }

    /// Its default for a tenant that existed when the cluster was raised from a level, or for a
    /// new tenant.
    #[must_use]
    pub fn is_on_by_default(self, raised_from: Option<u32>) -> bool {
        let predates = |feature: Feature| raised_from.is_some_and(|level| !feature.is_on_at(level));
        match self.on_for() {
            OnFor::TenantsBefore(feature) => predates(feature),
            OnFor::TenantsSince(feature) => !predates(feature),
        }
    }

    /// The feature from which it exists.
    #[must_use]
    pub const fn feature(self) -> Feature {
        let (OnFor::TenantsBefore(own) | OnFor::TenantsSince(own)) = self.on_for();
        if own.is_on_at(Feature::TenantSettings.level()) { Feature::TenantSettings } else { own }
    }
}
