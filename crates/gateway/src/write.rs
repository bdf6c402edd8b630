//! The one way for a write. Single calls, batches and sessions, over gRPC and HTTP, all pass through the [`Writer`].
//!
//! | Stage | What it does | Where |
//! | --- | --- | --- |
//! | Resolve | Reads what a transaction or a reversal leaves out, and the payee of a hold or a claim | `transactions`, `payees` |
//! | Guard | Looks for the key under the former accounts of a moved alias, and at other sources of funds | `moved_aliases`, `credit_sources`, `rival_keys` |
//! | Judge | Asks the risk engine, and names the reported payees of charges and offers | `risk`, `reported_payees` |
//! | Attribute | Attaches the operator's audit record, a device's signature and the tags of metadata, and names a restricted credential | `operator_write`, `signed`, `pipeline` |
//! | Submit | Masks card numbers, queues the request for its shard's leader, and waits for the reply | `card_numbers`, `router`, `call` |
//! | Explain | Adds the reasons to a multi-leg transfer that was returned | `pipeline` |
//! | Retry | Sends a request again if `KEY_REUSED` was not about it | `retries`, `other_scope`, `old_keys` |
//!
//! A call that creates an order and pays it takes these stages for each request (`new_orders`, `new_charges`).
//!
//! The order decides which error wins. A request that a stage stops keeps its place, and later stages pass over it. Most requests
//! need no stage before submitting, and are encoded straight into their frame.
//!
//! Invariants:
//! - Only this module submits a write, or reacts to `KEY_REUSED`.
//! - A write's result is a typed [`WriteError`] until a service answers its caller.
//! - No retry lets one key move money twice: see `retries`.

mod call;
mod card_numbers;
mod credit_sources;
mod error;
mod moved_aliases;
mod new_charges;
mod new_orders;
mod old_keys;
mod operator_write;
mod other_scope;
mod payees;
mod pipeline;
mod reported_payees;
mod retries;
mod risk;
mod rival_keys;
mod router;
mod signed;
mod transactions;

#[cfg(test)]
pub(crate) use call::test_call;
pub(crate) use call::{Call, Finished, FrameDone, LARGE_CALL_REQUESTS, Way};
pub use call::{Caller, Sender};
pub(crate) use error::WriteResult;
pub use error::{Halt, WriteError, Written};
pub use operator_write::OperatorWrite;
pub(crate) use other_scope::Sign;
pub(crate) use payees::KnownPayees;
pub use pipeline::Writer;
pub(crate) use retries::is_contested;
pub(crate) use risk::RiskCheck;
pub use risk::{PROOF, Payment, RiskEngine, Verdict};
pub use router::Router;
pub use transactions::Transactions;
