//! Errors as `{code, message, detail}`.
//!
//! A 4xx status means that the request had no effect. A request makes several calls to the cluster,
//! so when any of them fails, even by a rate limit, the response is `SYSTEM_ERROR`, which callers
//! retry.

use actix_web::http::StatusCode;
use serde_json::{Value, json};

pub(crate) type Result<T> = std::result::Result<T, ApiError>;

/// An error code of the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Code {
    name: &'static str,
    pub(crate) status: StatusCode,
}

macro_rules! codes {
    ($($status:ident: $($name:ident),+;)+) => {
        impl Code {
            $($(pub(crate) const $name: Self = Self { name: stringify!($name), status: StatusCode::$status };)+)+
        }
    };
}

codes! {
    BAD_REQUEST: PARAM_ERROR, INVALID_REQUEST, APPID_MCHID_NOT_MATCH, ORDERPAID, ORDER_CLOSED;
    BAD_REQUEST: INVALID_ORDER_STATE, NO_STATEMENT_EXIST, STATEMENT_CREATING;
    UNAUTHORIZED: SIGN_ERROR;
    FORBIDDEN: NO_AUTH, OUT_TRADE_NO_USED, NOT_ENOUGH, ACCOUNT_ERROR, RULE_LIMIT;
    NOT_FOUND: NOT_FOUND, ORDER_NOT_EXIST, RESOURCE_NOT_EXISTS;
    TOO_MANY_REQUESTS: FREQUENCY_LIMITED;
    INTERNAL_SERVER_ERROR: SYSTEM_ERROR;
}

#[derive(Debug)]
pub(crate) struct ApiError {
    pub(crate) code: Code,
    pub(crate) message: String,
    detail: Value,
}

impl ApiError {
    pub(crate) fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), detail: json!({}) }
    }

    /// The cluster returned something that this release cannot read.
    pub(crate) fn unreadable(what: &str) -> Self {
        Self::new(Code::SYSTEM_ERROR, format!("cannot read the cluster's {what}"))
    }

    pub(crate) fn with_code(self, code: Code) -> Self {
        Self { code, ..self }
    }

    pub(crate) fn with_detail(self, detail: Value) -> Self {
        Self { detail, ..self }
    }

    pub(crate) fn body(&self) -> Value {
        json!({ "code": self.code.name, "message": self.message, "detail": self.detail })
    }
}

impl From<client::Error> for ApiError {
    fn from(error: client::Error) -> Self {
        let (code, message) = match &error {
            client::Error::Rejected { code, message, .. }
            | client::Error::KeyInUse { code, message, .. }
            | client::Error::Refused { code, message, .. } => (translate(code), message.as_str()),
            client::Error::NotProposed { .. }
            | client::Error::PartlyPaid { .. }
            | client::Error::NotConnected { .. }
            | client::Error::Unknown { .. }
            | client::Error::Unreadable(_) => {
                (Code::SYSTEM_ERROR, "the cluster gave no outcome; send the same request again")
            }
        };
        if code == Code::SYSTEM_ERROR {
            tracing::warn!(%error, "a call to the cluster failed");
        }
        Self::new(code, message).with_detail(json!({ "paycore_code": error.code() }))
    }
}

/// Maps a code from paycore's catalogue to the format's closest code.
fn translate(code: &str) -> Code {
    match code {
        "INVALID_FIELD" | "INVALID_AMOUNT" | "TOTAL_MISMATCH" => Code::PARAM_ERROR,
        "ORDER_NOT_FOUND" => Code::ORDER_NOT_EXIST,
        "REFUND_NOT_FOUND" => Code::RESOURCE_NOT_EXISTS,
        "CHARGE_PAID" => Code::ORDERPAID,
        "CHARGE_CLOSED" => Code::ORDER_CLOSED,
        "TRADE_NO_CONFLICT" => Code::OUT_TRADE_NO_USED,
        "INSUFFICIENT" | "REFUND_UNFUNDED" | "PAYMENT_DECLINED" => Code::NOT_ENOUGH,
        "ACCOUNT_NOT_FOUND" | "ACCOUNT_CLOSED" | "ACCOUNT_FROZEN" => Code::ACCOUNT_ERROR,
        "LIMIT_EXCEEDED" | "RISK_DENIED" | "RISK_CHALLENGED" | "SCORE_REFUSED" => Code::RULE_LIMIT,
        "SERVICE_ORDER_STATE" => Code::INVALID_ORDER_STATE,
        "COLLECTION_IN_PROGRESS" | "CONFIRMATION_IN_PROGRESS" => Code::FREQUENCY_LIMITED,
        "SERVICE_NOT_AUTHORIZED" | "SERVICE_UNAVAILABLE" | "CUSTOMER_NOT_IN_RELEASE" => {
            Code::NO_AUTH
        }
        // These are about the listener's own API key and gateways, which the merchant cannot correct.
        "UNAUTHENTICATED" | "PERMISSION_DENIED" | "GATEWAY_TOO_OLD" => Code::SYSTEM_ERROR,
        _ => Code::INVALID_REQUEST,
    }
}
