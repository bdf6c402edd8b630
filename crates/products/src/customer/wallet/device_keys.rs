//! Device keys: the public keys of a customer's phones, whose signatures stand in for the password when the customer pays or consents.
//!
//! A key is enrolled with the password, and ends with it. It never counts as a password check, so it can loosen no protection.
//! After a restore, it signs only calls that carry the password, and the first right one confirms it.

use bincode::{Decode, Encode};
use ledger::{DeviceKeyId, Effect, Plant, Present, Rejection, Report, Signed, Time};

use crate::customer::OldKey;
use crate::customer::body::Body;
use crate::event::wallet::WalletEvent;
use crate::message::consent::Method;

/// Maximum keys per wallet. Every payment reads them along with its record.
pub const DEVICE_KEYS_MAX: usize = 5;

/// The longest id of a passkey. WebAuthn allows more, but phones and password managers stay far below this.
pub const CREDENTIAL_ID_BYTES_MAX: usize = 256;

/// A point of P-256.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PublicKey {
    pub x: [u8; 32],
    pub y: [u8; 32],
}

/// What a customer enrols.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Device {
    pub public_key: PublicKey,
    pub label: String,
    /// The id by which a browser finds its passkey. Empty for a native app.
    pub credential_id: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeviceKey {
    pub id: DeviceKeyId,
    pub device: Device,
    pub created: Time,
}

impl DeviceKey {
    /// The id follows from the request and its log time. So a replayed outcome yields the same, and a later enrolment another.
    #[must_use]
    pub const fn new(nonce: u64, device: Device, created: Time) -> Self {
        Self { id: DeviceKeyId(nonce ^ created.0), device, created }
    }
}

impl Body {
    /// The enrolled keys, the oldest first.
    #[must_use]
    pub fn device_keys(&self) -> &[DeviceKey] {
        &self.device_keys
    }

    pub(crate) fn has_device_key(&self, signed: &Signed) -> bool {
        self.device_keys
            .iter()
            .any(|key| key.id == signed.key && key.device.public_key.x == signed.x)
    }

    /// The key that has signed the running request, if one of this wallet's has.
    pub(super) fn signer(&self, present: Present<'_>) -> Result<Option<DeviceKeyId>, Rejection> {
        let Some(signed) = present.signed_by(self.account) else { return Ok(None) };
        self.check_unlocked(present.now)?;
        if self.has_device_key(&signed) && !self.needs_confirmation(OldKey::Device(signed.key)) {
            Ok(Some(signed.key))
        } else {
            Err(Rejection::AuthorizationNeeded)
        }
    }

    /// Confirms the key that has signed the running request, whose password is right. The owner hears of it as of a new key.
    pub(in crate::customer) fn confirm_signer(&mut self, present: Present<'_>) -> Option<Report> {
        let signed = present.signed_by(self.account).filter(|it| self.has_device_key(it))?;
        let is_news = self.drop_unconfirmed(OldKey::Device(signed.key));
        WalletEvent::KeyCreated(signed.key).to(self.account).filter(|_| is_news)
    }

    /// Enrols a key, in place of an earlier enrolment of it. Returns the events.
    pub(super) fn enrol(&mut self, new: DeviceKey) -> Result<Vec<Effect>, Rejection> {
        let Device { label, credential_id, .. } = &new.device;
        if label.len() > crate::customer::access::NAME_BYTES_MAX
            || credential_id.len() > CREDENTIAL_ID_BYTES_MAX
        {
            return Err(Rejection::InvalidCommand);
        }
        let mut events = self.remove_device_keys(|old| {
            old.id == new.id || old.device.public_key.x == new.device.public_key.x
        });
        if self.device_keys.len() >= DEVICE_KEYS_MAX {
            // An app that answers a refused signature with a new key must find room for it.
            let mut ids = self.device_keys.iter().map(|key| key.id);
            let oldest = ids.find(|id| self.needs_confirmation(OldKey::Device(*id)));
            let oldest = oldest.ok_or(Rejection::TooManyDeviceKeys)?;
            events.extend(self.remove_device_keys(|old| old.id == oldest));
        }
        events.extend(WalletEvent::KeyCreated(new.id).to(self.account).map(Effect::Report));
        self.device_keys.push(new);
        Ok(events)
    }

    /// Removes keys, and returns an event for each. An authorization or a consent does not say which key gave it, so all that one
    /// may have given end too.
    pub(super) fn remove_device_keys(
        &mut self,
        is_removed: impl Fn(&DeviceKey) -> bool,
    ) -> Vec<Effect> {
        let removed: Vec<_> = self.device_keys.extract_if(.., |key| is_removed(key)).collect();
        for key in &removed {
            self.drop_unconfirmed(OldKey::Device(key.id));
        }
        if !removed.is_empty() {
            self.wallet.authorized.retain(|one| one.method != Method::DeviceKey);
            self.consents.clear();
        }
        let events =
            removed.iter().filter_map(|key| WalletEvent::KeyRevoked(key.id).to(self.account));
        events.map(Effect::Report).collect()
    }

    /// Removes every key, because the password that enrolled it is gone.
    pub(in crate::customer) fn end_device_keys(&mut self) -> Vec<Effect> {
        self.remove_device_keys(|_| !Plant::KeepDeviceKeys.is_on())
    }
}
