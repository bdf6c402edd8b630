//! The list of scenarios.

use anyhow::Result;
use futures::future::LocalBoxFuture;

use super::{callbacks, idempotency, outages, payments, refunds, service_orders};
use crate::session::Session;

pub(crate) struct Scenario {
    pub(crate) number: u8,
    pub(crate) name: &'static str,
    steps: fn(&mut Session) -> LocalBoxFuture<'_, Result<()>>,
}

impl Scenario {
    /// Runs the scenario's steps, and then delivers any remaining events.
    pub(crate) async fn play(&self, session: &mut Session) -> Result<()> {
        (self.steps)(session).await?;
        session.deliver().await
    }
}

macro_rules! scenarios {
    ($($number:literal $name:literal $steps:path;)*) => {
        [$(Scenario { number: $number, name: $name, steps: |session| Box::pin($steps(session)) }),*]
    };
}

pub(crate) static SCENARIOS: [Scenario; 30] = scenarios! {
    1 "time-out before the bank" outages::bank_request_lost;
    2 "time-out after the bank paid" outages::bank_response_lost;
    3 "duplicate callback" callbacks::duplicate;
    4 "callback before the reply" callbacks::early;
    5 "lost callback" callbacks::lost;
    6 "bad signature" callbacks::bad_signature;
    7 "replayed nonce" callbacks::replayed;
    8 "clock skew" callbacks::clock_skew;
    9 "same key, same body" idempotency::same_body;
    10 "same key, other body" idempotency::other_body;
    11 "same key, concurrently" idempotency::concurrent;
    12 "insufficient balance" payments::insufficient_balance;
    13 "limit exceeded" payments::limit_exceeded;
    14 "frozen payer" payments::frozen_payer;
    15 "closed payee" payments::closed_payee;
    16 "expired order" payments::expired;
    17 "cancel races with payment" payments::cancel_race;
    18 "refund above the payment" refunds::too_large;
    19 "concurrent refunds" refunds::concurrent;
    20 "51st refund" refunds::too_many;
    21 "refund after 365 days" refunds::too_late;
    22 "total above the risk fund" service_orders::above_risk_fund;
    23 "total differs from the items" service_orders::total_mismatch;
    24 "total modified upwards" service_orders::modified_upwards;
    25 "paid elsewhere during a debit" service_orders::sync_while_paying;
    26 "debit fails for 30 days" service_orders::default;
    27 "authorization withdrawn" service_orders::withdrawn;
    28 "leader change during an order" outages::leader_change;
    29 "shard unreachable" outages::shard_unreachable;
    30 "rate limited" outages::rate_limited;
};
