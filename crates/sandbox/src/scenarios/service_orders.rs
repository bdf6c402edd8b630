//! Service orders that break a rule or cannot be collected.

use anyhow::{Result, ensure};
use serde_json::json;

use super::checkout::{DAY, FUNDS, PRICE, bind_card, expect_balance, open_wallet, order_number};
use super::outages::{await_bank_call, recover_bank};
use crate::api::{Json, Write, fen};
use crate::session::Session;
use crate::tap::Loss;

const DEPOSIT: i64 = 5 * PRICE;

/// A confirmed order, whose deposit was waived.
pub(super) struct Rental {
    pub(super) order: String,
    customer: String,
    card: String,
}

impl Rental {
    pub(super) async fn start(session: &Session, funds: i64) -> Result<Self> {
        let api = &session.api;
        let customer = open_wallet(api, funds).await?;
        let card = bind_card(api, &customer).await?;
        let sources = json!({"sources": ["wallet", card]});
        api.post(&format!("{customer}/funding-order"), sources).await?;
        let identity = json!({"class": 3, "is_name_checked": true, "is_face_checked": true});
        api.post(&format!("{customer}/customer:set-identity"), identity).await?;
        api.post(&format!("{customer}/score:open"), json!({"birth_date": "2000-01-01"})).await?;
        api.post(&format!("{customer}/{}:authorize", session.service), json!({})).await?;
        let order = api.perform(&creation(session, &customer)).await?;
        Ok(Self { order, customer, card })
    }

    /// A completed order whose customer has nothing to pay with.
    async fn unpayable(session: &mut Session) -> Result<Self> {
        let rental = Self::start(session, 0).await?;
        session.api.post(&format!("{}:unbind", rental.card), json!({})).await?;
        session.api.perform(&rental.bill("complete", PRICE, PRICE)).await?;
        session.event(&rental.order, "service_order.collection_failed").await?;
        Ok(rental)
    }

    /// Completes or modifies the order with one item.
    fn bill(&self, verb: &str, item: i64, total: i64) -> Write {
        let body = json!({"items": [{"name": "rent", "amount_minor": item}], "total_minor": total});
        Write::new(format!("{}:{verb}", self.order), body)
    }

    fn paid_elsewhere(&self) -> Write {
        Write::new(format!("{}:sync", self.order), json!({}))
    }

    /// Completes the order, and checks that the wallet pays once.
    pub(super) async fn finish(&self, session: &mut Session) -> Result<()> {
        session.api.perform(&self.bill("complete", PRICE, PRICE)).await?;
        session.event(&self.order, "service_order.paid").await?;
        expect_balance(&session.api, &self.customer, FUNDS - PRICE).await
    }
}

fn creation(session: &Session, customer: &str) -> Write {
    let body = json!({
        "service": session.service,
        "out_order_no": order_number(),
        "risk_fund": fen(DEPOSIT),
        "customer_account": customer,
    });
    Write::new("service-orders", body)
}

pub(super) async fn above_risk_fund(session: &mut Session) -> Result<()> {
    let rental = Rental::start(session, FUNDS).await?;
    let bill = rental.bill("complete", DEPOSIT + 1, DEPOSIT + 1);
    session.api.send(&bill).await?.rejected_with("RISK_FUND_EXCEEDED")?;
    rental.finish(session).await
}

pub(super) async fn total_mismatch(session: &mut Session) -> Result<()> {
    let rental = Rental::start(session, FUNDS).await?;
    let bill = rental.bill("complete", PRICE, PRICE + 1);
    session.api.send(&bill).await?.rejected_with("TOTAL_MISMATCH")?;
    rental.finish(session).await
}

pub(super) async fn modified_upwards(session: &mut Session) -> Result<()> {
    let rental = Rental::unpayable(session).await?;
    let bill = rental.bill("modify", PRICE + 1, PRICE + 1);
    session.api.send(&bill).await?.rejected_with("TOTAL_INCREASED")?;
    session.api.perform(&rental.bill("modify", 0, 0)).await?;
    session.event(&rental.order, "service_order.waived").await.map(drop)
}

/// The wallet is empty, so the card pays. The bank does not respond, which keeps that attempt open.
pub(super) async fn sync_while_paying(session: &mut Session) -> Result<()> {
    let rental = Rental::start(session, 0).await?;
    await_bank_call(session, Loss::Responses, &rental.bill("complete", PRICE, PRICE)).await?;
    session.api.send(&rental.paid_elsewhere()).await?.rejected_with("COLLECTION_IN_PROGRESS")?;
    recover_bank(session, &rental.order, "service_order.paid").await
}

pub(super) async fn default(session: &mut Session) -> Result<()> {
    let rental = Rental::unpayable(session).await?;
    // Advance to the retries on overdue days 1, 3 and 7, and then past day 30.
    for days in [1, 2, 4, 24] {
        session.api.advance(DAY.saturating_mul(days)).await?;
    }
    session.event(&rental.order, "service_order.defaulted").await?;
    let order = session.api.get(&rental.order).await?;
    ensure!(order.text("/state") == "completed", "the order is no longer owed: {order}");
    Ok(())
}

/// The open order is still collected, but the merchant cannot start another.
pub(super) async fn withdrawn(session: &mut Session) -> Result<()> {
    let rental = Rental::start(session, FUNDS).await?;
    session
        .api
        .post(&format!("{}/{}:withdraw", rental.customer, session.service), json!({}))
        .await?;
    let another = creation(session, &rental.customer);
    session.api.send(&another).await?.rejected_with("SERVICE_NOT_AUTHORIZED")?;
    rental.finish(session).await
}
