use std::collections::BTreeSet;
use std::fmt::Write;

use strum::IntoEnumIterator as _;

use super::*;
use crate::admin_error::AdminError;
use crate::convert::Refusal;
use crate::failure::Failure;
use crate::reply::every_rejection;
use crate::reply::rejections::to_words;

/// The published table, with each rejection's number in replies: a change here is a change of the contract.
#[test]
fn the_catalogue_is_as_published() {
    let mut table = String::new();
    for entry in CATALOGUE {
        let Entry { code, kind, grpc, http, exit, retryable, retry_after_ms, .. } = entry;
        let delay = retry_after_ms.map_or_else(|| "-".to_owned(), |ms| ms.to_string());
        let rejection = every_rejection().find(|rejection| rejection.code() == *code);
        let number = rejection.map(|it| format!(" {}", to_words(&it).0)).unwrap_or_default();
        writeln!(table, "{code} {kind:?} {grpc} {http} {exit} {retryable} {delay}{number}")
            .unwrap();
    }
    let golden = include_str!("../../tests/golden/catalogue.txt");
    assert_eq!(table, golden, "tests/golden/catalogue.txt says otherwise");
}

#[test]
fn codes_are_unique_and_well_formed() {
    let codes: BTreeSet<_> = CATALOGUE.iter().map(|entry| entry.code).collect();
    assert_eq!(codes.len(), CATALOGUE.len(), "a code is listed twice");
    for entry in CATALOGUE {
        let code = entry.code;
        let shaped =
            code.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'_');
        assert!(shaped && code.len() <= 63, "{code}");
        assert!(entry.action.ends_with('.') && entry.action.len() > 10, "{code}");
    }
}

/// The catalogue has exactly the codes of the four error enums, each with the right
/// kind.
#[test]
fn every_code_has_an_enum_variant() {
    let mut said = BTreeSet::new();
    for rejection in every_rejection() {
        let entry =
            find(rejection.code()).unwrap_or_else(|| panic!("{} is missing", rejection.code()));
        assert_eq!(entry.kind, Kind::Rejection, "{}", entry.code);
        said.insert(entry.code);
    }
    for failure in Failure::iter() {
        let entry = find(failure.code()).unwrap_or_else(|| panic!("{} is missing", failure.code()));
        let kind = match failure {
            Failure::OutcomeUnknown => Kind::Unknown,
            Failure::InvalidRecord
            | Failure::LevelTooLow
            | Failure::GatewayTooOld
            | Failure::RiskChallenged => Kind::Refusal,
            Failure::NoLeader
            | Failure::Overloaded
            | Failure::DiskFull
            | Failure::KeyFromFuture
            | Failure::Diverged
            | Failure::PeerBehind
            | Failure::Draining
            | Failure::DeadlinePassed
            | Failure::RateLimited
            | Failure::TablesStale
            | Failure::BankSilent
            | Failure::CardsWaiting
            | Failure::ListsNotReady
            | Failure::ArchiveUnavailable
            | Failure::Upgrading
            | Failure::RiskHeld => Kind::NotProposed,
        };
        assert_eq!(entry.kind, kind, "{}", entry.code);
        said.insert(entry.code);
    }
    for refusal in Refusal::every() {
        let entry = find(refusal.code()).unwrap_or_else(|| panic!("{} is missing", refusal.code()));
        assert_eq!(entry.kind, Kind::Refusal, "{}", entry.code);
        said.insert(entry.code);
    }
    for admin_error in AdminError::every() {
        let entry = admin_error.entry();
        assert!(matches!(entry.kind, Kind::NotProposed | Kind::Refusal), "{}", entry.code);
        said.insert(entry.code);
    }
    said.insert(crate::split::PARTLY_PAID);
    for entry in CATALOGUE {
        assert!(said.contains(entry.code), "no enum variant has {}", entry.code);
    }
}

/// Each kind of error uses only its documented statuses and exit codes.
#[test]
fn each_kind_looks_the_same_everywhere() {
    for entry in CATALOGUE {
        let Entry { code, kind, grpc, http, exit, retryable, retry_after_ms, .. } = *entry;
        match kind {
            Kind::NotProposed => {
                let (row, status) = match code {
                    "RATE_LIMITED" => ("RESOURCE_EXHAUSTED", 429),
                    _ => ("UNAVAILABLE", 503),
                };
                assert_eq!((grpc, http, exit, retryable), (row, status, 75, true), "{code}");
                assert!(retry_after_ms.is_some(), "{code} has no retry delay");
            }
            Kind::Unknown => {
                assert_eq!(
                    (grpc, http, exit, retryable),
                    ("DEADLINE_EXCEEDED", 504, 76, true),
                    "{code}"
                );
                assert_eq!(retry_after_ms, None, "{code}");
            }
            Kind::PartlyPaid => {
                assert_eq!((grpc, http, exit, retryable), ("ALREADY_EXISTS", 409, 6, false));
            }
            Kind::Rejection | Kind::Refusal => {
                let row = match (grpc, http, exit) {
                    ("INVALID_ARGUMENT", 400, 2)
                    | ("NOT_FOUND", 404, 4)
                    | ("UNAUTHENTICATED", 401, 77)
                    | ("PERMISSION_DENIED", 403, 77) => true,
                    ("UNIMPLEMENTED", 405, 2) | ("INVALID_ARGUMENT", 413 | 415, 2) => {
                        kind == Kind::Refusal
                    }
                    ("FAILED_PRECONDITION", 422, 5) => code == "KEY_REUSED",
                    ("FAILED_PRECONDITION", 422, 3) => code != "KEY_REUSED",
                    _ => false,
                };
                assert!(row, "{code}: {grpc} {http} {exit} is not an allowed combination");
                assert!(!retryable && retry_after_ms.is_none(), "{code}: must not be retryable");
            }
        }
    }
}
