//! Group commit: a bounded queue that gathers the next batch while earlier ones are in flight.
//!
//! A log entry costs about the same whether it carries one request or two thousand. So callers do
//! not write entries; they [join](GroupCommit::join) a queue. A caller that finds no active driver
//! becomes the [`Driver`], and [seals](Driver::seal) the queued items into [`Batch`]es. Each batch
//! holds an in-flight slot, a [`Flight`], until it [lands](Flight::land), that is, completes. A
//! driver's *turn* lasts until it can seal no further batch.
//!
//! There is no batching timer. While a slot is free, a batch is sealed at once, however small.
//! While all slots are taken, items accumulate, and the caller that lands a batch drives the next.
//! Batch size thus adapts to the load.
//!
//! ```no_run
//! use group_commit::{Driver, Flight, GroupCommit, Limits, Weight};
//!
//! // Replicates batch after batch. A real one would not wait for one before sealing the next.
//! fn drive(mut driver: Driver<&'static str>) {
//!     let mut flights = Vec::new();
//!     while let Some(batch) = driver.seal() {
//!         println!("one entry, one sync: {:?}", batch.items);
//!         flights.push(batch.flight);
//!     }
//!     flights.into_iter().filter_map(Flight::land).for_each(drive);
//! }
//!
//! let group = GroupCommit::new(Limits {
//!     waiting_max: Weight { items: 65_536, bytes: 64 << 20 },
//!     batch_max: Weight { items: 2_048, bytes: 1 << 20 },
//!     batches_in_flight_max: 4,
//! });
//! let joined = group.join("a frame of three", Weight { items: 3, bytes: 300 }).expect("it is empty");
//! joined.driver.into_iter().for_each(drive);
//! ```
//!
//! # Invariants
//!
//! - **G1** Each queued item is handed out exactly once: in a batch, by [`GroupCommit::cancel`], or
//!   by [`GroupCommit::close`]. A refused item is never queued, and is returned with the error.
//! - **G2** Each [`Lane`] is FIFO, within and across batches, and the lanes share the batches as in a
//!   [`FairQueue`]. An item that does not fit ends the batch, and smaller items behind it do not
//!   overtake it.
//! - **G3** There are never two drivers.
//! - **G4** The queue, each batch and the number of batches in flight are bounded. No batch is
//!   empty.
//! - **G5** No wake-up is lost: while an item is queued and a slot is free, there is a driver,
//!   unless a turn was lost (below).
//! - **G6** Each operation is one critical section that runs no caller code, so a caller that
//!   panics or is cancelled leaves the queue consistent.
//!
//! # A lost turn
//!
//! A turn is lost when a [`Driver`] is dropped before [`Driver::seal`] returned `None`, or a
//! [`Flight`] is dropped without landing. Both happen when a task panics or is cancelled. The turn
//! ends or the slot is freed, and queued items keep their order, but there may be no driver. The
//! next accepted join, landing or [`GroupCommit::drive`] creates one.
//!
//! A full queue refuses joins, and with no batch in flight there are no landings. So the timer that
//! cancels overdue items should also call [`GroupCommit::drive`]. A lost turn then lasts at most
//! one timer period.
//!
//! A drop does not create a driver, because that would run the owner's code during a shutdown or a
//! panic.

mod fair;
mod lane;
mod queue;
mod turn;

pub use fair::{FairQueue, Place};
pub use lane::{Lane, Priority};
pub use queue::{Limits, Refused, Ticket, Weight};
pub use turn::{Batch, Driver, Flight, GroupCommit, Joined};
