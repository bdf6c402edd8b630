//! Translates the WeChat Pay API v3 wire format to paycore calls. `docs/wechatpay.md` lists what is supported.
//!
//! The listener is an ordinary client of a gateway, and keeps nothing. What the format has and the ledger lacks, such as an
//! order's `notify_url`, is stored in the ledger as metadata or as a bookmark. Notifications are the cluster's webhooks,
//! translated on their way. So a listener can be killed at any moment, and several can serve one address.

mod api;
mod bills;
mod call;
mod certificate;
mod command;
mod config;
mod error;
mod fees;
mod format;
mod input;
mod key_mode;
mod keys;
mod known_fields;
mod listener;
mod notifications;
mod records;
mod server;
mod signature;

pub use command::{Args, run};
pub use config::Config;
pub use keys::{PemKeyPair, random_token};
pub use server::{Server, start};
