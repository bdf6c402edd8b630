//! What the orders of different products send each other. With these types below both, neither
//! product imports the other.

pub(crate) mod consent;
pub(crate) mod credit;
pub mod household;
pub(crate) mod recovery;
pub(crate) mod score;
pub(crate) mod service_order;
mod stored;
