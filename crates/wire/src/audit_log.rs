//! The audit log on the wire: actors, reasons and records.

use ledger::{Attribution, AuditAction, AuditEntry, AuditRecord, Key, Request, Sequence, codec};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode, utf8_percent_encode};
use sha2::{Digest, Sha256};
use strum::VariantArray as _;
use tonic::metadata::AsciiMetadataValue;

use crate::convert::{Refusal, invalid, timestamp};
use crate::proto::v1;

/// The header or metadata entry with the reason for a privileged action.
pub const REASON: &str = "paycore-reason";

/// Maximum bytes of a reason: a ticket number and a sentence.
pub const REASON_BYTES_MAX: usize = 256;

/// The SHA-256 fingerprint of a verified client certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint([u8; 32]);

impl Fingerprint {
    /// The fingerprint of a certificate in DER form.
    #[must_use]
    pub fn of(certificate: &[u8]) -> Self {
        Self(Sha256::digest(certificate).into())
    }
}

/// Names a caller by its API key's name, or else by its certificate.
#[must_use]
pub fn actor(key: Option<&str>, certificate: Option<Fingerprint>) -> String {
    match (key, certificate) {
        (Some(name), _) => format!("key:{name}"),
        (None, Some(Fingerprint(bytes))) => {
            format!("certificate:{}", hex::encode(bytes))
        }
        (None, None) => "anonymous".to_owned(),
    }
}

/// Encodes a reason as a header value, with the limits of [`read_reason`]. Metadata is ASCII, so
/// other bytes are percent-encoded.
pub fn reason_header(reason: &str) -> Result<AsciiMetadataValue, Refusal> {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'%');
    let header = utf8_percent_encode(reason, ESCAPED).to_string();
    read_reason(header.as_bytes())?;
    header.parse().map_err(|_| Refusal::field(REASON, "is not a valid header value"))
}

/// Reads a UTF-8 header, percent-encoded or not. A `%` that starts no escape is taken literally. Card numbers are masked.
///
/// # Errors
/// [`Refusal::InvalidField`] unless it is one line of at most [`REASON_BYTES_MAX`] bytes, without one of paycore's secrets.
pub fn read_reason(header: &[u8]) -> Result<String, Refusal> {
    let bytes = percent_decode(header).collect();
    let wrong = |why: &str| Refusal::field(REASON, why.to_owned());
    let mut reason =
        String::from_utf8(bytes).map_err(|_| wrong("is not UTF-8; write a percent sign as %25"))?;
    if reason.len() > REASON_BYTES_MAX {
        return Err(wrong(&format!("has {} bytes; use at most {REASON_BYTES_MAX}", reason.len())));
    }
    if has_secret(&reason) {
        return Err(wrong(
            "has the secret of a key, a session or a webhook; write its name instead",
        ));
    }
    ledger::Annotation::mask_like_memo(&mut reason);
    if reason.contains(char::is_control) {
        return Err(wrong(&invalid::text(&reason, "has a control character", "one line of text")));
    }
    Ok(reason)
}

fn has_secret(text: &str) -> bool {
    /// Every secret has more characters after its prefix, and a name that merely begins alike has fewer.
    const SECRET_BYTES_MIN: usize = 32;
    let mut words = text.split(|it: char| !(it.is_ascii_alphanumeric() || "_-+/".contains(it)));
    words.any(|word| {
        let rest =
            ["pk_", "pcs_", "pmk_", "pcl_", "whsec_"].iter().find_map(|it| word.strip_prefix(it));
        rest.is_some_and(|rest| rest.len() >= SECRET_BYTES_MIN)
    })
}

/// The request that records a one-time action on the cluster. Sending it again adds no second
/// record.
#[must_use]
pub fn record_once(action: AuditAction, detail: String, by: Attribution) -> Request {
    let what = action.on("cluster", detail);
    let mut bytes = Vec::new();
    codec::put_cold(&what, &mut bytes);
    let mut key = [0; 16];
    key.iter_mut().zip(Sha256::digest(&bytes)).for_each(|(to, byte)| *to = byte);
    AuditEntry::Action(what, by).request(Key::from_digest(key))
}

/// The request that records who raised the feature level. The raise itself may be a level-1
/// command, which names no actor.
#[must_use]
pub fn record_raise(level: u32, by: Attribution) -> Request {
    record_once(AuditAction::Level, format!("requested the raise to {level}"), by)
}

/// The actions that a list request selects. An unknown action is refused.
pub fn actions(asked: &v1::ListAuditRecordsRequest) -> Result<Vec<AuditAction>, Refusal> {
    let mut actions = AuditAction::VARIANTS.to_vec();
    actions.retain(|action| asked.action == 0 || asked.action == *action as i32);
    if actions.is_empty() {
        return Err(Refusal::field("action", invalid::choice(asked.action, "a listed action")));
    }
    Ok(actions)
}

#[must_use]
pub fn record(shard: u16, place: Sequence, record: AuditRecord) -> v1::AuditRecord {
    let AuditRecord { tenant, what, by } = record;
    v1::AuditRecord {
        id: format!("aud_{shard}-{}-{}", place.index, place.number),
        create_time: Some(timestamp(place.at)),
        action: what.action as i32,
        tenant: tenant.0,
        subject: what.subject,
        detail: what.detail,
        actor: by.actor,
        reason: by.reason,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_survives_the_header() {
        for reason in ["", " court order 17 ", "司法冻结", "100%25 sure", &"é".repeat(128)] {
            assert_eq!(read_reason(reason_header(reason).unwrap().as_bytes()).unwrap(), reason);
        }
        assert_eq!(read_reason("5% 手续费 %".as_bytes()).unwrap(), "5% 手续费 %");
        for bad in ["a%0Ab", "%ff", &"x".repeat(257)] {
            assert!(read_reason(bad.as_bytes()).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_api_numbers_actions_as_the_ledger_does() {
        for &action in AuditAction::VARIANTS {
            let public = v1::AuditAction::try_from(action as i32).unwrap().as_str_name();
            assert_eq!(public.to_lowercase(), format!("audit_action_{}", action.name()));
        }
    }

    #[test]
    fn a_reason_keeps_neither_a_card_number_nor_a_secret() {
        let reason = read_reason(b"stolen card 4111 1111 1111 1111, key pk_shop").unwrap();
        assert_eq!(reason, "stolen card **** **** **** 1111, key pk_shop");
        let refused =
            read_reason(format!("leaked: pk_{}", "ab".repeat(32)).as_bytes()).unwrap_err();
        assert!(!refused.to_string().contains("abab"), "{refused}");
    }
}
