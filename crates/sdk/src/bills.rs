//! Historical balances, period summaries and daily bills.

use futures::{Stream, TryStreamExt};
use ledger::{AccountId, Currency, Side, Time};
use wire::convert::{account_name, timestamp};
use wire::proto::v1;

use crate::call::timed;
use crate::client::Client;
use crate::error::Error;
use crate::posted::time;
use crate::repayments::RepaymentKind;
use crate::views::{JournalKind, money, read_kind, read_side};

/// The total of the postings of one kind and side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SummaryLine {
    /// The kind of posting.
    pub kind: JournalKind,
    /// The repayment kind of the postings, if known. Each repayment kind has its own lines.
    pub repayment_kind: Option<RepaymentKind>,
    /// Debit or credit.
    pub side: Side,
    /// The number of postings.
    pub count: u64,
    /// The total, in minor units.
    pub amount: i64,
}

/// An account's activity over a period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The currency.
    pub currency: Currency,
    /// The balance at the start of the period, in minor units.
    pub opening: i64,
    /// The balance at the end of the period, in minor units.
    pub closing: i64,
    /// One line for each kind and side that occurred.
    pub lines: Vec<SummaryLine>,
}

/// The kind of daily bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BillKind {
    /// A merchant's payments, refunds, profit shares and settlements.
    Trade,
    /// The account's postings, newest first.
    Funds,
}

/// One chunk of a bill.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BillPart {
    /// Lines of CSV.
    pub csv: String,
    /// Last part only: the number of rows excluding the header, and the SHA-256 of the whole file in hexadecimal.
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
    /// Returns an account's balance at a log time in minor units, its currency, and the time of the last posting up to
    /// then, if any.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn balance_at(
        &self,
        account: AccountId,
        at: Time,
    ) -> Result<(i64, Currency, Option<Time>), Error> {
        let (account, at_time) = (account_name(account), Some(timestamp(at)));
        let request = v1::GetBalanceRequest { account, at_time };
        let found = self.read(request).await?;
        let balance = money(found.balance.as_ref());
        let (minor, currency) = balance.ok_or(Error::Unreadable("balance"))?;
        Ok((minor, currency, time(found.post_time.as_ref())))
    }

    /// Totals an account's postings from `since` (inclusive) to `until` (exclusive), in log time.
    ///
    /// # Errors
    /// As [`Self::balance_at`].
    pub async fn summary(
        &self,
        account: AccountId,
        period: (Time, Time),
    ) -> Result<Summary, Error> {
        self.summary_with_credit(account, period).await.map(|(summary, _)| summary)
    }

    /// Like [`Self::summary`], plus the totals of the account's credit lines. Credit purchases do
    /// not pass through the account itself.
    ///
    /// # Errors
    /// As [`Self::balance_at`].
    pub async fn summary_with_credit(
        &self,
        account: AccountId,
        (since, until): (Time, Time),
    ) -> Result<(Summary, Vec<v1::CreditTotal>), Error> {
        let request = v1::GetSummaryRequest {
            account: account_name(account),
            since_time: Some(timestamp(since)),
            until_time: Some(timestamp(until)),
        };
        let found = self.read(request).await?;
        Ok((Summary::read(&found).ok_or(Error::Unreadable("summary"))?, found.credit))
    }

    /// Streams an account's bill for a completed business day, such as `2026-12-31`. The file is complete once a part
    /// has [`BillPart::end`].
    ///
    /// # Errors
    /// As [`Self::balance_at`], and [`Error::Refused`] if the day has not ended.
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
        let parts = self.once(|| self.stream(timed(request.clone(), self.timeout()))).await?;
        let read = |part: v1::BillPart| {
            let v1::BillPart { csv, rows, sha256 } = part;
            let end = (!sha256.is_empty()).then_some((rows, sha256));
            BillPart { csv, end }
        };
        Ok(parts.map_ok(read).map_err(|status| Error::of_status(&status)))
    }
}
