//! The keys of the listener and its merchants.
//!
//! `ring` does all the cryptography. The `rsa` crate is not constant-time, so it only generates and encodes keys.

use app::exit::Failure;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD as BASE64, URL_SAFE};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_SHA256, RsaKeyPair, UnparsedPublicKey,
};
use rsa::pkcs1::EncodeRsaPublicKey as _;
use rsa::pkcs8::{DecodePublicKey as _, EncodePrivateKey as _, EncodePublicKey as _};
use rsa::pkcs8::{LineEnding, SecretDocument};
use rsa::traits::PublicKeyParts as _;
use rsa::{PrivateKey, PublicKey};
use serde_json::{Value, json};

use crate::certificate::Certificate;

/// The key size that the signature scheme prescribes.
const RSA_BITS: usize = 2_048;

/// 32 random hexadecimal digits, for a nonce or an APIv3 key.
#[must_use]
pub fn random_token() -> String {
    hex::encode(random::<16>())
}

fn random<const N: usize>() -> [u8; N] {
    ring::rand::generate(&SystemRandom::new()).expect("the system has randomness").expose()
}

/// A new RSA key, in the PEM forms that SDKs read.
pub struct PemKeyPair {
    /// The private key, as PKCS #8.
    pub private: String,
    /// The public key, as SPKI.
    pub public: String,
}

impl PemKeyPair {
    pub fn generate() -> Result<Self, Failure> {
        let generate = || -> Result<Self, Box<dyn std::error::Error>> {
            let key = PrivateKey::new(&mut rand::rng(), RSA_BITS)?;
            Ok(Self {
                private: key.to_pkcs8_pem(LineEnding::LF)?.to_string(),
                public: key.to_public_key().to_public_key_pem(LineEnding::LF)?,
            })
        };
        generate().map_err(|why| Failure::internal(format!("cannot generate an RSA key: {why}")))
    }
}

pub(crate) struct PlatformKey {
    pair: RsaKeyPair,
    pub(crate) certificate: Certificate,
    /// Derived from the private key file, so that all listeners accept the same tokens.
    tokens: hmac::Key,
}

impl PlatformKey {
    pub(crate) fn parse(pem: &str) -> Result<Self, &'static str> {
        let wanted = "an unencrypted RSA key of 2,048 bits, after `-----BEGIN PRIVATE KEY-----`";
        let (_, der) = SecretDocument::from_pem(pem).map_err(|_| wanted)?;
        let pair = RsaKeyPair::from_pkcs8(der.as_bytes()).map_err(|_| wanted)?;
        let certificate = Certificate::new(der.as_bytes()).map_err(|_| wanted)?;
        Ok(Self { pair, certificate, tokens: hmac::Key::new(hmac::HMAC_SHA256, der.as_bytes()) })
    }

    pub(crate) fn sign(&self, message: &[u8]) -> String {
        let mut signature = vec![0; self.pair.public().modulus_len()];
        self.pair
            .sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signature)
            .expect("the buffer is as long as the modulus");
        BASE64.encode(signature)
    }

    /// A secret for `subject` that only a listener can compute.
    pub(crate) fn token(&self, subject: &str) -> String {
        BASE64.encode(hmac::sign(&self.tokens, subject.as_bytes()))
    }

    pub(crate) fn is_token(&self, subject: &str, token: &str) -> bool {
        let verify = |tag: Vec<u8>| hmac::verify(&self.tokens, subject.as_bytes(), &tag).is_ok();
        BASE64.decode(token).is_ok_and(verify)
    }
}

/// The public key that verifies a merchant's requests.
pub(crate) struct MerchantKey(UnparsedPublicKey<Vec<u8>>);

impl MerchantKey {
    pub(crate) fn parse(pem: &str) -> Result<Self, &'static str> {
        let key = PublicKey::from_public_key_pem(pem).ok();
        let der = key
            .filter(|key| key.n().bit_width() as usize >= RSA_BITS)
            .and_then(|key| key.to_pkcs1_der().ok())
            .ok_or("an RSA key of 2,048 bits, after `-----BEGIN PUBLIC KEY-----`")?;
        Ok(Self(UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, der.into_vec())))
    }

    pub(crate) fn has_signed(&self, message: &[u8], signature: &str) -> bool {
        BASE64.decode(signature).is_ok_and(|signature| self.0.verify(message, &signature).is_ok())
    }
}

/// The key that encrypts a merchant's notifications.
pub(crate) struct ApiV3Key(LessSafeKey);

impl ApiV3Key {
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        let key = UnboundKey::new(&AES_256_GCM, text.as_bytes());
        Ok(Self(LessSafeKey::new(
            key.map_err(|_| "32 characters, as from `openssl rand -hex 16`")?,
        )))
    }

    /// A notification's `resource`, or an `encrypt_certificate`.
    pub(crate) fn encrypt(&self, original_type: &str, plaintext: String) -> Value {
        // The format uses the nonce's 12 characters as they are, so it carries 9 random bytes.
        let text = URL_SAFE.encode(random::<9>());
        let nonce = Nonce::try_assume_unique_for_key(text.as_bytes()).expect("12 characters");
        let mut data = plaintext.into_bytes();
        self.0
            .seal_in_place_append_tag(nonce, Aad::from(original_type), &mut data)
            .expect("a notification is far below the cipher's length limit");
        json!({
            "original_type": original_type,
            "algorithm": "AEAD_AES_256_GCM",
            "ciphertext": BASE64.encode(data),
            "associated_data": original_type,
            "nonce": text,
        })
    }
}
