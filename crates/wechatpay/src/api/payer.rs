//! paycore's own calls under `/sandbox`, which do what a payer does in the app.
//!
//! They let a merchant spend a customer's money, so they work only for the merchant's configured `test_payers`.

use client::{AccountId, Currency, Money, NewPayment, new_key};
use wire::convert::{account_name, charge_name};
use wire::proto::v1::{self, ServiceOrderState as State};

use super::permissions::{self, Permission};
use super::service_order_view::ServiceOrder;
use super::service_orders::reply;
use super::transactions::Transaction;
use crate::call::{Call, Reply};
use crate::error::{ApiError, Code, Result};
use crate::format::ID_CHARS_MAX;

pub(crate) async fn pay(call: Call) -> Result<Reply> {
    let (merchant, (payer, transaction)) = (&call.merchant, transaction(&call).await?);
    let charge = &transaction.0.charge;
    if charge.payer != Some(payer) {
        transaction.check_unpaid()?;
        let amount = Money::minor(charge.amount.unsigned_abs(), Currency::CNY);
        let amount = amount.map_err(|_| ApiError::unreadable("charge"))?;
        // A charge is paid once, so each attempt may have a key of its own.
        let payment = NewPayment::new(payer, charge_name(charge.id), amount);
        merchant.client.pay(&payment.with_key(client::new_key())).await?;
    }
    Transaction::read(merchant, charge.id).await?.reply(merchant).await
}

/// Ends an order with `PAYERROR`. The failure record is written first, because it has no effect
/// until the charge is closed.
pub(crate) async fn fail(call: Call) -> Result<Reply> {
    let (merchant, (_, transaction)) = (&call.merchant, transaction(&call).await?);
    let record = transaction.failure_record();
    if merchant.recorded::<()>(&record).await?.is_none() {
        transaction.check_unpaid()?;
        merchant.record(&record, &()).await?;
    }
    transaction.close(merchant).await?;
    Transaction::read(merchant, transaction.0.charge.id).await?.reply(merchant).await
}

pub(crate) async fn confirm(call: Call) -> Result<Reply> {
    let (customer, found) = service_order(&call).await?;
    let request = v1::ConfirmServiceOrderRequest {
        idempotency_key: new_key(),
        name: found.order.name.clone(),
        customer_account: customer.clone(),
        ..Default::default()
    };
    let sent = call.merchant.client.service_order_call(&request).await;
    reply(&call.merchant, &found, sent, |ServiceOrder { order, .. }| {
        order.state() == State::Confirmed && order.customer_account == customer
    })
    .await
}

pub(crate) async fn pay_service_order(call: Call) -> Result<Reply> {
    let (customer, found) = service_order(&call).await?;
    if found.order.customer_account != customer {
        return Err(call.input.wrong("/openid", "has not confirmed the order"));
    }
    let (idempotency_key, name) = (new_key(), found.order.name.clone());
    let request = v1::PayServiceOrderRequest { idempotency_key, name, ..Default::default() };
    let sent = call.merchant.client.service_order_call(&request).await;
    reply(&call.merchant, &found, sent, |now| !now.order.charge.is_empty()).await
}

pub(crate) async fn authorize(call: Call) -> Result<Reply> {
    let customer = test_payer(&call).await?;
    let permission = Permission::named(&call).await?;
    if !permission.bind(&call.merchant, customer).await? {
        return Err(call.path.wrong("/authorization_code", "belongs to another customer"));
    }
    if !permissions::authorization(&call).await?.authorized {
        let request = v1::AuthorizeServiceRequest {
            idempotency_key: new_key(),
            account: account_name(customer),
            service: permission.service,
            authorization_code: permission.code,
            ..Default::default()
        };
        call.merchant.client.service_order_call(&request).await?;
    }
    permissions::query(call).await
}

async fn test_payer(call: &Call) -> Result<AccountId> {
    let payer = call.customer(&call.input, "/openid").await?;
    if call.merchant.test_payers.contains(&payer) {
        return Ok(payer);
    }
    Err(call
        .input
        .wrong("/openid", "is not in the merchant's `test_payers`")
        .with_code(Code::NO_AUTH))
}

async fn transaction(call: &Call) -> Result<(AccountId, Transaction)> {
    let payer = test_payer(call).await?;
    let transaction = Transaction::named(&call.merchant, &call.path).await?;
    if transaction.intended_payer().is_some_and(|intended| intended != payer) {
        return Err(call.input.wrong("/openid", "is not the payer of this JSAPI order"));
    }
    Ok((payer, transaction))
}

async fn service_order(call: &Call) -> Result<(String, ServiceOrder)> {
    let customer = account_name(test_payer(call).await?);
    let number = call.path.number("/out_order_no", ID_CHARS_MAX)?;
    Ok((customer, ServiceOrder::find(&call.merchant, number).await?))
}
