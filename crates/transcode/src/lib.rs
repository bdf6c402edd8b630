//! HTTP routes, JSON and OpenAPI, derived from the public protobuf descriptors.
//!
//! An operation is written once, as an RPC with an `(http)` option. This crate reads that option and gives:
//!
//! - a [`Route`], which turns a path, a query and a body into the RPC's request, and finds an invalid field in them again;
//! - [`Json`] and [`to_json`], which write any public message;
//! - [`openapi`], which describes both;
//! - an [`Audience`]'s rules, which open a method to a restricted credential.
//!
//! The conventions are decided in two places: `field.rs` for a field's name and type, and `layout.rs` for the members of a
//! response. The readers, the writer and the schemas all follow those two, so the document cannot drift from the API.
//!
//! No message is decoded on the way. `body.rs` turns JSON into protobuf's records and `write.rs` turns them back, both by tables
//! that are prepared once from the descriptors.
//!
//! Only JSON types are checked here. The RPC checks the values, so gRPC and HTTP refuse the same requests. Nothing here does IO.

mod access;
mod amount;
mod body;
mod descriptors;
mod field;
mod layout;
mod message;
mod operation;
mod path;
pub mod query;
mod records;
mod rfc3339;
mod route;
mod schema;
pub mod strict;
#[cfg(test)]
mod tests;
mod text;
mod write;

pub use access::{Audience, enum_value, field_name, method_at, own_rows};
pub use amount::{SentAmount, currency_of};
pub use descriptors::{method_taking, to_dynamic};
pub use message::AnyMessage;
pub use operation::{OpenApi, openapi};
pub use prost_reflect::{DynamicMessage, MethodDescriptor};
pub use records::Malformed;
pub use rfc3339::time_text;
pub use route::{Decoded, Route, Verb, routes};
pub use write::{Json, to_json};
