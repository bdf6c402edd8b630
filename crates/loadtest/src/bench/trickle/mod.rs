//! `--trickle`: a steady rate of checkouts and repayments beside the load, to show whether the rest
//! of the business notices a peak.
//!
//! The load's tenant and one other each have a [shop]: protected wallets with a device and a card,
//! and merchants. Their [payments](payment) have their own thread and connections, so that a busy
//! generator adds nothing to their latency. Each is retried until it is done, and afterwards
//! [compared](judge) with the ledger. The [report] has a line for each tenant and kind.

mod judge;
mod payment;
mod report;
mod shop;

pub(super) use judge::{Judged, judge};
pub(super) use payment::{Pace, Stream, run};
pub(super) use report::{Line, lines, note_seconds};
pub(super) use shop::{Shop, other_tenant};
