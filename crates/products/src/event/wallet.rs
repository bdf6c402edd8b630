//! The events of a protected wallet.

use bincode::{Decode, Encode};
use ledger::{Amount, DeviceKeyId};

use crate::message::consent::{AuthorizationId, Method, Payee};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum WalletEvent {
    Protected,
    Unprotected,
    /// An authorization was created after this verification.
    Created(AuthorizationId, Method),
    /// A payment used an authorization.
    Used {
        id: AuthorizationId,
        /// How the payer was verified for this payment. `None` under a standing authorization.
        method: Option<Method>,
        payee: Payee,
        amount: Amount,
    },
    Revoked(AuthorizationId),
    KeyCreated(DeviceKeyId),
    KeyRevoked(DeviceKeyId),
    /// A payment came with a device's signature.
    Signed {
        key: DeviceKeyId,
        payee: Payee,
        amount: Amount,
    },
}
