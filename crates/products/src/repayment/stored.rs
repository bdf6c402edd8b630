//! The bytes of a repayment, and of its notice to the customer's record.

use super::{Body, Ended};
use crate::stored::layout;

layout! {
    Body { terms, course, until, progress }
    then { refunds }
}

layout! {
    Ended { note, has_moved }
    then { is_kept }
}
