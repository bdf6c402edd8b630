//! Webhook delivery. `docs/webhooks.md` describes the messages.
//!
//! A shard leader sends a round of an endpoint's events, and reports the results to the ledger.
//! Only the ledger decides what is retried and when, so nothing here has to survive a restart.

mod encryption;
mod failure;
mod http;
mod retry_after;
mod sender;

pub(crate) use sender::Sender;
