//! Service orders, authorizations of services and funding orders.
//!
//! ```no_run
//! # use paycore_client::service_orders::*;
//! # async fn finish(client: paycore_client::Client, order: paycore_client::ServiceOrderId) -> Result<(), paycore_client::Error> {
//! let rental = ServiceItem { name: "Rental".into(), amount_minor: 300, ..Default::default() };
//! let complete = CompleteServiceOrderRequest {
//!     idempotency_key: paycore_client::new_key(),
//!     name: order.to_string(),
//!     items: vec![rental],
//!     total_minor: 300,
//!     ..Default::default()
//! };
//! client.service_order_call(&complete).await?;
//! println!("{:?}", client.service_order(order).await?.state());
//! # Ok(())
//! # }
//! ```

use std::time::Duration;

use ledger::AccountId;
use tonic::{Response, Status};
use wire::convert::{ServiceOrderId, account_name, service_order_id, service_order_name};
use wire::proto::v1;
pub use wire::proto::v1::{
    FundingOrder, RiskFundKind, ServiceAuthorization, ServiceCollection, ServiceItem, ServiceOrder,
    ServiceOrderEvent, ServiceOrderState,
};

use crate::call::{Call, timed};
use crate::{Client, Error, ListPage, ListQuery, Posted};

/// A request that [`Client::service_order_call`] can send.
pub trait ServiceOrderCall: Sync {
    /// Sends it once.
    #[doc(hidden)]
    fn attempt(
        &self,
        client: &Client,
        left: Duration,
    ) -> impl Future<Output = Result<Response<v1::Posted>, Status>> + Send;
}

/// Exports the requests, and lets [`Client::service_order_call`] send them.
macro_rules! service_order_requests {
    ($($request:ident,)*) => {$(
        pub use wire::proto::v1::$request;

        impl ServiceOrderCall for $request {
            async fn attempt(
                &self,
                client: &Client,
                left: Duration,
            ) -> Result<Response<v1::Posted>, Status> {
                client.unary(timed(Call::of(self), left)).await
            }
        }
    )*};
}

service_order_requests! {
    CreateServiceOrderRequest,
    ConfirmServiceOrderRequest,
    CancelServiceOrderRequest,
    CompleteServiceOrderRequest,
    ModifyServiceOrderRequest,
    ReturnServiceOrderRequest,
    SyncServiceOrderRequest,
    CollectServiceOrderRequest,
    PayServiceOrderRequest,
    AuthorizeServiceRequest,
    WithdrawServiceAuthorizationRequest,
    SetFundingOrderRequest,
}

impl Client {
    /// Creates a service order, or finds the one that has its number and fields.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn create_service_order(
        &self,
        request: &CreateServiceOrderRequest,
    ) -> Result<ServiceOrderId, Error> {
        let read = |posted: v1::Posted| {
            service_order_id("resource", &posted.resource)
                .map_err(|why| Error::Unknown { message: why.to_string() })
        };
        self.write_and_read(Call::of(request), read).await
    }

    /// Changes a service order, an authorization or a funding order. Retries use the request's key.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn service_order_call(
        &self,
        request: &impl ServiceOrderCall,
    ) -> Result<Posted, Error> {
        self.write_with(|left| request.attempt(self, left), |posted| Posted::read(&posted)).await
    }

    /// Reads a service order.
    ///
    /// # Errors
    /// `ORDER_NOT_FOUND`, or a failure of the call.
    pub async fn service_order(&self, id: ServiceOrderId) -> Result<ServiceOrder, Error> {
        self.read(v1::GetServiceOrderRequest { name: service_order_name(id) }).await
    }

    /// Finds a service order by its merchant's number.
    ///
    /// # Errors
    /// As [`Client::service_order`].
    pub async fn find_service_order(
        &self,
        merchant: AccountId,
        out_order_no: &str,
    ) -> Result<ServiceOrder, Error> {
        let (merchant_account, out_order_no) = (account_name(merchant), out_order_no.to_owned());
        self.read(v1::FindServiceOrderRequest { merchant_account, out_order_no }).await
    }

    /// Reads a page of the tenant's service orders, optionally of one merchant or customer and in one state.
    ///
    /// # Errors
    /// As [`Client::list_accounts`].
    pub async fn list_service_orders(
        &self,
        account: Option<AccountId>,
        state: Option<ServiceOrderState>,
        query: &ListQuery,
    ) -> Result<ListPage<ServiceOrder>, Error> {
        let request = v1::ListServiceOrdersRequest {
            query: Some(query.to_proto()),
            account: account.map(account_name),
            state: state.unwrap_or_default().into(),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.service_orders, page.next_page_token))
    }

    /// Reads a customer's authorization of the service `svc_…`.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, `SERVICE_NOT_FOUND`, or a failure of the call.
    pub async fn service_authorization(
        &self,
        customer: AccountId,
        service: &str,
    ) -> Result<ServiceAuthorization, Error> {
        let (account, service) = (account_name(customer), service.to_owned());
        self.read(v1::GetServiceAuthorizationRequest { account, service }).await
    }

    /// Reads a page of the tenant's authorizations, optionally of one customer or merchant.
    ///
    /// # Errors
    /// As [`Client::list_accounts`].
    pub async fn list_service_authorizations(
        &self,
        account: Option<AccountId>,
        query: &ListQuery,
    ) -> Result<ListPage<ServiceAuthorization>, Error> {
        let request = v1::ListServiceAuthorizationsRequest {
            query: Some(query.to_proto()),
            account: account.map(account_name),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.service_authorizations, page.next_page_token))
    }

    /// Reads the sources from which a customer's service orders are collected.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or a failure of the call.
    pub async fn funding_order(&self, customer: AccountId) -> Result<FundingOrder, Error> {
        self.read(v1::GetFundingOrderRequest { account: account_name(customer) }).await
    }
}
