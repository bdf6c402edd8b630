//! Payouts and payment orders, as they are stored.

use app::exit::Failure;
use serde::{Deserialize, Serialize};

use super::MARK;
use super::party::Party;
use super::references::{ORDER_PREFIX, is_of_our_form};
use crate::cluster::{Hold, Text};
use crate::day::Day;
use crate::mirror::{Blob, Mirror, each};
use crate::profile::PayoutFormat;
use crate::text::clip;

/// The metadata key of a hold's [`Details`], as JSON.
const DETAILS: &str = "bank_payee";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Terms {
    pub(crate) id: String,
    pub(crate) payer: String,
    pub(crate) amount: i128,
    /// The earlier form had the details here, in plain.
    #[serde(default, skip_serializing)]
    payee: Option<Party>,
    #[serde(default, skip_serializing)]
    memo: String,
}

/// The personal data of a payout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Details {
    pub(crate) payee: Party,
    pub(crate) memo: String,
    /// The payee's structured reference.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) reference: String,
}

impl Terms {
    pub(super) const fn new(id: String, payer: String, amount: i128) -> Self {
        Self { id, payer, amount, payee: None, memo: String::new() }
    }

    /// `None` once the payer is erased.
    pub(super) fn details(&self, hold: &Hold) -> Option<Details> {
        let stored = hold.text.metadata.get(DETAILS).and_then(|it| serde_json::from_str(it).ok());
        let earlier = || {
            Some(Details {
                payee: self.payee.clone()?,
                memo: self.memo.clone(),
                reference: String::new(),
            })
        };
        stored.or_else(earlier).filter(|_| !hold.text.metadata.is_empty())
    }

    /// The text of one of the payout's holds or transfers.
    pub(super) fn label(&self, kind: &str, reference: &str, details: Option<&Details>) -> Text {
        let details = details
            .and_then(|it| serde_json::to_string(it).ok())
            .map(|json| (DETAILS.to_owned(), json));
        let metadata =
            details.into_iter().chain([(MARK.to_owned(), reference.to_owned())]).collect();
        Text { memo: format!("{kind} {}", clip(&self.id, 200)), metadata }
    }
}

/// A payout whose money was held.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Payout {
    pub(crate) reference: String,
    pub(crate) terms: Terms,
    pub(crate) hold: String,
    pub(crate) order: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Order {
    pub(super) format: PayoutFormat,
    pub(super) created: String,
    pub(super) date: Day,
    pub(super) debtor: Party,
    pub(super) candidates: Blob,
    /// `None` in the earlier form, which was SEPA if all accounts were IBANs, and kept every character.
    pub(super) is_sepa: Option<bool>,
}

/// What has happened to an order or a payout.
#[derive(Clone, Copy)]
pub(crate) enum Milestone {
    Written,
    /// A status report has named the order.
    Received,
    Accepted,
    /// A status report has released the payout.
    Rejected,
    /// A person has confirmed that.
    Dismissed,
}

impl Milestone {
    fn name(self, reference: &str) -> String {
        format!(
            "{reference}/{}",
            match self {
                Self::Written => "written",
                Self::Received => "received",
                Self::Accepted => "accepted",
                Self::Rejected => "rejected",
                Self::Dismissed => "dismissed",
            }
        )
    }

    pub(crate) async fn reach(self, mirror: &Mirror, reference: &str) -> Result<(), Failure> {
        mirror.put(&self.name(reference), &true).await.map(drop)
    }

    pub(crate) async fn is_reached(
        self,
        mirror: &Mirror,
        reference: &str,
    ) -> Result<bool, Failure> {
        mirror.has(&self.name(reference)).await
    }
}

impl Order {
    /// Claims the candidates, and returns those that no other order has. Every run gets the same answer.
    pub(super) async fn claim(&self, mirror: &Mirror) -> Result<Vec<Payout>, Failure> {
        let claims = each(mirror.blob::<Vec<Payout>>(&self.candidates).await?, async |payout| {
            let (name, order) = (format!("{}/order", payout.reference), payout.order.clone());
            Ok(Some(mirror.agree(&name, payout).await?).filter(|it| it.order == order))
        });
        Ok(claims.await?.into_iter().flatten().collect())
    }
}

impl Payout {
    pub(super) async fn find(mirror: &Mirror, reference: &str) -> Result<Option<Self>, Failure> {
        mirror.get(&format!("{reference}/order")).await
    }

    /// The payout with this reference, or all payouts of the order with it. Also their order.
    pub(super) async fn all(
        mirror: &Mirror,
        reference: &str,
    ) -> Result<Option<(Order, Vec<Self>)>, Failure> {
        if !is_of_our_form(reference) {
            return Ok(None);
        }
        if !reference.starts_with(ORDER_PREFIX) {
            let Some(payout) = Self::find(mirror, reference).await? else { return Ok(None) };
            return Ok(Some((mirror.need(&payout.order).await?, vec![payout])));
        }
        let Some(order) = mirror.get::<Order>(reference).await? else { return Ok(None) };
        let candidates: Vec<Self> = mirror.blob(&order.candidates).await?;
        let found = each(candidates, async |it| Self::find(mirror, &it.reference).await).await?;
        Ok(Some((order, found.into_iter().flatten().filter(|it| it.order == reference).collect())))
    }
}
