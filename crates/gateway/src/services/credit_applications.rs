//! The `CreditApplications` service.
//!
//! An application has two steps, because apply cannot read six months of a statement. A retry completes a missing second one.

use ledger::Rejection;
use products::BusinessDate;
use products::credit::application::{Body, State};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::credit::{self, ApplicationId};
use wire::lists::Page;
use wire::proto::v1;
use wire::proto::v1::credit_applications_server::CreditApplications;
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::reads::read;
use crate::write::WriteResult;

type Reply<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl CreditApplications for Api {
    async fn apply_for_credit(
        &self,
        call: Request<v1::ApplyForCreditRequest>,
    ) -> Reply<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.get_ref());
        let deadline = caller.deadline;
        let currency = self.currency_of(&grant, &asked.account, &caller).await?;
        let today = BusinessDate::at(self.now(deadline).await?);
        let (id, mut make) =
            credit::new_application(asked, grant.context(), currency, today).map_err(refused)?;
        grant.sender().mark(&mut make);
        self.link_owners(&grant, vec![id.account], deadline).await?;
        let posted = self.writer.write(grant.allow(make), caller).await?;
        self.second_step(deadline, move |api, deadline| {
            let grant = grant.clone();
            Box::pin(async move { api.assess(&grant, id, deadline).await })
        })
        .await?;
        Ok(Response::new(v1::Posted { resource: id.to_string(), ..posted }))
    }

    async fn decide_credit_application(
        &self,
        call: Request<v1::DecideCreditApplicationRequest>,
    ) -> Reply<v1::Posted> {
        self.decide(call).await
    }

    async fn get_credit_application(
        &self,
        call: Request<v1::GetCreditApplicationRequest>,
    ) -> Reply<v1::CreditApplication> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id = ApplicationId::read(&call.get_ref().name, grant.context()).map_err(refused)?;
        let (order, ..) = self
            .reads
            .order(grant.context(), id.order, ReadOptions::fresh(caller.deadline))
            .await?;
        let shown = credit::application(&order).filter(|it| it.name == id.to_string());
        let missing = || status::rejection_of(id.order, &Rejection::OrderNotFound, false);
        shown.map(Response::new).ok_or_else(missing)
    }

    async fn list_credit_applications(
        &self,
        call: Request<v1::ListCreditApplicationsRequest>,
    ) -> Reply<v1::ListCreditApplicationsResponse> {
        let (grant, caller) = self.authorize_read(&call)?;
        let Page { rows: applications, next_page_token, .. } =
            self.reads.list(grant.context(), call.get_ref(), caller.deadline).await?;
        Ok(Response::new(v1::ListCreditApplicationsResponse { applications, next_page_token }))
    }
}

impl Api {
    async fn assess(
        &self,
        grant: &Grant,
        id: ApplicationId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let (order, ..) =
            self.reads.order(grant.context(), id.order, ReadOptions::fresh(deadline)).await?;
        let Body { state, account, created_at, .. } = read(Body::read(&order))?;
        if state != State::Assessing {
            return Ok(());
        }
        // A retry may come much later, and must not be decided on an old history.
        let until = self.now(deadline).await?.max(created_at);
        let action = self.reads.assessment(grant.context(), account, until, deadline).await?;
        let assessed = self.writer.send(credit::assess(&order, &action), deadline).await;
        // Another gateway completed the assessment first.
        Ok(assessed.or_ignore(Rejection::ApplicationNotReferred)?)
    }
}
