//! Device keys, and the calls that they sign.

use std::fmt;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ledger::{AccountId, Time};
use prost::Message;
use wire::Encoded;
use wire::convert::account_name;
use wire::proto::v1;
pub use wire::proto::v1::DeviceKey;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

/// How long a signature lasts. It leaves room for a clock that is up to two minutes slow, or three fast.
const LIFETIME_MS: u64 = 2 * 60 * 1_000;

/// Holds a private key.
pub trait Signer: Send + Sync + 'static {
    /// Signs with ECDSA, P-256 and SHA-256. The signature is in DER, or has 64 bytes.
    fn sign(&self, message: &[u8]) -> Vec<u8>;
}

impl<F: Fn(&[u8]) -> Vec<u8> + Send + Sync + 'static> Signer for F {
    fn sign(&self, message: &[u8]) -> Vec<u8> {
        self(message)
    }
}

/// An enrolled key that can sign.
#[derive(Clone)]
pub struct Device {
    name: String,
    public_key: Vec<u8>,
    signer: Arc<dyn Signer>,
    expires: Option<Time>,
}

impl fmt::Debug for Device {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Device").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Device {
    /// `name` is that of the [`DeviceKey`].
    #[must_use]
    pub fn new(name: String, public_key: Vec<u8>, signer: impl Signer) -> Self {
        Self { name, public_key, signer: Arc::new(signer), expires: None }
    }

    /// Makes its signatures expire at a log time, instead of two minutes after they are made. A cluster with a test clock needs that.
    #[must_use]
    pub fn expiring_at(self, expires: Time) -> Self {
        Self { expires: Some(expires), ..self }
    }

    pub(crate) fn sign(&self, method: &str, request: &Encoded) -> v1::SignedRequest {
        let soon = || runtime::wall_ms().saturating_add(LIFETIME_MS);
        let (request, expire_ms) =
            (request.encode_to_vec(), self.expires.map_or_else(soon, |at| at.0));
        let signature = v1::DeviceSignature {
            signature: self
                .signer
                .sign(&wire::signature::message(&self.name, expire_ms, method, "", &request)),
            key: self.name.clone(),
            public_key: self.public_key.clone(),
            expire_ms,
            ..v1::DeviceSignature::default()
        };
        v1::SignedRequest { method: method.to_owned(), request, signature: Some(signature) }
    }
}

/// A key to enrol. Like a [`crate::Request`], it holds its idempotency key.
#[derive(Clone, Debug)]
pub struct NewDeviceKey {
    message: v1::CreateDeviceKeyRequest,
}

impl NewDeviceKey {
    /// `public_key` is an uncompressed point of P-256, or a SubjectPublicKeyInfo in DER.
    #[must_use]
    pub fn new(account: AccountId, password: &str, public_key: &[u8]) -> Self {
        let message = v1::CreateDeviceKeyRequest {
            idempotency_key: crate::new_key(),
            account: account_name(account),
            password: password.to_owned(),
            public_key: URL_SAFE_NO_PAD.encode(public_key),
            ..Default::default()
        };
        Self { message }
    }

    /// Names the device for its customer, in at most 64 bytes.
    #[must_use]
    pub fn with_label(mut self, label: impl Into<String>) -> Self {
        self.message.label = label.into();
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

impl Client {
    /// Enrols a device's key.
    ///
    /// # Errors
    /// As [`Client::ask_password`], and `TOO_MANY_DEVICE_KEYS`.
    pub async fn create_device_key(&self, new: &NewDeviceKey) -> Result<DeviceKey, Error> {
        self.write_and_read(Call::of(&new.message), Ok).await
    }

    /// Removes the device key with this name. `key` is the idempotency key.
    ///
    /// # Errors
    /// As [`Client::send`], and `DEVICE_KEY_NOT_FOUND`.
    pub async fn revoke_device_key(&self, name: &str, key: &str) -> Result<Posted, Error> {
        self.write(Call::of(&v1::RevokeDeviceKeyRequest {
            idempotency_key: key.to_owned(),
            name: name.to_owned(),
        }))
        .await
    }

    /// A client whose single writes are signed by a device, so that they need no authorization and no password. For a batch or a
    /// session, use [`crate::Request::signed`].
    #[must_use]
    pub fn with_device(&self, device: &Device) -> Self {
        let mut client = self.clone();
        client.device = Some(Arc::new(device.clone()));
        client
    }
}
