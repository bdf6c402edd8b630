//! What has become of an account in a day, a month, or until a time.

use futures::{Stream, TryStreamExt};
use ledger::{AccountId, Currency, Side, Time};
use wire::convert::{account_name, timestamp};
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::posted::time;
use crate::repayments::RepaymentKind;
use crate::views::{JournalKind, money, read_kind, read_side};

/// Postings of one kind on one side, added up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SummaryLine {
    /// Why money moved.
    pub kind: JournalKind,
    /// What the repayments on the other side are, where that is known: each kind of them has lines of its own.
    pub repayment_kind: Option<RepaymentKind>,
    /// Which side of the account.
    pub side: Side,
    /// How many.
    pub count: u64,
    /// How much altogether, in minor units.
    pub amount: i64,
}

/// What has become of an account from one time to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Its currency.
    pub currency: Currency,
    /// What it had before, in minor units.
    pub opening: i64,
    /// What it had after, in minor units.
    pub closing: i64,
    /// Every kind that there was.
    pub lines: Vec<SummaryLine>,
}

/// What a file of a day is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BillKind {
    /// What has become of a merchant's charges.
    Trade,
    /// What has moved on the account, the newest first.
    Funds,
}

/// A part of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BillPart {
    /// Lines of CSV.
    pub csv: String,
    /// With the last part alone: how many lines there are without the first, and the SHA-256 of the whole file in hexadecimal.
    pub end: Option<(u64, String)>,
}

impl Summary {
    fn read(summary: &v1::Summary) -> Option<Self> {
        let (closing, currency) = money(summary.closing.as_ref())?;
        let (opening, _) = money(summary.opening.as_ref())?;
        let line = |line: &v1::SummaryLine| {
            let (kind, side) = (read_kind(line.kind())?, read_side(line.side())?);
            let (amount, _) = money(line.amount.as_ref())?;
            let repayment_kind = RepaymentKind::read(line.repayment_kind());
            Some(SummaryLine { kind, repayment_kind, side, count: line.count, amount })
        };
        let lines = summary.lines.iter().map(line).collect::<Option<_>>()?;
        Some(Self { currency, opening, closing, lines })
    }
}

impl Client {
    /// What an account had at a log time, in minor units, and when it had come to that, if it ever had anything.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` when there is no such account, and why there is no answer.
    pub async fn balance_at(
        &self,
        account: AccountId,
        at: Time,
    ) -> Result<(i64, Currency, Option<Time>), Error> {
        let (account, at_time) = (account_name(account), Some(timestamp(at)));
        let request = v1::GetBalanceRequest { account, at_time };
        let found = self
            .read(request, |client, request| async move {
                client.bills_door().get_balance(request).await
            })
            .await?;
        let balance = money(found.balance.as_ref());
        let (minor, currency) = balance.ok_or(Error::Unreadable("balance"))?;
        Ok((minor, currency, time(found.post_time.as_ref())))
    }

    /// Adds an account's postings up from one log time until before another.
    ///
    /// # Errors
    /// As [`Self::balance_at`].
    pub async fn summary(
        &self,
        account: AccountId,
        (since, until): (Time, Time),
    ) -> Result<Summary, Error> {
        let request = v1::GetSummaryRequest {
            account: account_name(account),
            since_time: Some(timestamp(since)),
            until_time: Some(timestamp(until)),
        };
        let found = self
            .read(request, |client, request| async move {
                client.bills_door().get_summary(request).await
            })
            .await?;
        Summary::read(&found).ok_or(Error::Unreadable("summary"))
    }

    /// Downloads an account's file of a business day that is over, such as `2026-12-31`. It is whole when the last part has come.
    ///
    /// # Errors
    /// As [`Self::balance_at`], and [`Error::Refused`] for a day that is not over.
    pub async fn bill(
        &self,
        account: AccountId,
        (date, kind): (&str, BillKind),
    ) -> Result<impl Stream<Item = Result<BillPart, Error>> + Send + use<>, Error> {
        let kind = match kind {
            BillKind::Trade => v1::BillKind::Trade,
            BillKind::Funds => v1::BillKind::Funds,
        };
        let (account, date) = (account_name(account), date.to_owned());
        let request = v1::DownloadBillRequest { account, date, kind: kind.into() };
        let request = crate::client::timed(request, self.timeout());
        let parts = self.bills_door().download_bill(request).await;
        let parts = parts.map_err(|status| Error::of_status(&status))?.into_inner();
        let read = |part: v1::BillPart| {
            let v1::BillPart { csv, rows, sha256 } = part;
            let end = (!sha256.is_empty()).then_some((rows, sha256));
            BillPart { csv, end }
        };
        Ok(parts.map_ok(read).map_err(|status| Error::of_status(&status)))
    }
}
