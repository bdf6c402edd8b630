//! The bytes of a repayment, and of its notice to the customer's record.

use super::{Body, Ended};
use crate::stored::layout;

layout! {
    Body { terms, course, until, progress }
    then { refunds }
    numbered { 1: receipt, 2: recovery }
}

layout! {
    Ended { note, has_moved }
    then { is_kept }
    numbered { 1: lost }
}
