//! What a restore does to the access that a customer's record grants.
//!
//! A backup does not know what was revoked after it, such as the key of a stolen phone. So a restore ends whatever lets the
//! holder of a phone or of a merchant's key pay anybody without the password.
//!
//! | Access | After a restore |
//! | --- | --- |
//! | Sessions, bound authorizations, consents, password checks | Ended |
//! | Standing authorizations of payment codes, and methods that the tenant attests | Ended |
//! | Device keys | Unconfirmed until that device signs a call with the password |
//! | Merchant keys | Unconfirmed until the tenant confirms them. Gateways let them take payments meanwhile |
//!
//! What pays only a payee that the owner has named goes on, because bills must stay paid.

use bincode::{Decode, Encode};
use ledger::{DeviceKeyId, Directory, Order, Time};

use super::access::CredentialId;
use super::body::{Body, encode};

/// A key that may have been revoked in the time that a restore has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum OldKey {
    Device(DeviceKeyId),
    Merchant(CredentialId),
}

impl Body {
    #[must_use]
    pub fn needs_confirmation(&self, key: OldKey) -> bool {
        self.unconfirmed.contains(&key)
    }

    /// Takes a key off the unconfirmed ones, and returns whether it was one.
    pub(super) fn drop_unconfirmed(&mut self, key: OldKey) -> bool {
        self.unconfirmed.extract_if(.., |old| *old == key).count() > 0
    }
}

/// A record's body in the restored cluster, if that differs.
pub(crate) fn after_restore(record: &Order, directory: &Directory) -> Option<Vec<u8>> {
    let before = Body::of(record);
    let mut body = before.clone();
    // No gateway of the new cluster has cached a session yet.
    let _revoked = body.access.end_sessions(body.account);
    body.shown_until = Time(0);
    body.end_open_authorizations();
    if body.enabled_methods(record.tenant, directory).next().is_some() {
        body.methods = Some(super::wallet::Methods::default());
    }
    let devices = body.device_keys.iter().map(|key| OldKey::Device(key.id));
    let merchants = body.credentials(Time(0)).map(|key| OldKey::Merchant(key.id));
    body.unconfirmed = devices.chain(merchants).collect();
    (body != before).then(|| encode(&body))
}
