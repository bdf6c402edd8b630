//! Payments to merchants.

use std::collections::BTreeMap;
use std::time::Duration;

use ledger::{AccountId, Amount, Currency, Time, TransferId, ValueDate};
use wire::convert::{
    ChargeId, Metadata, account_id, account_name, charge_id, charge_name, transfer_id,
};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::money::{Money, units};
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// An operation on a charge. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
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
    /// Creates a charge. `is_shared` enables profit sharing, as [`Self::shared`] does.
    #[must_use]
    pub fn create(merchant: AccountId, amount: Money, is_shared: bool) -> Self {
        Self::fresh(Wanted::Create(v1::CreateChargeRequest {
            merchant_account: account_name(merchant),
            amount: Some(amount.into()),
            is_shared,
            ..Default::default()
        }))
    }

    /// Creates a charge and pays it with a customer's payment code. If the payment is rejected, the charge is closed.
    #[must_use]
    pub fn collect(merchant: AccountId, amount: Money, code: impl Into<String>) -> Self {
        Self::fresh(Wanted::Collect(v1::CollectChargeRequest {
            merchant_account: account_name(merchant),
            amount: Some(amount.into()),
            payment_code: code.into(),
            ..Default::default()
        }))
    }

    /// Enables profit sharing on a new charge. Settlement then waits for [`Self::settle`], for at most 30 days.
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

    /// Sets a new charge's merchant order number, which is unique per merchant regardless of idempotency key. Repeating
    /// a request returns the existing charge while it is unpaid, and `CHARGE_PAID` or `CHARGE_CLOSED` afterwards.
    /// Reusing the number with different fields returns `TRADE_NO_CONFLICT`.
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

    /// Sets how long a created charge can be paid: 1 ms to 30 days. The default is 7 days.
    #[must_use]
    pub fn expiring_in(mut self, ttl: Duration) -> Self {
        if let Wanted::Create(message) = &mut self.wanted {
            let too_long = prost_types::Duration { seconds: i64::MAX, nanos: 0 };
            message.ttl = Some(ttl.try_into().unwrap_or(too_long));
        }
        self
    }

    /// Sends a created charge as a household bill to the link with this name. Its time to pay then starts at the end
    /// of the due date, and is 30 days by default.
    #[must_use]
    pub fn for_bill_link(mut self, link: impl Into<String>, due: ValueDate) -> Self {
        if let Wanted::Create(message) = &mut self.wanted {
            (message.bill_link, message.due_date) = (link.into(), due.to_string());
        }
        self
    }

    /// Sets a refund's merchant refund number, which refunds once regardless of idempotency key. Repeating it replays
    /// the first refund, or returns `REFUND_NO_CONFLICT` if the charge or the amount differs.
    #[must_use]
    pub fn with_out_refund_no(mut self, number: impl Into<String>) -> Self {
        if let Wanted::Refund(message) = &mut self.wanted {
            message.out_refund_no = number.into();
        }
        self
    }

    /// Sets a refund's reason, of up to 80 bytes.
    #[must_use]
    pub fn with_reason(mut self, reason: impl Into<String>) -> Self {
        if let Wanted::Refund(message) = &mut self.wanted {
            message.reason = reason.into();
        }
        self
    }

    /// Sets the memo of a new charge or a refund, of up to 256 bytes.
    #[must_use]
    pub fn with_memo(mut self, text: impl Into<String>) -> Self {
        if let Some((memo, _)) = self.annotation_mut() {
            *memo = text.into();
        }
        self
    }

    /// Adds to the metadata of a new charge or a refund: up to 20 pairs and 2 KiB.
    #[must_use]
    pub fn with_metadata(
        mut self,
        pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        if let Some((_, metadata)) = self.annotation_mut() {
            metadata.extend(pairs.into_iter().map(|(key, value)| (key.into(), value.into())));
        }
        self
    }

    const fn annotation_mut(&mut self) -> Option<(&mut String, &mut Metadata)> {
        match &mut self.wanted {
            Wanted::Create(message) => Some((&mut message.memo, &mut message.metadata)),
            Wanted::Collect(message) => Some((&mut message.memo, &mut message.metadata)),
            Wanted::Refund(message) => Some((&mut message.memo, &mut message.metadata)),
            Wanted::Pay(_)
            | Wanted::Close(_)
            | Wanted::Share(_)
            | Wanted::ReturnShare(_)
            | Wanted::Settle(_) => None,
        }
    }

    /// Pays a charge. `amount` is what the payer agreed to, and must equal the charge's amount.
    #[must_use]
    pub fn pay(charge: ChargeId, payer: AccountId, amount: Money) -> Self {
        Self::fresh(Wanted::Pay(v1::PayChargeRequest {
            name: charge_name(charge),
            payer_account: account_name(payer),
            amount: Some(amount.into()),
            ..Default::default()
        }))
    }

    /// Closes an unpaid charge so that it can no longer be paid.
    #[must_use]
    pub fn close(charge: ChargeId) -> Self {
        let name = charge_name(charge);
        Self::fresh(Wanted::Close(v1::CloseChargeRequest { name, ..Default::default() }))
    }

    /// Refunds `amount` to the payer.
    #[must_use]
    pub fn refund(charge: ChargeId, amount: Amount) -> Self {
        Self::fresh(Wanted::Refund(v1::RefundChargeRequest {
            name: charge_name(charge),
            units_minor: units(amount),
            ..Default::default()
        }))
    }

    /// Pays profit shares to 1 to 50 receivers.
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

    /// Returns all or part of a profit share.
    #[must_use]
    pub fn return_share(charge: ChargeId, partner: AccountId, amount: Money) -> Self {
        Self::fresh(Wanted::ReturnShare(v1::ReturnShareRequest {
            name: charge_name(charge),
            account: account_name(partner),
            amount: Some(amount.into()),
            ..Default::default()
        }))
    }

    /// Settles the charge now: pays the remainder to the merchant, less the fee.
    #[must_use]
    pub fn settle(charge: ChargeId) -> Self {
        let name = charge_name(charge);
        Self::fresh(Wanted::Settle(v1::SettleChargeRequest { name, ..Default::default() }))
    }

    /// Sets the idempotency key: 1 to 255 bytes. The merchant's order or refund number is a good choice.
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
        Self { wanted }.with_key(crate::key::invented_key())
    }
}

/// The state of a charge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChargeState {
    /// Awaiting payment.
    Unpaid,
    /// Closed or expired without payment. Final.
    Closed,
    /// Paid but not yet settled.
    Paid,
    /// Settled to the merchant.
    Settled,
}

/// A payment to a merchant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Charge {
    /// The id.
    pub id: ChargeId,
    /// The merchant.
    pub merchant: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The amount charged, in minor units.
    pub amount: i64,
    /// The current state.
    pub state: ChargeState,
    /// The payer, once the charge is paid.
    pub payer: Option<AccountId>,
    /// The total refunded, in minor units.
    pub refunded: i64,
    /// The total that profit-sharing receivers hold, in minor units.
    pub shared: i64,
    /// The merchant's fee net of refunded fees, in minor units.
    pub fee: i64,
    /// The payment deadline, in log time.
    pub expires_at: Time,
    /// The log position that this response reflects.
    pub position: Position,
    /// The merchant order number, if any.
    pub out_trade_no: Option<String>,
}

impl Charge {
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

/// A charge with its times, memo and metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChargeDetails {
    /// Its terms and its state.
    pub charge: Charge,
    /// When it was created, in log time.
    pub created_at: Option<Time>,
    /// When it was paid, in log time. `None` if it is unpaid, or was paid at feature level 1.
    pub paid_at: Option<Time>,
    /// The fee rate, in parts per million.
    pub fee_ppm: u32,
    /// The memo, or empty.
    pub memo: String,
    /// The metadata.
    pub metadata: BTreeMap<String, String>,
    /// The page on which a customer pays the charge, while it is unpaid. It is only a path unless
    /// the gateway has a public URL.
    pub checkout_url: Option<String>,
    /// The transfers that moved money into or out of it, oldest first, starting with the payment.
    pub transfers: Vec<TransferId>,
}

impl ChargeDetails {
    pub(crate) fn read(charge: &v1::Charge) -> Option<Self> {
        Some(Self {
            charge: Charge::read(charge)?,
            created_at: time(charge.create_time.as_ref()),
            fee_ppm: charge.fee_ppm,
            paid_at: time(charge.pay_time.as_ref()),
            memo: charge.memo.clone(),
            metadata: charge.metadata.clone().into_iter().collect(),
            checkout_url: Some(charge.checkout_url.clone()).filter(|url| !url.is_empty()),
            transfers: charge
                .transfers
                .iter()
                .map(|name| transfer_id("transfers", name).ok())
                .collect::<Option<_>>()?,
        })
    }
}

impl Client {
    /// Sends a charge operation. Retries like [`Client::send`].
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same request again.
    pub async fn send_charge(&self, request: &ChargeRequest) -> Result<Posted, Error> {
        let call = match &request.wanted {
            Wanted::Create(message) => Call::of(message),
            Wanted::Pay(message) => Call::of(message),
            Wanted::Close(message) => Call::of(message),
            Wanted::Refund(message) => Call::of(message),
            Wanted::Share(message) => Call::of(message),
            Wanted::ReturnShare(message) => Call::of(message),
            Wanted::Settle(message) => Call::of(message),
            Wanted::Collect(message) => Call::of(message),
        };
        self.write(call).await
    }

    /// Reads a charge.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn charge(&self, id: ChargeId, freshness: Freshness) -> Result<Charge, Error> {
        Ok(self.charge_details(id, freshness).await?.charge)
    }

    /// Reads a charge with its times, memo and metadata.
    ///
    /// # Errors
    /// As [`Self::charge`].
    pub async fn charge_details(
        &self,
        id: ChargeId,
        freshness: Freshness,
    ) -> Result<ChargeDetails, Error> {
        let request =
            v1::GetChargeRequest { name: charge_name(id), stale_ok: freshness.stale_ok() };
        let answer = self.read(request).await?;
        ChargeDetails::read(&answer).ok_or(Error::Unreadable("charge"))
    }

    /// Finds a charge by the merchant's order number.
    ///
    /// # Errors
    /// As [`Self::charge`].
    pub async fn find_charge(
        &self,
        merchant: AccountId,
        out_trade_no: &str,
        freshness: Freshness,
    ) -> Result<ChargeDetails, Error> {
        let request = v1::FindChargeRequest {
            merchant_account: account_name(merchant),
            out_trade_no: out_trade_no.to_owned(),
            stale_ok: freshness.stale_ok(),
        };
        let answer = self.read(request).await?;
        ChargeDetails::read(&answer).ok_or(Error::Unreadable("charge"))
    }
}
