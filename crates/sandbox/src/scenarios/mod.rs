//! The scenarios. Each causes its abnormal case, checks the cluster's reaction, and delivers the
//! resulting webhooks. Each has its own customer and orders, so any one can be played alone.

mod callbacks;
mod catalogue;
mod checkout;
mod idempotency;
mod outages;
mod payments;
mod refunds;
mod service_orders;

pub(crate) use catalogue::SCENARIOS;
