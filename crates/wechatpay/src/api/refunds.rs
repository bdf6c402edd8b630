//! Refunds of orders and of service orders. The ledger posts a refund at once, so its status is always `SUCCESS`.

use client::{ChargeId, ChargeRequest, ListFilter, ListQuery, Refund};
use products::merchant::REASON_BYTES_MAX;
use serde_json::{Value, json};

use super::transactions::{NOTIFY_URL, Transaction};
use crate::call::{Call, Reply};
use crate::error::{ApiError, Code, Result};
use crate::fees;
use crate::format::{RFC_3339, china_time, digits, hash, refund_id};
use crate::input::Input;
use crate::listener::Merchant;

/// Metadata keys, for values that the refund's own fields cannot hold.
const NUMBER: &str = "wechatpay.out_refund_no";
const REASON: &str = "wechatpay.reason";

/// Limits of the format.
const NUMBER_CHARS_MAX: usize = 64;
const REASON_CHARS_MAX: usize = 80;

/// "The payer's balance".
const RECEIVED_ACCOUNT: &str = "支付用户零钱";

pub(crate) async fn create(call: Call) -> Result<Reply> {
    let Call { merchant, input, .. } = &call;
    let (number, stored_number) = numbers(input)?;
    let (refund, total) = (input.money("/amount/refund")?, input.money("/amount/total")?);
    input.require("/amount/currency", input.choice("/amount/currency", &["CNY"])?)?;
    let reason = input.optional_text("/reason", REASON_CHARS_MAX)?.unwrap_or_default();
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
    let (stored_reason, _) = reason.split_at(reason.floor_char_boundary(REASON_BYTES_MAX));
    let request = ChargeRequest::refund(charge.id, refund.amount)
        .with_out_refund_no(stored_number.as_str())
        .with_reason(stored_reason)
        .with_metadata((stored_number != number).then_some((NUMBER, number)))
        .with_metadata((stored_reason != reason).then_some((REASON, reason)))
        .with_metadata(notify_url.map(|url| (NOTIFY_URL, url)));
    call.key_mode.save(merchant, "out_refund_no", number).await?;
    merchant.client.send_charge(&request).await?;
    // The money has moved, so a failed read must not look like a refusal.
    reply(merchant, &stored_number).await.map_err(|error| error.with_code(Code::SYSTEM_ERROR))
}

pub(crate) async fn query(Call { merchant, path, .. }: Call) -> Result<Reply> {
    let (_, stored_number) = numbers(&path)?;
    reply(&merchant, &stored_number).await
}

/// A request's `out_refund_no`, and the ledger's number for it, which cannot hold an `@`.
fn numbers(input: &Input) -> Result<(&str, String)> {
    let number = input.number_with("/out_refund_no", NUMBER_CHARS_MAX, "_-|*@")?;
    Ok((number, if number.contains('@') { hash(number) } else { number.to_owned() }))
}

/// The merchant's refund number, or the refund's id if it was made without one.
pub(crate) fn out_refund_no(refund: &Refund) -> String {
    let number = refund.metadata.get(NUMBER).or(refund.out_refund_no.as_ref());
    number.cloned().unwrap_or_else(|| refund_id(refund.id))
}

async fn reply(merchant: &Merchant, stored_number: &str) -> Result<Reply> {
    let refund = &merchant.client.find_refund(merchant.account, stored_number).await?;
    let transaction = Transaction::read(merchant, refund.id.charge()).await?;
    let (total, time) = (transaction.0.charge.amount, china_time(refund.created_at, RFC_3339));
    let fee = returned_fee(merchant, &transaction, refund).await?;
    Ok(Reply::Json(json!({
        "refund_id": refund_id(refund.id),
        "out_refund_no": out_refund_no(refund),
        "transaction_id": digits(refund.id.charge()),
        "out_trade_no": transaction.out_trade_no(),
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
            "refund_fee": fee,
            "currency": "CNY",
        },
    })))
}

/// The plaintext of `REFUND.SUCCESS`.
pub(crate) async fn notification(merchant: &Merchant, refund: &Refund) -> Result<Value> {
    let transaction = Transaction::read(merchant, refund.id.charge()).await?;
    let total = transaction.0.charge.amount;
    Ok(json!({
        "mchid": merchant.mchid,
        "refund_id": refund_id(refund.id),
        "out_refund_no": out_refund_no(refund),
        "transaction_id": digits(refund.id.charge()),
        "out_trade_no": transaction.out_trade_no(),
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

/// The refund's part of the fee, as in the trade bill. Its rounding depends on the refunds before it.
async fn returned_fee(
    merchant: &Merchant,
    Transaction(details): &Transaction,
    refund: &Refund,
) -> Result<u64> {
    let is_only = details.charge.refunded == refund.amount;
    let all = if is_only { Vec::new() } else { of_charge(merchant, details.charge.id).await? };
    let earlier = all.iter().filter(|other| other.id < refund.id);
    let earlier = earlier.map(|other| other.amount.unsigned_abs()).sum();
    fees::returned(details, earlier, refund.amount.unsigned_abs())
        .ok_or_else(|| ApiError::unreadable("refund"))
}

/// A charge's refunds, oldest first. There are at most 50.
pub(crate) async fn of_charge(merchant: &Merchant, charge: ChargeId) -> Result<Vec<Refund>> {
    let filter = ListFilter::refunds().charge(charge);
    let (mut query, mut refunds) = (ListQuery::default().oldest_first(), Vec::new());
    loop {
        let page = merchant.client.list_refunds(&filter, &query).await?;
        refunds.extend(page.items);
        let Some(cursor) = page.next_cursor else { return Ok(refunds) };
        query = query.cursor(cursor);
    }
}
