//! Verifies the signature of a customer's device: ECDSA with P-256, of a message itself or inside a WebAuthn assertion.
//!
//! Whether the wallet has enrolled the key is the ledger's question. A passkey's counter is ignored, because synced passkeys keep none.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ledger::Signature;
use ring::agreement::{self, ECDH_P256, EphemeralPrivateKey};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_ASN1, ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use url::Url;
use wire::convert::{Refusal, device_keys};
use wire::proto::v1;

/// The flags of an assertion whose user was present and verified.
const VERIFIED_USER: u8 = 0b101;

/// The length of a signature that is not in DER.
const FIXED_BYTES: usize = 64;

/// The pages whose passkeys may sign.
#[derive(Clone, Debug, Default)]
pub struct PasskeyOrigins {
    origins: Vec<String>,
    allows_localhost: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClientData {
    r#type: String,
    challenge: String,
    origin: String,
    #[serde(default)]
    cross_origin: bool,
}

impl PasskeyOrigins {
    /// Without a public URL, or with one on 127.0.0.1, where WebAuthn does not work, the gateway's own pages are on `localhost`.
    #[must_use]
    pub fn new(public_url: &str, others: &[String]) -> Self {
        let own = Some(public_url.to_owned()).filter(|url| !url.is_empty());
        Self {
            allows_localhost: Url::parse(public_url)
                .ok()
                .is_none_or(|url| url.host_str() == Some("127.0.0.1")),
            origins: own.into_iter().chain(others.to_vec()).collect(),
        }
    }

    /// Verifies a signature of [`wire::signature::message`].
    ///
    /// # Errors
    /// If it names no device key.
    pub fn verify(
        &self,
        signature: &v1::DeviceSignature,
        message: &[u8],
    ) -> Result<Signature, Refusal> {
        let Some((signed, key)) = device_keys::claim(signature)? else {
            return Ok(Signature::Invalid);
        };
        let v1::DeviceSignature { signature, authenticator_data, client_data, .. } = signature;
        let algorithm = if signature.len() == FIXED_BYTES {
            &ECDSA_P256_SHA256_FIXED
        } else {
            &ECDSA_P256_SHA256_ASN1
        };
        let key = UnparsedPublicKey::new(algorithm, device_keys::point(&key));
        let is_valid = if authenticator_data.is_empty() && client_data.is_empty() {
            key.verify(message, signature).is_ok()
        } else {
            self.is_assertion_of(message, authenticator_data, client_data) == Some(true)
                && key
                    .verify(
                        &[authenticator_data, &Sha256::digest(client_data)[..]].concat(),
                        signature,
                    )
                    .is_ok()
        };
        Ok(if is_valid { Signature::Verified(signed) } else { Signature::Invalid })
    }

    /// The checks of WebAuthn, section 7.2, that need no key.
    fn is_assertion_of(
        &self,
        message: &[u8],
        authenticator_data: &[u8],
        client_data: &[u8],
    ) -> Option<bool> {
        let client: ClientData = serde_json::from_slice(client_data).ok()?;
        let (party, rest) = authenticator_data.split_first_chunk::<32>()?;
        let origin = Url::parse(&client.origin).ok()?;
        let host = origin.domain()?;
        let parents =
            host.match_indices('.').filter_map(|(dot, _)| host.get(dot..)?.strip_prefix('.'));
        Some(
            client.r#type == "webauthn.get"
                && !client.cross_origin
                && client.challenge == URL_SAFE_NO_PAD.encode(Sha256::digest(message))
                && (self.origins.contains(&client.origin)
                    || (self.allows_localhost && host == "localhost"))
                && parents.chain([host]).any(|domain| Sha256::digest(domain)[..] == *party)
                && rest.first()? & VERIFIED_USER == VERIFIED_USER,
        )
    }
}

/// Whether an uncompressed point is one of P-256. ring checks that only where it uses a key.
#[must_use]
pub fn is_on_curve(point: &[u8]) -> bool {
    let theirs = agreement::UnparsedPublicKey::new(&ECDH_P256, point);
    EphemeralPrivateKey::generate(&ECDH_P256, &SystemRandom::new())
        .and_then(|ours| agreement::agree_ephemeral(ours, &theirs, |_| ()))
        .is_ok()
}

#[cfg(test)]
mod tests {
    use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair};
    use serde_json::json;

    use super::*;

    const MESSAGE: &[u8] = b"paycore-signature/1";

    /// An assertion that is correctly signed, whatever it says.
    fn assertion(party: &str, flags: u8, change: &serde_json::Value) -> v1::DeviceSignature {
        let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
        let stored = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        let pair = EcdsaKeyPair::from_pkcs8(algorithm, stored.as_ref(), &random).unwrap();
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(MESSAGE));
        let mut client = json!({"type": "webauthn.get", "challenge": challenge, "origin": "https://pay.example.com"});
        client.as_object_mut().unwrap().extend(change.as_object().unwrap().clone());
        let client_data = client.to_string().into_bytes();
        let authenticator_data = [&Sha256::digest(party)[..], &[flags, 0, 0, 0, 0]].concat();
        let signed = [&authenticator_data, &Sha256::digest(&client_data)[..]].concat();
        v1::DeviceSignature {
            key: "accounts/acc_01920000000070008000000000000000/device-keys/dk_0000000000000001"
                .into(),
            expire_ms: 1,
            public_key: pair.public_key().as_ref().to_vec(),
            signature: pair.sign(&random, &signed).unwrap().as_ref().to_vec(),
            authenticator_data,
            client_data,
        }
    }

    #[test]
    fn a_passkey_must_have_verified_its_user_on_one_of_our_pages() {
        let ours =
            PasskeyOrigins::new("https://pay.example.com", &["https://app.example.org".into()]);
        let holds = |origins: &PasskeyOrigins, party, flags, change| {
            origins.verify(&assertion(party, flags, &change), MESSAGE).unwrap()
                != Signature::Invalid
        };
        let local = || json!({"origin": "http://localhost:7200"});
        assert!(holds(&ours, "pay.example.com", 5, json!({})));
        assert!(holds(&ours, "example.org", 0x1d, json!({"origin": "https://app.example.org"})));
        for public_url in ["", "http://127.0.0.1:7200"] {
            assert!(holds(&PasskeyOrigins::new(public_url, &[]), "localhost", 5, local()));
        }
        for (party, flags, change) in [
            ("pay.example.com", 1, json!({})),
            ("pay.example.com", 4, json!({})),
            ("ample.com", 5, json!({})),
            ("example.org", 5, json!({})),
            ("localhost", 5, local()),
            ("example.com", 5, json!({"origin": "https://blog.example.com"})),
            ("example.com", 5, json!({"origin": "http://pay.example.com"})),
            ("example.com", 5, json!({"type": "webauthn.create"})),
            ("example.com", 5, json!({"crossOrigin": true})),
            ("example.com", 5, json!({"challenge": "AAAA"})),
        ] {
            assert!(!holds(&ours, party, flags, change.clone()), "{party} {flags} {change}");
        }
    }

    #[test]
    fn a_point_off_the_curve_is_no_key() {
        let mut point = assertion("", 0, &json!({})).public_key;
        assert!(is_on_curve(&point));
        point[64] ^= 1;
        assert!(!is_on_curve(&point));
    }
}
