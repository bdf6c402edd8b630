//! Listing and releasing unclaimed funds.

use ledger::{AccountId, Currency, Time};
use wire::convert::{UnclaimedId, account_id, account_name, unclaimed_id};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::{Posted, time};
use crate::views::money;

/// A payout that could not be credited to its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unclaimed {
    /// The id.
    pub id: UnclaimedId,
    /// The intended receiver.
    pub receiver: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The amount, in minor units.
    pub amount: i64,
    /// When the credit is next retried. Absent if the receiver can never be credited; only then can the funds be
    /// released.
    pub retry_at: Option<Time>,
}

impl Unclaimed {
    fn read(found: &v1::Unclaimed) -> Option<Self> {
        let (amount, currency) = money(found.amount.as_ref())?;
        Some(Self {
            id: unclaimed_id("name", &found.name).ok()?,
            receiver: account_id("receiver_account", &found.receiver_account).ok()?,
            currency,
            amount,
            retry_at: time(found.retry_time.as_ref()),
        })
    }
}

impl Client {
    /// Lists all unclaimed money. Operators only.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn unclaimed(&self) -> Result<Vec<Unclaimed>, Error> {
        let (mut all, mut page_token) = (Vec::new(), String::new());
        loop {
            let page = self.read(v1::ListUnclaimedRequest { page_size: 0, page_token }).await?;
            for found in &page.unclaimed {
                all.push(Unclaimed::read(found).ok_or(Error::Unreadable("unclaimed money"))?);
            }
            if page.next_page_token.is_empty() {
                return Ok(all);
            }
            page_token = page.next_page_token;
        }
    }

    /// Pays unclaimed funds to a different account, once. If that account is on another shard and cannot be credited
    /// either, the funds are listed again under a new id. Operators only.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` if they were released with another key, or `UNCLAIMED_STILL_OWED`
    /// while the original receiver may still be credited. After [`Error::Unknown`], call again with the same key.
    pub async fn release_unclaimed(
        &self,
        id: UnclaimedId,
        credit: AccountId,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = v1::ReleaseUnclaimedRequest {
            idempotency_key: key.to_owned(),
            name: id.to_string(),
            credit_account: account_name(credit),
        };
        self.write(Call::of(&message)).await
    }
}
