//! Pay Score (微信支付分): a number from 0 to 1,000 that decides whether a customer may use first and pay later.
//!
//! A customer's score is an order without money on the customer's shard. It is dormant except for
//! its update at 03:00, a request, or a message from a service order or a credit line.
//!
//! The record keeps *evidence*: six months of daily counts, the incidents and the tenant's inputs.
//! The score is computed from that and the published table, and is never adjusted in place. So
//! evidence expires by being dropped, and an upheld appeal only has to strike out one incident.
//!
//! Invariants:
//! - Only the record and its history contain the number. No event or message does.
//! - While an appeal is open, no freeze or restriction refuses a benefit, and none is announced.
//! - A default counts, and keeps the score out of the green zone, for as long as its debt is unpaid.
//! - History only grows: a reversal is a new row.

mod action;
mod activity;
mod body;
mod formula;
mod history;
mod incident;
mod opening;
mod order;
mod sanctions;
mod standing;
mod stored;
mod update;

pub use action::{Action, ID_BYTES_MAX, Inputs, STATEMENT_BYTES_MAX};
pub use activity::{DailyCounts, score_day, window_start};
pub use body::Body;
pub use formula::{Evidence, SubScores};
pub use history::{Change, Reason, history};
pub use incident::{Appeal, Cause, INCIDENTS_MAX, Incident, REVIEWS_MAX};
pub use opening::Terms;
pub(crate) use order::Scores;
pub use order::{APPEAL_OPEN, APPEALED};
pub use sanctions::Sanctions;
pub(crate) use standing::Standing;

pub use crate::event::score::{AppealState, ScoreEvent, Zone};
pub use crate::message::score::{
    Benefit, CreditMessage, Decision, Gate, Message, ReasonClass, record_id,
};
pub use crate::model::birth_date::BirthDate;
pub use crate::tables::score::SCORE_MAX;
