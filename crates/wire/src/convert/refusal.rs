//! Refusals: the errors that a gateway returns by itself, without proposing anything.

use std::borrow::Cow;

use ledger::Time;

use super::timestamp;
use crate::catalogue;
use crate::proto::v1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldViolation {
    /// Its path in the request, such as `amount.units_minor`.
    pub field: Cow<'static, str>,
    /// What is wrong, and what to send instead.
    pub description: Cow<'static, str>,
}

/// Why a gateway refuses a request. Nothing was proposed, and the same request will be refused
/// again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("{}", describe(.0, "; "))]
    InvalidField(Vec<FieldViolation>),
    /// The open questions of a raise. The request lacks their answers, so it has the code `INVALID_FIELD`.
    #[error("the level was not raised, because these questions are open:\n{}", describe(.0, "\n"))]
    Unanswered(Vec<FieldViolation>),
    #[error("the request needs an idempotency key")]
    MissingKey,
    #[error("the batch has {0} requests; send 1 to 8192, of at most 4 MiB in total")]
    BatchTooLarge(usize),
    #[error("the page token is malformed or belongs to a different list")]
    PageTokenInvalid,
    /// The reader has seen events that the ledger no longer has.
    #[error(
        "the cursor, at {}, is past events that were lost in a restore; discard the events from {} on, and read again from that time",
        timestamp(*.until),
        timestamp(*.since)
    )]
    CursorLost {
        /// The reader's events before this time match the ledger's exactly.
        since: Time,
        /// The time of the newest event that was read.
        until: Time,
    },
    #[error("no outcome is recorded for this idempotency key, operation and subject")]
    OutcomeNotFound,
    #[error("`{0}` is neither an account id nor an alias registered by this tenant")]
    AliasNotFound(String),
    #[error("no table with this name is in effect at the requested time")]
    TableNotFound,
    #[error("a balance does not fit 64 bits")]
    BalanceUnrepresentable,
    #[error("{0}")]
    Unauthenticated(CredentialFault),
    #[error("{0}")]
    PermissionDenied(Forbidden),
    #[error("this gateway runs without API keys; start it with `--keys FILE`")]
    KeysAbsent,
    #[error("this feature is not configured: the cluster's topology has no `{0}`")]
    NotConfigured(&'static str),
    #[error("this cluster runs on the real clock, which cannot be advanced")]
    TestClockAbsent,
    #[error("this call exists only in `paycore demo`")]
    DemoOnly,
    #[error("no route matches this path; see /openapi.json")]
    RouteNotFound,
    #[error("this route does not support the method; see the Allow header")]
    MethodNotAllowed,
    #[error("the request body exceeds the limit of {0} bytes")]
    BodyTooLarge(usize),
    #[error("the body must be uncompressed JSON; set Content-Type: application/json")]
    MediaTypeUnsupported,
    /// It is transient, and has the code `NO_LEADER`, which released clients retry.
    #[error(
        "the gateway has not yet read keys, aliases and tables from the meta group, which has no leader or is raising old data; try again"
    )]
    DirectoryUnread,
    /// Transient too, with the same code.
    #[error(
        "the gateway has been cut off from the directory for a minute, and cannot tell whether the API key was revoked; try again, or use another gateway"
    )]
    RevocationsUnread,
    /// Transient too, with the same code.
    #[error(
        "the gateway's key file is invalid, or a key was deleted from it without being revoked; correct the file as `paycore keys list --file` says, and try again"
    )]
    KeyFileBroken,
    /// A client gives this one in a gateway's place. It says what each gateway lacks.
    #[error("{0}; upgrade the gateway or use another, and send the same request again")]
    GatewayTooOld(String),
}

/// Why a caller could not be authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CredentialFault {
    #[error("no API key: send `authorization: Bearer pk_…`")]
    Missing,
    #[error("the API key is malformed; send `Bearer pk_` and 64 hexadecimal digits")]
    Malformed,
    #[error("the API key is unknown or was revoked")]
    Unknown,
    #[error("the API key has expired")]
    Expired,
    #[error("the session, merchant key or checkout link is malformed, or was not issued here")]
    UnknownToken,
    #[error("the session, merchant key or checkout link has expired or was revoked")]
    Ended,
    #[error("the session has ended: its wallet is closed and paid out")]
    WalletClosed,
}

/// Why an authenticated caller may not make a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Forbidden {
    #[error("the API key is read-only; use a key of scope `tenant`")]
    ReadOnly,
    #[error("the API key can act only for its own tenant; omit `paycore-tenant`")]
    OtherTenant,
    #[error("an opening balance requires an API key of scope `admin`")]
    OpeningBalance,
    #[error("setting or lifting a judicial freeze requires an API key of scope `admin`")]
    JudicialFreeze,
    #[error("repaying by bank token requires an API key of scope `admin`; bind the card first")]
    UnboundCard,
    #[error("this call requires an API key of scope `admin`")]
    Operators,
    #[error("a lending decision requires an API key of scope `lender` or `admin`")]
    Lenders,
    #[error("an API key of scope `lender` only makes lending decisions; use one of scope `tenant`")]
    LenderOnly,
    #[error("the `Host` header is not allowed; use localhost, or add the host to --allowed-hosts")]
    Host,
    #[error("the `Origin` header is not allowed; add the page's host to --allowed-hosts")]
    Origin,
    #[error("this call is closed to the credential that was sent; it needs the tenant's API key")]
    Closed,
    #[error("`{0}` must name something of the credential's own account")]
    NotOwn(&'static str),
    #[error("only the tenant's API key can send this value of `{0}`")]
    TenantOnly(&'static str),
    #[error(
        "`old_password` is missing; send it, or set a first password with the tenant's API key or a session that has `can_set_first_password`"
    )]
    FirstPassword,
    #[error(
        "the merchant key is from before a restore of the cluster, and only takes payments; ask the tenant to confirm it (`paycore merchant-key confirm`)"
    )]
    UnconfirmedKey,
}

impl Refusal {
    #[must_use]
    pub fn field(
        field: impl Into<Cow<'static, str>>,
        description: impl Into<Cow<'static, str>>,
    ) -> Self {
        let violation = FieldViolation { field: field.into(), description: description.into() };
        Self::InvalidField(vec![violation])
    }

    /// The public error code, which is stable for ever.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::InvalidField(_) | Self::Unanswered(_) => "INVALID_FIELD",
            Self::MissingKey => "MISSING_KEY",
            Self::BatchTooLarge(_) => "BATCH_TOO_LARGE",
            Self::PageTokenInvalid => "PAGE_TOKEN_INVALID",
            Self::CursorLost { .. } => "CURSOR_LOST",
            Self::OutcomeNotFound => "OUTCOME_NOT_FOUND",
            Self::AliasNotFound(_) => "ALIAS_NOT_FOUND",
            Self::TableNotFound => "TABLE_NOT_FOUND",
            Self::BalanceUnrepresentable => "BALANCE_UNREPRESENTABLE",
            Self::Unauthenticated(_) => "UNAUTHENTICATED",
            Self::PermissionDenied(_) => "PERMISSION_DENIED",
            Self::KeysAbsent => "KEYS_ABSENT",
            Self::NotConfigured(_) => "NOT_CONFIGURED",
            Self::TestClockAbsent => "TEST_CLOCK_ABSENT",
            Self::DemoOnly => "DEMO_ONLY",
            Self::RouteNotFound => "ROUTE_NOT_FOUND",
            Self::MethodNotAllowed => "METHOD_NOT_ALLOWED",
            Self::BodyTooLarge(_) => "BODY_TOO_LARGE",
            Self::MediaTypeUnsupported => "MEDIA_TYPE_UNSUPPORTED",
            Self::DirectoryUnread | Self::RevocationsUnread | Self::KeyFileBroken => "NO_LEADER",
            Self::GatewayTooOld(_) => "GATEWAY_TOO_OLD",
        }
    }

    /// The catalogue entry for this refusal. A test checks that every refusal has one.
    #[must_use]
    pub fn entry(&self) -> &'static catalogue::Entry {
        catalogue::find(self.code()).expect("every refusal is in the catalogue")
    }

    #[must_use]
    pub fn violations(&self) -> Vec<FieldViolation> {
        match self {
            Self::InvalidField(violations) | Self::Unanswered(violations) => violations.clone(),
            Self::MissingKey => vec![FieldViolation {
                field: Cow::Borrowed("idempotency_key"),
                description: Cow::Borrowed("missing; use 1 to 255 bytes, preferably a UUIDv7"),
            }],
            Self::BatchTooLarge(_) => vec![FieldViolation {
                field: Cow::Borrowed("requests"),
                description: Cow::Borrowed("must have 1 to 8192 items, at most 4 MiB in total"),
            }],
            Self::PageTokenInvalid => vec![FieldViolation {
                field: Cow::Borrowed("page_token"),
                description: Cow::Borrowed("is not valid here; use the previous page's value"),
            }],
            _ => Vec::new(),
        }
    }

    /// One refusal for each code, for tests of the catalogue.
    #[must_use]
    pub fn every() -> [Self; 20] {
        [
            Self::field("amount", "wrong"),
            Self::MissingKey,
            Self::BatchTooLarge(0),
            Self::PageTokenInvalid,
            Self::CursorLost { since: Time(0), until: Time(1) },
            Self::OutcomeNotFound,
            Self::AliasNotFound("acc_lin".to_owned()),
            Self::TableNotFound,
            Self::BalanceUnrepresentable,
            Self::Unauthenticated(CredentialFault::Unknown),
            Self::PermissionDenied(Forbidden::ReadOnly),
            Self::KeysAbsent,
            Self::NotConfigured("callbacks"),
            Self::TestClockAbsent,
            Self::DemoOnly,
            Self::RouteNotFound,
            Self::MethodNotAllowed,
            Self::BodyTooLarge(0),
            Self::MediaTypeUnsupported,
            Self::GatewayTooOld("the gateway does not know a field".to_owned()),
        ]
    }
}

/// Bytes of validation errors that one batch reports in full. Without a bound, a large batch of invalid requests would get a
/// response over the 4 MiB message limit, and the caller would lose the outcomes of the valid ones.
const VIOLATION_BYTES_MAX: usize = 512 << 10;

/// Counts the bytes of a batch's validation errors.
#[derive(Debug, Default)]
pub struct ViolationBudget(usize);

impl ViolationBudget {
    /// Once the budget is spent, a validation error names only its first field.
    #[cold]
    pub fn bound(&mut self, refusal: Refusal) -> Refusal {
        let Refusal::InvalidField(violations) = &refusal else { return refusal };
        let bytes = violations.iter().flat_map(|it| [it.field.len(), it.description.len()]);
        self.0 = bytes.fold(self.0, usize::saturating_add);
        match violations.first().filter(|_| self.0 > VIOLATION_BYTES_MAX) {
            Some(first) => {
                Refusal::field(first.field.clone(), "invalid; send this request alone for details")
            }
            None => refusal,
        }
    }

    /// Like [`Self::bound`], for a refusal that is an outcome already.
    pub fn bound_outcome(&mut self, outcome: v1::Outcome) -> v1::Outcome {
        match outcome.result {
            Some(v1::outcome::Result::Failed(failed)) if failed.code == "INVALID_FIELD" => {
                let violations = failed.field_violations.into_iter().map(|wrong| FieldViolation {
                    field: wrong.field.into(),
                    description: wrong.description.into(),
                });
                (&self.bound(Refusal::InvalidField(violations.collect()))).into()
            }
            result => v1::Outcome { result },
        }
    }
}

fn describe(violations: &[FieldViolation], separator: &str) -> String {
    let said: Vec<_> =
        violations.iter().map(|wrong| format!("{}: {}", wrong.field, wrong.description)).collect();
    said.join(separator)
}
