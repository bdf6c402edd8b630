//! One idempotency key, used more than once.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use futures::future::try_join_all;
use serde_json::json;

use super::checkout::{Checkout, FUNDS, PRICE};
use crate::api::{Json, Write, fen};
use crate::session::Session;

pub(super) async fn same_body(session: &mut Session) -> Result<()> {
    let checkout = Checkout::paid(session).await?;
    let again = session.api.send(&checkout.payment).await?.accepted()?;
    ensure!(again.is_true("/replayed"), "the retry was not replayed: {again}");
    checkout.expect_paid_once(session).await
}

pub(super) async fn other_body(session: &mut Session) -> Result<()> {
    let checkout = Checkout::paid(session).await?;
    let body = json!({"payer_account": checkout.customer, "amount": fen(2 * PRICE)});
    let other = Write { body, ..checkout.payment.clone() };
    session.api.send(&other).await?.rejected_with("KEY_REUSED")?;
    checkout.expect_paid_once(session).await
}

pub(super) async fn concurrent(session: &mut Session) -> Result<()> {
    let checkout = Checkout::unpaid(session, FUNDS).await?;
    let mut transfers = BTreeSet::new();
    for reply in try_join_all((0..8).map(|_| session.api.send(&checkout.payment))).await? {
        transfers.insert(reply.accepted()?.text("/transfer").to_owned());
    }
    ensure!(transfers.len() == 1, "one key made the transfers {transfers:?}");
    checkout.expect_paid_once(session).await
}
