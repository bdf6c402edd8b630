//! The limits on a charge's refunds and sharing. Card payments and credit purchases follow them too.

pub const REFUNDS_MAX: u32 = 50;

/// Days after a payment's date during which it can be refunded.
pub const REFUND_DAYS: u32 = 365;

pub const SHARINGS_MAX: u32 = 50;

pub const RECEIVERS_MAX: usize = 50;

/// Maximum distinct partners of one payment. It bounds the order's body.
pub const PARTNERS_MAX: usize = 300;
