//! Notifications to each order's `notify_url`.
//!
//! ```text
//! shard leader ──webhook──▶ listener ──notification──▶ merchant
//!              ◀──204 or 502──       ◀──200, 204 or a failure──
//! ```
//!
//! The listener is the webhook endpoint of the merchant's account, and acknowledges a webhook only after the merchant has
//! acknowledged its notification. The queue and the retry plan are thus the ledger's, and outlive any process.

mod relay;
mod stalled;
mod translate;
mod webhook;

pub(crate) use relay::relay;
pub(crate) use stalled::StalledUrls;
pub(crate) use webhook::{subscribe, webhook_path};
