//! The events of a service. They go to its merchant.

use bincode::{Decode, Encode};

use super::Stage;
use super::monitor::AbnormalOrder;

/// A change of a service. Encoded: variants are only added at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ServiceEvent {
    Entered(Stage),
    /// An operator changed its settings.
    Configured,
    SandboxRecorded,
    BreakerOpened,
    BreakerClosed,
    OrderFlagged(AbnormalOrder),
}
