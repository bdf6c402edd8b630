//! The command line: what can be asked, and how it is dispatched.
//!
//! One file a family of commands. Each reads its flags, makes one call, and shows the answer; where a call moves
//! money, its idempotency key is made once, before the first attempt, and shown, so that whatever happens after can be
//! asked for again.

mod account;
mod alias;
mod audit;
mod balance;
mod bill;
mod card;
mod certs;
mod charge;
mod cluster;
mod code;
mod command;
mod config;
mod directory;
mod envelope;
mod event;
mod hold;
mod import;
mod invocation;
mod keys;
mod log;
mod lookup;
mod multi_transfer;
mod offer;
pub(crate) mod options;
mod password;
mod pay;
mod payroll;
mod read_all;
mod repayment;
mod reverse;
mod statement;
mod tables;
mod teller;
mod tenants;
mod transfer;
mod unclaimed;
mod views;

pub(crate) use command::main;
pub(crate) use invocation::{Invocation, block_on};
