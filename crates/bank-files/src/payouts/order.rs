//! Payouts and payment orders, as they are stored.

use app::exit::Failure;
use client::{Freshness, Hold};
use serde::{Deserialize, Serialize};

use crate::day::Day;
use crate::mirror::{Blob, Mirror, damaged, each};
use crate::profile::PayoutFormat;
use crate::statement::Entry;
use crate::text::{clip, digest, squeeze};

/// The longest reference that MT940 carries.
const REFERENCE_CHARS: usize = 16;
pub(super) const PAYOUT_PREFIX: &str = "PY";
pub(super) const ORDER_PREFIX: &str = "PO";

pub(super) fn reference(mirror: &Mirror, prefix: &str, of: &str) -> String {
    clip(&format!("{prefix}{}", digest(&mirror.key(of))), REFERENCE_CHARS).to_owned()
}

/// Whatever looks like the reference of a payout or, after those, of an order.
pub(crate) fn references_in(entry: &Entry) -> Vec<String> {
    let text: String = entry.references().chain([entry.text.as_str()]).map(squeeze).collect();
    let starts = [PAYOUT_PREFIX, ORDER_PREFIX].into_iter().flat_map(|it| text.match_indices(it));
    let found = starts.filter_map(|(at, _)| text.get(at..at + REFERENCE_CHARS));
    let found = found.filter(|it| it.bytes().skip(2).all(|byte| byte.is_ascii_hexdigit()));
    let mut found: Vec<_> = found.map(str::to_owned).collect();
    found.dedup();
    found
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Party {
    pub(crate) name: String,
    pub(crate) account: String,
    pub(crate) bic: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Terms {
    pub(crate) id: String,
    pub(crate) payer: String,
    pub(crate) amount: i128,
    pub(crate) payee: Party,
    pub(crate) memo: String,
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
}

impl Order {
    /// Claims the candidates, and returns those that no other order has. Every run gets the same answer.
    pub(super) async fn claim(&self, mirror: &Mirror) -> Result<Vec<Payout>, Failure> {
        let claims = each(mirror.blob::<Vec<Payout>>(&self.candidates).await?, async |payout| {
            Ok(mirror.put(&format!("{}/order", payout.reference), &payout).await?.then_some(payout))
        });
        Ok(claims.await?.into_iter().flatten().collect())
    }
}

impl Payout {
    pub(super) async fn find(mirror: &Mirror, reference: &str) -> Result<Option<Self>, Failure> {
        mirror.get(&format!("{reference}/order")).await
    }

    /// The payout with this reference, or all payouts of the order with it.
    pub(crate) async fn all(mirror: &Mirror, reference: &str) -> Result<Vec<Self>, Failure> {
        if reference.len() != REFERENCE_CHARS {
            return Ok(Vec::new());
        }
        if !reference.starts_with(ORDER_PREFIX) {
            return Ok(Vec::from_iter(Self::find(mirror, reference).await?));
        }
        let Some(order) = mirror.get::<Order>(reference).await? else { return Ok(Vec::new()) };
        let candidates: Vec<Self> = mirror.blob(&order.candidates).await?;
        let found = each(candidates, async |it| Self::find(mirror, &it.reference).await).await?;
        Ok(found.into_iter().flatten().filter(|payout| payout.order == reference).collect())
    }

    pub(crate) async fn read_hold(&self, mirror: &Mirror) -> Result<Hold, Failure> {
        let id = self.hold.parse().map_err(|_| damaged(&self.reference))?;
        Ok(mirror.client.hold(id, Freshness::Linearizable).await?)
    }
}
