//! A gateway's listeners: gRPC, HTTP/JSON with its OpenAPI description, the console and the wallet.
//!
//! The services themselves are in the `gateway` crate, which opens no port, so the simulator runs them too. This crate accepts
//! connections and turns bytes into calls of those services. An HTTP route calls its gRPC method in process, so the two APIs
//! cannot disagree.

mod by_name;
mod dispatch;
mod grpc;
mod guard;
mod hosts;
mod http;
mod in_process;
mod personal_data;
mod renewal;
mod routes;
mod server;
mod signed;
mod threads;
mod web;
mod worker;

pub use hosts::AllowedHosts;
pub use http::path_parameters;
pub use server::Gateway;
pub use threads::WorkerProbe;
pub use web::Web;
pub use worker::ServeError;
