//! API keys: 32 random bytes that are shown once. Only a key's MAC is stored.
//!
//! Keys are looked up by MAC, so lookup timing reveals nothing about the key: an attacker cannot
//! choose the prefix of a MAC without the MAC secret.

use std::fmt;

use hex::FromHex;
use hmac::{Hmac, KeyInit, Mac as _};
use rand::TryRng;
use rand::rngs::{SysError, SysRng};
use sha2::Sha256;

/// Makes keys recognizable to people and to secret scanners.
const PREFIX: &str = "pk_";

/// A caller's secret. Its `Debug` output is redacted, so it is never logged.
#[derive(Clone, PartialEq, Eq)]
pub struct ApiKey([u8; 32]);

/// The secret with which a keyring computes the MACs of its keys.
#[derive(Clone, PartialEq, Eq)]
pub struct MacKey([u8; 32]);

/// The stored form of an API key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct KeyMac([u8; 32]);

impl ApiKey {
    pub fn random() -> Result<Self, SysError> {
        random().map(Self)
    }

    /// Parses the output of [`Self::reveal`].
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        FromHex::from_hex(text.strip_prefix(PREFIX)?).ok().map(Self)
    }

    /// The key as shown to its owner: `pk_` and 64 hexadecimal digits.
    #[must_use]
    pub fn reveal(&self) -> String {
        format!("{PREFIX}{}", hex::encode(self.0))
    }

    #[must_use]
    pub fn mac(&self, under: &MacKey) -> KeyMac {
        let mac = <Hmac<Sha256> as KeyInit>::new_from_slice(&under.0);
        let mac = mac.expect("HMAC takes a key of any length").chain_update(self.0);
        KeyMac(mac.finalize().into_bytes().into())
    }
}

impl MacKey {
    pub fn random() -> Result<Self, SysError> {
        random().map(Self)
    }

    /// Reads 64 hexadecimal digits.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        FromHex::from_hex(text).ok().map(Self)
    }

    /// The secret as 64 hexadecimal digits.
    #[must_use]
    pub fn reveal(&self) -> String {
        hex::encode(self.0)
    }

    /// Sixteen hexadecimal digits that identify this secret without revealing it.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        hex::encode(self.derive(b"secret fingerprint", b"")).chars().take(16).collect()
    }

    /// Derives a key for another purpose. The derived key reveals nothing about this secret.
    pub fn derive(&self, purpose: &[u8], name: &[u8]) -> [u8; 32] {
        self.hmac(purpose, name).finalize().into_bytes().into()
    }

    /// Whether [`Self::derive`] gives a key that starts with these bytes. The comparison takes constant time.
    pub(crate) fn derives<const N: usize>(
        &self,
        purpose: &[u8],
        name: &[u8],
        start: &[u8; N],
    ) -> bool {
        self.hmac(purpose, name).verify_truncated_left(start).is_ok()
    }

    fn hmac(&self, purpose: &[u8], name: &[u8]) -> Hmac<Sha256> {
        let mac = <Hmac<Sha256> as KeyInit>::new_from_slice(&self.0);
        let mac = mac.expect("HMAC takes a key of any length");
        mac.chain_update(purpose).chain_update([0]).chain_update(name)
    }
}

impl KeyMac {
    /// Reads 64 hexadecimal digits.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        FromHex::from_hex(text).ok().map(Self)
    }

    pub const fn bytes(&self) -> &[u8; 32] {
        &self.0
    }

    pub(crate) const fn of(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The MAC as 64 hexadecimal digits.
    #[must_use]
    pub fn text(&self) -> String {
        hex::encode(self.0)
    }
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ApiKey(hidden)")
    }
}

impl fmt::Debug for MacKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MacKey(hidden)")
    }
}

fn random() -> Result<[u8; 32], SysError> {
    let mut bytes = [0; 32];
    SysRng.try_fill_bytes(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_round_trips_and_is_hidden_in_debug_output() {
        let key = ApiKey::random().unwrap();
        let shown = key.reveal();
        assert_eq!((shown.len(), ApiKey::read(&shown)), (67, Some(key.clone())));
        assert_ne!(ApiKey::random().unwrap(), key);
        assert_eq!(format!("{key:?} {:?}", MacKey([7; 32])), "ApiKey(hidden) MacKey(hidden)");
        for bad in ["", "pk_", &shown[3..], &shown[..66], &format!("{shown}0"), "pk_zz"] {
            assert_eq!(ApiKey::read(bad), None, "{bad}");
        }
        assert_eq!(ApiKey::read(&format!("pk_{}", "é".repeat(32))), None);
    }

    /// The expected MAC comes from an independent implementation of HMAC-SHA256.
    #[test]
    fn a_mac_depends_on_key_and_secret() {
        let mac = ApiKey([1; 32]).mac(&MacKey([2; 32]));
        assert_eq!(KeyMac::read(&mac.text()), Some(mac));
        assert_eq!(mac.text(), "a580c1f29ec1828ef7e5156878fe2a33b72125af667d11e447080fa414dd3ace");
        assert_ne!(ApiKey([1; 32]).mac(&MacKey([3; 32])), mac);
        assert_ne!(ApiKey([3; 32]).mac(&MacKey([2; 32])), mac);
    }
}
