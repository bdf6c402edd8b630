//! The bytes of a closure.

use super::Body;
use crate::stored::layout;

layout! {
    Body { version, account, dormancy, notice, payout, payouts_pending }
    numbered { 1: erased_at }
}
