//! The bytes of an authorization.

use super::Body;
use crate::stored::{Version2, layout};

layout! {
    Body Version2 { parties, code, granted_at, withdrawn_at, open_orders }
    then { bounds, day, overdue }
}
