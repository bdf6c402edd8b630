//! The error catalogue: every error code, with its gRPC status, HTTP status, exit code and retry
//! advice.
//!
//! Rejections come from the ledger's catalogue, and all other codes from `catalogue.toml`. Each is
//! defined once. Codes are stable for ever, so entries are added and never renamed.

/// The class of an error, which determines whether the request may have been applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The ledger rejected the request. The outcome is stored under the idempotency key, and is
    /// final.
    Rejection,
    /// The request did not reach any log.
    NotProposed,
    /// The request may have reached a log.
    Unknown,
    /// The request is invalid, or names something that does not exist. Nothing was proposed.
    Refusal,
    /// Some legs of a multi-leg transfer are paid, and the others came back. This is final.
    PartlyPaid,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The code: UPPER_SNAKE, at most 63 characters, stable for ever.
    pub code: &'static str,
    pub kind: Kind,
    /// The name of the gRPC status code.
    pub grpc: &'static str,
    pub http: u16,
    /// The CLI's exit code.
    pub exit: u8,
    /// Whether a client retries the request automatically, with the same key.
    pub retryable: bool,
    /// The delay before that retry, in milliseconds.
    pub retry_after_ms: Option<u64>,
    /// Advice for the caller.
    pub action: &'static str,
}

/// How a class of rejections is reported.
struct StatusClass {
    grpc: &'static str,
    http: u16,
    exit: u8,
}

impl StatusClass {
    const INVALID: Self = Self { grpc: "INVALID_ARGUMENT", http: 400, exit: 2 };
    const NOT_FOUND: Self = Self { grpc: "NOT_FOUND", http: 404, exit: 4 };
    const PRECONDITION: Self = Self { grpc: "FAILED_PRECONDITION", http: 422, exit: 3 };
    const KEY_CONFLICT: Self = Self { grpc: "FAILED_PRECONDITION", http: 422, exit: 5 };

    /// Callers get a failure in its place, which `catalogue.toml` lists.
    const DEFERRAL: Self = Self { grpc: "", http: 0, exit: 0 };

    const fn entry(self, code: &'static str, action: &'static str) -> Entry {
        let (Self { grpc, http, exit }, kind) = (self, Kind::Rejection);
        Entry { code, kind, grpc, http, exit, retryable: false, retry_after_ms: None, action }
    }
}

macro_rules! entries {
    ($(($code:literal, $class:ident, $action:literal) $_number:literal $_name:ident $({ $($_field:tt)* })?;)*) => {
        &[$(StatusClass::$class.entry($code, $action)),*]
    };
}

const REJECTIONS: &[Entry] = ledger::with_rejections!(entries);
const OTHERS: &[Entry] = include!(concat!(env!("OUT_DIR"), "/catalogue_table.rs"));

/// How many of [`REJECTIONS`] are deferrals.
const DEFERRALS: usize = 2;

/// Every code: the rejections, then those of `catalogue.toml`.
pub const CATALOGUE: &[Entry] = &{
    let mut all = [StatusClass::INVALID.entry("", ""); REJECTIONS.len() - DEFERRALS + OTHERS.len()];
    let (mut left, mut free) = (REJECTIONS, all.as_mut_slice());
    while let [entry, rest @ ..] = left {
        left = rest;
        if entry.http != StatusClass::DEFERRAL.http {
            let (place, later) = free.split_first_mut().expect("every rejection has a place");
            (*place, free) = (*entry, later);
        }
    }
    free.copy_from_slice(OTHERS);
    all
};

#[must_use]
pub fn find(code: &str) -> Option<&'static Entry> {
    CATALOGUE.iter().find(|entry| entry.code == code)
}

#[cfg(test)]
mod tests;
