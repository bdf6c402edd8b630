//! One actor for each account.
//!
//! Every request passes through the actor of its *subject*: the paying account, or the hold or order that it names. The
//! actor decides the order of that account's requests, joins duplicates, and keeps a flood within its share of the batches.
//! Credits from other accounts do not pass it; the log orders them.
//!
//! The actors are virtual, as in Orleans. The first request activates one, and the last answer passivates it into a pool, from
//! which it is bound to another account. An actor holds no balance (A3), so activation loads nothing.
//!
//! | File | Job |
//! | --- | --- |
//! | `state.rs` | An actor's logic, as a plain state machine. The simulator runs it directly |
//! | `originals.rs` | Its open requests by key, and their copies |
//! | `actor.rs` | The actix actor around it, which nodes run |
//! | `registry.rs` | Activation, passivation and the bound on live actors |

mod actor;
mod originals;
mod registry;
mod state;

pub(crate) use actor::ActixAccount;
pub(crate) use registry::{Accounts, Activity};
pub use state::{AccountActor, AccountState};
pub(crate) use state::{Admission, QueuedRequest};
