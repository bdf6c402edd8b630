//! The `ServiceOrders` service. Each write is one ledger request; the orders do the rest among themselves.

use access::TokenKind;
use ledger::{Command, Order, OrderId, Rejection, Time};
use products::customer;
use products::service::{self, Admit};
use products::service_order::{self, Terms, authorization, authorization_id};
use tonic::{Code, Request, Response, Status};
use wire::convert::{
    self, Intent, KnownService, Refusal, ServiceOrderId, named_account, named_service,
};
use wire::lists::Page;
use wire::proto::v1;
use wire::proto::v1::service_orders_server::ServiceOrders;
use wire::status;

use super::omissions::check_amount_or_all;
use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::{Caller, WriteResult};

type Answer<T> = Result<Response<T>, Status>;

/// A service's record at the log time of its read.
struct ServiceRecord {
    order: Order,
    body: service::Body,
    now: Time,
}

impl ServiceRecord {
    const fn known(&self) -> KnownService {
        let terms = &self.body.terms;
        KnownService {
            id: self.order.id,
            merchant: terms.merchant,
            mode: terms.policy.mode,
            currency: self.order.currency,
        }
    }
}

fn rejected(why: Rejection) -> Status {
    status::rejection(&why, false)
}

impl Api {
    async fn order_if_any(
        &self,
        grant: &Grant,
        id: OrderId,
        caller: &Caller,
    ) -> Result<Option<(Order, Time)>, Status> {
        match self.reads.order(grant.context(), id, ReadOptions::fresh(caller.deadline)).await {
            Ok((order, now, _)) => Ok(Some((order, now))),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }

    async fn ordered_service(
        &self,
        grant: &Grant,
        name: &str,
        caller: &Caller,
    ) -> Result<ServiceRecord, Status> {
        let id = named_service("service", name).map_err(refused)?;
        let (order, now, _) = self.service_record(grant.context(), id, caller.deadline).await?;
        let body =
            service::Body::read(&order).ok_or_else(|| rejected(Rejection::ServiceNotFound))?;
        Ok(ServiceRecord { order, body, now })
    }

    async fn authorization_record(
        &self,
        grant: &Grant,
        parties: authorization::Parties,
        caller: &Caller,
    ) -> Result<authorization::Body, Status> {
        let id = authorization_id(grant.tenant, parties.customer, parties.service);
        let found = self.order_if_any(grant, id, caller).await?;
        let body = found.and_then(|(order, _)| authorization::Body::read(&order));
        Ok(body.unwrap_or_else(|| authorization::Body::new(parties)))
    }

    async fn service_order(
        &self,
        grant: &Grant,
        id: ServiceOrderId,
        caller: &Caller,
    ) -> Result<v1::ServiceOrder, Status> {
        let (order, now, position) = self
            .reads
            .order(grant.context(), id.order(), ReadOptions::fresh(caller.deadline))
            .await?;
        convert::service_order(&order, now, position)
            .ok_or_else(|| rejected(Rejection::OrderNotFound))
    }

    /// Refuses an order that could not be confirmed, so that its number stays free. The ledger checks
    /// again at confirmation. An order that exists is left to the ledger, which replays its creation.
    async fn check_new_order(
        &self,
        grant: &Grant,
        make: &Intent,
        terms: &Terms,
        record: &ServiceRecord,
        caller: &Caller,
    ) -> Result<(), Status> {
        let Command::Make { order, currency, .. } = make.request.command else { return Ok(()) };
        let Terms { service, merchant, customer, risk_fund, .. } = *terms;
        let admit = Admit { merchant, currency, customer, risk_fund };
        let mut refusal = record.body.check(&record.order, &admit, record.now).err();
        if let (None, Some(customer)) = (refusal, customer) {
            let parties = authorization::Parties { customer, service, merchant };
            let authorization = self.authorization_record(grant, parties, caller).await?;
            let now = self.now(caller.deadline).await?;
            refusal = authorization.check_order(risk_fund.minor(), now).err();
        }
        match refusal {
            Some(why) if self.order_if_any(grant, order, caller).await?.is_none() => {
                Err(rejected(why))
            }
            Some(_) | None => Ok(()),
        }
    }

    async fn has_unpaid_default(
        &self,
        grant: &Grant,
        name: &str,
        caller: &Caller,
    ) -> Result<bool, Status> {
        let id = convert::service_order_id("name", name).map_err(refused)?;
        let found = self.order_if_any(grant, id.order(), caller).await?;
        let open = found
            .and_then(|(order, _)| service_order::Body::read(&order))
            .filter(|it| it.ended_at.is_none());
        Ok(open.and_then(|it| it.collection).is_some_and(|it| it.is_defaulted))
    }

    async fn pay_by_hand(
        &self,
        grant: &Grant,
        asked: &v1::PayServiceOrderRequest,
        caller: Caller,
    ) -> Answer<v1::Posted> {
        let intent = grant.read(asked).map_err(refused)?;
        if !asked.password.is_empty() || caller.signature.is_some() {
            let id = convert::service_order_id("name", &asked.name).map_err(refused)?;
            let order = self.service_order(grant, id, &caller).await?;
            if order.state() == v1::ServiceOrderState::Completed {
                let check = v1::CheckPasswordRequest {
                    idempotency_key: asked.idempotency_key.clone(),
                    account: order.customer_account,
                    password: asked.password.clone(),
                };
                return self.with_consent(grant, intent, check, caller).await;
            }
        }
        respond(self.writer.write(Ok(intent), caller).await)
    }

    /// Sends a request that needs the customer's record, and the password if there is one.
    async fn with_consent(
        &self,
        grant: &Grant,
        intent: Intent,
        check: v1::CheckPasswordRequest,
        caller: Caller,
    ) -> Answer<v1::Posted> {
        let account = named_account("account", &check.account, grant.context()).map_err(refused)?;
        if check.password.is_empty() {
            self.make_customer(grant, &check.idempotency_key, &check.account, &caller).await?;
        }
        respond(self.write_with_consent(grant, intent, account, &check.password, caller).await)
    }
}

#[tonic::async_trait]
impl ServiceOrders for Api {
    async fn create_service_order(
        &self,
        call: Request<v1::CreateServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.get_ref());
        let service = self.ordered_service(&grant, &asked.service, &caller).await?;
        let (make, terms) =
            convert::new_service_order(asked, grant.context(), service.known(), self.tariff)
                .map_err(refused)?;
        self.check_new_order(&grant, &make, &terms, &service, &caller).await?;
        respond(self.writer.write(Ok(make), caller).await)
    }

    async fn confirm_service_order(
        &self,
        call: Request<v1::ConfirmServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.into_inner());
        let intent = grant.read(&asked).map_err(refused)?;
        if !asked.password.is_empty() {
            // Consent to an order that does not exist yet would cover whatever terms it is given.
            let id = convert::service_order_id("name", &asked.name).map_err(refused)?;
            self.service_order(&grant, id, &caller).await?;
        }
        let v1::ConfirmServiceOrderRequest {
            idempotency_key,
            customer_account: account,
            password,
            ..
        } = asked;
        let check = v1::CheckPasswordRequest { idempotency_key, account, password };
        self.with_consent(&grant, intent, check, caller).await
    }

    async fn cancel_service_order(
        &self,
        call: Request<v1::CancelServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        self.one(call).await
    }

    async fn complete_service_order(
        &self,
        call: Request<v1::CompleteServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        self.one(call).await
    }

    async fn modify_service_order(
        &self,
        call: Request<v1::ModifyServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        self.one(call).await
    }

    async fn return_service_order(
        &self,
        call: Request<v1::ReturnServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        let (grant, caller) = self.authorize_write(&call)?;
        let intent = if grant.token_kind() == Some(TokenKind::Session) {
            convert::request_return(call.get_ref(), grant.context())
        } else {
            let asked = call.get_ref();
            check_amount_or_all("amount_minor", asked.amount_minor.is_some(), asked.all)?;
            grant.read(asked)
        };
        respond(self.writer.write(intent, caller).await)
    }

    async fn sync_service_order(
        &self,
        call: Request<v1::SyncServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.get_ref());
        let intent = grant.read(asked).map_err(refused)?;
        if asked.paid_time.is_none()
            && self.has_unpaid_default(&grant, &asked.name, &caller).await?
        {
            let why = "missing, and the order has defaulted; send when the customer paid (--paid-at), which decides whether the default stands";
            return Err(refused(Refusal::field("paid_time", why)));
        }
        respond(self.writer.write(Ok(intent), caller).await)
    }

    async fn collect_service_order(
        &self,
        call: Request<v1::CollectServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.get_ref());
        let deadline = caller.deadline;
        let posted = self.writer.write(grant.read(asked), caller).await?;
        self.await_collection(grant.tenant, &asked.name, posted, asked.no_wait, deadline)
            .await
            .map(Response::new)
    }

    async fn pay_service_order(
        &self,
        call: Request<v1::PayServiceOrderRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.into_inner());
        let deadline = caller.deadline;
        let paid = self.pay_by_hand(&grant, &asked, caller).await?;
        // The ledger itself waits for the wallet and for credit.
        if !asked.source.contains("card_") {
            return Ok(paid);
        }
        let posted = paid.into_inner();
        self.await_collection(grant.tenant, &asked.name, posted, asked.no_wait, deadline)
            .await
            .map(Response::new)
    }

    async fn get_service_order(
        &self,
        call: Request<v1::GetServiceOrderRequest>,
    ) -> Answer<v1::ServiceOrder> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id = convert::service_order_id("name", &call.get_ref().name).map_err(refused)?;
        self.service_order(&grant, id, &caller).await.map(Response::new)
    }

    async fn find_service_order(
        &self,
        call: Request<v1::FindServiceOrderRequest>,
    ) -> Answer<v1::ServiceOrder> {
        let (grant, caller) = self.authorize_read(&call)?;
        let id =
            convert::service_order_by_number(call.get_ref(), grant.context()).map_err(refused)?;
        self.service_order(&grant, id, &caller).await.map(Response::new)
    }

    async fn list_service_orders(
        &self,
        call: Request<v1::ListServiceOrdersRequest>,
    ) -> Answer<v1::ListServiceOrdersResponse> {
        let Page { rows: service_orders, next_page_token, .. } = self.list_page(call).await?;
        Ok(Response::new(v1::ListServiceOrdersResponse { service_orders, next_page_token }))
    }

    async fn authorize_service(
        &self,
        call: Request<v1::AuthorizeServiceRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.into_inner());
        let service = self.ordered_service(&grant, &asked.service, &caller).await?;
        let intent = convert::authorize_service(&asked, grant.context(), service.known())
            .map_err(refused)?;
        let v1::AuthorizeServiceRequest { idempotency_key, account, password, .. } = asked;
        if self.currency_of(&grant, &account, &caller).await? != service.order.currency {
            return Err(rejected(Rejection::CurrencyMismatch));
        }
        let check = v1::CheckPasswordRequest { idempotency_key, account, password };
        self.with_consent(&grant, intent, check, caller).await
    }

    async fn withdraw_service_authorization(
        &self,
        call: Request<v1::WithdrawServiceAuthorizationRequest>,
    ) -> Answer<v1::Posted> {
        respond(self.write_one(call).await.or_missing(Rejection::ServiceNotAuthorized))
    }

    async fn get_service_authorization(
        &self,
        call: Request<v1::GetServiceAuthorizationRequest>,
    ) -> Answer<v1::ServiceAuthorization> {
        let ((grant, caller), asked) = (self.authorize_read(&call)?, call.get_ref());
        let customer =
            named_account("account", &asked.account, grant.context()).map_err(refused)?;
        let record = self.ordered_service(&grant, &asked.service, &caller).await?;
        let KnownService { id: service, merchant, currency, .. } = record.known();
        // An account that does not exist is an error, and not merely unauthorized.
        self.currency_of(&grant, &asked.account, &caller).await?;
        let parties = authorization::Parties { customer, service, merchant };
        let body = self.authorization_record(&grant, parties, &caller).await?;
        let now = self.now(caller.deadline).await?;
        let terms = record.body.terms;
        let units_minor = terms.policy.risk_cap.minor().cast_signed();
        Ok(Response::new(v1::ServiceAuthorization {
            merchant_account: convert::account_name(merchant),
            service_title: terms.title,
            risk_cap: Some(v1::Money { units_minor, currency_code: currency.code().to_string() }),
            ..convert::service_authorization(body, currency, now)
        }))
    }

    async fn list_service_authorizations(
        &self,
        call: Request<v1::ListServiceAuthorizationsRequest>,
    ) -> Answer<v1::ListServiceAuthorizationsResponse> {
        let Page { rows: service_authorizations, next_page_token, .. } =
            self.list_page(call).await?;
        Ok(Response::new(v1::ListServiceAuthorizationsResponse {
            service_authorizations,
            next_page_token,
        }))
    }

    async fn set_funding_order(
        &self,
        call: Request<v1::SetFundingOrderRequest>,
    ) -> Answer<v1::Posted> {
        let ((grant, caller), asked) = (self.authorize_write(&call)?, call.into_inner());
        let intent = grant.read(&asked).map_err(refused)?;
        let v1::SetFundingOrderRequest { idempotency_key, account, password, .. } = asked;
        let check = v1::CheckPasswordRequest { idempotency_key, account, password };
        self.with_consent(&grant, intent, check, caller).await
    }

    async fn get_funding_order(
        &self,
        call: Request<v1::GetFundingOrderRequest>,
    ) -> Answer<v1::FundingOrder> {
        let ((grant, caller), name) = (self.authorize_read(&call)?, &call.get_ref().account);
        let account = named_account("account", name, grant.context()).map_err(refused)?;
        let id = convert::customer_of(grant.tenant, account);
        let body = if let Some((record, _)) = self.order_if_any(&grant, id, &caller).await? {
            customer::Body::of(&record)
        } else {
            self.currency_of(&grant, name, &caller).await?;
            customer::Body::new(account)
        };
        Ok(Response::new(convert::funding_order(&body, self.reads.known_level())))
    }
}
