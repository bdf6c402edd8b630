//! The exam: does a user's program pay each order exactly once, and report it truly, whatever fails?
//!
//! ```text
//! orders ──stdin──▶ program ──gRPC, HTTP──▶ proxy ──▶ two gateways ──▶ three nodes
//! reports ◀─stdout────┘                       └─ one scenario's faults, and each order's history
//! ```
//!
//! Nothing is left to chance. Each order has a payer of its own, so the proxy knows the order of every transfer, also inside a
//! batch or a session's frame. Each scenario aims its faults at one order, and passes only if they took effect. Only twins
//! share a payer, and with it their calls.
//!
//! The verdict comes from the balances and the program's reports. The recorded calls explain it.

mod answer;
mod call;
mod disturb;
mod history;
mod play;
mod program;
mod proxy;
mod report;
mod round;
mod scenarios;
mod upstream;
mod verdict;

pub(crate) use play::play;
pub(crate) use scenarios::SCENARIO_COUNT;
