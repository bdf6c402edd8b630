//! Keeps a refusal within the 8 KiB of trailers that gRPC libraries accept by default. Past that they replace the status with
//! an error of their own, and the caller never sees our code.

use std::collections::HashMap;

use tonic::Status;

use super::coded;
use crate::convert::{FieldViolation, Refusal};

/// Encoded bytes of message and details. The rest of the 8 KiB is for header names, their overhead, and what proxies add.
const ENCODED_BYTES_MAX: usize = 7 << 10;

/// Bytes of each text, and of all violations, in a shortened status. The message travels percent-encoded and again among the
/// details, which travel in base64; with these values the sum stays below [`ENCODED_BYTES_MAX`].
const TEXT_BYTES_MAX: usize = 512;
const VIOLATIONS_BYTES_MAX: usize = 3_000;

/// Protobuf's tags and lengths around one violation.
const FRAMING_BYTES: usize = 9;

/// Metadata of `ErrorInfo`: how many field violations were left out.
const OMITTED: &str = "violations_omitted";

pub(super) fn fits(status: &Status) -> bool {
    let message = status.message().bytes().map(|b| if b.is_ascii_alphanumeric() { 1 } else { 3 });
    let details = status.details().len().div_ceil(3).saturating_mul(4);
    details.saturating_add(message.sum()) <= ENCODED_BYTES_MAX
}

/// A status with the start of the message, the first violations, and the number of omitted ones.
pub(super) fn shorten(refusal: &Refusal) -> Status {
    let all = refusal.violations();
    let mut left = VIOLATIONS_BYTES_MAX;
    let kept = all.iter().map_while(|wrong| {
        let (field, description) = (clip(&wrong.field), clip(&wrong.description));
        left = left.checked_sub([field.len(), description.len(), FRAMING_BYTES].iter().sum())?;
        Some(FieldViolation { field: field.into(), description: description.into() })
    });
    let kept: Vec<_> = kept.collect();
    let (mut message, mut metadata) = (clip(&refusal.to_string()), HashMap::new());
    if kept.len() < all.len() {
        message = format!("{message} ({} fields are wrong; {} are listed)", all.len(), kept.len());
        metadata.insert(OMITTED.to_owned(), all.len().saturating_sub(kept.len()).to_string());
    }
    coded(refusal.entry(), message, metadata, &kept)
}

fn clip(text: &str) -> String {
    match text.split_at(text.floor_char_boundary(TEXT_BYTES_MAX)) {
        (whole, "") => whole.to_owned(),
        (start, _) => format!("{start}…"),
    }
}
