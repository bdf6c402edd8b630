//! Refunds of orders and of service orders. The ledger posts a refund at once, so its status is always `SUCCESS`.

use client::{ChargeRequest, Refund};
use serde_json::{Value, json};

use super::transactions::{NOTIFY_URL, Transaction};
use crate::call::{Call, Reply};
use crate::error::{Code, Result};
use crate::format::{RFC_3339, china_time, digits, refund_id};
use crate::listener::Merchant;

/// Limits of the format.
const NUMBER_CHARS_MAX: usize = 64;
const REASON_CHARS_MAX: usize = 80;

/// "The payer's balance".
const RECEIVED_ACCOUNT: &str = "支付用户零钱";

pub(crate) async fn create(call: Call) -> Result<Reply> {
    let Call { merchant, input, .. } = &call;
    let number = input.number("/out_refund_no", NUMBER_CHARS_MAX)?;
    let (refund, total) = (input.money("/amount/refund")?, input.money("/amount/total")?);
    input.require("/amount/currency", input.choice("/amount/currency", &["CNY"])?)?;
    let reason = input.optional_text("/reason", REASON_CHARS_MAX)?;
    let notify_url = call.notify_url()?;
    let found = Transaction::named(merchant, input).await.map_err(|error| match error.code {
        Code::ORDER_NOT_EXIST => error.with_code(Code::RESOURCE_NOT_EXISTS),
        _ => error,
    });
    let charge = found?.0.charge;
    if total.amount.minor() != charge.amount.unsigned_abs() {
        let wrong = input.wrong("/amount/total", format!("is not the order's {}", charge.amount));
        return Err(wrong.with_code(Code::INVALID_REQUEST));
    }
    let request = ChargeRequest::refund(charge.id, refund.amount)
        .with_out_refund_no(number)
        .with_reason(reason.unwrap_or_default())
        .with_metadata(notify_url.map(|url| (NOTIFY_URL, url)));
    merchant.client.send_charge(&request).await?;
    let refund = merchant.client.find_refund(merchant.account, number).await?;
    Ok(Reply::Json(view(&refund, charge.amount)))
}

pub(crate) async fn query(Call { merchant, path, .. }: Call) -> Result<Reply> {
    let number = path.number("/out_refund_no", NUMBER_CHARS_MAX)?;
    let refund = merchant.client.find_refund(merchant.account, number).await?;
    let total = Transaction::read(&merchant, refund.id.charge()).await?.0.charge.amount;
    Ok(Reply::Json(view(&refund, total)))
}

fn view(refund: &Refund, total: i64) -> Value {
    let time = china_time(refund.created_at, RFC_3339);
    json!({
        "refund_id": refund_id(refund.id),
        "out_refund_no": refund.out_refund_no,
        "transaction_id": digits(refund.id.charge()),
        "out_trade_no": out_trade_no(refund),
        "channel": "ORIGINAL",
        "user_received_account": RECEIVED_ACCOUNT,
        "create_time": time,
        "success_time": time,
        "status": "SUCCESS",
        "funds_account": "BASIC",
        "amount": {
            "total": total,
            "refund": refund.amount,
            "payer_total": total,
            "payer_refund": refund.amount,
            "settlement_total": total,
            "settlement_refund": refund.amount,
            "discount_refund": 0,
            "currency": "CNY",
        },
    })
}

/// The plaintext of `REFUND.SUCCESS`.
pub(crate) async fn notification(merchant: &Merchant, refund: &Refund) -> Result<Value> {
    let total = Transaction::read(merchant, refund.id.charge()).await?.0.charge.amount;
    Ok(json!({
        "mchid": merchant.mchid,
        "refund_id": refund_id(refund.id),
        "out_refund_no": refund.out_refund_no,
        "transaction_id": digits(refund.id.charge()),
        "out_trade_no": out_trade_no(refund),
        "refund_status": "SUCCESS",
        "success_time": china_time(refund.created_at, RFC_3339),
        "user_received_account": RECEIVED_ACCOUNT,
        "amount": {
            "total": total,
            "refund": refund.amount,
            "payer_total": total,
            "payer_refund": refund.amount,
        },
    }))
}

/// The format requires a number. For a charge that was created without one, its id stands in.
fn out_trade_no(refund: &Refund) -> String {
    refund.out_trade_no.clone().unwrap_or_else(|| digits(refund.id.charge()))
}
