//! A credit line as an order of the ledger.
//!
//! The order is on its wallet's shard, never holds money and never ends, so its history outlasts
//! closing. It is dormant between timers. Each step brings the [`Line`](crate::credit::line::Line) up to
//! date, performs the request, and commits one journal with the records and events.
//!
//! A payment that waits for a bank or another shard is *pending*. It passes through the shard's
//! credit clearing account, and changes the debt only once it is confirmed.
//!
//! Start reading at `action.rs`, then `draft.rs` and `timers.rs`.

mod action;
mod amendment;
mod autopay;
mod body;
mod bounce;
mod cap;
mod decisions;
mod draft;
mod earned;
mod exposure;
mod history;
mod import;
mod journal;
mod offer;
mod pending;
mod person;
mod product;
mod raise;
mod recovery;
mod rejection;
mod repeats;
mod requests;
mod restore;
mod servicing;
mod stored;
mod timers;
mod withdrawal;

pub use action::{Action, Purchase, Terms};
pub use amendment::{AMENDMENT_REASON_BYTES_MAX, mark_id, read_mark_id};
pub use body::{Body, line_ids};
pub use earned::Earned;
pub(crate) use exposure::{OtherLines, lines_of_person};
pub use history::{Activity, Dated, History};
pub use import::{Import, LOAN_ID_BYTES_MAX};
pub use pending::{BANK_WAIT_MS, PENDING_MAX};
pub(crate) use product::CreditLines;
pub use product::{LINES, is_line, list_state};
pub use servicing::Servicing;

pub use crate::event::credit::{ActivityId, ActivityKind, ActivityState, CreditEvent};
pub use crate::loan::line::amendment::Amendment;
pub use crate::message::consent::Instalments;
pub use crate::message::credit::{Collected, Message};
pub use crate::model::ids::line_id;
