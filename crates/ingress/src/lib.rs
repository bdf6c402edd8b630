//! A gateway's listeners: gRPC, HTTP/JSON with its OpenAPI description, and the console.
//!
//! The services themselves are in the `gateway` crate, which opens no port, so the simulator runs them too. This crate accepts
//! connections and turns bytes into calls of those services. An HTTP route calls its gRPC method in process, so the two APIs
//! cannot disagree.

mod dispatch;
mod hosts;
mod http;
mod in_process;
mod routes;
mod server;
mod threads;
mod worker;

pub use hosts::AllowedHosts;
pub use server::Gateway;
pub use threads::WorkerProbe;
pub use worker::ServeError;
