//! The merchant's calls on service orders.

use client::{AccountId, Posted, new_key};
use products::service_order::{DISCOUNTS_MAX, ITEMS_MAX};
use serde_json::{Map, Value};
use wire::convert::{account_name, timestamp};
use wire::proto::v1::{self, RiskFundKind, ServiceOrderState as State};

use super::service_order_view::{Creation, RISK_FUND_PREFIX, ServiceOrder, Usage};
use crate::call::{Call, Reply};
use crate::error::{Code, Result};
use crate::format::{ID_CHARS_MAX, digits, parse_compact_time};
use crate::input::Input;
use crate::listener::Merchant;

/// Limits of the format.
const NAME_CHARS_MAX: usize = 20;
const DESCRIPTION_CHARS_MAX: usize = 30;
const PLACE_CHARS_MAX: usize = 50;
const ATTACH_CHARS_MAX: usize = 256;
pub(super) const REASON_CHARS_MAX: usize = 50;

pub(crate) async fn create(call: Call) -> Result<Reply> {
    let Call { merchant, input, .. } = &call;
    call.check_appid()?;
    let number = input.number("/out_order_no", ID_CHARS_MAX)?;
    let text = |field, max| input.optional_text(field, max).map(|text| text.map(str::to_owned));
    input.text("/time_range/start_time", NAME_CHARS_MAX)?;
    let creation = Creation {
        notify_url: Some(input.require("/notify_url", call.notify_url()?)?.to_owned()),
        attach: text("/attach", ATTACH_CHARS_MAX)?,
        risk_fund_description: text("/risk_fund/description", DESCRIPTION_CHARS_MAX)?,
        needs_confirmation: input.flag("/need_user_confirm")?.unwrap_or(true),
        usage: usage(input)?,
    };
    let mut request = v1::CreateServiceOrderRequest {
        idempotency_key: new_key(),
        out_order_no: number.to_owned(),
        description: input.text("/service_introduction", NAME_CHARS_MAX)?.to_owned(),
        risk_fund: Some(input.money("/risk_fund/amount")?.into()),
        risk_fund_kind: risk_fund_kind(input)?.into(),
        items: lines(input, "/post_payments", ITEMS_MAX)?,
        discounts: lines(input, "/post_discounts", DISCOUNTS_MAX)?,
        service: call.service().await?,
        ..Default::default()
    };
    if !creation.needs_confirmation {
        request.customer_account = account_name(authorized_customer(&call, &request).await?);
    }
    let record = Creation::record(number, &request.service, request.risk_fund.as_ref());
    if !merchant.record(&record, &creation).await? {
        let wrong = input.wrong("/out_order_no", "was used with other parameters");
        return Err(wrong.with_code(Code::OUT_TRADE_NO_USED));
    }
    call.key_mode.save(merchant, "out_order_no", number).await?;
    merchant.client.create_service_order(&request).await?;
    Ok(Reply::Json(ServiceOrder::find(merchant, number).await?.view(merchant).await?))
}

/// The customer of an order that needs no confirmation. A refusal happens before the order's record
/// is written, so that the merchant can ask for a confirmation under the same number.
async fn authorized_customer(
    call: &Call,
    request: &v1::CreateServiceOrderRequest,
) -> Result<AccountId> {
    let Call { merchant, input, .. } = call;
    let customer = call.customer(input, "/openid").await?;
    if merchant.client.service_authorization(customer, &request.service).await?.authorized {
        return Ok(customer);
    }
    // The request may be a retry of one that was made before the authorization was withdrawn.
    match ServiceOrder::find(merchant, &request.out_order_no).await {
        Err(error) if error.code == Code::ORDER_NOT_EXIST => {
            Err(input.wrong("/openid", "has not authorized the service").with_code(Code::NO_AUTH))
        }
        found => found.map(|_| customer),
    }
}

pub(crate) async fn query(call: Call) -> Result<Reply> {
    Ok(Reply::Json(named(&call, &call.input).await?.view(&call.merchant).await?))
}

pub(crate) async fn cancel(call: Call) -> Result<Reply> {
    let reason = call.input.text("/reason", REASON_CHARS_MAX)?.to_owned();
    let found = named(&call, &call.path).await?;
    let name = found.order.name.clone();
    let request = v1::CancelServiceOrderRequest { idempotency_key: new_key(), name, reason };
    let sent = call.merchant.client.service_order_call(&request).await;
    reply(&call.merchant, &found, sent, |now| now.order.state() == State::Revoked).await
}

pub(crate) async fn complete(call: Call) -> Result<Reply> {
    let Call { merchant, input, path, .. } = &call;
    input.unsupported("/profit_sharing")?;
    let (invoice, usage) = (Invoice::parse(input)?, usage(input)?);
    let found = named(&call, path).await?;
    if found.order.state() == State::Confirmed {
        // Written first, because the notification of the payment can follow the completion at once.
        merchant.revise(&found.usage_record(), &usage).await?;
    }
    let request = v1::CompleteServiceOrderRequest {
        idempotency_key: new_key(),
        name: found.order.name.clone(),
        items: invoice.items.clone(),
        discounts: invoice.discounts.clone(),
        total_minor: invoice.total,
    };
    let sent = merchant.client.service_order_call(&request).await;
    reply(merchant, &found, sent, |now| invoice.is_on(now)).await
}

pub(crate) async fn modify(call: Call) -> Result<Reply> {
    let invoice = Invoice::parse(&call.input)?;
    let found = named(&call, &call.path).await?;
    let request = v1::ModifyServiceOrderRequest {
        idempotency_key: new_key(),
        name: found.order.name.clone(),
        items: invoice.items.clone(),
        discounts: invoice.discounts.clone(),
        total_minor: invoice.total,
        reason: call.input.text("/reason", REASON_CHARS_MAX)?.to_owned(),
    };
    let sent = call.merchant.client.service_order_call(&request).await;
    reply(&call.merchant, &found, sent, |now| invoice.is_on(now)).await
}

pub(crate) async fn collect(call: Call) -> Result<Reply> {
    let found = named(&call, &call.path).await?;
    let name = found.order.name.clone();
    let request =
        v1::CollectServiceOrderRequest { idempotency_key: new_key(), name, no_wait: true };
    let sent = call.merchant.client.service_order_call(&request).await;
    reply(&call.merchant, &found, sent, |now| !now.order.charge.is_empty()).await
}

pub(crate) async fn sync(call: Call) -> Result<Reply> {
    let Call { merchant, input, path, .. } = &call;
    input.require("/type", input.choice("/type", &["Order_Paid"])?)?;
    let paid_at =
        input.optional("/detail/paid_time", "a time such as 20270301103000", |value| {
            parse_compact_time(value.as_str()?)
        })?;
    let paid_at = input.require("/detail/paid_time", paid_at)?;
    let found = named(&call, path).await?;
    let name = found.order.name.clone();
    // The time matters only once the order is overdue.
    let is_overdue = found.order.collection.as_ref().is_some_and(|it| it.overdue_day > 0);
    let paid_time = is_overdue.then(|| timestamp(paid_at));
    let request = v1::SyncServiceOrderRequest { idempotency_key: new_key(), name, paid_time };
    let sent = merchant.client.service_order_call(&request).await;
    if sent.is_ok() || found.is_paid_elsewhere() {
        merchant.record(&found.paid_time_record(), &paid_at.0).await?;
    }
    reply(merchant, &found, sent, ServiceOrder::is_paid_elsewhere).await
}

/// Replies with the order after a change. The ledger rejects a repeated change, but the format lets a merchant repeat a
/// request whose answer was lost. So it succeeds whenever the order `has_effect`.
pub(super) async fn reply(
    merchant: &Merchant,
    before: &ServiceOrder,
    sent: std::result::Result<Posted, client::Error>,
    has_effect: impl FnOnce(&ServiceOrder) -> bool,
) -> Result<Reply> {
    let now = ServiceOrder::find(merchant, &before.order.out_order_no).await?;
    if !has_effect(&now) {
        sent?;
    }
    Ok(Reply::Json(now.view(merchant).await?))
}

/// The order that `names` identifies by `query_id` or `out_order_no`, if it belongs to the call's
/// app and service.
async fn named(call: &Call, names: &Input) -> Result<ServiceOrder> {
    let Call { merchant, input, .. } = call;
    call.check_appid()?;
    let service_id = input.text("/service_id", ID_CHARS_MAX)?;
    let found = match names.optional_text("/query_id", ID_CHARS_MAX)? {
        Some(id) => ServiceOrder::read(merchant, id).await?,
        None => ServiceOrder::find(merchant, names.number("/out_order_no", ID_CHARS_MAX)?).await?,
    };
    if digits(&found.order.service) != service_id {
        return Err(input.wrong("/service_id", "is not the order's service"));
    }
    Ok(found)
}

/// What a completion or a modification charges.
struct Invoice {
    items: Vec<v1::ServiceItem>,
    discounts: Vec<v1::ServiceItem>,
    total: i64,
}

impl Invoice {
    fn parse(input: &Input) -> Result<Self> {
        Ok(Self {
            items: lines(input, "/post_payments", ITEMS_MAX)?,
            discounts: lines(input, "/post_discounts", DISCOUNTS_MAX)?,
            total: input.require("/total_amount", input.whole("/total_amount")?)?,
        })
    }

    fn is_on(&self, found: &ServiceOrder) -> bool {
        found.order.state() != State::Revoked
            && found.total() == Some(self.total)
            && found.order.items == self.items
            && found.order.discounts == self.discounts
    }
}

fn lines(input: &Input, field: &str, count_max: usize) -> Result<Vec<v1::ServiceItem>> {
    let count = input.optional(field, format!("a list of up to {count_max} entries"), |value| {
        value.as_array().map(Vec::len).filter(|count| *count <= count_max)
    })?;
    let line = |index| {
        let part = |name| format!("{field}/{index}/{name}");
        let description = input.optional_text(&part("description"), DESCRIPTION_CHARS_MAX)?;
        Ok(v1::ServiceItem {
            name: input.text(&part("name"), NAME_CHARS_MAX)?.to_owned(),
            amount_minor: input.whole(&part("amount"))?.unwrap_or_default(),
            description: description.unwrap_or_default().to_owned(),
            count: input.whole(&part("count"))?.unwrap_or_default(),
        })
    };
    (0..count.unwrap_or_default()).map(line).collect()
}

fn risk_fund_kind(input: &Input) -> Result<RiskFundKind> {
    let names = ["DEPOSIT", "ADVANCE", "CASH_DEPOSIT", "ESTIMATE_ORDER_COST"];
    let name = input.choice("/risk_fund/name", &names)?;
    let kind =
        name.and_then(|name| RiskFundKind::from_str_name(&format!("{RISK_FUND_PREFIX}{name}")));
    input.require("/risk_fund/name", kind)
}

fn usage(input: &Input) -> Result<Usage> {
    let texts = |parent: &str, names: &[&str], chars_max| -> Result<Map<String, Value>> {
        let mut texts = Map::new();
        for name in names {
            let text = input.optional_text(&format!("{parent}/{name}"), chars_max)?;
            texts.extend(text.map(|text| ((*name).to_owned(), text.into())));
        }
        Ok(texts)
    };
    let times = ["start_time", "start_time_remark", "end_time", "end_time_remark"];
    Ok(Usage {
        time_range: texts("/time_range", &times, NAME_CHARS_MAX)?,
        location: texts("/location", &["start_location", "end_location"], PLACE_CHARS_MAX)?,
    })
}
