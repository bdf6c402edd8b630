//! Refunds beyond their limits.

use anyhow::{Result, ensure};
use futures::future::try_join_all;
use serde_json::json;

use super::checkout::{Checkout, DAY, FUNDS, PRICE, expect_balance, order_number};
use crate::api::{Reply, Write};
use crate::session::Session;

const REFUNDS_MAX: u8 = 50;

pub(super) async fn too_large(session: &mut Session) -> Result<()> {
    let checkout = Checkout::paid(session).await?;
    refund(session, &checkout, PRICE + 1).await?.rejected_with("REFUND_EXCEEDED")?;
    refund(session, &checkout, PRICE).await?.accepted()?;
    expect_refunds(session, &checkout, 1, PRICE).await
}

/// Four refunds of 40% each, of which two fit.
pub(super) async fn concurrent(session: &mut Session) -> Result<()> {
    const PART: i64 = PRICE * 2 / 5;
    let checkout = Checkout::paid(session).await?;
    let replies = try_join_all((0..4).map(|_| refund(session, &checkout, PART))).await?;
    for reply in replies.into_iter().filter(|reply| !reply.status.is_success()) {
        reply.rejected_with("REFUND_EXCEEDED")?;
    }
    expect_refunds(session, &checkout, 2, 2 * PART).await
}

/// The events share a subject, a type and an amount, so only their ids tell them from duplicates.
pub(super) async fn too_many(session: &mut Session) -> Result<()> {
    let checkout = Checkout::paid(session).await?;
    for reply in try_join_all((0..REFUNDS_MAX).map(|_| refund(session, &checkout, 1))).await? {
        reply.accepted()?;
    }
    refund(session, &checkout, 1).await?.rejected_with("TOO_MANY_REFUNDS")?;
    expect_refunds(session, &checkout, REFUNDS_MAX.into(), REFUNDS_MAX.into()).await
}

pub(super) async fn too_late(session: &mut Session) -> Result<()> {
    let checkout = Checkout::paid(session).await?;
    session.api.advance(DAY.saturating_mul(366)).await?;
    refund(session, &checkout, PRICE).await?.rejected_with("REFUND_TOO_LATE")?;
    expect_refunds(session, &checkout, 0, 0).await
}

async fn refund(session: &Session, checkout: &Checkout, amount: i64) -> Result<Reply> {
    let body = json!({"units_minor": amount, "out_refund_no": order_number()});
    session.api.send(&Write::new(format!("{}:refund", checkout.charge), body)).await
}

async fn expect_refunds(
    session: &mut Session,
    checkout: &Checkout,
    count: usize,
    total: i64,
) -> Result<()> {
    let found = session.find(&checkout.charge, "charge.refunded").await?.len();
    ensure!(found == count, "expected {count} refunds, found {found}");
    expect_balance(&session.api, &checkout.customer, total.saturating_add(FUNDS - PRICE)).await
}
