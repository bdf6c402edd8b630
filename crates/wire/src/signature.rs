//! The message that a device signs. `docs/products/device-keys.md` publishes it, and `sdks/signature-vectors.json` has examples.

use std::io::Write;

/// The HTTP header with a call's signature and its idempotency key.
pub const HEADER: &str = "paycore-signature";

/// The message for a call. `idempotency_key` is empty if it is part of the body.
///
/// The key's name stands for the cluster, the tenant and the wallet, and the call and its body decide the scope of the idempotency key.
/// None of the lines can hold a line feed in a call that a gateway accepts.
#[must_use]
pub fn message(
    key: &str,
    expire_ms: u64,
    call: &str,
    idempotency_key: &str,
    body: &[u8],
) -> Vec<u8> {
    let mut message = Vec::with_capacity(body.len().saturating_add(256));
    writeln!(message, "paycore-signature/1\n{key}\n{expire_ms}\n{call}\n{idempotency_key}")
        .expect("a vector takes any bytes");
    message.extend_from_slice(body);
    message
}
