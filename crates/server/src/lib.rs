//! The processes of a cluster: a node and a gateway, each with its admin port.
//!
//! This crate wires `consensus`, `shard` and `gateway` to a topology file and to the outside: banks, webhook receivers,
//! the risk engine and the key file.

mod addresses;
mod admin;
mod certificates;
mod damage;
mod external_calls;
mod fixed_settings;
pub mod gateway;
mod in_transit;
mod keys;
mod lifecycle;
mod memory;
mod memory_limit;
pub mod node;
mod partition;
mod risk;
mod sockets;
mod webhooks;

pub use admin::{Ports, Supervisor};
pub use partition::Partition;
pub use sockets::Sockets;
