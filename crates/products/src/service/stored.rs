//! The bytes of a service.

use super::Body;
use crate::stored::layout;

layout! {
    Body { version, terms, created_at, stage, note, contract, testers, is_waived, sandbox, gray, breaker, orders }
    numbered { 1: resumes_gray }
}
