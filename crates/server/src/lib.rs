//! The processes of a cluster: a node and a gateway, each with its admin port.
//!
//! This crate wires `consensus`, `shard` and `gateway` to a topology file and to the outside: banks, webhook receivers,
//! the risk engine and the key file.

mod admin;
mod external_calls;
pub mod gateway;
mod keys;
mod lifecycle;
mod memory;
pub mod node;
mod risk;
mod sockets;
mod webhooks;

pub use admin::{Ports, Supervisor};
pub use sockets::Sockets;
