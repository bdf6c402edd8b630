//! Encrypts a webhook's data with AES-256-GCM, in the format of WeChat Pay's callbacks.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::{Value, json};

/// Encrypts with a random nonce, and authenticates the event type as associated data. `None` if the
/// system's RNG fails.
pub(super) fn encrypt(key: &[u8; 32], kind: &str, mut data: Vec<u8>) -> Option<Value> {
    let mut nonce = [0; NONCE_LEN];
    SystemRandom::new().fill(&mut nonce).ok()?;
    let sealing = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).ok()?);
    let with = Nonce::assume_unique_for_key(nonce);
    sealing.seal_in_place_append_tag(with, Aad::from(kind.as_bytes()), &mut data).ok()?;
    Some(json!({
        "algorithm": "AEAD_AES_256_GCM",
        "nonce": BASE64.encode(nonce),
        "associated_data": kind,
        "ciphertext": BASE64.encode(data),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_key_decrypts() {
        let sealed = encrypt(&[7; 32], "paycore.charge.paid.v1", b"{}".to_vec()).unwrap();
        let read = |name: &str| BASE64.decode(sealed[name].as_str().unwrap()).unwrap();
        let open = |key: [u8; 32], kind: &str| {
            let opening = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).unwrap());
            let nonce = Nonce::try_assume_unique_for_key(&read("nonce")).unwrap();
            let mut data = read("ciphertext");
            let opened = opening.open_in_place(nonce, Aad::from(kind.as_bytes()), &mut data);
            opened.map(|data| data.to_vec()).ok()
        };
        assert_eq!(open([7; 32], "paycore.charge.paid.v1"), Some(b"{}".to_vec()));
        assert_eq!(open([8; 32], "paycore.charge.paid.v1"), None);
        assert_eq!(open([7; 32], "paycore.charge.closed.v1"), None);
    }
}
