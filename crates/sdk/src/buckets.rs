//! Merchants' unsettled funds.

use ledger::{AccountId, Currency};
use wire::convert::account_name;
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::reads::Freshness;
use crate::views::{Position, money};

/// A merchant's unsettled funds, before fees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingBalance {
    /// The sum over all buckets, in minor units. Buckets are read separately, so the sum is not an atomic snapshot.
    pub pending: i64,
    /// The currency.
    pub currency: Currency,
    /// The buckets, starting with the one co-located with the account. There is only one unless the account was opened
    /// with [`crate::Request::with_buckets`].
    pub buckets: Vec<Bucket>,
}

/// A partition of a merchant's charges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// The shard that stores the bucket.
    pub shard: u32,
    /// The number of unpaid or unsettled charges.
    pub charges: u32,
    /// The money held by those charges, in minor units.
    pub pending: i64,
    /// The position in that shard's log that these figures reflect.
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
    /// Reads the total of a merchant's paid but unsettled charges.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn pending_balance(
        &self,
        merchant: AccountId,
        freshness: Freshness,
    ) -> Result<PendingBalance, Error> {
        let (account, stale_ok) = (account_name(merchant), freshness.stale_ok());
        let answer = self.read(v1::GetPendingBalanceRequest { account, stale_ok }).await?;
        PendingBalance::read(&answer).ok_or(Error::Unreadable("pending balance"))
    }
}
