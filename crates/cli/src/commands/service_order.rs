//! `paycore service-order`: orders that are used first and paid afterwards.

mod args;
mod customer;
mod order;
mod view;

pub use args::Args;
pub use order::run;
