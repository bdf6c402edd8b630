//! The HTTP/JSON API.
//!
//! Routes, JSON and OpenAPI are derived from the proto files by the `transcode` crate. `derived.rs`
//! turns a request into the method's message and calls the gRPC service in process, so the two APIs
//! cannot disagree. Only errors specific to HTTP (path, method, media type, malformed JSON) are
//! detected here. `app.rs` lists the few routes with handlers of their own.
//!
//! - **Keys.** Every mutating call carries `Idempotency-Key` (IETF draft 07), as a quoted string or
//!   a bare token. A replayed response has `Idempotent-Replayed: true`.
//! - **Errors** are `application/problem+json` (RFC 9457), built from the catalogue. Only 504
//!   leaves the outcome open: `outcome` is `unknown`, and the caller retries with the same key.
//! - **Strict JSON.** Amounts are whole minor units. Fractions (even `1.0`), unknown fields and
//!   duplicate fields are refused.
//! - **Deadlines** use `Grpc-Timeout`, as other HTTP-to-gRPC gateways do: one to eight digits and a
//!   unit, such as `500m`. The default is 10 s, and the maximum a minute.
//! - **Traces** use the W3C `traceparent` header. The response to a traced call has it too.
//!
//! **Threads.** Everything runs on the thread that polls [`serve`]. actix-web's own server would
//! start acceptor and worker threads, and each request would cross to the router's thread and back.
//! Here connections are tasks of a `LocalSet` on their worker's thread, using actix's HTTP/1.1
//! dispatcher unchanged.
//!
//! Invariants:
//! - Connections, request heads (actix's 128 KiB and 96 fields), bodies, concurrent batches and
//!   idle time are bounded (A11).
//! - Every API request is authenticated, in `extract`, before its body is read.

mod aliases;
mod amounts;
mod app;
mod around;
mod banks;
mod batch;
mod batch_items;
mod batch_reads;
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
mod paths;
mod payroll;
mod personal_data;
mod place;
mod posted;
mod problem;
mod reads;
mod requests;
mod resources;
mod server;
mod server_sent;
mod signed;
mod trace;
mod transfers;

pub use app::path_parameters;
pub(crate) use batch::Batches;
pub(crate) use server::serve;
