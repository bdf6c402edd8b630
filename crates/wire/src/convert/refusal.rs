//! What the edge refuses by itself.

use std::borrow::Cow;

use ledger::Time;

use super::timestamp;
use crate::catalogue;

/// An invalid field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldViolation {
    /// Its path in the request, such as `amount.units_minor`.
    pub field: Cow<'static, str>,
    /// What is wrong, and what to send instead.
    pub description: Cow<'static, str>,
}

/// Why the edge refuses. Nothing was proposed, and the same request will be refused again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Correct the fields named.
    #[error("{}", describe(.0))]
    InvalidField(Vec<FieldViolation>),
    /// Give the request an idempotency key.
    #[error("the request needs an idempotency key")]
    MissingKey,
    /// Send fewer requests at once, or at least one.
    #[error("the batch has {0} requests; send 1 to 8192, of at most 4 MiB in total")]
    BatchTooLarge(usize),
    /// Use the page token as it came, for the same account.
    #[error("the page token is malformed or belongs to a different list")]
    PageTokenInvalid,
    /// The reader has seen events that the ledger no longer has.
    #[error(
        "the cursor, at {}, is past events that were lost in a restore; discard the events from {} on, and read again from that time",
        timestamp(*.until),
        timestamp(*.since)
    )]
    CursorLost {
        /// The reader has exactly the ledger's events before this time.
        since: Time,
        /// The time of the newest event that was read.
        until: Time,
    },
    /// Nothing was done under this key so far.
    #[error("no outcome is recorded for this idempotency key, operation and subject")]
    OutcomeNotFound,
    /// Use a name that the tenant has given, or the account's id.
    #[error("`{0}` is neither an account id nor an alias registered by this tenant")]
    AliasNotFound(String),
    /// Check the table's name, and from when on it is in force.
    #[error("no table with this name is in effect at the requested time")]
    TableNotFound,
    /// Operators: read the balance another way.
    #[error("a balance does not fit 64 bits")]
    BalanceUnrepresentable,
    /// Send a valid API key.
    #[error("{0}")]
    Unauthenticated(CredentialFault),
    /// Use an API key that may do this.
    #[error("{0}")]
    PermissionDenied(Forbidden),
    /// Give the gateway a key file: its secret is what keys are kept under.
    #[error("this gateway runs without API keys; start it with `--keys FILE`")]
    KeysAbsent,
    /// Operators: add that part to the topology.
    #[error("this feature is not configured: the cluster's topology has no `{0}`")]
    NotConfigured(&'static str),
    /// Create a new cluster with a test clock.
    #[error("this cluster runs on the real clock, which cannot be advanced")]
    TestClockAbsent,
    /// Run the demo.
    #[error("this call exists only in `paycore demo`")]
    DemoOnly,
    /// Look the path up.
    #[error("no route matches this path; see /openapi.json")]
    RouteNotFound,
    /// Use another method.
    #[error("this route does not support the method; see the Allow header")]
    MethodNotAllowed,
    /// Send less at once.
    #[error("the request body exceeds the limit of {0} bytes")]
    BodyTooLarge(usize),
    /// Send plain JSON.
    #[error("the body must be uncompressed JSON; set Content-Type: application/json")]
    MediaTypeUnsupported,
    /// Send it again. This is the only refusal that passes; it has the code `NO_LEADER`, which released clients retry.
    #[error("the gateway has not yet read keys, aliases and tables from the meta group; try again")]
    DirectoryUnread,
}

/// Why a caller is nobody.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CredentialFault {
    /// Send one.
    #[error("no API key: send `authorization: Bearer pk_…`")]
    Missing,
    /// Send it as it was shown when it was made.
    #[error("the API key is malformed; send `Bearer pk_` and 64 hexadecimal digits")]
    Malformed,
    /// Ask the operator for one that is known here.
    #[error("the API key is unknown or was revoked")]
    Unknown,
    /// Ask the operator for a new one.
    #[error("the API key has expired")]
    Expired,
    /// Send it as it was issued, to a gateway of the cluster that issued it.
    #[error("the session, merchant key or checkout link is malformed, or was not issued here")]
    UnknownToken,
    /// Sign in again, or ask the tenant for a new key.
    #[error("the session, merchant key or checkout link has expired or was revoked")]
    Ended,
}

/// Why a caller may not do what he asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Forbidden {
    /// Use a key of scope `tenant`.
    #[error("the API key is read-only; use a key of scope `tenant`")]
    ReadOnly,
    /// Name no tenant, or the key's own.
    #[error("the API key can act only for its own tenant; omit `paycore-tenant`")]
    OtherTenant,
    /// Open the account without an opening balance, and have the operator pay into it.
    #[error("an opening balance requires an API key of scope `admin`")]
    OpeningBalance,
    /// Have the operator do it, to whom courts speak.
    #[error("setting or lifting a judicial freeze requires an API key of scope `admin`")]
    JudicialFreeze,
    /// Bind the card, and repay it by its name.
    #[error("repaying by bank token requires an API key of scope `admin`; bind the card first")]
    UnboundCard,
    /// Use a key of scope `admin`.
    #[error("this call requires an API key of scope `admin`")]
    Operators,
    /// Use a key of scope `lender` or `admin`.
    #[error("a lending decision requires an API key of scope `lender` or `admin`")]
    Lenders,
    /// Use a key of scope `tenant`.
    #[error("an API key of scope `lender` only makes lending decisions; use one of scope `tenant`")]
    LenderOnly,
    /// Call the gateway by an allowed name.
    #[error("the `Host` header is not allowed; use localhost, or add the host to --allowed-hosts")]
    Host,
    /// Serve the page from an allowed host.
    #[error("the `Origin` header is not allowed; add the page's host to --allowed-hosts")]
    Origin,
    /// Have the tenant's server make the call.
    #[error("this call is closed to the credential that was sent; it needs the tenant's API key")]
    Closed,
    /// Name the credential's own account, or something of it.
    #[error("`{0}` must name something of the credential's own account")]
    NotOwn(&'static str),
    /// Leave the field out.
    #[error("only the tenant's API key can send this value of `{0}`")]
    TenantOnly(&'static str),
}

impl Refusal {
    /// One field is wrong.
    #[must_use]
    pub fn field(
        field: impl Into<Cow<'static, str>>,
        description: impl Into<Cow<'static, str>>,
    ) -> Self {
        let violation = FieldViolation { field: field.into(), description: description.into() };
        Self::InvalidField(vec![violation])
    }

    /// The code by which everybody outside knows it: stable for ever.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::InvalidField(_) => "INVALID_FIELD",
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
            Self::DirectoryUnread => "NO_LEADER",
        }
    }

    /// What the catalogue says about it.
    ///
    /// # Panics
    /// Never: a test compares the two.
    #[must_use]
    pub fn entry(&self) -> &'static catalogue::Entry {
        catalogue::find(self.code()).expect("every refusal is in the catalogue")
    }

    /// Which fields are wrong.
    #[must_use]
    pub fn violations(&self) -> Vec<FieldViolation> {
        match self {
            Self::InvalidField(violations) => violations.clone(),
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

    /// One of each that has a code of its own, for tests of the catalogue.
    #[must_use]
    pub fn every() -> [Self; 19] {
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
        ]
    }
}

fn describe(violations: &[FieldViolation]) -> String {
    let said: Vec<_> =
        violations.iter().map(|wrong| format!("{}: {}", wrong.field, wrong.description)).collect();
    said.join("; ")
}
