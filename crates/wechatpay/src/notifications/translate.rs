//! Which events become notifications, and their content.
//!
//! A notification may be a day late. It reports the state that its event reached, even if the
//! object has moved on since.

use client::Time;
use serde_json::Value;

use super::webhook::Event;
use crate::api::permissions::Permission;
use crate::api::refunds;
use crate::api::service_order_view::ServiceOrder;
use crate::api::transactions::{NOTIFY_URL, TradeState, Transaction};
use crate::error::{ApiError, Result};
use crate::listener::Merchant;

pub(super) struct Notification {
    pub(super) kind: Kind,
    pub(super) url: String,
    pub(super) resource: Value,
}

#[derive(Clone, Copy)]
pub(super) struct Kind {
    pub(super) event_type: &'static str,
    pub(super) original_type: &'static str,
    pub(super) summary: &'static str,
    /// The resource's field that holds the merchant's own number.
    pub(super) number_field: &'static str,
}

const PAID: Kind = Kind {
    event_type: "TRANSACTION.SUCCESS",
    original_type: "transaction",
    summary: "支付成功",
    number_field: "out_trade_no",
};
const REFUNDED: Kind = Kind {
    event_type: "REFUND.SUCCESS",
    original_type: "refund",
    summary: "退款成功",
    number_field: "out_refund_no",
};
const CONFIRMED: Kind = Kind::pay_score("PAYSCORE.USER_CONFIRM", "订单已确认");
const COLLECTED: Kind = Kind::pay_score("PAYSCORE.USER_PAID", "订单已支付");
const GRANTED: Kind = Kind::permission("PAYSCORE.USER_OPEN_SERVICE", "已授权");
const WITHDRAWN: Kind = Kind::permission("PAYSCORE.USER_CLOSE_SERVICE", "已解除授权");

impl Kind {
    const fn pay_score(event_type: &'static str, summary: &'static str) -> Self {
        Self { event_type, original_type: "payscore", summary, number_field: "out_order_no" }
    }

    const fn permission(event_type: &'static str, summary: &'static str) -> Self {
        Self { number_field: "authorization_code", ..Self::pay_score(event_type, summary) }
    }

    fn to(self, url: Option<&str>, resource: Value) -> Option<Notification> {
        Some(Notification { kind: self, url: url?.to_owned(), resource })
    }
}

/// The event's notification, unless the format has none for it or its object has no `notify_url`.
pub(super) async fn translate(
    merchant: &Merchant,
    event: &Event,
    time: Time,
) -> Result<Option<Notification>> {
    // The account also gets the events of services that it uses as a customer.
    let provider = event.text("/service_order/merchant_account");
    if !provider.is_empty() && !merchant.is(provider) {
        return Ok(None);
    }
    match event.kind.as_str() {
        "paycore.charge.paid.v1" => {
            let id = wire::convert::charge_id("subject", &event.subject);
            let id = id.map_err(|_| ApiError::unreadable("charge id"))?;
            let transaction = Transaction::read(merchant, id).await?;
            Ok(PAID.to(transaction.notify_url(), transaction.view(merchant, TradeState::SUCCESS)))
        }
        "paycore.charge.refunded.v1" => {
            // A refund made at feature level 1 has no id, and did not come through a listener.
            let Ok(id) = event.text("/refund").parse() else { return Ok(None) };
            let refund = merchant.client.refund(id).await?;
            let url = refund.metadata.get(NOTIFY_URL).map(String::as_str);
            Ok(REFUNDED.to(url, refunds::notification(merchant, &refund).await?))
        }
        "paycore.service_order.confirmed.v1" => {
            let order = service_order(merchant, event).await?.at_confirmation();
            let url = order.notify_url().filter(|_| order.needs_confirmation());
            Ok(CONFIRMED.to(url, order.view(merchant).await?))
        }
        "paycore.service_order.paid.v1" => {
            let order = service_order(merchant, event).await?;
            let url = order.notify_url().filter(|_| !order.is_paid_elsewhere());
            Ok(COLLECTED.to(url, order.view(merchant).await?))
        }
        "paycore.service_authorization.granted.v1" => {
            permission(merchant, event, GRANTED, time).await
        }
        "paycore.service_authorization.withdrawn.v1" => {
            permission(merchant, event, WITHDRAWN, time).await
        }
        _ => Ok(None),
    }
}

async fn service_order(merchant: &Merchant, event: &Event) -> Result<ServiceOrder> {
    ServiceOrder::find(merchant, event.text("/service_order/out_order_no")).await
}

async fn permission(
    merchant: &Merchant,
    event: &Event,
    kind: Kind,
    time: Time,
) -> Result<Option<Notification>> {
    let service = event.text("/service_order/service");
    let code = event.text("/service_order/authorization_code");
    let Some(permission) = Permission::find(merchant, service, code).await? else {
        return Ok(None);
    };
    let customer = wire::convert::account_id("", event.text("/service_order/customer_account"));
    let customer = customer.map_err(|_| ApiError::unreadable("customer"))?;
    // The customer may have authorized through paycore's own API, and this is the first that the
    // listener hears of it.
    permission.bind(merchant, customer).await?;
    let status = kind.event_type.trim_start_matches("PAYSCORE.");
    let resource = permission.notification(merchant, customer, status, time);
    Ok(kind.to(permission.notify_url.as_deref(), resource))
}
