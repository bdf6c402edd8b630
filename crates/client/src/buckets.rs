//! What merchants were paid and do not have yet.

use ledger::{AccountId, Currency};
use wire::convert::account_name;
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::reads::Freshness;
use crate::views::{Position, money};

/// What waits with a merchant's charges, before fees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingBalance {
    /// The sum of his buckets, in minor units. Each is read by itself, so this is not of one instant.
    pub pending: i64,
    /// In what.
    pub currency: Currency,
    /// His own first: the only one, unless he was opened with [`crate::Request::with_buckets`].
    pub buckets: Vec<Bucket>,
}

/// A part of a merchant's charges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// Where it lives.
    pub shard: u32,
    /// How many charges are unpaid or not settled.
    pub charges: u32,
    /// What they have, in minor units.
    pub pending: i64,
    /// Up to where this is true, in its shard's log.
    pub position: Position,
}

impl PendingBalance {
    /// Reads an answer; `None` when it makes no sense.
    fn read(answer: &v1::PendingBalance) -> Option<Self> {
        let (pending, currency) = money(answer.pending.as_ref())?;
        let read = |bucket: &v1::Bucket| {
            let (pending, _) = money(bucket.pending.as_ref())?;
            let position = Position::read(bucket.position.as_ref())?;
            Some(Bucket { shard: bucket.shard, charges: bucket.charges, pending, position })
        };
        Some(Self {
            pending,
            currency,
            buckets: answer.buckets.iter().map(read).collect::<Option<_>>()?,
        })
    }
}

impl Client {
    /// Reads what a merchant was paid and does not have yet.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` when there is no such account, and why there is no answer.
    pub async fn pending_balance(
        &self,
        merchant: AccountId,
        freshness: Freshness,
    ) -> Result<PendingBalance, Error> {
        let (account, stale_ok) = (account_name(merchant), freshness.stale_ok());
        let ask = |client: Self, request| async move {
            client.charges_door().get_pending_balance(request).await
        };
        let answer = self.read(v1::GetPendingBalanceRequest { account, stale_ok }, ask).await?;
        PendingBalance::read(&answer).ok_or(Error::Unreadable("pending balance"))
    }
}
