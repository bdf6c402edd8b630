//! The object that a create call returns.
//!
//! The ledger's outcome has only the resource's name, so the object is read after the write. The write is final by then:
//! a read that fails leaves the object out, and never turns the response into an error.

use std::time::Duration;

use runtime::{Instant, timeout};
use wire::proto::v1;

use super::customers::read_card;
use super::extract::Call;
use super::problem::Problem;
use super::views::Posted;

/// How long the read may delay a successful response: as long as one node may take to answer any read.
const READ_MAX: Duration = Duration::from_secs(2);

impl Call {
    /// Adds the resource `name` to the response, if it can be read in time.
    pub(super) async fn attach_created(&self, name: &str, posted: &mut Posted) {
        // Half of the remaining time is kept for the response to reach the caller.
        let remaining = self.deadline.saturating_duration_since(Instant::now());
        let limit = remaining.checked_div(2).unwrap_or_default().min(READ_MAX);
        match timeout(limit, self.read_created(name, posted)).await {
            Ok(Ok(())) => {}
            Ok(Err(why)) => tracing::debug!(name, %why, "a created resource could not be read"),
            Err(_) => tracing::debug!(name, "reading a created resource timed out"),
        }
    }

    async fn read_created(&self, resource: &str, posted: &mut Posted) -> Result<(), Problem> {
        let (reads, behalf, deadline) = (&self.doors.reads, self.grant.behalf(), self.deadline);
        let (name, segments) = (resource.to_owned(), resource.split('/').collect::<Vec<_>>());
        match *segments.as_slice() {
            ["accounts", _] => {
                let request = v1::GetAccountRequest { name, stale_ok: false };
                let account = reads.account(behalf, &request, deadline).await?;
                posted.account = Some(Box::new(account.into()));
            }
            ["charges", _] => {
                let request = v1::GetChargeRequest { name, stale_ok: false };
                let charge = reads.charge(behalf, &request, deadline).await?;
                posted.charge = Some(Box::new(charge.into()));
            }
            ["envelopes", _] => {
                let request = v1::GetEnvelopeRequest { name, stale_ok: false };
                let envelope = reads.envelope(behalf, &request, deadline).await?;
                posted.envelope = Some(Box::new(envelope.into()));
            }
            ["holds", _] => {
                let request = v1::GetHoldRequest { name, stale_ok: false };
                let hold = reads.hold(behalf, &request, deadline).await?;
                posted.hold = Some(Box::new(hold.into()));
            }
            ["offers", _] => {
                let request = v1::GetOfferRequest { name, stale_ok: false };
                let offer = reads.offer(behalf, &request, deadline).await?;
                posted.offer = Some(Box::new(offer.into()));
            }
            ["repayments", _] => {
                let request = v1::GetRepaymentRequest { name, stale_ok: false };
                let repayment =
                    reads.repayment(behalf, &request, &self.doors.banks, deadline).await?;
                posted.repayment = Some(Box::new(repayment.into()));
            }
            ["accounts", _, "cards", _] => {
                posted.card = Some(Box::new(read_card(self, resource).await?));
            }
            ["aliases", alias] => {
                let alias = self.doors.alias(&self.grant, alias.to_owned()).await?;
                posted.alias = Some(Box::new(alias.into()));
            }
            _ => {}
        }
        Ok(())
    }
}
