//! The bytes of the messages that have grown.

use super::service_order::Grant;
use crate::stored::layout;

layout! {
    Grant { parties, code, request }
    then { bounds }
}
