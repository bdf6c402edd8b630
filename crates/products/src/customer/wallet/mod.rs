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
pub(crate) mod guard;
mod limits;
mod methods;
mod scheduled;
mod screening;
mod state;

pub use action::{Verification, WalletAction};
pub use authorization::{
    AUTHORIZED_MAX, AUTHORIZED_MS_MAX, Authorized, STANDING_MAX, STANDING_MS_MAX, Scope, Standing,
    StandingTerms,
};
pub(super) use consent::Consented;
pub use device_keys::{CREDENTIAL_ID_BYTES_MAX, DEVICE_KEYS_MAX, Device, DeviceKey, PublicKey};
pub use limits::Allowance;
pub(super) use methods::Methods;
pub use scheduled::Scheduled;
pub(crate) use screening::Stopped;
pub(super) use screening::{Outgoing, Stop};
pub(super) use state::{Consent, Wallet};

pub use crate::event::wallet::WalletEvent;
pub use crate::message::consent::{AuthorizationId, CreditTerms, Method, Payee, RequestDigest};
pub use crate::model::ids::record_id;
