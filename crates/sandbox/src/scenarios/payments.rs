//! Payments that the ledger rejects.

use anyhow::{Context, Result};
use serde_json::json;

use super::checkout::{Checkout, DAY, FUNDS, PRICE, expect_balance, open_wallet};
use crate::api::{Json, Write, fen};
use crate::keys::MERCHANT;
use crate::session::Session;

pub(super) async fn insufficient_balance(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, PRICE - 1).await?;
    fail_and_close(session, &checkout, "INSUFFICIENT").await
}

pub(super) async fn limit_exceeded(session: &mut Session) -> Result<()> {
    let mut checkout = Checkout::unpaid(session, FUNDS).await?;
    let customer = &checkout.customer;
    let limit = json!({"day_max_minor": PRICE - 1});
    session.api.post(&format!("{customer}/customer:set-limit"), limit).await?;
    checkout.payment = Write::new(
        format!("{customer}:pay"),
        json!({"payee": checkout.charge, "amount": fen(PRICE)}),
    );
    fail_and_close(session, &checkout, "LIMIT_EXCEEDED").await
}

pub(super) async fn frozen_payer(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    let freeze = json!({"scope": "debit", "authority": "risk"});
    session.api.post(&format!("{}:freeze", checkout.customer), freeze).await?;
    fail_and_close(session, &checkout, "ACCOUNT_FROZEN").await
}

/// The merchant pays out to a closed account, and gets the money back.
pub(super) async fn closed_payee(session: &mut Session) -> Result<()> {
    let (api, merchant) = (&session.api, format!("accounts/{MERCHANT}"));
    let payee = open_wallet(api, 0).await?;
    api.post(&format!("{payee}:close"), json!({})).await?;
    let before = api.get(&merchant).await?.number("/available/amount").context("no balance")?;
    let payout = json!({"debit_account": merchant, "credit_account": payee, "amount": fen(PRICE)});
    api.send(&Write::new("transfers", payout)).await?.rejected_with("RETURNED")?;
    expect_balance(api, &merchant, before).await
}

pub(super) async fn expired(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    session.api.advance(DAY.saturating_mul(8)).await?;
    session.api.send(&checkout.payment).await?.rejected_with("RETURNED")?;
    checkout.expect_closed_unpaid(session).await
}

pub(super) async fn cancel_race(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    let closing = checkout.closing();
    let (paid, closed) =
        tokio::try_join!(session.api.send(&checkout.payment), session.api.send(&closing))?;
    if paid.status.is_success() {
        closed.rejected_with("CHARGE_PAID")?;
        return checkout.expect_paid_once(session).await;
    }
    closed.accepted()?;
    paid.rejected_with("RETURNED")?;
    checkout.expect_closed_unpaid(session).await
}

async fn fail_and_close(session: &mut Session, checkout: &Checkout, code: &str) -> Result<()> {
    session.api.send(&checkout.payment).await?.rejected_with(code)?;
    session.api.perform(&checkout.closing()).await?;
    checkout.expect_closed_unpaid(session).await
}
