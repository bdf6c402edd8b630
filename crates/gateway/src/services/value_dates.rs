//! Reads by value date, and closed periods.

use ledger::ValueDate;
use ledger::directory::Name;
use tonic::{Request, Response, Status};
use wire::convert::{Refusal, value_date_text};
use wire::proto::v1;
use wire::proto::v1::value_dates_server::ValueDates;
use wire::{Failure, status};

use crate::api::{Api, refused};

#[tonic::async_trait]
impl ValueDates for Api {
    async fn get_day_balances(
        &self,
        call: Request<v1::GetDayBalancesRequest>,
    ) -> Result<Response<v1::DayBalances>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let balances = self.reads.day_balances(grant.context(), call.get_ref(), caller.deadline);
        balances.await.map(Response::new)
    }

    async fn list_value_postings(
        &self,
        call: Request<v1::ListValuePostingsRequest>,
    ) -> Result<Response<v1::ListPostingsResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let page = self.reads.value_postings(grant.context(), call.get_ref(), caller.deadline);
        page.await.map(Response::new)
    }

    async fn close_period(
        &self,
        call: Request<v1::ClosePeriodRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (tenant, deadline) = (grant.context().tenant, caller.deadline);
        let asked = call.get_ref();
        let intent = grant.read(asked).map_err(refused)?;
        if !asked.reopen {
            self.follower.look(deadline).await?;
            let closed = self.follower.known().closed_through(tenant);
            if let Some((closed, day)) = closed.zip(asked.closed_through.parse::<ValueDate>().ok())
                && day < closed
                && !self.reads.is_known(&intent.request.scoped_key(), deadline).await?
            {
                let why = format!(
                    "{day} would reopen books that are closed through {closed}; give a later day, or set `reopen` (--reopen)"
                );
                return Err(refused(Refusal::field("closed_through", why)));
            }
        }
        let posted = self.change_directory(Ok(intent), caller).await?;
        self.await_shards(&Name::ClosedThrough(tenant), deadline).await?;
        let last_day = self.follower.known().closed_through(tenant);
        if let Some(last_day) = last_day {
            let settled = self.reads.await_settled(tenant, last_day, deadline).await;
            settled.map_err(|_| status::failure(Failure::OutcomeUnknown, None))?;
        }
        Ok(Response::new(posted))
    }

    async fn get_closed_period(
        &self,
        call: Request<v1::GetClosedPeriodRequest>,
    ) -> Result<Response<v1::ClosedPeriod>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.follower.look(caller.deadline).await?;
        let date = self.follower.known().closed_through(grant.context().tenant);
        Ok(Response::new(v1::ClosedPeriod { closed_through: value_date_text(date) }))
    }
}
