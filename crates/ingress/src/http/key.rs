//! The `Idempotency-Key` header, after IETF draft 07.
//!
//! The draft requires a quoted RFC 8941 string. A bare token is accepted too, because most clients
//! send one. The value is treated as on gRPC: a UUIDv7 keeps its timestamp, and any other text of 1
//! to 255 bytes is valid.

use std::future::{Ready, ready};

use actix_web::dev::Payload;
use actix_web::{FromRequest, HttpRequest};
use wire::convert::{self, Refusal, invalid};

use super::problem::Problem;

const NAME: &str = "idempotency-key";

/// The header's value, unquoted.
#[derive(Debug)]
pub(super) struct IdempotencyKey(pub(super) String);

impl FromRequest for IdempotencyKey {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(Self::of(request).map_err(Problem::from))
    }
}

impl IdempotencyKey {
    pub(super) fn of(request: &HttpRequest) -> Result<Self, Refusal> {
        let mut said = request.headers().get_all(NAME);
        let read = match (said.next(), said.next()) {
            (None, _) => Err(Refusal::MissingKey),
            (Some(key), None) => read(key.as_bytes()),
            (Some(_), Some(_)) => Err(wrong("is repeated; send one key")),
        };
        // Validate the key before the body is read.
        read.and_then(|key| convert::key(&key).map(|_| Self(key)))
    }
}

fn wrong(what: &'static str) -> Refusal {
    Refusal::field("idempotency_key", what)
}

fn read(said: &[u8]) -> Result<String, Refusal> {
    let said = std::str::from_utf8(said)
        .map_err(|_| wrong("is not valid UTF-8; use a UUIDv7"))?
        .trim_ascii();
    match said.strip_prefix('"') {
        Some(quoted) => unquote(quoted),
        None if said.bytes().all(is_bare) => Ok(said.to_owned()),
        None => {
            let expected = "double quotes, or only letters, digits and -._~:/+=@!#$%&'*^`|";
            let why = invalid::text(said, "is not a bare token", expected);
            Err(Refusal::field("idempotency_key", why))
        }
    }
}

/// The token characters of RFC 9110, plus a few that real keys often contain.
const fn is_bare(byte: u8) -> bool {
    byte.is_ascii_alphanumeric()
        || matches!(byte, b'!' | b'#'..=b'\'' | b'*' | b'+' | b'-'..=b'/' | b':' | b'=' | b'@' | b'^'..=b'`' | b'|' | b'~')
}

/// Parses a quoted string after its opening quote. Nothing may follow the closing quote.
fn unquote(quoted: &str) -> Result<String, Refusal> {
    let mut key = String::with_capacity(quoted.len());
    let mut letters = quoted.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '"' if letters.as_str().is_empty() => return Ok(key),
            '"' => return Err(wrong("has text after the closing quote; remove it")),
            '\\' => match letters.next() {
                Some(escaped @ ('"' | '\\')) => key.push(escaped),
                Some(_) | None => {
                    return Err(wrong("has an invalid escape; escape only quotes and backslashes"));
                }
            },
            control if control.is_control() => {
                return Err(wrong("has a control character; remove it"));
            }
            other => key.push(other),
        }
    }
    Err(wrong("has no closing quote; add one"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_a_quoted_string_or_a_bare_token() {
        for (said, key) in [
            (r#""8e03978e-40d5-43dd-bc93-6894a57f9324""#, "8e03978e-40d5-43dd-bc93-6894a57f9324"),
            ("8e03978e-40d5-43dd-bc93-6894a57f9324", "8e03978e-40d5-43dd-bc93-6894a57f9324"),
            ("order/2026:17", "order/2026:17"),
            (r#""two words, one \"quoted\" \\""#, r#"two words, one "quoted" \"#),
            ("\"红包 1\"", "红包 1"),
            (r#"  "spaces around"  "#, "spaces around"),
            (r#""""#, ""),
            ("", ""),
        ] {
            assert_eq!(read(said.as_bytes()).unwrap(), key, "{said}");
        }
        for bad in
            ["a, b", "two words", "\"open", "\"a\"b", "\"a\"; p=1", r#""\n""#, "\"\u{7}\"", "a;b"]
        {
            assert_eq!(read(bad.as_bytes()).unwrap_err().code(), "INVALID_FIELD", "{bad}");
        }
        assert!(read(b"\xff").is_err());
    }
}
