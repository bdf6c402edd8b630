//! The platform certificate: the listener's public key, self-signed.
//!
//! It depends on nothing but the key, and PKCS #1 signatures are deterministic. So all listeners
//! with one key serve the same bytes, even after a restart. SDKs trust it because it arrives
//! encrypted under the merchant's APIv3 key.

use rcgen::{CertificateParams, DnType, KeyPair, SerialNumber, date_time_ymd};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

/// The certificate is valid from the start of one year to the start of the other, in UTC. Only a new key replaces it.
const EFFECTIVE_YEAR: i32 = 2020;
const EXPIRY_YEAR: i32 = 2100;

const SERIAL_BYTES: usize = 20;

/// SDKs print a serial number as an integer and compare the text, so it must not begin with a zero digit or a sign bit.
const SERIAL_FIRST_BYTE: u8 = 0x50;

pub(crate) struct Certificate {
    /// In upper-case hexadecimal.
    pub(crate) serial_no: String,
    pub(crate) pem: String,
}

impl Certificate {
    pub(crate) fn new(pkcs8: &[u8]) -> Result<Self, rcgen::Error> {
        let key = KeyPair::try_from(pkcs8)?;
        let hash = digest(&SHA256, key.public_key_raw());
        let mut serial = vec![SERIAL_FIRST_BYTE];
        serial.extend_from_slice(hash.as_ref());
        serial.truncate(SERIAL_BYTES);
        let mut params = CertificateParams::default();
        params.serial_number = Some(SerialNumber::from_slice(&serial));
        params.not_before = date_time_ymd(EFFECTIVE_YEAR, 1, 1);
        params.not_after = date_time_ymd(EXPIRY_YEAR, 1, 1);
        params.distinguished_name.push(DnType::CommonName, "paycore listener");
        Ok(Self { serial_no: hex::encode_upper(serial), pem: params.self_signed(&key)?.pem() })
    }

    /// Its entry in `/v3/certificates`.
    pub(crate) fn view(&self, encrypted: &Value) -> Value {
        json!({
            "serial_no": self.serial_no,
            "effective_time": format!("{EFFECTIVE_YEAR}-01-01T08:00:00+08:00"),
            "expire_time": format!("{EXPIRY_YEAR}-01-01T08:00:00+08:00"),
            "encrypt_certificate": encrypted,
        })
    }
}
