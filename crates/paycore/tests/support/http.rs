//! A minimal HTTP client.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use super::PATIENCE;

/// Returns the status and the body, or `None` if the connection fails.
pub(crate) fn get(address: &str, path: &str) -> Option<(u16, String)> {
    ask(address, &format!("GET {path} HTTP/1.1\r\n"), "")
}

/// Posts JSON with an idempotency key. Returns the status and the body.
pub(crate) fn post(address: &str, path: &str, key: &str, body: &str) -> Option<(u16, String)> {
    let head = format!(
        "POST {path} HTTP/1.1\r\nIdempotency-Key: \"{key}\"\r\nContent-Type: application/json\r\nContent-Length: {}\r\n",
        body.len()
    );
    ask(address, &head, body)
}

pub(crate) fn post_without_key(address: &str, path: &str, body: &str) -> Option<(u16, String)> {
    let length = body.len();
    let head = format!(
        "POST {path} HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n"
    );
    ask(address, &head, body)
}

/// Sends a request line with headers, and a body.
pub(crate) fn ask(address: &str, head: &str, body: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    write!(stream, "{head}Host: {address}\r\nConnection: close\r\n\r\n{body}").ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    Some((head.split_whitespace().nth(1)?.parse().ok()?, body.to_owned()))
}

/// A batch that claims a share for a closed account. The receiver of a claim is not checked if its batch also opens that account,
/// so this has the effect of a close just after the check.
pub(crate) fn late_claim(envelope: &str, receiver: &str) -> serde_json::Value {
    let key = format!("{envelope} {receiver}");
    let open = serde_json::json!({ "account": receiver, "currency_code": "CNY" });
    serde_json::json!({ "requests": [
        { "idempotency_key": format!("open {key}"), "open_account": open },
        { "idempotency_key": key, "name": envelope, "claim_envelope": { "receiver_account": receiver } },
    ] })
}
