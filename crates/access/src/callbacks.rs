//! The keys of webhook endpoints, and the addresses that webhooks may go to.
//!
//! No endpoint key is stored. Each is derived from the cluster's secret, the endpoint's id and its
//! number of rotations, so gateways and nodes share nothing but one file.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use ledger::OrderId;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use url::{Host, Url};

use crate::api_key::MacKey;
use crate::secrets::Secrets;

/// The cluster's webhook secret and address policy.
#[derive(Clone, Debug)]
pub struct Callbacks {
    secrets: Secrets,
    /// Allows receivers on private networks and without TLS. For tests.
    pub is_private: bool,
}

/// The keys that sign and encrypt one endpoint's webhooks.
#[derive(Clone, PartialEq, Eq)]
pub struct EndpointKeys {
    /// The HMAC-SHA-256 key.
    pub signing: [u8; 32],
    /// The AES-256-GCM key.
    pub sealing: [u8; 32],
}

impl fmt::Debug for EndpointKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EndpointKeys(hidden)")
    }
}

impl Callbacks {
    #[must_use]
    pub fn new(secrets: impl Into<Secrets>, is_private: bool) -> Self {
        Self { secrets: secrets.into(), is_private }
    }

    /// An endpoint's keys after `number` rotations, under the current secret.
    #[must_use]
    pub fn keys(&self, endpoint: OrderId, number: u32) -> EndpointKeys {
        EndpointKeys::derive(self.secrets.current(), endpoint, number)
    }

    /// An endpoint's keys under each accepted secret, the current one first.
    pub fn all_keys(
        &self,
        endpoint: OrderId,
        number: u32,
    ) -> impl DoubleEndedIterator<Item = EndpointKeys> {
        self.secrets.all().map(move |secret| EndpointKeys::derive(secret, endpoint, number))
    }

    /// Encrypts the value of an endpoint's custom header: nonce, ciphertext, tag.
    ///
    /// The nonce is a MAC of the value. A retried request therefore gives the same command, as its
    /// idempotency key requires, and different values get different nonces.
    pub fn encrypt_header(&self, endpoint: OrderId, value: &str) -> Vec<u8> {
        let input = [&endpoint.to_u128().to_be_bytes(), value.as_bytes()].concat();
        let mac = self.secrets.current().derive(b"callbacks/header-nonce", &input);
        let nonce: [u8; NONCE_LEN] = *mac.first_chunk().expect("a MAC is longer than a nonce");
        let mut data = value.as_bytes().to_vec();
        header_key(self.secrets.current(), endpoint)
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut data)
            .expect("a header is far below the cipher's length limit");
        [nonce.as_slice(), &data].concat()
    }

    /// Decrypts the value of a custom header. `None` if its secret is neither accepted nor retired.
    #[must_use]
    pub fn decrypt_header(&self, endpoint: OrderId, encrypted: &[u8]) -> Option<Vec<u8>> {
        let (nonce, data) = encrypted.split_first_chunk()?;
        self.secrets.all_and_retired().find_map(|secret| {
            let (nonce, mut data) = (Nonce::assume_unique_for_key(*nonce), data.to_vec());
            let value = header_key(secret, endpoint).open_in_place(nonce, Aad::empty(), &mut data);
            Some(value.ok()?.to_vec())
        })
    }

    /// Checks that webhooks may be sent to a URL. The error omits the path and query, which may
    /// hold a secret.
    pub fn check(&self, url: &str) -> Result<(), String> {
        Self::check_url(url, self.is_private)
    }

    /// [`Self::check`] for a sender that has no secret.
    pub fn check_url(url: &str, allows_private: bool) -> Result<(), String> {
        let url = Url::parse(url).map_err(|why| format!("{why}; write https://HOST/PATH"))?;
        let (scheme, host) = (url.scheme(), url.host_str().unwrap_or_default());
        if !(scheme == "https" || allows_private && scheme == "http") {
            return Err(format!("the scheme {scheme:?} is not allowed; write https://HOST/PATH"));
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err("contains credentials; send them in `header` instead".to_owned());
        }
        if !allows_private && names_private(&url) {
            return Err(format!("{host} is a private address; use a public one"));
        }
        Ok(())
    }
}

fn header_key(secret: &MacKey, endpoint: OrderId) -> LessSafeKey {
    let key = secret.derive(b"callbacks/header", &endpoint.to_u128().to_be_bytes());
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).expect("the key has 32 bytes"))
}

/// Whether the URL's host is a private IP address. Domain names are checked when they are resolved.
fn names_private(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(ip)) => is_private(ip.into()),
        Some(Host::Ipv6(ip)) => is_private(ip.into()),
        Some(Host::Domain(_)) => false,
        None => true,
    }
}

impl EndpointKeys {
    fn derive(secret: &MacKey, endpoint: OrderId, number: u32) -> Self {
        let name = [&endpoint.to_u128().to_be_bytes()[..], &number.to_be_bytes()].concat();
        let derive = |purpose| secret.derive(purpose, &name);
        Self { signing: derive(b"callbacks/sign"), sealing: derive(b"callbacks/seal") }
    }

    /// The signing key in the Standard Webhooks format.
    #[must_use]
    pub fn signing_secret(&self) -> String {
        format!("whsec_{}", BASE64.encode(self.signing))
    }

    #[must_use]
    pub fn sealing_key(&self) -> String {
        BASE64.encode(self.sealing)
    }
}

/// Whether an address is not globally reachable (RFC 6890).
#[must_use]
pub fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => is_private_v4(ip),
        IpAddr::V6(ip) => match ip.to_ipv4_mapped() {
            Some(mapped) => is_private_v4(mapped),
            None => is_private_v6(ip),
        },
    }
}

const fn is_private_v4(ip: Ipv4Addr) -> bool {
    let [first, second, third, _] = ip.octets();
    ip.is_private()
        || ip.is_loopback()
        || ip.is_link_local()
        || ip.is_multicast()
        || ip.is_documentation()
        || first == 0
        || first >= 240
        // Carrier-grade NAT, protocol assignments and benchmarking.
        || first == 100 && second >= 64 && second < 128
        || first == 192 && second == 0 && third == 0
        || first == 198 && (second == 18 || second == 19)
}

const fn is_private_v6(ip: Ipv6Addr) -> bool {
    let [first, second, ..] = ip.segments();
    // Only 2000::/3 is global unicast. Within it, 2001::/23, 2001:db8::/32 and 6to4 are
    // special-purpose.
    first & 0xe000 != 0x2000
        || first == 0x2001 && (second < 0x200 || second == 0xdb8)
        || first == 0x2002
}

#[cfg(test)]
mod tests {
    use ledger::{AccountKind, Slot};

    use super::*;

    #[test]
    fn each_endpoint_and_number_has_keys_of_its_own() {
        let callbacks = Callbacks::new(MacKey::random().unwrap(), false);
        let [one, other] =
            [1_u128, 2].map(|bits| OrderId::new(AccountKind::Endpoint, bits << 64, Slot::of(0)));
        let keys = callbacks.keys(one, 0);
        assert_eq!(callbacks.keys(one, 0), keys);
        assert_ne!(keys.signing, keys.sealing);
        for others in [callbacks.keys(one, 1), callbacks.keys(other, 0)] {
            assert!(others.signing != keys.signing && others.sealing != keys.sealing);
        }
        assert!(keys.signing_secret().starts_with("whsec_"));
        assert_eq!(format!("{keys:?}"), "EndpointKeys(hidden)");
    }

    #[test]
    fn events_go_to_addresses_with_tls() {
        let secret = MacKey::random().unwrap();
        let [public, private] = [false, true].map(|is| Callbacks::new(secret.clone(), is));
        assert_eq!(public.check("https://shop.example/paycore?shop=1"), Ok(()));
        for bad in
            ["http://shop.example/", "shop.example", "https://me:pw@shop.example/", "", "ftp://a/"]
        {
            assert!(public.check(bad).is_err(), "{bad}");
        }
        assert_eq!(private.check("http://127.0.0.1:8080/"), Ok(()));
        assert!(private.check("ftp://a/").is_err());
    }

    #[test]
    fn private_addresses_are_refused() {
        for private in [
            "127.0.0.1",
            "10.1.2.3",
            "172.16.0.1",
            "192.168.1.1",
            "169.254.169.254",
            "0.0.0.0",
            "100.64.0.1",
            "198.18.0.1",
            "255.255.255.255",
            "224.0.0.1",
            "::1",
            "::",
            "fe80::1",
            "fd00::1",
            "::ffff:10.0.0.1",
            "64:ff9b::a00:1",
            "2002:a00:1::",
            "2001:db8::1",
        ] {
            assert!(is_private(private.parse().unwrap()), "{private}");
        }
        for public in ["1.1.1.1", "203.0.114.1", "100.128.0.1", "2606:4700::1111"] {
            assert!(!is_private(public.parse().unwrap()), "{public}");
        }
        let callbacks = Callbacks::new(MacKey::random().unwrap(), false);
        // Other spellings of loopback, and an invalid address.
        for url in ["127.0.0.1", "[::1]:8080", "2130706433", "0x7f.1", "1.2.3.4.5"] {
            assert!(callbacks.check(&format!("https://{url}/")).is_err(), "{url}");
        }
    }
}
