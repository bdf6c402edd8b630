//! Refunds of charges. [`crate::ChargeRequest::refund`] makes one.

use std::collections::BTreeMap;

use ledger::{AccountId, Currency, Time, TransferId};
use wire::convert::{RefundId, account_id, account_name, refund_name};
use wire::proto::v1;

use crate::annotated::Annotated;
use crate::client::Client;
use crate::error::Error;
use crate::events::Event;
use crate::posted::{time, transfer_id};
use crate::views::money;

/// A completed refund.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Refund {
    /// The id, which also names the charge.
    pub id: RefundId,
    /// The merchant.
    pub merchant: AccountId,
    /// The account that got the refund.
    pub payer: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The amount refunded, in minor units.
    pub amount: i64,
    /// The part of it that came out of the merchant's fee, in minor units. Zero before settlement.
    pub returned_fee: i64,
    /// The merchant refund number, if any.
    pub out_refund_no: Option<String>,
    /// The charge's merchant order number, if any.
    pub out_trade_no: Option<String>,
    /// The reason, or empty.
    pub reason: String,
    /// The transfer that paid it.
    pub transfer: TransferId,
    /// When it was made, in log time.
    pub created_at: Time,
    /// The memo, or empty.
    pub memo: String,
    /// The metadata.
    pub metadata: BTreeMap<String, String>,
}

impl Refund {
    pub(crate) fn read(refund: &v1::Refund) -> Option<Self> {
        let (amount, currency) = money(refund.amount.as_ref())?;
        Some(Self {
            id: refund.name.parse().ok()?,
            merchant: account_id("merchant_account", &refund.merchant_account).ok()?,
            payer: account_id("payer_account", &refund.payer_account).ok()?,
            currency,
            amount,
            returned_fee: money(refund.returned_fee.as_ref())?.0,
            out_refund_no: given(&refund.out_refund_no),
            out_trade_no: given(&refund.out_trade_no),
            reason: refund.reason.clone(),
            transfer: transfer_id(&refund.transfer)?,
            created_at: time(refund.create_time.as_ref())?,
            memo: refund.memo.clone(),
            metadata: refund.metadata.clone().into_iter().collect(),
        })
    }
}

/// What a `charge.refunded` event says of its refund.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RefundSummary {
    /// The id.
    pub id: RefundId,
    /// The merchant refund number, if any.
    pub out_refund_no: Option<String>,
    /// The reason, or empty.
    pub reason: String,
    /// The part that came out of the merchant's fee, in minor units.
    pub returned_fee: (i64, Currency),
    /// The change to the merchant's account, in minor units.
    pub net: (i64, Currency),
}

impl RefundSummary {
    pub(crate) fn read(event: &v1::Event) -> Option<Self> {
        Some(Self {
            id: event.refund.parse().ok()?,
            out_refund_no: given(&event.out_refund_no),
            reason: event.reason.clone(),
            returned_fee: money(event.returned_fee.as_ref())?,
            net: money(event.net.as_ref())?,
        })
    }
}

impl Annotated<Event> {
    /// The refund that the event reports, if it reports one.
    #[must_use]
    pub fn refund(&self) -> Option<&RefundSummary> {
        self.refund.as_deref()
    }
}

fn given(number: &str) -> Option<String> {
    (!number.is_empty()).then(|| number.to_owned())
}

impl Client {
    /// Reads a refund. The id of a new one is `RefundId::new(charge, posted.transfer)`.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `REFUND_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn refund(&self, id: RefundId) -> Result<Refund, Error> {
        let request = v1::GetRefundRequest { name: refund_name(id) };
        let answer = self.read(request).await?;
        Refund::read(&answer).ok_or(Error::Unreadable("refund"))
    }

    /// Finds a refund by the merchant's refund number.
    ///
    /// # Errors
    /// As [`Self::refund`].
    pub async fn find_refund(
        &self,
        merchant: AccountId,
        out_refund_no: &str,
    ) -> Result<Refund, Error> {
        let request = v1::FindRefundRequest {
            merchant_account: account_name(merchant),
            out_refund_no: out_refund_no.to_owned(),
        };
        let answer = self.read(request).await?;
        Refund::read(&answer).ok_or(Error::Unreadable("refund"))
    }
}
