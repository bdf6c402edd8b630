//! Merchants' services and their onboarding.

mod change;

use ledger::AccountId;
pub use wire::convert::ServiceId;
use wire::convert::{account_name, named_service};
use wire::proto::v1;
pub use wire::proto::v1::{
    AbnormalOrder, Anomaly, BreakerSettings, BreakerState, Service, ServiceMode, ServiceStage,
};

pub use self::change::{ServiceChange, ServiceSettings};
use crate::call::Call;
use crate::client::Client;
use crate::{Error, ListPage, ListQuery, Money};

/// An application for a service. It holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct NewService(v1::CreateServiceRequest);

impl NewService {
    /// A service that trusts customers whose score is at least `threshold`, for up to `risk_cap`
    /// per order.
    pub fn new(
        merchant: AccountId,
        code: impl Into<String>,
        mode: ServiceMode,
        threshold: u32,
        risk_cap: Money,
    ) -> Self {
        Self(v1::CreateServiceRequest {
            idempotency_key: crate::new_key(),
            merchant_account: account_name(merchant),
            code: code.into(),
            mode: mode.into(),
            threshold,
            risk_cap: Some(risk_cap.into()),
            ..Default::default()
        })
    }

    /// Sets the name that customers see.
    pub fn with_title(mut self, title: impl Into<String>) -> Self {
        self.0.title = title.into();
        self
    }

    /// Sets the merchant's ICP licence number, which approval needs.
    pub fn with_licence(mut self, licence: impl Into<String>) -> Self {
        self.0.icp_licence = licence.into();
        self
    }

    /// Sets the idempotency key.
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.0.idempotency_key = key.into();
        self
    }
}

impl Client {
    /// Applies for a service. Continue with [`Client::change_service`].
    ///
    /// # Errors
    /// As [`Client::send`], and `SERVICE_EXISTS`.
    pub async fn create_service(&self, new: &NewService) -> Result<ServiceId, Error> {
        self.write_and_read(Call::of(&new.0), |posted| service_id(&posted.resource)).await
    }

    /// Reads a service.
    ///
    /// # Errors
    /// `SERVICE_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn service(&self, id: ServiceId) -> Result<Service, Error> {
        self.read(v1::GetServiceRequest { name: id.to_string() }).await
    }

    /// Finds a merchant's service by its code.
    ///
    /// # Errors
    /// As [`Client::service`].
    pub async fn find_service(&self, merchant: AccountId, code: &str) -> Result<ServiceId, Error> {
        let request = v1::FindServiceRequest {
            merchant_account: account_name(merchant),
            code: code.to_owned(),
        };
        service_id(&self.read(request).await?.name)
    }

    /// Lists the tenant's services, optionally those of one merchant or in one stage.
    ///
    /// # Errors
    /// When the query is invalid, or the call fails.
    pub async fn list_services(
        &self,
        merchant: Option<AccountId>,
        stage: Option<ServiceStage>,
        query: &ListQuery,
    ) -> Result<ListPage<Service>, Error> {
        let request = v1::ListServicesRequest {
            query: Some(query.to_proto()),
            account: merchant.map(account_name),
            stage: stage.unwrap_or_default().into(),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.services, page.next_page_token))
    }

    /// Lists the orders that a service's monitor has flagged.
    ///
    /// # Errors
    /// As [`Client::service`].
    pub async fn list_abnormal_orders(
        &self,
        service: ServiceId,
        query: &ListQuery,
    ) -> Result<ListPage<AbnormalOrder>, Error> {
        let request = v1::ListAbnormalOrdersRequest {
            query: Some(query.to_proto()),
            service: service.to_string(),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.abnormal_orders, page.next_page_token))
    }
}

fn service_id(name: &str) -> Result<ServiceId, Error> {
    named_service("name", name).map(ServiceId::from).map_err(|_| Error::Unreadable("service"))
}
