//! A customer's phone with a key of its own.

#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use client::{AccountId, Client, Device, NewDeviceKey};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair};

#[derive(Clone)]
pub(crate) struct Phone {
    pub(crate) pair: Arc<EcdsaKeyPair>,
    /// The name of its key, once that is enrolled.
    pub(crate) name: String,
}

impl Phone {
    pub(crate) fn new() -> Self {
        Self::with_private_key(&Self::new_private_key())
    }

    /// PKCS #8, in URL-safe Base64.
    pub(crate) fn new_private_key() -> String {
        let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
        URL_SAFE_NO_PAD.encode(EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap())
    }

    pub(crate) fn with_private_key(key: &str) -> Self {
        let (algorithm, stored) =
            (&ECDSA_P256_SHA256_ASN1_SIGNING, URL_SAFE_NO_PAD.decode(key).unwrap());
        let pair = EcdsaKeyPair::from_pkcs8(algorithm, &stored, &SystemRandom::new()).unwrap();
        Self { pair: Arc::new(pair), name: String::new() }
    }

    pub(crate) async fn enrolled(client: &Client, wallet: AccountId, password: &str) -> Self {
        let phone = Self::new();
        let new = NewDeviceKey::new(wallet, password, phone.pair.public_key().as_ref());
        Self { name: client.create_device_key(&new).await.unwrap().name, ..phone }
    }

    pub(crate) fn public_key(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.pair.public_key())
    }

    pub(crate) fn device(&self) -> Device {
        let phone = self.clone();
        let public_key = self.pair.public_key().as_ref().to_vec();
        Device::new(self.name.clone(), public_key, move |message: &[u8]| phone.sign(message))
    }

    /// The value of `Paycore-Signature` for a POST, built as the manual says.
    pub(crate) fn header(&self, path: &str, idempotency_key: &str, body: &str) -> String {
        self.header_at(jiff::Timestamp::now(), path, idempotency_key, body)
    }

    /// The same for a cluster whose log time is `now`.
    pub(crate) fn header_at(
        &self,
        now: jiff::Timestamp,
        path: &str,
        idempotency_key: &str,
        body: &str,
    ) -> String {
        let (name, expires) = (&self.name, now.as_millisecond().saturating_add(120_000));
        let message = format!(
            "paycore-signature/1\n{name}\n{expires}\nPOST {path}\n{idempotency_key}\n{body}"
        );
        let (public_key, signature) =
            (self.public_key(), URL_SAFE_NO_PAD.encode(self.sign(message.as_bytes())));
        format!(
            "key={name}&expires={expires}&idempotency_key={idempotency_key}&public_key={public_key}&signature={signature}"
        )
    }

    fn sign(&self, message: &[u8]) -> Vec<u8> {
        self.pair.sign(&SystemRandom::new(), message).unwrap().as_ref().to_vec()
    }
}
