//! Payments to merchants, as merchants and their customers see them.

use ledger::{AccountId, Amount, Currency, Time};
use wire::convert::{ChargeId, account_id, account_name, charge_id, charge_name};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::money::{Money, units};
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// Something that is to be done with a charge. Like a [`crate::Request`] it carries its key: however often it is sent, it is done once.
#[derive(Clone, Debug, PartialEq)]
pub struct ChargeRequest {
    wanted: Wanted,
}

#[derive(Clone, Debug, PartialEq)]
enum Wanted {
    Create(v1::CreateChargeRequest),
    Pay(v1::PayChargeRequest),
    Close(v1::CloseChargeRequest),
    Refund(v1::RefundChargeRequest),
    Share(v1::ShareChargeRequest),
    ReturnShare(v1::ReturnShareRequest),
    Settle(v1::SettleChargeRequest),
    Collect(v1::CollectChargeRequest),
}

impl ChargeRequest {
    /// A merchant charges so much. Where he shares parts of it, it waits until he says that he has done.
    #[must_use]
    pub fn create(merchant: AccountId, amount: Money, is_shared: bool) -> Self {
        Self::fresh(Wanted::Create(v1::CreateChargeRequest {
            merchant_account: account_name(merchant),
            amount: Some(amount.into()),
            is_shared,
            ..Default::default()
        }))
    }

    /// A merchant charges whoever shows this payment code, and is paid at once, or not at all.
    #[must_use]
    pub fn collect(merchant: AccountId, amount: Money, code: impl Into<String>) -> Self {
        Self::fresh(Wanted::Collect(v1::CollectChargeRequest {
            merchant_account: account_name(merchant),
            amount: Some(amount.into()),
            payment_code: code.into(),
            ..Default::default()
        }))
    }

    /// The same of a new charge of which parts go to others: it waits until its merchant says that he has done.
    #[must_use]
    pub fn shared(mut self) -> Self {
        match &mut self.wanted {
            Wanted::Create(message) => message.is_shared = true,
            Wanted::Collect(message) => message.is_shared = true,
            Wanted::Pay(_)
            | Wanted::Close(_)
            | Wanted::Refund(_)
            | Wanted::Share(_)
            | Wanted::ReturnShare(_)
            | Wanted::Settle(_) => {}
        }
        self
    }

    /// A new charge under the merchant's own order number, of which he has one charge whatever the key. Asking again for the same gives that
    /// charge while it is unpaid, and then `CHARGE_PAID` or `CHARGE_CLOSED`; asking for something else gives `TRADE_NO_CONFLICT`.
    #[must_use]
    pub fn with_out_trade_no(mut self, number: impl Into<String>) -> Self {
        match &mut self.wanted {
            Wanted::Create(message) => message.out_trade_no = number.into(),
            Wanted::Collect(message) => message.out_trade_no = number.into(),
            Wanted::Pay(_)
            | Wanted::Close(_)
            | Wanted::Refund(_)
            | Wanted::Share(_)
            | Wanted::ReturnShare(_)
            | Wanted::Settle(_) => {}
        }
        self
    }

    /// Somebody pays it: what he has agreed to.
    #[must_use]
    pub fn pay(charge: ChargeId, payer: AccountId, amount: Money) -> Self {
        Self::fresh(Wanted::Pay(v1::PayChargeRequest {
            name: charge_name(charge),
            payer_account: account_name(payer),
            amount: Some(amount.into()),
            ..Default::default()
        }))
    }

    /// Nobody can pay it any more.
    #[must_use]
    pub fn close(charge: ChargeId) -> Self {
        let name = charge_name(charge);
        Self::fresh(Wanted::Close(v1::CloseChargeRequest { name, ..Default::default() }))
    }

    /// So much goes back to whoever paid.
    #[must_use]
    pub fn refund(charge: ChargeId, amount: Amount) -> Self {
        Self::fresh(Wanted::Refund(v1::RefundChargeRequest {
            name: charge_name(charge),
            units_minor: units(amount),
            ..Default::default()
        }))
    }

    /// Parts of it go to others: 1 to 50.
    #[must_use]
    pub fn share(charge: ChargeId, shares: &[(AccountId, Amount)]) -> Self {
        let share = |(receiver, amount): &(AccountId, Amount)| v1::ChargeShare {
            account: account_name(*receiver),
            units_minor: units(*amount),
        };
        Self::fresh(Wanted::Share(v1::ShareChargeRequest {
            name: charge_name(charge),
            shares: shares.iter().map(share).collect(),
            ..Default::default()
        }))
    }

    /// Somebody gives his share back, or a part of it.
    #[must_use]
    pub fn return_share(charge: ChargeId, partner: AccountId, amount: Money) -> Self {
        Self::fresh(Wanted::ReturnShare(v1::ReturnShareRequest {
            name: charge_name(charge),
            account: account_name(partner),
            amount: Some(amount.into()),
            ..Default::default()
        }))
    }

    /// The merchant has the rest now, less the fee.
    #[must_use]
    pub fn settle(charge: ChargeId) -> Self {
        let name = charge_name(charge);
        Self::fresh(Wanted::Settle(v1::SettleChargeRequest { name, ..Default::default() }))
    }

    /// The same under a key of the caller's own: 1 to 255 bytes. A merchant's own number of an order or a refund does well.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let own = match &mut self.wanted {
            Wanted::Create(message) => &mut message.idempotency_key,
            Wanted::Pay(message) => &mut message.idempotency_key,
            Wanted::Close(message) => &mut message.idempotency_key,
            Wanted::Refund(message) => &mut message.idempotency_key,
            Wanted::Share(message) => &mut message.idempotency_key,
            Wanted::ReturnShare(message) => &mut message.idempotency_key,
            Wanted::Settle(message) => &mut message.idempotency_key,
            Wanted::Collect(message) => &mut message.idempotency_key,
        };
        *own = key.into();
        self
    }

    fn fresh(wanted: Wanted) -> Self {
        Self { wanted }.with_key(crate::new_key())
    }
}

/// Where a charge is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChargeState {
    /// Made, and not paid yet.
    Unpaid,
    /// Over: nobody has paid it.
    Closed,
    /// Paid, and the merchant does not have the money yet.
    Paid,
    /// The merchant has the money.
    Settled,
}

/// A payment to a merchant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Charge {
    /// Its id.
    pub id: ChargeId,
    /// Who is paid.
    pub merchant: AccountId,
    /// Its currency.
    pub currency: Currency,
    /// How much it asks for, in minor units.
    pub amount: i64,
    /// Where it is in its life.
    pub state: ChargeState,
    /// Who has paid it.
    pub payer: Option<AccountId>,
    /// What has gone back to him, in minor units.
    pub refunded: i64,
    /// What others have of it, in minor units.
    pub shared: i64,
    /// What the merchant was charged for it, less what he has had back, in minor units.
    pub fee: i64,
    /// Until when it waits to be paid, in log time.
    pub expires_at: Time,
    /// Up to where this answer is true.
    pub position: Position,
    /// The merchant's own order number, of a charge that has one.
    pub out_trade_no: Option<String>,
}

impl Charge {
    /// Reads an answer; `None` when it makes no sense.
    fn read(charge: &v1::Charge) -> Option<Self> {
        let (amount, currency) = money(charge.amount.as_ref())?;
        let minor = |sum: &Option<v1::Money>| money(sum.as_ref()).map(|(minor, _)| minor);
        let state = match charge.state() {
            v1::ChargeState::Unspecified => return None,
            v1::ChargeState::Unpaid => ChargeState::Unpaid,
            v1::ChargeState::Closed => ChargeState::Closed,
            v1::ChargeState::Paid => ChargeState::Paid,
            v1::ChargeState::Settled => ChargeState::Settled,
        };
        Some(Self {
            id: charge_id("name", &charge.name).ok()?,
            merchant: account_id("merchant_account", &charge.merchant_account).ok()?,
            currency,
            amount,
            state,
            payer: account_id("payer_account", &charge.payer_account).ok(),
            refunded: minor(&charge.refunded)?,
            shared: minor(&charge.shared)?,
            fee: minor(&charge.fee)?,
            out_trade_no: Some(charge.out_trade_no.clone()).filter(|number| !number.is_empty()),
            expires_at: time(charge.expire_time.as_ref())?,
            position: Position::read(charge.position.as_ref())?,
        })
    }
}

impl Client {
    /// Does something with a charge, and tries again while that makes sense, until the outcome is known or time is up.
    ///
    /// # Errors
    /// Why there is no good outcome. After [`Error::Unknown`], send the same request again.
    pub async fn send_charge(&self, request: &ChargeRequest) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, wanted) = (self.charges_door(), request.wanted.clone());
            async move {
                match wanted {
                    Wanted::Create(message) => door.create_charge(timed(message, left)).await,
                    Wanted::Pay(message) => door.pay_charge(timed(message, left)).await,
                    Wanted::Close(message) => door.close_charge(timed(message, left)).await,
                    Wanted::Refund(message) => door.refund_charge(timed(message, left)).await,
                    Wanted::Share(message) => door.share_charge(timed(message, left)).await,
                    Wanted::ReturnShare(message) => door.return_share(timed(message, left)).await,
                    Wanted::Settle(message) => door.settle_charge(timed(message, left)).await,
                    Wanted::Collect(message) => door.collect_charge(timed(message, left)).await,
                }
            }
        })
        .await
    }

    /// Reads a charge.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when there is none, and why there is no answer.
    pub async fn charge(&self, id: ChargeId, freshness: Freshness) -> Result<Charge, Error> {
        let request =
            v1::GetChargeRequest { name: charge_name(id), stale_ok: freshness.stale_ok() };
        let answer = self
            .read(request, |client, request| async move {
                client.charges_door().get_charge(request).await
            })
            .await?;
        Charge::read(&answer).ok_or(Error::Unreadable("charge"))
    }
}
