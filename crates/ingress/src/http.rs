//! The HTTP/JSON API.
//!
//! Routes, JSON and OpenAPI are derived from the proto files by the `transcode` crate. `derived.rs` turns a request into the
//! method's message and calls the gRPC service in process, so the two APIs cannot disagree. Only what is specific to HTTP (a
//! path, a method, a media type, malformed JSON) is refused here. `app.rs` lists the few routes with handlers of their own.
//!
//! - **Keys.** Every mutating call carries `Idempotency-Key`, after draft 07 of the IETF's document of that name: a quoted
//!   string, or a bare token. A replayed answer says `Idempotent-Replayed: true`.
//! - **Errors** are `application/problem+json` (RFC 9457), made from the catalogue. 504 is the one status after which
//!   nobody knows: `outcome` is `unknown`, and the same key may be sent again.
//! - **Numbers.** Amounts are whole minor units. A fraction is refused, also one like `1.0`; so is a field that nobody
//!   knows, and one that is there twice.
//! - **Deadlines.** `Grpc-Timeout`, the header that gateways from HTTP to gRPC read already, with gRPC's own syntax: one
//!   to eight digits and a unit, such as `500m`; 10 s when it is absent, never more than a minute.
//! - **Traces.** `traceparent`, W3C's, in; and out with the answer to a call that is traced.
//!
//! **Threads.** Everything runs on the thread that polls [`serve`]. actix-web's own server would start a thread that
//! accepts and one that works, and each request would cross over to the router's thread and back. Here the connections
//! are tasks of a `LocalSet` on their worker's thread, and actix's HTTP/1.1 dispatcher and routing run as they are.
//!
//! Invariants:
//! - Connections, heads (actix's 128 KiB and 96 fields), bodies, batches being read, and idle time have bounds (A11).
//! - Every API request is authenticated, in `extract`, before its body is read.

mod aliases;
mod amounts;
mod app;
mod around;
mod banks;
mod batch;
mod bills;
mod clock;
mod derived;
mod events;
mod extract;
mod feed;
mod files;
mod key;
mod metadata;
mod openapi;
mod outcome;
mod pages;
mod payroll;
mod place;
mod posted;
mod problem;
mod requests;
mod server;
mod server_sent;
mod trace;
mod transfers;

pub(crate) use batch::Batches;
pub(crate) use server::serve;
