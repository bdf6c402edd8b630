//! Outages of a bank, a leader or a quorum, and a gateway that sheds load.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::checkout::{Checkout, FUNDS, PRICE, bind_card, expect_balance};
use super::service_orders::Rental;
use crate::api::{Json, Reply, Write, fen};
use crate::session::{RETRY_WAIT, Session};
use crate::tap::Loss;
use crate::wait::until;

pub(super) async fn bank_request_lost(session: &mut Session) -> Result<()> {
    pay_by_card(session, Loss::Requests).await
}

pub(super) async fn bank_response_lost(session: &mut Session) -> Result<()> {
    pay_by_card(session, Loss::Responses).await
}

async fn pay_by_card(session: &mut Session, loss: Loss) -> Result<()> {
    let Checkout { customer, charge, .. } = Checkout::unpaid(session, FUNDS).await?;
    let card = bind_card(&session.api, &customer).await?;
    let body = json!({"payee": charge, "from_card": card, "amount": fen(PRICE), "no_wait": true});
    await_bank_call(session, loss, &Write::new(format!("{customer}:pay"), body)).await?;
    ensure!(
        session.find(&charge, "charge.paid").await?.is_empty(),
        "paid without the bank's answer"
    );
    recover_bank(session, &charge, "charge.paid").await?;
    expect_balance(&session.api, &customer, FUNDS).await
}

/// Sends a write that debits a card, and waits until the call to the bank is lost.
pub(super) async fn await_bank_call(session: &Session, loss: Loss, debit: &Write) -> Result<()> {
    session.bank.clear();
    session.bank.lose(loss);
    session.api.perform(debit).await?;
    until("a call to the bank", async || Ok(bank_references(session).pop_first().map(drop))).await
}

/// Lets the cluster ask the bank again until an event occurs, and checks that the card was debited once.
pub(super) async fn recover_bank(session: &mut Session, subject: &str, kind: &str) -> Result<()> {
    session.bank.heal();
    session.api.advance(RETRY_WAIT).await?;
    session.event(subject, kind).await?;
    let references = bank_references(session);
    ensure!(references.len() == 1, "the bank was asked for the payments {references:?}");
    Ok(())
}

/// The references of the payments requested from the bank. The bank pays once per reference.
fn bank_references(session: &Session) -> BTreeSet<String> {
    let calls = session.bank.calls(|_| true);
    let payments = calls.iter().filter_map(|call| serde_json::from_slice::<Value>(&call.body).ok());
    payments.map(|payment| payment.text("/reference").to_owned()).collect()
}

/// The leader dies before a webhook is acknowledged, so its successor sends the webhook again.
pub(super) async fn leader_change(session: &mut Session) -> Result<()> {
    session.webhooks.lose(Loss::Responses);
    let rental = Rental::start(session, FUNDS).await?;
    let confirmed = session.intercept(&rental.order, "service_order.confirmed").await?;
    session.deliver().await?;
    session.receiver.must_process(&confirmed).await?;
    session.cluster.kill_leader().await?;
    let again = session.retry_of(&confirmed).await?;
    rental.finish(session).await?;
    session.receiver.must_deduplicate(&again).await
}

pub(super) async fn shard_unreachable(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    session.deliver().await?;
    session.cluster.kill_majority()?;
    let attempt = session.api.attempt(&checkout.payment).header("grpc-timeout", "300m");
    let reply = Reply::read(attempt.send().await?).await?;
    ensure!(reply.body.is_true("/retryable"), "a shard without a quorum answered {}", reply.body);
    session.cluster.start_nodes()?;
    session.api.perform(&checkout.payment).await?;
    checkout.expect_paid_once(session).await
}

/// New charges are paid until the first attempt at one is refused.
pub(super) async fn rate_limited(session: &mut Session) -> Result<()> {
    let throttled = session.api.with_key(session.cluster.throttled_key().await?);
    until("the gateway to accept the key", async || Ok(throttled.get("clock").await.ok())).await?;
    let (checkout, refusal) = until("the rate limit", async || {
        let checkout = Checkout::unpaid(session, FUNDS).await?;
        // This uses up the allowance, however slow the machine is.
        throttled.get(&checkout.charge).await?;
        let response = throttled.attempt(&checkout.payment).send().await?;
        Ok((response.status() == StatusCode::TOO_MANY_REQUESTS).then_some((checkout, response)))
    })
    .await?;
    expect_balance(&session.api, &checkout.customer, FUNDS).await?;
    let pause = refusal.headers().get("retry-after").context("429 without Retry-After")?;
    tokio::time::sleep(Duration::from_secs(pause.to_str()?.parse()?)).await;
    throttled.perform(&checkout.payment).await?;
    checkout.expect_paid_once(session).await
}
