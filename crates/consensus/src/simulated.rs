//! Support for simulated nodes. Each node's tasks run in a simulated process of
//! `runtime::simulated`. The log uses [`storage::log::SimDisk`], the checkpoints use
//! [`storage::store::SimFiles`], and the network is [`SimNetwork`].

pub use crate::transport::simulated::{FaultProfile, Passage, SimNetwork};
