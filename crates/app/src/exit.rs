//! Exit codes and error messages of commands.
//!
//! The codes are part of the public interface. Errors from the cluster get their exit code from the
//! error catalogue, and local errors use `sysexits.h`. A script can thus distinguish a rejection
//! (3), a temporary failure (75), an unknown outcome (76) and a usage error (64).

use std::fmt;
use std::io;

use ledger::Currency;
use serde::Serialize;
use wire::catalogue;

use crate::config::Problem;
use crate::output::amounts::{self, MINOR_UNITS};

/// Invalid or conflicting flags.
pub const USAGE: u8 = 64;
/// A bug in this program.
pub const INTERNAL: u8 = 70;
/// A local file or socket operation failed.
pub const IO: u8 = 74;
/// A configuration file or environment variable is invalid.
pub const CONFIG: u8 = 78;
/// `bench` missed a service level objective.
pub const SLO_MISSED: u8 = 99;
/// The request may have taken effect.
pub const UNKNOWN: u8 = 76;
/// The request had no effect, and can be retried.
pub const TEMPORARY: u8 = 75;
/// The ledger rejected the request.
pub const REJECTED: u8 = 3;
/// A field is invalid.
pub const BAD_FIELD: u8 = 2;

/// Every exit code and its meaning, for the reference.
pub const MEANINGS: &[(u8, &str)] = &[
    (0, "Success, or the reader of a stream closed the pipe."),
    (Verdict::Violated.exit(), "A check, such as `audit` or `verify`, found a violation."),
    (
        BAD_FIELD,
        "A field is invalid. For `bench`, `verify` and `sandbox`: a check was inconclusive.",
    ),
    (REJECTED, "The request was rejected."),
    (4, "The account or other object was not found."),
    (5, "The idempotency key was already used for a different request."),
    (6, "A multi-leg transfer was paid in part."),
    (USAGE, "The command line is invalid."),
    (INTERNAL, "An internal error, or a node stopped because it cannot continue safely."),
    (IO, "A local file or socket failed."),
    (
        TEMPORARY,
        "A temporary failure; retry with the same key. For a node or a gateway: restart it.",
    ),
    (UNKNOWN, "The outcome is unknown; retry with the same key."),
    (77, "The API key is missing, is invalid or lacks permission."),
    (CONFIG, "A configuration file or environment variable is invalid."),
    (SLO_MISSED, "`bench` missed an objective given with `--slo`."),
    (130, "`bench` was interrupted."),
    (Verdict::Crashed.exit(), "A check could not be run."),
];

/// The result of a history check that did not pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Violated,
    /// The history has too little information to decide.
    Undecided,
    /// The check itself failed to run.
    Crashed,
}

impl Verdict {
    /// The same exit codes as Jepsen's.
    const fn exit(self) -> u8 {
        match self {
            Self::Violated => 1,
            Self::Undecided => 2,
            Self::Crashed => 255,
        }
    }
}

/// A command's error: its exit code, message and hint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    exit: u8,
    code: Option<String>,
    message: String,
    hint: Option<String>,
    key: Option<String>,
    details: Option<Box<serde_json::Value>>,
    /// Whether the message is a rejection's, with amounts that are not yet written as money.
    has_minor_units: bool,
}

impl Failure {
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(USAGE, message)
    }

    pub fn config(message: impl Into<String>) -> Self {
        Self::new(CONFIG, message)
    }

    /// A configuration error with one line per problem.
    pub fn of_problems(problems: &[Problem]) -> Self {
        let told: Vec<String> = problems.iter().map(ToString::to_string).collect();
        Self::config(told.join("\n"))
    }

    pub fn io(what: impl fmt::Display, why: &io::Error) -> Self {
        Self::new(IO, format!("{what}: {why}"))
    }

    pub fn internal(message: impl Into<String>) -> Self {
        Self::new(INTERNAL, message)
    }

    /// An error from the catalogue, which supplies the exit code and the hint. An unknown code
    /// comes from a newer server. It is treated as a rejection, which is never retried
    /// automatically.
    pub fn coded(code: impl Into<String>, message: impl Into<String>) -> Self {
        let code = code.into();
        let entry = catalogue::find(&code);
        Self {
            exit: entry.map_or(REJECTED, |entry| entry.exit),
            message: message.into(),
            hint: entry.map(|entry| entry.action.to_owned()),
            key: None,
            details: None,
            has_minor_units: false,
            code: Some(code),
        }
    }

    pub fn slo_missed(message: impl Into<String>) -> Self {
        Self::new(SLO_MISSED, message)
    }

    pub fn verdict(verdict: Verdict, message: impl Into<String>) -> Self {
        Self::new(verdict.exit(), message)
    }

    /// The reader closed stdout, as `head` does. The command exits with 0 and no message.
    pub fn closed_pipe() -> Self {
        Self::new(0, "")
    }

    pub fn new(exit: u8, message: impl Into<String>) -> Self {
        Self {
            exit,
            code: None,
            message: message.into(),
            hint: None,
            key: None,
            details: None,
            has_minor_units: false,
        }
    }

    pub fn with_hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Adds details that appear only in JSON output.
    pub fn with_details(mut self, details: serde_json::Value) -> Self {
        self.details = Some(Box::new(details));
        self
    }

    /// Replaces the message.
    pub fn saying(mut self, message: impl Into<String>) -> Self {
        self.message = message.into();
        self.has_minor_units = false;
        self
    }

    /// Writes the amounts of a rejection as money, and drops any advice in minor units.
    pub fn in_currency(mut self, currency: impl Into<Option<Currency>>) -> Self {
        let Some(currency) = currency.into().filter(|_| self.has_minor_units) else { return self };
        let advice = self.hint().unwrap_or_default().split_inclusive(". ");
        let advice: String = advice.filter(|sentence| !sentence.contains(MINOR_UNITS)).collect();
        self.hint = (!advice.is_empty()).then(|| advice.trim_end().to_owned());
        let message =
            amounts::in_currency(self.code().unwrap_or_default(), &self.message, currency);
        self.saying(message)
    }

    /// Whether [`Self::in_currency`] has anything to rewrite.
    pub const fn has_minor_units(&self) -> bool {
        self.has_minor_units
    }

    /// Attaches the request's idempotency key. If the outcome is not final, the hint advises a
    /// retry with that key.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let key = key.into();
        if matches!(self.exit, TEMPORARY | UNKNOWN) {
            // A failure without a code is local, and its own hint comes first.
            let own = self.hint.as_ref().filter(|_| self.code.is_none() && self.key.is_none());
            let first = own.map(|hint| format!("{hint}; then ")).unwrap_or_default();
            self.hint = Some(format!(
                "{first}repeat the command with --idempotency-key {key}: it takes effect once"
            ));
        }
        self.key = Some(key);
        self
    }

    pub const fn exit(&self) -> u8 {
        self.exit
    }

    /// The catalogue's error code, if there is one.
    pub fn code(&self) -> Option<&str> {
        self.code.as_deref()
    }

    pub fn message(&self) -> &str {
        &self.message
    }

    pub fn hint(&self) -> Option<&str> {
        self.hint.as_deref()
    }

    pub fn json(&self) -> serde_json::Result<String> {
        serde_json::to_string(&Told {
            error: Error {
                code: self.code(),
                message: &self.message,
                hint: self.hint(),
                idempotency_key: self.key.as_deref(),
                details: self.details.as_deref(),
                exit: self.exit,
            },
        })
    }
}

#[derive(Serialize)]
struct Told<'a> {
    error: Error<'a>,
}

#[derive(Serialize)]
struct Error<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<&'a str>,
    message: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    hint: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    idempotency_key: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    details: Option<&'a serde_json::Value>,
    exit: u8,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.code {
            Some(code) => write!(f, "{code}: {}", self.message),
            None => f.write_str(&self.message),
        }
    }
}

impl std::error::Error for Failure {}

impl From<client::Error> for Failure {
    fn from(error: client::Error) -> Self {
        let exit = error.exit_code();
        match error {
            client::Error::Rejected { code, message, replayed, .. }
            | client::Error::KeyInUse { code, message, replayed, .. } => {
                let before = if replayed { " (replayed)" } else { "" };
                let has_minor_units = amounts::has_minor_units(&code, &message);
                let lacks_unit = has_minor_units && !message.contains(MINOR_UNITS);
                let unit = if lacks_unit { ", in minor units" } else { "" };
                Self {
                    exit,
                    has_minor_units,
                    ..Self::coded(code, format!("{message}{unit}{before}"))
                }
            }
            client::Error::PartlyPaid { message, replayed, .. } => {
                let before = if replayed { " (replayed)" } else { "" };
                Self { exit, ..Self::coded(wire::split::PARTLY_PAID, format!("{message}{before}")) }
            }
            client::Error::NotProposed { code, message, .. } => {
                Self { exit, ..Self::coded(code, format!("{message}; nothing was done")) }
            }
            client::Error::Refused { code, message, violations } => {
                let fields = violations
                    .iter()
                    .map(|wrong| format!("{}: {}", wrong.field, wrong.description));
                // Skip the fields that the gateway's message already mentions.
                let fields = fields.filter(|field| !message.contains(field));
                let fields: String = fields.map(|field| format!("; {field}")).collect();
                let message = amounts::in_named_currencies(&format!("{message}{fields}"));
                Self { exit, ..Self::coded(code, message) }
            }
            client::Error::Unknown { message } => {
                let what = format!("the request may have taken effect: {message}");
                Self { exit, ..Self::coded("OUTCOME_UNKNOWN", what) }
            }
            client::Error::NotConnected { message } => Self::new(
                exit,
                format!("no connection to the cluster: {message}; nothing was done"),
            )
            .with_hint("check --endpoint, or start a local cluster with `paycore demo`"),
            client::Error::Unreadable(what) => {
                Self::new(exit, format!("the server's {what} cannot be read"))
                    .with_hint("use the same paycore release as the server")
            }
        }
    }
}

impl From<anyhow::Error> for Failure {
    /// Unwraps a `Failure`. Any other error becomes an internal error.
    fn from(error: anyhow::Error) -> Self {
        error.downcast().unwrap_or_else(|error| Self::internal(format!("{error:#}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_errors_use_the_exit_codes_of_the_catalogue() {
        for (code, exit) in [
            ("INVALID_FIELD", BAD_FIELD),
            ("ACCOUNT_NOT_FOUND", 4),
            ("KEY_REUSED", 5),
            ("INSUFFICIENT", REJECTED),
            ("NO_LEADER", TEMPORARY),
            ("OUTCOME_UNKNOWN", UNKNOWN),
            ("A_CODE_OF_A_LATER_RELEASE", REJECTED),
        ] {
            assert_eq!(Failure::coded(code, "").exit(), exit, "{code}");
        }
        assert!(
            Failure::coded("KEY_REUSED", "").hint().is_some_and(|hint| hint.contains("new key"))
        );
    }

    #[test]
    fn local_errors_have_their_own_exit_codes() {
        assert_eq!(Failure::usage("").exit(), 64);
        assert_eq!(Failure::verdict(Verdict::Violated, "").exit(), 1);
        assert_eq!(Failure::verdict(Verdict::Undecided, "").exit(), 2);
        assert_eq!(Failure::verdict(Verdict::Crashed, "").exit(), 255);
        assert_eq!(Failure::slo_missed("").exit(), 99);
        assert_eq!(Failure::from(anyhow::anyhow!("a").context("b")).message(), "b: a");
        let usage = anyhow::Error::from(Failure::usage("a")).context("b");
        assert_eq!(Failure::from(usage), Failure::usage("a"));
    }

    #[test]
    fn json_and_text_report_the_same_error() {
        let failure = Failure::coded("SAME_ACCOUNT", "they are the same").with_hint("name two");
        assert_eq!(failure.to_string(), "SAME_ACCOUNT: they are the same");
        assert_eq!(
            failure.json().unwrap(),
            r#"{"error":{"code":"SAME_ACCOUNT","message":"they are the same","hint":"name two","exit":3}}"#
        );
    }
}
