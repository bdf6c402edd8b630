//! The Rust SDK under its first name, so that `client = { path = … }` and `client = { git = … }` keep working.
//!
//! New programs should depend on `paycore-client`. Both names give the same types.

pub use paycore_client::*;
