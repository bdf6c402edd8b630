//! Where in an HTTP request something is wrong.
//!
//! A derived route reports an invalid field as a JSON pointer (RFC 6901) or a marked parameter. The hand-written routes report
//! the protobuf message's field, which is translated here.

use transcode::query::MARK;

/// The location of a field in an HTTP request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// In the body, as a JSON pointer. Empty for the whole body.
    Body(String),
    Header(&'static str),
    /// In the path or the query.
    Parameter(String),
}

impl Place {
    /// Locates a message's field. `is_read` means that the call has no body.
    pub(super) fn of(field: &str, is_read: bool) -> Self {
        if let Some(name) = field.strip_prefix(MARK) {
            return Self::Parameter(name.to_owned());
        }
        match field {
            gateway::deadline::TIMEOUT => Self::Header("Grpc-Timeout"),
            "Last-Event-ID" => Self::Header("Last-Event-ID"),
            gateway::TENANT => Self::Header("Paycore-Tenant"),
            wire::audit_log::REASON => Self::Header("Paycore-Reason"),
            "idempotency_key" if !is_read => Self::Header("Idempotency-Key"),
            "alias.alias" => Self::Body("/alias".to_owned()),
            "alias.account" => Self::Body("/account".to_owned()),
            "account" | "parent" if is_read => Self::Parameter("id".to_owned()),
            other if is_read => Self::Parameter(other.to_owned()),
            other => Self::Body(pointer(other)),
        }
    }

    /// The location's name in an error message.
    pub(super) fn text(&self) -> &str {
        match self {
            Self::Body(pointer) if pointer.is_empty() => "the body",
            Self::Body(pointer) => pointer,
            Self::Header(name) => name,
            Self::Parameter(name) => name,
        }
    }
}

/// Converts a field path such as `legs[3].units_minor` to a JSON pointer. A pointer is returned
/// unchanged.
pub(super) fn pointer(path: &str) -> String {
    if path.is_empty() || path.starts_with('/') {
        return path.to_owned();
    }
    let mut pointer = String::with_capacity(path.len().saturating_add(1));
    let mut within = "";
    for segment in path.split(['.', '[', ']']).filter(|segment| !segment.is_empty()) {
        let is_money = matches!(within, "amount" | "opening_balance");
        let shown = match segment {
            "units_minor" if is_money => "amount",
            "currency_code" if is_money => "currency",
            "ttl" => "ttl_ms",
            other => other,
        };
        pointer.push('/');
        pointer.push_str(shown);
        within = segment;
    }
    pointer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_of_the_message_is_found_in_the_request() {
        for (path, expected) in [
            ("debit_account", "/debit_account"),
            ("amount.units_minor", "/amount/amount"),
            ("amount.currency_code", "/amount/currency"),
            ("opening_balance.currency_code", "/opening_balance/currency"),
            ("currency_code", "/currency_code"),
            ("units_minor", "/units_minor"),
            ("legs[3].units_minor", "/legs/3/units_minor"),
            ("ttl", "/ttl_ms"),
            ("/already/one", "/already/one"),
            ("", ""),
        ] {
            assert_eq!(Place::of(path, false), Place::Body(expected.to_owned()));
        }
        assert_eq!(Place::of("idempotency_key", false), Place::Header("Idempotency-Key"));
        let parameter = |name: &str| Place::Parameter(name.to_owned());
        assert_eq!(Place::of("idempotency_key", true), parameter("idempotency_key"));
        assert_eq!(Place::of("?id", false), parameter("id"));
        assert_eq!(Place::of("subject", true), parameter("subject"));
    }
}
