//! Authenticates requests to a bank and its responses, with HMAC-SHA-256 (RFC 2104) under a shared
//! secret.
//!
//! The MAC covers these lines, each terminated by `\n`:
//!
//! ```text
//! request    method · path · time in seconds · nonce · body
//! response   the request's nonce · status · body
//! origin     `origin` · the request's nonce · cluster · epoch · note
//! ```
//!
//! The nonce binds a response to its request, so a response cannot be replayed for another.

use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use hmac::{Hmac, KeyInit, Mac as _};
use sha2::Sha256;
use uuid::Uuid;

use super::protocol::Origin;
use app::exit::Failure;

/// The prefix of the `Authorization` header.
const SCHEME: &str = "PAYCORE-HMAC-SHA256 ";

/// Stands for a note that a payment lacks.
const NO_NOTE: &str = "-";

/// Maximum clock skew between the two sides, in seconds.
const APART_S_MAX: u64 = 300;

/// Maximum number of secrets that are accepted in addition to the signing one.
const ALSO_ACCEPTED_MAX: usize = 7;

const SECRET_BYTES_MIN: usize = 16;

/// The shared secret. Its `Debug` output is redacted.
#[derive(Clone)]
pub struct Secret {
    own: Vec<u8>,
    /// Further secrets that the peer may sign with during a rotation.
    also_accepted: Vec<Vec<u8>>,
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secret")
    }
}

impl Secret {
    /// Reads a secret from its file, and trims surrounding whitespace. Fails if the secret is too
    /// short.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let text = app::input::read_bytes(path, app::input::DOCUMENT_BYTES_MAX)
            .map_err(|why| Failure::io(path.display(), &why))?;
        let secret = text.trim_ascii().to_vec();
        if secret.len() < SECRET_BYTES_MIN {
            let what = format!(
                "{}: the secret has {} bytes, but needs at least {SECRET_BYTES_MIN}",
                path.display(),
                secret.len()
            );
            return Err(Failure::config(what).with_hint("create one with `openssl rand -hex 32`"));
        }
        Ok(Self::of(secret))
    }

    const fn of(own: Vec<u8>) -> Self {
        Self { own, also_accepted: Vec::new() }
    }

    /// Also accepts signatures under the secrets in these files.
    pub(crate) fn accepting(self, files: &[PathBuf]) -> Result<Self, Failure> {
        if files.len() > ALSO_ACCEPTED_MAX {
            let what = format!("a bank has more than {ALSO_ACCEPTED_MAX} secrets to also accept");
            return Err(Failure::config(what).with_hint("remove those that are no longer in use"));
        }
        let others = files.iter().map(|file| Self::read(file).map(|secret| secret.own));
        Ok(Self { also_accepted: others.collect::<Result<_, _>>()?, ..self })
    }

    fn mac(&self, lines: &[&[u8]]) -> Hmac<Sha256> {
        mac_under(&self.own, lines)
    }

    fn accepts(&self, lines: &[&[u8]], shown: &str) -> bool {
        let mut secrets = std::iter::once(&self.own).chain(&self.also_accepted);
        hex::decode(shown).is_ok_and(|shown| {
            secrets.any(|secret| mac_under(secret, lines).verify_slice(&shown).is_ok())
        })
    }

    /// The MAC of any parts, for a check that makes wrong signatures too.
    #[must_use]
    pub fn mac_of(&self, parts: &[&[u8]]) -> String {
        hex::encode(self.mac(parts).finalize().into_bytes())
    }

    /// A keyed hash of `of`, which reveals nothing without the secret.
    pub(super) fn name(&self, of: &[u8]) -> String {
        hex::encode(self.mac(&[b"name", of]).finalize().into_bytes()).chars().take(24).collect()
    }

    /// Returns a request's `Authorization` header and its nonce.
    pub(super) fn authorize(&self, (method, path): (&str, &str), body: &[u8]) -> (String, String) {
        let (time, nonce) = (now_s().to_string(), Uuid::now_v7().simple().to_string());
        let lines = [method.as_bytes(), path.as_bytes(), time.as_bytes(), nonce.as_bytes(), body];
        let mac = hex::encode(self.mac(&lines).finalize().into_bytes());
        (format!("{SCHEME}{time}.{nonce}.{mac}"), nonce)
    }

    /// Verifies a request's `Authorization` header and its timestamp. Returns the nonce if both are
    /// valid.
    pub(super) fn check(
        &self,
        shown: &str,
        (method, path): (&str, &str),
        body: &[u8],
    ) -> Option<String> {
        let mut parts = shown.strip_prefix(SCHEME)?.splitn(3, '.');
        let (time, nonce, mac) = (parts.next()?, parts.next()?, parts.next()?);
        let lines = [method.as_bytes(), path.as_bytes(), time.as_bytes(), nonce.as_bytes(), body];
        let apart = time.parse::<u64>().ok()?.abs_diff(now_s());
        (self.accepts(&lines, mac) && apart <= APART_S_MAX).then(|| nonce.to_owned())
    }

    /// The `Paycore-Origin` header of the request with this nonce.
    pub(super) fn origin(&self, Origin { cluster, epoch, note }: &Origin, nonce: &str) -> String {
        let (epoch, note) = (epoch.to_string(), note.as_deref().unwrap_or(NO_NOTE));
        let lines = ["origin", nonce, cluster, &epoch, note].map(str::as_bytes);
        format!(
            "{cluster} {epoch} {note} {}",
            hex::encode(self.mac(&lines).finalize().into_bytes())
        )
    }

    /// Verifies and reads a `Paycore-Origin` header.
    pub(super) fn check_origin(&self, shown: &str, nonce: &str) -> Option<Origin> {
        let parts: Vec<&str> = shown.splitn(4, ' ').collect();
        let &[cluster, epoch, note, mac] = parts.as_slice() else { return None };
        let is_signed =
            self.accepts(&["origin", nonce, cluster, epoch, note].map(str::as_bytes), mac);
        let note = (note != NO_NOTE).then(|| note.to_owned());
        is_signed.then_some(Origin {
            cluster: cluster.to_owned(),
            epoch: epoch.parse().ok()?,
            note,
        })
    }

    pub(super) fn sign(&self, nonce: &str, status: u16, body: &[u8]) -> String {
        let status = status.to_string();
        hex::encode(self.mac(&[nonce.as_bytes(), status.as_bytes(), body]).finalize().into_bytes())
    }

    /// Verifies a response's signature against the request's nonce.
    pub(super) fn has_signed(&self, shown: &str, nonce: &str, status: u16, body: &[u8]) -> bool {
        let status = status.to_string();
        self.accepts(&[nonce.as_bytes(), status.as_bytes(), body], shown)
    }
}

fn mac_under(secret: &[u8], lines: &[&[u8]]) -> Hmac<Sha256> {
    let mac = <Hmac<Sha256> as KeyInit>::new_from_slice(secret);
    let mac = mac.expect("HMAC takes a key of any length");
    lines.iter().fold(mac, |mac, line| mac.chain_update(line).chain_update(b"\n"))
}

/// The path and query of a URL as they are sent, and therefore signed.
pub(super) fn request_target(url: &reqwest::Url) -> String {
    url.query().map_or_else(|| url.path().to_owned(), |query| format!("{}?{query}", url.path()))
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_signed_counts() {
        let (ours, others) = (Secret::of(vec![7; 32]), Secret::of(vec![8; 32]));
        let at = ("POST", "/payments");
        let (shown, nonce) = ours.authorize(at, b"{}");
        assert_eq!(ours.check(&shown, at, b"{}"), Some(nonce.clone()));
        assert_eq!(others.check(&shown, at, b"{}"), None);
        assert_eq!(ours.check(&shown, at, b"{ }"), None);
        assert_eq!(ours.check(&shown, ("GET", "/payments"), b"{}"), None);
        // The same request, signed with a stale timestamp.
        let time = now_s().saturating_sub(APART_S_MAX * 2).to_string();
        let lines = [at.0, at.1, &time, "once", "{}"].map(str::as_bytes);
        let mac = hex::encode(ours.mac(&lines).finalize().into_bytes());
        assert_eq!(ours.check(&format!("{SCHEME}{time}.once.{mac}"), at, b"{}"), None);

        let answer = ours.sign(&nonce, 200, b"paid");
        assert!(ours.has_signed(&answer, &nonce, 200, b"paid"));
        for (other, status, body) in
            [("another", 200, "paid"), (nonce.as_str(), 404, "paid"), (nonce.as_str(), 200, "no")]
        {
            assert!(!ours.has_signed(&answer, other, status, body.as_bytes()), "{other} {body}");
        }
        assert!(!ours.has_signed("", &nonce, 200, b"paid"));
    }
}
