//! Permissions: a customer's authorization of a service, under the merchant's `authorization_code`.
//!
//! The ledger finds an authorization by its customer. Two records map a code to that customer: the
//! merchant's application, and the customer who accepted it.

use client::{AccountId, Time, new_key};
use serde_json::{Value, json};
use wire::convert::account_name;
use wire::proto::v1;

use super::service_orders::REASON_CHARS_MAX;
use crate::call::{Call, Reply};
use crate::error::{ApiError, Code, Result};
use crate::format::{COMPACT, ID_CHARS_MAX, RFC_3339, china_time, digits, log_time};
use crate::listener::Merchant;

/// A merchant's application for an authorization.
pub(crate) struct Permission {
    pub(super) service: String,
    pub(super) code: String,
    pub(crate) notify_url: Option<String>,
}

impl Permission {
    fn record(service: &str, code: &str) -> String {
        format!("applied/{service}/{code}")
    }

    fn customer_record(&self) -> String {
        format!("authorized/{}/{}", self.service, self.code)
    }

    pub(crate) async fn find(
        merchant: &Merchant,
        service: &str,
        code: &str,
    ) -> Result<Option<Self>> {
        let found = merchant.recorded(&Self::record(service, code)).await?;
        Ok(found.map(|notify_url| Self { service: service.into(), code: code.into(), notify_url }))
    }

    /// The application whose code is in the call's path.
    pub(super) async fn named(call: &Call) -> Result<Self> {
        let field = "/authorization_code";
        let code = call.path.number(field, ID_CHARS_MAX)?;
        Self::find(&call.merchant, &call.service().await?, code).await?.ok_or_else(|| {
            call.path.wrong(field, "has no application").with_code(Code::RESOURCE_NOT_EXISTS)
        })
    }

    /// Ties the code to a customer. Returns `false` if it belongs to another.
    pub(crate) async fn bind(&self, merchant: &Merchant, customer: AccountId) -> Result<bool> {
        merchant.record(&self.customer_record(), &customer.to_string()).await
    }

    async fn customer(&self, merchant: &Merchant) -> Result<Option<AccountId>> {
        let id: Option<String> = merchant.recorded(&self.customer_record()).await?;
        id.map(|id| id.parse().map_err(|_| ApiError::unreadable("bookmark"))).transpose()
    }

    pub(crate) fn notification(
        &self,
        merchant: &Merchant,
        customer: AccountId,
        status: &str,
        time: Time,
    ) -> Value {
        json!({
            "appid": merchant.appid,
            "mchid": merchant.mchid,
            "service_id": digits(&self.service),
            "authorization_code": self.code,
            "openid": customer.to_string(),
            "user_service_status": status,
            "openorclose_time": china_time(time, COMPACT),
        })
    }
}

pub(crate) async fn apply(call: Call) -> Result<Reply> {
    call.check_appid()?;
    let code = call.input.number("/authorization_code", ID_CHARS_MAX)?;
    let record = Permission::record(&call.service().await?, code);
    if !call.merchant.record(&record, &call.notify_url()?).await? {
        let wrong = call.input.wrong("/authorization_code", "was used with another notify_url");
        return Err(wrong.with_code(Code::INVALID_REQUEST));
    }
    call.key_mode.save(&call.merchant, "authorization_code", code).await?;
    Ok(Reply::Json(json!({ "apply_permissions_token": code })))
}

pub(crate) async fn query(call: Call) -> Result<Reply> {
    let found = authorization(&call).await?;
    let (openid, code) = (found.account.strip_prefix("accounts/"), &found.authorization_code);
    let state = match openid {
        None => "UNBINDUSER",
        Some(_) if found.authorized => "AVAILABLE",
        Some(_) => "UNAVAILABLE",
    };
    let [authorized_at, withdrawn_at] = [found.authorize_time, found.withdraw_time]
        .map(|time| Some(china_time(log_time(time?)?, RFC_3339)));
    Ok(Reply::Json(json!({
        "appid": call.merchant.appid,
        "mchid": call.merchant.mchid,
        "service_id": digits(&found.service),
        "openid": openid,
        "authorization_code": (!code.is_empty()).then_some(code),
        "authorization_state": state,
        "authorization_success_time": authorized_at,
        "cancel_authorization_time": withdrawn_at,
    })))
}

pub(crate) async fn terminate(call: Call) -> Result<Reply> {
    call.input.text("/reason", REASON_CHARS_MAX)?;
    let v1::ServiceAuthorization { account, service, authorized, .. } =
        authorization(&call).await?;
    if authorized {
        let request = v1::WithdrawServiceAuthorizationRequest {
            idempotency_key: new_key(),
            account,
            service,
        };
        call.merchant.client.service_order_call(&request).await?;
    }
    Ok(Reply::NoContent)
}

/// The authorization that the call's path names by customer or by code.
pub(super) async fn authorization(call: &Call) -> Result<v1::ServiceAuthorization> {
    let Call { merchant, path, .. } = call;
    if path.get("/openid").is_some() {
        call.check_appid()?;
        let customer = call.customer(path, "/openid").await?;
        return Ok(merchant.client.service_authorization(customer, &call.service().await?).await?);
    }
    let permission = Permission::named(call).await?;
    let customer = permission.customer(merchant).await?;
    if let Some(customer) = customer {
        let found = merchant.client.service_authorization(customer, &permission.service).await?;
        // An old code must neither show nor end the authorization that replaced it.
        if found.authorization_code == permission.code {
            return Ok(found);
        }
    }
    Ok(v1::ServiceAuthorization {
        account: customer.map(account_name).unwrap_or_default(),
        service: permission.service,
        authorization_code: permission.code,
        ..Default::default()
    })
}
