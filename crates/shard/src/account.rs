//! One actor for each account.
//!
//! Every request passes through the actor of its *subject*: the paying account, or the hold or
//! order that it names. The actor does three things before a request reaches the group commit:
//!
//! - It passes the account's requests on in arrival order. In the group commit, a more urgent one may still overtake.
//! - It joins a retry to its original if that is still open, so both get one answer from one log
//!   record.
//! - It limits the account to a fair share of the batches in flight, and queues the rest in its
//!   mailbox.
//!
//! Credits from other accounts do not pass through the actor. The log orders them.
//!
//! The actors are virtual, as in Orleans. The first request activates one, and the last answer
//! returns it to a pool for reuse by another account. An actor holds no balance (A3), so activation
//! loads nothing.
//!
//! | File | Job |
//! | --- | --- |
//! | `state.rs` | An actor's logic, as a plain state machine. The simulator runs it directly |
//! | `originals.rs` | Its open requests by key, and their duplicates |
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
