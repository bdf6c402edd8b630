//! Balances and statements by value date, and closed periods.

use futures::{Stream, TryStreamExt, stream};
use ledger::{AccountId, Currency, ValueDate};
use wire::convert::{account_name, value_date_text};
use wire::proto::v1;

use crate::annotated::Annotated;
use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;
use crate::views::{Posting, money};

/// An account's balances at the end of a day, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DayBalances {
    /// The sum of the postings that count on that day or earlier.
    pub value: i64,
    /// The sum of the postings that were booked on that day or earlier.
    pub booked: i64,
    /// The account's currency.
    pub currency: Currency,
}

/// One line of a statement by value date.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ValuePosting {
    /// The posting as it was booked.
    pub posting: Annotated<Posting>,
    /// The day on which it counts.
    pub date: ValueDate,
    /// The balance by value date after it, in minor units.
    pub balance: i64,
}

impl ValuePosting {
    fn read(sent: v1::Posting) -> Option<Self> {
        let (balance, _) = money(sent.value_balance.as_ref())?;
        let posting = Annotated::posting(sent)?;
        Some(Self { date: posting.value_date?, posting, balance })
    }
}

impl Annotated<Posting> {
    pub(crate) fn posting(sent: v1::Posting) -> Option<Self> {
        let (posting, value_date) = (Posting::read(&sent)?, sent.value_date.parse().ok());
        Some(Self { value_date, ..Self::new(posting, sent.memo, sent.metadata) })
    }

    /// The value date that the posting was given. Without one, it counts on the day of its booking.
    #[must_use]
    pub const fn value_date(&self) -> Option<ValueDate> {
        self.value_date
    }
}

impl Client {
    /// Reads an account's balances at the end of a day, by value date and as booked.
    ///
    /// # Errors
    /// When the account does not exist, or the cluster does not answer.
    pub async fn day_balances(
        &self,
        account: AccountId,
        date: ValueDate,
    ) -> Result<DayBalances, Error> {
        let request =
            v1::GetDayBalancesRequest { account: account_name(account), date: date.to_string() };
        let answer = self.read(request).await?;
        let both = money(answer.value_balance.as_ref()).zip(money(answer.booked_balance.as_ref()));
        let ((value, currency), (booked, _)) = both.ok_or(Error::Unreadable("balance"))?;
        Ok(DayBalances { value, booked, currency })
    }

    /// Streams an account's postings by value date, newest first. Both dates are inclusive.
    /// Postings made after the first page are not included.
    pub fn value_postings(
        &self,
        account: AccountId,
        from: Option<ValueDate>,
        to: Option<ValueDate>,
    ) -> impl Stream<Item = Result<ValuePosting, Error>> + Send + use<> {
        let client = self.clone();
        let request = v1::ListValuePostingsRequest {
            parent: account_name(account),
            from: value_date_text(from),
            to: value_date_text(to),
            ..Default::default()
        };
        let pages = stream::try_unfold(Some(request), move |request| {
            let client = client.clone();
            async move {
                let Some(request) = request else { return Ok::<_, Error>(None) };
                let page = client.value_page(request.clone()).await?;
                let page_token = page.next_page_token;
                let next = (!page_token.is_empty())
                    .then_some(v1::ListValuePostingsRequest { page_token, ..request });
                let read = |sent| ValuePosting::read(sent).ok_or(Error::Unreadable("posting"));
                let lines: Vec<_> = page.postings.into_iter().map(read).collect();
                Ok(Some((stream::iter(lines), next)))
            }
        });
        pages.try_flatten()
    }

    /// Reads one page of a statement by value date, with its page token.
    ///
    /// # Errors
    /// When the account does not exist, or the cluster does not answer.
    pub async fn value_page(
        &self,
        request: v1::ListValuePostingsRequest,
    ) -> Result<v1::ListPostingsResponse, Error> {
        self.read(request).await
    }

    /// Closes the tenant's books to back-dating, up to and including a past day. An earlier
    /// day than before is refused.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn close_period(&self, through: ValueDate, key: &str) -> Result<Posted, Error> {
        let message = v1::ClosePeriodRequest {
            idempotency_key: key.to_owned(),
            closed_through: through.to_string(),
            reopen: false,
        };
        self.write(Call::of(&message)).await
    }

    /// Like [`Client::close_period`], but an earlier day than before reopens the days after it.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn reopen_period(&self, after: ValueDate, key: &str) -> Result<Posted, Error> {
        let message = v1::ClosePeriodRequest {
            idempotency_key: key.to_owned(),
            closed_through: after.to_string(),
            reopen: true,
        };
        self.write(Call::of(&message)).await
    }

    /// The last day that the tenant has closed, if any.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn closed_through(&self) -> Result<Option<ValueDate>, Error> {
        Ok(self.read(v1::GetClosedPeriodRequest {}).await?.closed_through.parse().ok())
    }
}
