//! The bytes of a service order, of an authorization, and of the message that grants one.

use super::Body;
use crate::stored::{Version2, layout};

layout! {
    Body Version2 {
        terms, fingerprint, stage, created_at, confirmed, cap, is_deposit_paid, decision,
        collection, payments, paid_by, reason, ended_at,
    }
    then { is_counted }
    numbered { 1: is_cleared, 2: requested_return }
}
