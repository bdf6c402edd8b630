//! Refuses to convert a purchase into instalments without its charge. A refund would repay other debt, and leave the plan's fees.

use ledger::{Command, OrderId};
use products::credit::order::{Action, Activity, ActivityKind, ActivityState, is_line};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, Refusal, counter_name};

use super::reads::Reader;
use crate::api::{Api, refused};
use crate::auth::Grant;

impl Api {
    pub(super) async fn require_charge(
        &self,
        grant: &Grant,
        Intent { request, .. }: &Intent,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Command::Act { order, action } = request.command.bare() else { return Ok(()) };
        let Some((Action::ConvertPurchase { amount, payee: None, .. }, _)) =
            Action::read(action).filter(|_| is_line(*order))
        else {
            return Ok(());
        };
        let reader = Reader::of(self, grant.clone(), deadline.into());
        let unbilled = match reader.order(*order, 0).await {
            Err(status) if status.code() == Code::NotFound => return Ok(()),
            line => reader.unbilled_activities(&line?).await?,
        };
        let is_purchase = |it: &&Activity| {
            (it.kind, it.state, it.amount, it.plan)
                == (ActivityKind::Purchase, ActivityState::Done, amount.minor(), None)
        };
        // A later activity with the same charge has converted or refunded the purchase.
        let is_untouched =
            |charge| unbilled.iter().filter(|it| it.payee == Some(charge)).count() == 1;
        let mut payees = unbilled.iter().filter(is_purchase).filter_map(|it| it.payee);
        let Some(charge) = payees.find(|it| OrderId::of_payee(*it).is_some() && is_untouched(*it))
        else {
            return Ok(());
        };
        if self.is_answered(grant, request, deadline).await? {
            return Ok(());
        }
        let why = format!(
            "missing, and the amount is the price of {}; name the purchase's charge (--charge), so that its refunds reduce the plan",
            counter_name(charge)
        );
        Err(refused(Refusal::field("charge", why)))
    }
}
