//! The `Onboarding` service. Each change is one request to the service's record.

use ledger::lists::Window;
use ledger::{Order, OrderId, Rejection, Time};
use products::service::AbnormalOrder;
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert::{self, Intent, TenantContext, ToIntent, named_service};
use wire::lists::Pager;
use wire::proto::v1;
use wire::proto::v1::onboarding_server::Onboarding;
use wire::status;

use super::owners::is_owner_conflict;
use crate::api::{Api, refused, respond};
use crate::reads::ReadOptions;
use crate::write::{Caller, WriteResult};

type Reply<T> = Result<Response<T>, Status>;

fn not_found() -> Status {
    status::rejection(&Rejection::ServiceNotFound, false)
}

impl Api {
    /// Reads a service's record, with the log time and position of the read.
    pub(crate) async fn service_record(
        &self,
        context: TenantContext<'_>,
        id: OrderId,
        deadline: Instant,
    ) -> Result<(Order, Time, v1::Position), Status> {
        let found = self.reads.order(context, id, ReadOptions::fresh(deadline)).await;
        found.map_err(|status| if status.code() == Code::NotFound { not_found() } else { status })
    }

    async fn show_service(
        &self,
        context: TenantContext<'_>,
        id: OrderId,
        deadline: Instant,
    ) -> Reply<v1::Service> {
        let (record, now, position) = self.service_record(context, id, deadline).await?;
        convert::service(&record, now, position).map(Response::new).ok_or_else(not_found)
    }

    async fn onboard_as_tenant(&self, call: Request<impl ToIntent>) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.change_service(grant.read(call.get_ref()).map_err(refused)?, caller).await
    }

    async fn onboard_as_operator(&self, call: Request<impl ToIntent>) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_write(&call)?;
        grant.check_operates().map_err(refused)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        self.change_service(grant.attribute(intent), caller).await
    }

    async fn change_service(&self, intent: Intent, caller: Caller) -> Reply<v1::Posted> {
        let sent = self.writer.send(intent, caller).await;
        if sent.is_rejected(Rejection::OrderNotFound) {
            return Err(not_found());
        }
        respond(sent)
    }
}

#[tonic::async_trait]
impl Onboarding for Api {
    async fn create_service(&self, call: Request<v1::CreateServiceRequest>) -> Reply<v1::Posted> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        // A merchant may have more accounts than one owner can link. It is then treated as
        // belonging to no borrower.
        let merchant = [&call.get_ref().merchant_account];
        match self.link_named_owners(&grant, merchant, caller.deadline).await {
            Err(why) if !is_owner_conflict(&why) => Err(why),
            Ok(()) | Err(_) => self.change_service(intent, caller).await,
        }
    }

    async fn review_service(&self, call: Request<v1::ReviewServiceRequest>) -> Reply<v1::Posted> {
        self.onboard_as_operator(call).await
    }

    async fn sign_service(&self, call: Request<v1::SignServiceRequest>) -> Reply<v1::Posted> {
        self.onboard_as_tenant(call).await
    }

    async fn record_sandbox_run(
        &self,
        call: Request<v1::RecordSandboxRunRequest>,
    ) -> Reply<v1::Posted> {
        self.onboard_as_tenant(call).await
    }

    async fn configure_service(
        &self,
        call: Request<v1::ConfigureServiceRequest>,
    ) -> Reply<v1::Posted> {
        self.onboard_as_operator(call).await
    }

    async fn promote_service(&self, call: Request<v1::PromoteServiceRequest>) -> Reply<v1::Posted> {
        self.onboard_as_operator(call).await
    }

    async fn waive_service_gates(
        &self,
        call: Request<v1::WaiveServiceGatesRequest>,
    ) -> Reply<v1::Posted> {
        self.onboard_as_operator(call).await
    }

    async fn suspend_service(&self, call: Request<v1::SuspendServiceRequest>) -> Reply<v1::Posted> {
        self.onboard_as_operator(call).await
    }

    async fn resume_service(&self, call: Request<v1::ResumeServiceRequest>) -> Reply<v1::Posted> {
        self.onboard_as_operator(call).await
    }

    async fn offboard_service(
        &self,
        call: Request<v1::OffboardServiceRequest>,
    ) -> Reply<v1::Posted> {
        self.onboard_as_tenant(call).await
    }

    async fn get_service(&self, call: Request<v1::GetServiceRequest>) -> Reply<v1::Service> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id = named_service("name", &call.get_ref().name).map_err(refused)?;
        self.show_service(grant.context(), id, caller.deadline).await
    }

    async fn find_service(&self, call: Request<v1::FindServiceRequest>) -> Reply<v1::Service> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id = convert::service_by_code(call.get_ref(), grant.context()).map_err(refused)?;
        self.show_service(grant.context(), id, caller.deadline).await
    }

    async fn list_services(
        &self,
        call: Request<v1::ListServicesRequest>,
    ) -> Reply<v1::ListServicesResponse> {
        let (grant, caller) = self.authorize_read(&call)?;
        let page = self.reads.list(grant.context(), call.get_ref(), caller.deadline).await?;
        let (services, next_page_token) = (page.rows, page.next_page_token);
        Ok(Response::new(v1::ListServicesResponse { services, next_page_token }))
    }

    async fn list_abnormal_orders(
        &self,
        call: Request<v1::ListAbnormalOrdersRequest>,
    ) -> Reply<v1::ListAbnormalOrdersResponse> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let asked = call.get_ref();
        let id = named_service("service", &asked.service).map_err(refused)?;
        // This read also checks the tenant, which a scan of child records does not.
        let (Order { currency, .. }, ..) =
            self.service_record(grant.context(), id, deadline).await?;
        let (parent, home) = (AbnormalOrder::parent(id), self.router.shards().shard(id.slot()));
        let pager = Pager::new(asked.query.as_ref(), home..home.saturating_add(1), &parent);
        let fetch = |shard, window: Window| async move {
            let found = self.reads.children(shard, &[window.scan(parent)], deadline).await?;
            Ok(window.children(found.concat()).filter_map(|place, child| {
                let finding = AbnormalOrder::read(&child.value)?;
                Some(convert::abnormal_order(finding, currency, convert::timestamp(place.at)))
            }))
        };
        let page = pager.map_err(refused)?.read(fetch).await?;
        let (abnormal_orders, next_page_token) = (page.rows, page.next_page_token);
        Ok(Response::new(v1::ListAbnormalOrdersResponse { abnormal_orders, next_page_token }))
    }
}
