//! Refuses to take a charge for early repayment that the caller has not seen.
//!
//! Without such a charge, the price is the debt with its interest to the day, and needs no quote.

use ledger::Command;
use products::credit::order::{Action, Servicing, is_line};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, Refusal};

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
        let why = "missing, and this product charges for repaying early; get a quote and send its price (`--at-most` in the CLI)";
        Err(refused(Refusal::field("quoted", why)))
    }
}
