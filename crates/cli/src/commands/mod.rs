//! The commands, one module per family, each with its `Args` and its `run`.
//!
//! A command reads its flags, makes a call, and prints the result. If the call moves money, its
//! idempotency key is generated once before the first attempt and printed, so that the call can be
//! retried safely.

pub mod account;
pub mod alias;
mod annotation;
mod api_view;
pub mod asset;
pub mod audit;
pub mod balance;
pub mod bank_account;
pub mod bill;
pub mod card;
mod certs;
pub mod charge;
pub mod clock;
pub mod closure;
pub mod cluster;
pub mod code;
pub mod config;
mod context;
pub mod credential;
pub mod credit;
pub mod directory;
pub mod envelope;
pub mod event;
pub mod export;
pub mod feed;
pub mod get_transfer;
pub mod hold;
pub mod household;
pub mod import;
pub mod init;
pub mod keys;
pub mod list;
pub mod local;
pub mod log;
pub mod lookup;
pub mod multi_transfer;
pub mod named_context;
pub mod offer;
pub mod password;
pub mod pay;
pub mod payee;
mod payment_file;
pub mod payroll;
pub mod period;
pub mod read_all;
pub mod refund;
pub mod repayment;
mod resolver;
pub mod reverse;
pub mod score;
pub mod service;
pub mod service_order;
pub mod statement;
pub mod tables;
pub mod tenants;
pub mod transaction;
pub mod transfer;
pub mod treasury;
pub mod trial_balance;
pub mod unclaimed;
mod views;
pub mod wallet;
pub mod webhook;
