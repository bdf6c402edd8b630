//! Repayments of a line. One by card is answered when its bank has paid.

use futures::{StreamExt, stream};
use runtime::Instant;
use wire::convert::ToIntent;
use wire::convert::credit::LineId;
use wire::proto::v1;
use wire::proto::v1::credit_operation::Request as Operation;
use wire::proto::v1::outcome::Result as Outcome;

use super::{Reply, with_activity};
use crate::api::Api;
use crate::auth::Grant;
use crate::write::Caller;

/// The card debits of one batch that are watched at a time.
const WAITS_AT_ONCE: usize = 256;

pub(super) trait Repayment {
    /// The line or the plan.
    fn name(&self) -> &str;
    fn has_card(&self) -> bool;
    fn no_wait(&self) -> bool;
}

macro_rules! repayments {
    ($($request:ident),+) => {$(
        impl Repayment for v1::$request {
            fn name(&self) -> &str {
                &self.name
            }

            fn has_card(&self) -> bool {
                !self.card.is_empty()
            }

            fn no_wait(&self) -> bool {
                self.no_wait
            }
        }
    )+};
}

repayments!(
    RepayCreditRequest,
    SettleCreditPlanRequest,
    PrepayCreditPlanRequest,
    PayOffCreditRequest
);

/// The line of a batch's operation and its `no_wait`, if it debits a card.
pub(super) fn awaited_line(
    grant: &Grant,
    operation: &v1::CreditOperation,
) -> Option<(LineId, bool)> {
    let repayment: &dyn Repayment = match operation.request.as_ref()? {
        Operation::Repay(it) => it,
        Operation::Settle(it) => it,
        Operation::Prepay(it) => it,
        Operation::PayOff(it) => it,
        _ => return None,
    };
    let line = repayment.has_card().then(|| LineId::within(repayment.name(), grant.context()))?;
    Some((line.ok()?, repayment.no_wait()))
}

impl Api {
    pub(super) async fn repay_line(
        &self,
        grant: &Grant,
        asked: &(impl Repayment + ToIntent + Sync),
        caller: Caller,
    ) -> Reply<v1::Posted> {
        let deadline = caller.deadline;
        let (mut posted, line) = self.write_line(grant, asked, asked.name(), "", caller).await?;
        if asked.has_card() {
            posted = self
                .await_card(grant.tenant, line.account, posted, asked.no_wait(), deadline)
                .await?;
        }
        Ok(with_activity(posted, &line))
    }

    /// Gives each posted operation that has an awaited line the result of its card.
    pub(super) async fn await_cards(
        &self,
        grant: &Grant,
        lines: Vec<Option<(LineId, bool)>>,
        outcomes: &mut [v1::Outcome],
        deadline: Instant,
    ) {
        let mut waits = Vec::new();
        for (line, outcome) in lines.into_iter().zip(outcomes) {
            let (Some((line, no_wait)), Some(Outcome::Posted(posted))) = (line, &outcome.result)
            else {
                continue;
            };
            let posted = posted.clone();
            waits.push(async move {
                let paid =
                    self.await_card(grant.tenant, line.account, posted, no_wait, deadline).await;
                if let Err(why) = paid {
                    *outcome = v1::Outcome::from(&why);
                }
            });
        }
        stream::iter(waits).buffer_unordered(WAITS_AT_ONCE).collect::<()>().await;
    }
}
