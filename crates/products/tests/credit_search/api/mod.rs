//! The public API without a network: the conversions that a gateway uses, called in its order.
//!
//! Authentication, paging and the indexes of lists are left to the system tests.

mod reads;
mod transcript;
mod writes;

pub(crate) use writes::{Api, CARD, TENANT, call, cny, request};
