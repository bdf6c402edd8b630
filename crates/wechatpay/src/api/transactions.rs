//! Native and JSAPI orders. Each is a charge, with the rest of its request in the charge's metadata.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{AccountId, ChargeDetails, ChargeId, ChargeRequest, ChargeState, Freshness, Time};
use serde_json::{Value, json};

use crate::call::{Call, Reply};
use crate::error::{ApiError, Code, Result};
use crate::format::{ID_CHARS_MAX, RFC_3339, china_time, digits, parse_deadline};
use crate::input::Input;
use crate::listener::Merchant;

/// Metadata keys.
pub(crate) const NOTIFY_URL: &str = "wechatpay.notify_url";
const TRADE_TYPE: &str = "wechatpay.trade_type";
const DESCRIPTION: &str = "wechatpay.description";
const ATTACH: &str = "wechatpay.attach";
const OPENID: &str = "wechatpay.openid";

/// Limits of the format.
const DESCRIPTION_CHARS_MAX: usize = 127;
const ATTACH_CHARS_MAX: usize = 128;
const TTL_MIN: Duration = Duration::from_mins(1);

/// Limits of a charge.
const MEMO_BYTES_MAX: usize = 256;
const TTL_MAX: Duration = Duration::from_hours(30 * 24);

/// One of a merchant's charges.
pub(crate) struct Transaction(pub(crate) ChargeDetails);

impl Transaction {
    /// The transaction that a request names by `transaction_id`, or else by `out_trade_no`.
    pub(crate) async fn named(merchant: &Merchant, input: &Input) -> Result<Self> {
        if let Some(id) = input.optional_text("/transaction_id", ID_CHARS_MAX)? {
            let id = format!("chg_{id}").parse().map_err(|_| not_found(id))?;
            return Self::read(merchant, id).await;
        }
        Self::find(merchant, input.number("/out_trade_no", ID_CHARS_MAX)?).await
    }

    async fn find(merchant: &Merchant, number: &str) -> Result<Self> {
        let found =
            merchant.client.find_charge(merchant.account, number, Freshness::Linearizable).await;
        Self::owned(merchant, number, found)
    }

    pub(crate) async fn read(merchant: &Merchant, id: ChargeId) -> Result<Self> {
        let found = merchant.client.charge_details(id, Freshness::Linearizable).await;
        Self::owned(merchant, &digits(id), found)
    }

    /// Another merchant's charge looks like one that does not exist.
    fn owned(
        merchant: &Merchant,
        name: &str,
        found: std::result::Result<ChargeDetails, client::Error>,
    ) -> Result<Self> {
        match found {
            Ok(details) if details.charge.merchant == merchant.account => Ok(Self(details)),
            Err(error) if error.code() != Some("ORDER_NOT_FOUND") => Err(error.into()),
            Ok(_) | Err(_) => Err(not_found(name)),
        }
    }

    fn metadata(&self, key: &str) -> Option<&str> {
        self.0.metadata.get(key).map(String::as_str)
    }

    pub(crate) fn notify_url(&self) -> Option<&str> {
        self.metadata(NOTIFY_URL)
    }

    /// The format requires a number, so a charge that was created without one uses its id.
    pub(crate) fn out_trade_no(&self) -> String {
        self.0.charge.out_trade_no.clone().unwrap_or_else(|| digits(self.0.charge.id))
    }

    pub(crate) fn trade_type(&self) -> &str {
        self.metadata(TRADE_TYPE).unwrap_or("NATIVE")
    }

    pub(crate) fn description(&self) -> &str {
        self.metadata(DESCRIPTION).unwrap_or(&self.0.memo)
    }

    pub(crate) fn attach(&self) -> &str {
        self.metadata(ATTACH).unwrap_or_default()
    }

    /// The customer for whom a JSAPI order was created.
    pub(crate) fn intended_payer(&self) -> Option<AccountId> {
        self.metadata(OPENID)?.parse().ok()
    }

    /// The name of the record that marks the charge as closed because its payment failed.
    pub(crate) fn failure_record(&self) -> String {
        format!("failed/{}", self.0.charge.id)
    }

    pub(crate) fn check_unpaid(&self) -> Result<()> {
        match self.0.charge.state {
            ChargeState::Unpaid => Ok(()),
            ChargeState::Closed => Err(ApiError::new(Code::ORDER_CLOSED, "the order is closed")),
            ChargeState::Paid | ChargeState::Settled => {
                Err(ApiError::new(Code::ORDERPAID, "the order is paid"))
            }
        }
    }

    /// Closes the charge, unless it is closed already.
    pub(crate) async fn close(&self, merchant: &Merchant) -> Result<()> {
        match merchant.client.send_charge(&ChargeRequest::close(self.0.charge.id)).await {
            Err(error) if error.code() != Some("CHARGE_CLOSED") => Err(error.into()),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// The answer to a query.
    pub(crate) async fn reply(&self, merchant: &Merchant) -> Result<Reply> {
        let charge = &self.0.charge;
        let state = match charge.state {
            ChargeState::Unpaid => TradeState::NOTPAY,
            ChargeState::Closed => match merchant.recorded(&self.failure_record()).await? {
                Some(()) => TradeState::PAYERROR,
                None => TradeState::CLOSED,
            },
            ChargeState::Paid | ChargeState::Settled if charge.refunded > 0 => TradeState::REFUND,
            ChargeState::Paid | ChargeState::Settled => TradeState::SUCCESS,
        };
        Ok(Reply::Json(self.view(merchant, state)))
    }

    pub(crate) fn view(&self, merchant: &Merchant, state: TradeState) -> Value {
        let charge = &self.0.charge;
        let is_paid = matches!(charge.state, ChargeState::Paid | ChargeState::Settled);
        json!({
            "appid": merchant.appid,
            "mchid": merchant.mchid,
            "out_trade_no": self.out_trade_no(),
            "transaction_id": is_paid.then(|| digits(charge.id)),
            "trade_type": self.trade_type(),
            "trade_state": state.name,
            "trade_state_desc": state.description,
            "bank_type": is_paid.then_some("OTHERS"),
            "attach": self.attach(),
            "success_time": self.0.paid_at.map(|at| china_time(at, RFC_3339)),
            "payer": charge.payer.map(|payer| json!({ "openid": payer.to_string() })),
            "amount": {
                "total": charge.amount,
                "currency": "CNY",
                "payer_total": is_paid.then_some(charge.amount),
                "payer_currency": "CNY",
            },
        })
    }
}

fn not_found(name: &str) -> ApiError {
    ApiError::new(Code::ORDER_NOT_EXIST, format!("the merchant has no order {name:?}"))
}

#[derive(Clone, Copy)]
pub(crate) struct TradeState {
    name: &'static str,
    description: &'static str,
}

impl TradeState {
    pub(crate) const SUCCESS: Self = Self { name: "SUCCESS", description: "支付成功" };
    const NOTPAY: Self = Self { name: "NOTPAY", description: "未支付" };
    const CLOSED: Self = Self { name: "CLOSED", description: "已关闭" };
    const PAYERROR: Self = Self { name: "PAYERROR", description: "支付失败" };
    const REFUND: Self = Self { name: "REFUND", description: "转入退款" };
}

pub(crate) async fn create_native(call: Call) -> Result<Reply> {
    let charge = create(&call, "NATIVE", None).await?;
    Ok(Reply::Json(json!({ "code_url": format!("paycore:charges/{charge}") })))
}

pub(crate) async fn create_jsapi(call: Call) -> Result<Reply> {
    let payer = call.customer(&call.input, "/payer/openid").await?;
    let charge = create(&call, "JSAPI", Some(&payer.to_string())).await?;
    Ok(Reply::Json(json!({ "prepay_id": charge.to_string() })))
}

async fn create(call: &Call, trade_type: &str, openid: Option<&str>) -> Result<ChargeId> {
    let Call { merchant, input, .. } = call;
    call.check_mchid()?;
    call.check_appid()?;
    input.choice("/amount/currency", &["CNY"])?;
    input.unsupported("/settle_info/profit_sharing")?;
    let number = input.number("/out_trade_no", ID_CHARS_MAX)?;
    let total = input.money("/amount/total")?;
    let description = input.text("/description", DESCRIPTION_CHARS_MAX)?;
    let metadata: BTreeMap<_, _> = [
        (TRADE_TYPE, Some(trade_type)),
        (DESCRIPTION, Some(description)),
        (NOTIFY_URL, Some(input.require("/notify_url", call.notify_url()?)?)),
        (ATTACH, input.optional_text("/attach", ATTACH_CHARS_MAX)?),
        (OPENID, openid),
    ]
    .into_iter()
    .filter_map(|(key, value)| Some((key.to_owned(), value?.to_owned())))
    .collect();
    let (memo, _) = description.split_at(description.floor_char_boundary(MEMO_BYTES_MAX));
    let mut request = ChargeRequest::create(merchant.account, total, false)
        .with_out_trade_no(number)
        .with_memo(memo)
        .with_metadata(&metadata);
    let wanted = "a time such as 2027-03-01T10:30:00+08:00";
    let expiry = input.optional("/time_expire", wanted, |value| parse_deadline(value.as_str()?))?;
    if let Some(expiry) = expiry {
        request = request.expiring_in(time_to_pay(merchant.client.clock().await?.time, expiry));
    }
    call.key_mode.save(merchant, "out_trade_no", number).await?;
    // The ledger's duplicate check ignores metadata and compares the time to pay, which shrinks
    // with each attempt. So the request is compared with the stored charge instead.
    match merchant.client.send_charge(&request).await {
        Err(error) if error.code() != Some("TRADE_NO_CONFLICT") => return Err(error.into()),
        Ok(_) | Err(_) => {}
    }
    let stored = Transaction::find(merchant, number).await?;
    stored.check_unpaid()?;
    let Transaction(stored) = stored;
    // The order was created a moment after its time to pay was computed.
    let has_other_expiry = expiry.zip(stored.created_at).is_some_and(|(expiry, created)| {
        time_to_pay(created, expiry).abs_diff(time_to_pay(created, stored.charge.expires_at))
            > TTL_MIN
    });
    if stored.metadata != metadata
        || stored.charge.amount.unsigned_abs() != total.amount.minor()
        || has_other_expiry
    {
        let wrong = input.wrong("/out_trade_no", "belongs to an order with other parameters");
        return Err(wrong.with_code(Code::OUT_TRADE_NO_USED));
    }
    Ok(stored.charge.id)
}

/// As the format prescribes, an expiry that is too early or too late is clamped.
fn time_to_pay(from: Time, expiry: Time) -> Duration {
    Duration::from_millis(expiry.0.saturating_sub(from.0)).clamp(TTL_MIN, TTL_MAX)
}

pub(crate) async fn query(call: Call) -> Result<Reply> {
    call.check_mchid()?;
    Transaction::named(&call.merchant, &call.path).await?.reply(&call.merchant).await
}

pub(crate) async fn close(call: Call) -> Result<Reply> {
    call.check_mchid()?;
    Transaction::named(&call.merchant, &call.path).await?.close(&call.merchant).await?;
    Ok(Reply::NoContent)
}
