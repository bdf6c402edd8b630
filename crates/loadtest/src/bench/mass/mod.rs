//! Mass events: every credit line is billed, or every score updated, in one instant while transfers go on.
//!
//! The cluster has a test clock. Halfway through the run it is advanced to the event, and the advance returns when every
//! deadline has run. That splits the transfers' latencies into `before`, `during` and `after`, however long the event takes.

mod customers;
mod event;
mod lines;
mod memory;
mod report;
mod scores;

pub(super) use event::{CLOCK_START, MassEvent, MassKind, MassPlan};
pub(super) use report::MassReport;
