//! A service order as the format shows it: the ledger's order, and the records that hold the rest of its requests.

use client::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use wire::proto::v1::{self, ServiceOrderState as State};

use crate::error::{ApiError, Code, Result};
use crate::format::{COMPACT, china_time, digits, log_time};
use crate::listener::Merchant;

/// The ledger's risk fund names are the format's names with this prefix.
pub(super) const RISK_FUND_PREFIX: &str = "RISK_FUND_KIND_";

/// The fields of a create request that the ledger's order does not store.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Creation {
    pub(super) notify_url: Option<String>,
    pub(super) attach: Option<String>,
    pub(super) risk_fund_description: Option<String>,
    pub(super) needs_confirmation: bool,
    pub(super) usage: Usage,
}

impl Creation {
    /// The record is written before its order. Its name includes the order's terms, so that a
    /// rejected request can be corrected.
    pub(super) fn record(number: &str, service: &str, risk_fund: Option<&v1::Money>) -> String {
        format!("created/{number}/{service}/{}", fen(risk_fund).unwrap_or_default())
    }
}

/// When and where the service is used. Completion can add to it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Usage {
    pub(super) time_range: Map<String, Value>,
    pub(super) location: Map<String, Value>,
}

pub(crate) struct ServiceOrder {
    pub(super) order: v1::ServiceOrder,
    creation: Creation,
}

impl ServiceOrder {
    pub(crate) async fn find(merchant: &Merchant, number: &str) -> Result<Self> {
        Self::new(merchant, merchant.client.find_service_order(merchant.account, number).await?)
            .await
    }

    /// Reads an order by its `order_id`.
    pub(super) async fn read(merchant: &Merchant, id: &str) -> Result<Self> {
        let missing = || ApiError::new(Code::ORDER_NOT_EXIST, format!("there is no order {id:?}"));
        let id = format!("sord_{id}").parse().map_err(|_| missing())?;
        match merchant.client.service_order(id).await {
            Ok(order) if merchant.is(&order.merchant_account) => Self::new(merchant, order).await,
            Err(error) if error.code() != Some("ORDER_NOT_FOUND") => Err(error.into()),
            Ok(_) | Err(_) => Err(missing()),
        }
    }

    async fn new(merchant: &Merchant, order: v1::ServiceOrder) -> Result<Self> {
        let record =
            Creation::record(&order.out_order_no, &order.service, order.risk_fund.as_ref());
        Ok(Self { order, creation: merchant.recorded(&record).await?.unwrap_or_default() })
    }

    pub(crate) fn notify_url(&self) -> Option<&str> {
        self.creation.notify_url.as_deref()
    }

    pub(crate) const fn needs_confirmation(&self) -> bool {
        self.creation.needs_confirmation
    }

    pub(crate) fn is_paid_elsewhere(&self) -> bool {
        self.order.collection.as_ref().is_some_and(|collection| collection.paid_by == "elsewhere")
    }

    pub(super) fn total(&self) -> Option<i64> {
        fen(self.order.total.as_ref())
    }

    /// The total, unless it was waived or cancelled.
    fn to_collect(&self) -> Option<i64> {
        self.total().filter(|total| *total > 0 && self.order.state() != State::Revoked)
    }

    /// The order as it was at confirmation, without its later state and total.
    pub(crate) fn at_confirmation(mut self) -> Self {
        self.order.set_state(State::Confirmed);
        self.order.total = None;
        self
    }

    /// The name of the record that holds the usage details added at completion.
    pub(super) fn usage_record(&self) -> String {
        format!("completed/{}", self.order.out_order_no)
    }

    /// The name of the record that holds the time of a payment through another channel.
    pub(super) fn paid_time_record(&self) -> String {
        format!("synced/{}", self.order.out_order_no)
    }

    pub(crate) async fn view(&self, merchant: &Merchant) -> Result<Value> {
        let Self { order, creation } = self;
        let (state, state_description) = match order.state() {
            State::Created => ("CREATED", None),
            State::Confirmed => ("DOING", Some("USER_CONFIRM")),
            State::Completed => ("DOING", Some("MCH_COMPLETE")),
            State::Done => ("DONE", None),
            State::Revoked => ("REVOKED", None),
            State::Expired => ("EXPIRED", None),
            State::Unspecified => return Err(ApiError::unreadable("service order state")),
        };
        let mut usage = creation.usage.clone();
        if order.total.is_some() {
            let added: Usage =
                merchant.revisions(&self.usage_record()).await?.pop().unwrap_or_default();
            usage.time_range.extend(added.time_range);
            usage.location.extend(added.location);
        }
        Ok(json!({
            "appid": merchant.appid,
            "mchid": merchant.mchid,
            "service_id": digits(&order.service),
            "out_order_no": order.out_order_no,
            "order_id": digits(&order.name),
            "package": (order.state() == State::Created).then(|| format!("sord_{}", digits(&order.name))),
            "service_introduction": order.description,
            "state": state,
            "state_description": state_description,
            "openid": order.customer_account.strip_prefix("accounts/"),
            "post_payments": lines(&order.items),
            "post_discounts": lines(&order.discounts),
            "total_amount": self.total(),
            "risk_fund": {
                "name": order.risk_fund_kind().as_str_name().strip_prefix(RISK_FUND_PREFIX),
                "amount": fen(order.risk_fund.as_ref()),
                "description": creation.risk_fund_description,
            },
            "time_range": usage.time_range,
            "location": usage.location,
            "attach": creation.attach,
            "notify_url": creation.notify_url,
            "need_collection": self.total().map(|_| self.to_collect().is_some()),
            "collection": self.collection(merchant).await?,
        }))
    }

    async fn collection(&self, merchant: &Merchant) -> Result<Value> {
        let Some(total) = self.to_collect() else { return Ok(Value::Null) };
        if self.order.state() != State::Done {
            return Ok(json!({
                "state": "USER_PAYING", "total_amount": total, "paying_amount": total, "paid_amount": 0,
            }));
        }
        let (paid_type, transaction_id, reported): (_, _, Option<u64>) = if self.is_paid_elsewhere()
        {
            ("MCH", None, merchant.recorded(&self.paid_time_record()).await?)
        } else {
            ("NEWTON", Some(digits(&self.order.charge)), None)
        };
        let paid_at = reported.map(Time).or(self.order.end_time.and_then(log_time));
        Ok(json!({
            "state": "USER_PAID",
            "total_amount": total,
            "paying_amount": 0,
            "paid_amount": total,
            "details": [{
                "seq": 1,
                "amount": total,
                "paid_type": paid_type,
                "paid_time": paid_at.map(|at| china_time(at, COMPACT)),
                "transaction_id": transaction_id,
            }],
        }))
    }
}

fn fen(money: Option<&v1::Money>) -> Option<i64> {
    money.map(|money| money.units_minor)
}

fn lines(items: &[v1::ServiceItem]) -> Value {
    let line = |v1::ServiceItem { name, amount_minor, description, count }: &v1::ServiceItem| {
        json!({
            "name": name,
            "amount": amount_minor,
            "description": (!description.is_empty()).then_some(description),
            "count": (*count > 0).then_some(count),
        })
    };
    items.iter().map(line).collect()
}
