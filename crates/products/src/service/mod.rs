//! A merchant's *service*: what its pay-later orders are placed under, and how it is onboarded.
//!
//! ```text
//! applied ─▶ auditing ─▶ to be signed ─▶ sandbox ─▶ gray ─▶ live
//!                                                     gray or live ◀─▶ suspended
//!               └─▶ rejected                       any open stage ─▶ offboarded
//! ```
//!
//! The record is an order on the merchant's shard that holds no money. Each service order asks it for
//! [`Admission`], and later reports its [`Outcome`]. Those messages are the only input of the conversion
//! gate, the circuit breaker and the monitor, so no caller can supply their numbers.
//!
//! The record never ends, because orders that were admitted before offboarding still report to it.

mod admission;
pub mod authorization;
mod body;
mod breaker;
mod gates;
mod lifecycle;
mod message;
mod monitor;
mod order;
mod stored;
mod terms;
mod user;

pub use body::Body;
pub use breaker::{Breaker, BreakerSettings, BreakerState};
pub use gates::{GrayRelease, SCENARIOS, SandboxRun};
pub use ledger::ServiceStage as Stage;
pub use lifecycle::{Action, Settings, TESTERS_MAX};
pub use message::{Admission, Admit, Message, Outcome};
pub use monitor::OrderCounts;
pub(crate) use order::Services;
pub use order::{LIST, list_state};
pub use terms::{Mode, Policy, THRESHOLD_MAX, Terms, is_code, is_text, record_id};
pub(crate) use user::ServiceUsers;

pub use crate::event::service::{AbnormalOrder, Anomaly, ServiceEvent};
