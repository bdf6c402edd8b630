//! Money that its receivers could not take, as the operator sees it.

use ledger::{AccountId, Currency, Time};
use wire::convert::{UnclaimedId, account_id, account_name, unclaimed_id};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::posted::{Posted, time};
use crate::views::money;

/// Money that an order paid to an account that could not take it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unclaimed {
    /// Its id.
    pub id: UnclaimedId,
    /// Whom it was meant for.
    pub receiver: AccountId,
    /// Its currency.
    pub currency: Currency,
    /// How much, in minor units.
    pub amount: i64,
    /// When it is offered to its receiver again. Absent when he can never take it: only then can it be released.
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
    /// Why there is no answer.
    pub async fn unclaimed(&self) -> Result<Vec<Unclaimed>, Error> {
        let (mut all, mut page_token) = (Vec::new(), String::new());
        loop {
            let ask =
                |client: Self, request| async move { client.admin().list_unclaimed(request).await };
            let page =
                self.read(v1::ListUnclaimedRequest { page_size: 0, page_token }, ask).await?;
            for found in &page.unclaimed {
                all.push(Unclaimed::read(found).ok_or(Error::Unreadable("unclaimed money"))?);
            }
            if page.next_page_token.is_empty() {
                return Ok(all);
            }
            page_token = page.next_page_token;
        }
    }

    /// Pays unclaimed money to another account, once. If that is on another shard and cannot take it either, the money is listed again
    /// under a new id. Operators only.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when it was paid under another key, and with `UNCLAIMED_STILL_OWED` while its receiver
    /// may still take it. After [`Error::Unknown`], call again with the same key.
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
        self.insist(|left| {
            let (mut door, message) = (self.admin(), message.clone());
            async move { door.release_unclaimed(timed(message, left)).await }
        })
        .await
    }
}
