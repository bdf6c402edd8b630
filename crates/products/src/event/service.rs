//! The events of a service. They go to its merchant.

use bincode::{Decode, Encode};
use ledger::{AccountId, OrderId, ServiceStage as Stage};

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

/// Why an order is abnormal. Encoded: variants are only added at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Anomaly {
    /// Its first attempt to collect failed.
    CollectionFailed,
    Defaulted,
    /// It was paid with at least 90% of the service's risk cap.
    NearRiskCap,
    /// The customer has placed at least five orders in ten minutes.
    Burst,
}

/// A finding of the monitor, stored as a child record of the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AbnormalOrder {
    pub order: OrderId,
    pub customer: AccountId,
    /// The amount owed or paid, or the risk fund in a burst, in minor units.
    pub amount: u64,
    pub anomaly: Anomaly,
}
