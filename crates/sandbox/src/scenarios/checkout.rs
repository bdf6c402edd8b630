//! The starting point of scenarios: a new customer, and a charge for that customer to pay.

use std::time::Duration;

use anyhow::{Result, ensure};
use client::AccountId;
use serde_json::json;

use crate::api::{Api, Json, Write, fen};
use crate::keys::MERCHANT;
use crate::session::Session;
use crate::wait::until;

/// The price of everything, in fen.
pub(super) const PRICE: i64 = 1_000;

/// A customer's usual balance: enough to pay twice, so that a double payment would show.
pub(super) const FUNDS: i64 = 10 * PRICE;

pub(super) const DAY: Duration = Duration::from_hours(24);

/// The low bits of an id in the last slot.
const LAST_SLOT: u128 = 0xfff;

/// Opens a wallet on the shard that the merchant is not on, so that every payment crosses shards.
pub(super) async fn open_wallet(api: &Api, balance: i64) -> Result<String> {
    let id = AccountId::from_u128(uuid::Uuid::now_v7().as_u128() | LAST_SLOT);
    let opening = (balance > 0).then(|| fen(balance));
    let account =
        json!({"account": id.to_string(), "currency_code": "CNY", "opening_balance": opening});
    api.post("accounts", account).await
}

pub(super) async fn bind_card(api: &Api, wallet: &str) -> Result<String> {
    api.post(&format!("{wallet}/cards"), json!({"bank": "sim", "number": "6200000000000005"})).await
}

/// Waits for a balance, because refunds cross shards after their reply.
pub(super) async fn expect_balance(api: &Api, account: &str, expected: i64) -> Result<()> {
    until(&format!("{account} to hold {expected} fen"), async || {
        Ok((api.get(account).await?.number("/available/amount") == Some(expected)).then_some(()))
    })
    .await
}

pub(super) fn order_number() -> String {
    uuid::Uuid::now_v7().simple().to_string()
}

pub(super) struct Checkout {
    pub(super) customer: String,
    pub(super) charge: String,
    /// Pays the charge from the wallet.
    pub(super) payment: Write,
    funds: i64,
}

impl Checkout {
    pub(super) async fn unpaid(session: &Session, funds: i64) -> Result<Self> {
        let customer = open_wallet(&session.api, funds).await?;
        let terms = json!({
            "merchant_account": MERCHANT.to_string(),
            "amount": fen(PRICE),
            "out_trade_no": order_number(),
        });
        let charge = session.api.post("charges", terms).await?;
        let payment = Write::new(
            format!("{charge}:pay"),
            json!({"payer_account": customer, "amount": fen(PRICE)}),
        );
        Ok(Self { customer, charge, payment, funds })
    }

    pub(super) async fn paid(session: &Session) -> Result<Self> {
        let checkout = Self::unpaid(session, FUNDS).await?;
        session.api.perform(&checkout.payment).await?;
        Ok(checkout)
    }

    pub(super) fn closing(&self) -> Write {
        Write::new(format!("{}:close", self.charge), json!({}))
    }

    pub(super) async fn expect_paid_once(&self, session: &mut Session) -> Result<()> {
        session.event(&self.charge, "charge.paid").await?;
        expect_balance(&session.api, &self.customer, self.funds.saturating_sub(PRICE)).await
    }

    pub(super) async fn expect_closed_unpaid(&self, session: &mut Session) -> Result<()> {
        session.event(&self.charge, "charge.closed").await?;
        ensure!(
            session.find(&self.charge, "charge.paid").await?.is_empty(),
            "a closed charge is paid"
        );
        expect_balance(&session.api, &self.customer, self.funds).await
    }
}
