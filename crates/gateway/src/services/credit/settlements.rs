//! Refuses to take a charge for early repayment that the caller has not seen.
//!
//! Without such a charge, the price is the debt with its interest to the day, and needs no quote.

use ledger::{Command, Rejection};
use products::credit::line::{Funds, Operation};
use products::credit::order::{Action, Servicing, is_line};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, Refusal};
use wire::proto::v1;
use wire::status;

use super::reads::Reader;
use crate::api::{Api, refused};
use crate::auth::Grant;

impl Api {
    pub(super) async fn require_quote(
        &self,
        grant: &Grant,
        Intent { request, .. }: &Intent,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Command::Act { order, action } = request.command.bare() else { return Ok(()) };
        let plan = match Action::read(action).filter(|_| is_line(*order)) {
            Some((Action::Settle { plan, quoted: None, .. }, _)) => Some(plan),
            Some((Action::Service(Servicing::PayOff { quoted: None, .. }), _)) => None,
            _ => return Ok(()),
        };
        let line = match Reader::of(self, grant.clone(), deadline.into()).order(*order, 0).await {
            Err(status) if status.code() == Code::NotFound => return Ok(()),
            found => found?,
        };
        // A key keeps the outcome that it has (A4).
        if !line.charges_for_settling(plan)
            || self.reads.is_known(&request.scoped_key(), deadline).await?
        {
            return Ok(());
        }
        Err(unquoted())
    }

    /// A prepayment's action has no quoted price, so it is compared here. The key stays free.
    pub(super) async fn check_prepayment(
        &self,
        grant: &Grant,
        asked: &v1::PrepayCreditPlanRequest,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Ok(Intent { request, .. }) = grant.read(asked) else { return Ok(()) };
        let Command::Act { order, action } = request.command.bare() else { return Ok(()) };
        let Some((Action::Prepay { plan, amount, how, .. }, _)) = Action::read(action) else {
            return Ok(());
        };
        let line = match Reader::of(self, grant.clone(), deadline.into()).order(*order, 0).await {
            Err(status) if status.code() == Code::NotFound => return Ok(()),
            found => found?,
        };
        let price = line.price(Operation::Prepay(plan, Funds::Wallet, amount.minor(), how));
        let Some(price) = price else { return Ok(()) };
        let quoted = asked.quoted.as_ref().map(|it| u64::try_from(it.units_minor).unwrap_or(0));
        let why = match quoted {
            Some(quoted) if quoted < price => {
                status::rejection(&Rejection::QuoteExpired { quoted, price }, false)
            }
            None if line.charges_for_settling(Some(plan)) => unquoted(),
            Some(_) | None => return Ok(()),
        };
        if self.is_answered(grant, &request, deadline).await? { Ok(()) } else { Err(why) }
    }
}

fn unquoted() -> Status {
    let why = "missing, and this product charges for repaying early; get a quote and send its price (`--at-most` in the CLI)";
    refused(Refusal::field("quoted", why))
}
