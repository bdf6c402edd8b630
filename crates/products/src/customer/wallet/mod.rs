//! Protected wallets: every payment needs an authorization and counts against the limits.
//!
//! A *bound* authorization names a payee and an amount, lasts a few minutes and is used once. A
//! *standing* one covers many small payments. A payment does not name its authorization: the record
//! finds one that matches, so every call that can pay works unchanged. A payment that a device has signed needs neither.
//!
//! The ledger brings each debit to `guard`. The record's own payments may come from a card, which the
//! ledger never sees, so they call `Body::authorize` directly, and count against the same limits.

mod action;
mod authorization;
mod consent;
mod device_keys;
mod guard;
mod limits;
mod scheduled;
mod state;

pub use action::{Verification, WalletAction, WalletEvent};
pub use authorization::{
    AUTHORIZED_MAX, AUTHORIZED_MS_MAX, AuthorizationId, Authorized, CreditTerms, Method, Payee,
    STANDING_MAX, STANDING_MS_MAX, Scope, Standing, StandingTerms,
};
pub(super) use consent::Consented;
pub use consent::RequestDigest;
pub use device_keys::{CREDENTIAL_ID_BYTES_MAX, DEVICE_KEYS_MAX, Device, DeviceKey, PublicKey};
pub(crate) use guard::WalletGuard;
pub use guard::record_id;
pub use limits::Allowance;
pub use scheduled::Scheduled;
pub(super) use state::{Consent, Wallet};
