//! Statement summaries and daily bills.
//!
//! Both are read part by part from the leader of the account's shard, so the gateway holds one part
//! at a time. A past day never changes, so every download of its bill is identical.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;

use futures::{Stream, StreamExt, stream};
use ledger::{EventId, Time};
use products::BusinessDate;
use runtime::Instant;
use sha2::{Digest, Sha256};
use tonic::{Request, Response, Status};
use wire::Failure;
use wire::convert::{Refusal, account_id, account_name, invalid, read_bound, read_time, timestamp};
use wire::limits::{DEADLINE_DEFAULT, PAGE_SIZE_MAX};
use wire::proto::v1;
use wire::proto::v1::bills_server::Bills;
use wire::status::DecodedStatus;

use super::bill_rows::Layout;
use super::credit::reads::Reader;
use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::{Reads, needs_archive};
use crate::write::Caller;
use crate::{deadline, unread};

pub type Parts = Pin<Box<dyn Stream<Item = Result<v1::BillPart, Status>> + Send>>;

/// Rows in one part. Escaped metadata can make a row 13 kB long, and a part must fit a message.
const PART_ROWS_MAX: usize = 250;

/// Pages through a statement's time range, newest first.
struct Pages {
    reads: Arc<Reads>,
    grant: Grant,
    asked: Option<v1::ListPostingsRequest>,
}

impl Pages {
    async fn next(&mut self, deadline: Instant) -> Result<Option<Vec<v1::Posting>>, Status> {
        let Some(asked) = self.asked.take() else { return Ok(None) };
        let page = self.reads.postings(self.grant.context(), &asked, deadline).await?;
        if !page.next_page_token.is_empty() {
            self.asked =
                Some(v1::ListPostingsRequest { page_token: page.next_page_token, ..asked });
        }
        Ok(Some(page.postings))
    }
}

impl Api {
    fn pages(&self, grant: &Grant, account: &str, since: Time, until: Time) -> Pages {
        let asked = v1::ListPostingsRequest {
            parent: account.to_owned(),
            page_size: i32::try_from(PAGE_SIZE_MAX).unwrap_or(i32::MAX),
            since_time: Some(timestamp(since)),
            until_time: Some(timestamp(until)),
            ..v1::ListPostingsRequest::default()
        };
        let (reads, grant) = (Arc::clone(&self.reads), grant.clone());
        Pages { reads, grant, asked: Some(asked) }
    }

    /// An account's posted balance just before a time, or its current one.
    pub(crate) async fn balance_before(
        &self,
        grant: &Grant,
        account: &str,
        until: Option<Time>,
        deadline: Instant,
    ) -> Result<v1::Balance, Status> {
        let asked = v1::ListPostingsRequest {
            parent: account.to_owned(),
            page_size: 1,
            until_time: until.map(timestamp),
            ..v1::ListPostingsRequest::default()
        };
        let page = match (self.reads.postings(grant.context(), &asked, deadline).await, until) {
            // Only the last posting's time needs the archive.
            (Err(why), Some(until))
                if DecodedStatus::read(&why).failure() == Some(Failure::ArchiveUnavailable) =>
            {
                let read = self.reads.balance_before(grant.context(), account, until, deadline);
                let (id, balance) = read.await?;
                let (account, balance) = (account_name(id), Some(balance));
                return Ok(v1::Balance { account, balance, post_time: None });
            }
            (page, _) => page?,
        };
        // Not a stale read: a follower may not know an account that was just opened.
        let asked = v1::GetAccountRequest { name: account.to_owned(), stale_ok: false };
        let known = self.reads.account(grant.context(), &asked, deadline).await?;
        let nothing = known.posted.map(|posted| v1::Money { units_minor: 0, ..posted });
        let last = page.postings.into_iter().next();
        let (balance, post_time) = match last {
            Some(last) => (last.balance, last.post_time),
            None => (nothing, None),
        };
        Ok(v1::Balance { account: known.name, balance, post_time })
    }

    /// Totals an account's postings over a period.
    pub(crate) async fn summary(
        &self,
        grant: &Grant,
        asked: &v1::GetSummaryRequest,
        deadline: Instant,
    ) -> Result<v1::Summary, Status> {
        let bound = |field, at: Option<prost_types::Timestamp>| {
            at.as_ref().and_then(read_bound).ok_or_else(|| no_time(field))
        };
        let since = bound("since_time", asked.since_time)?;
        let until = bound("until_time", asked.until_time)?;
        let exact = |at: prost_types::Timestamp| (at.seconds, at.nanos);
        if asked.until_time.map(exact) <= asked.since_time.map(exact) {
            let (since, until) = (timestamp(since), timestamp(until));
            let why = format!("{until} is not after the start, {since}; use a later time");
            return Err(refused(Refusal::field("until_time", why)));
        }
        let before = self.reads.balance_before(grant.context(), &asked.account, since, deadline);
        let (id, opening) = before.await?;
        let totals = self.reads.totals(grant.tenant, id, since, until, deadline).await?;
        let summary = totals.summary(account_name(id), opening).map_err(refused)?;
        let reader = Reader::of(self, grant.clone(), deadline.into());
        let credit = reader.totals(&summary.account, since, until).await?;
        Ok(v1::Summary { credit, ..summary })
    }

    /// Fails if an account's history from a time on needs the archive, and that is away. A download asks before it begins,
    /// because it cannot change its status later.
    pub async fn check_archive(
        &self,
        grant: &Grant,
        account: &str,
        since: Time,
        deadline: Instant,
    ) -> Result<(), Status> {
        let oldest = v1::ListEventsRequest {
            parent: account.to_owned(),
            after: just_before(since),
            page_size: 1,
            ..v1::ListEventsRequest::default()
        };
        let read = self.reads.events(grant.context(), &oldest, deadline).await;
        read.err().filter(needs_archive).map_or(Ok(()), Err)
    }

    /// Streams the bill of a past day. `deadline` covers only the first page, which is read before the stream begins.
    pub async fn bill(
        &self,
        grant: &Grant,
        asked: &v1::DownloadBillRequest,
        deadline: Instant,
    ) -> Result<Parts, Status> {
        let date: BusinessDate = asked.date.parse().map_err(|_| {
            let why = invalid::text(&asked.date, "is not a date", "YYYY-MM-DD, such as 2026-12-31");
            refused(Refusal::field("date", why))
        })?;
        let (since, until) = (date.start(), date.plus_days(1).start());
        let account = v1::GetAccountRequest { name: asked.account.clone(), stale_ok: false };
        let account = self.reads.account(grant.context(), &account, deadline).await?;
        let now = account.position.and_then(|position| position.log_time);
        if moment("date", now.as_ref())? < until {
            let why = format!("{date} has not ended; use an earlier day");
            return Err(refused(Refusal::field("date", why)));
        }
        let name = account.name;
        let id = account_id("account", &name).map_err(refused)?;
        let raised = self.reads.indexed_since(grant.tenant, id, deadline).await?;
        let layout =
            if raised.is_some_and(|at| at < until) { Layout::Detailed } else { Layout::Basic };
        let (mut source, columns) = match asked.kind() {
            v1::BillKind::Unspecified => {
                let kinds = invalid::choice(asked.kind, "trade or funds");
                return Err(refused(Refusal::field("kind", kinds)));
            }
            v1::BillKind::Trade => {
                let source = Trade {
                    reads: Arc::clone(&self.reads),
                    grant: grant.clone(),
                    account: name.clone(),
                    next: Some(just_before(since)),
                    days: (since, until),
                    layout,
                };
                (Source::Trade(source), layout.trade_header())
            }
            v1::BillKind::Funds => {
                let pages = self.pages(grant, &name, since, until);
                (Source::Funds(pages, layout), layout.funds_header())
            }
        };
        let first = source.next(deadline).await?;
        // The newest postings come first, so only later pages may need the archive.
        if matches!(source, Source::Funds(Pages { asked: Some(_), .. }, _)) {
            self.check_archive(grant, &name, since, deadline).await?;
        }
        // A slow download may outlive its caller's key.
        let (access, grant) = (self.access.clone(), grant.clone());
        let checked = move |part: Result<v1::BillPart, Status>| {
            access.renew(&grant).map_err(refused).and(part)
        };
        Ok(written(source, columns, &first.unwrap_or_default()).map(checked).boxed())
    }
}

/// An event id with only a time, which selects the events from `since` on.
fn just_before(since: Time) -> String {
    EventId { at: Time(since.0.saturating_sub(1)), ..EventId::default() }.to_string()
}

enum Source {
    Trade(Trade),
    Funds(Pages, Layout),
}

/// The events of a day.
struct Trade {
    reads: Arc<Reads>,
    grant: Grant,
    account: String,
    /// The event to continue after. `None` at the end.
    next: Option<String>,
    days: (Time, Time),
    layout: Layout,
}

impl Source {
    /// The next rows, or `None` at the end.
    async fn next(&mut self, deadline: Instant) -> Result<Option<Vec<String>>, Status> {
        match self {
            Self::Funds(pages, layout) => {
                let page = pages.next(deadline).await?;
                Ok(page.map(|page| page.iter().map(|posting| layout.funds_row(posting)).collect()))
            }
            Self::Trade(trade) => trade.next(deadline).await,
        }
    }
}

impl Trade {
    async fn next(&mut self, deadline: Instant) -> Result<Option<Vec<String>>, Status> {
        let Some(after) = self.next.take() else { return Ok(None) };
        let asked = v1::ListEventsRequest {
            parent: self.account.clone(),
            after,
            page_size: i32::try_from(PAGE_SIZE_MAX).unwrap_or(i32::MAX),
            stale_ok: false,
            without_postings: true,
        };
        let (page, limit) = self.reads.events(self.grant.context(), &asked, deadline).await?;
        let (since, until) = self.days;
        let at = |event: &v1::Event| event.time.as_ref().and_then(read_time).unwrap_or_default();
        let is_last =
            page.events.len() < limit || page.events.last().is_none_or(|event| at(event) >= until);
        self.next = page.events.last().map(|event| event.id.clone()).filter(|_| !is_last);
        let of_day = page.events.iter().filter(|event| (since..until).contains(&at(event)));
        // Creating a charge is not a trade.
        let is_trade = |word: &str| word != "created.v1";
        let charges = of_day
            .filter(|event| event.r#type.strip_prefix("paycore.charge.").is_some_and(is_trade));
        Ok(Some(charges.map(|event| self.layout.trade_row(event)).collect()))
    }
}

struct Writer {
    source: Option<Source>,
    ready: VecDeque<String>,
    hash: Sha256,
    rows: u64,
}

impl Writer {
    fn add(&mut self, rows: &[String]) {
        self.rows = self.rows.saturating_add(u64::try_from(rows.len()).unwrap_or(0));
        self.ready.extend(rows.chunks(PART_ROWS_MAX).map(<[String]>::concat));
    }

    async fn next(&mut self) -> Option<Result<v1::BillPart, Status>> {
        if self.ready.is_empty() {
            let mut source = self.source.take()?;
            // The reader sets the pace, so each page has a deadline of its own.
            match source.next(deadline::within(DEADLINE_DEFAULT)).await {
                Ok(Some(rows)) => self.add(&rows),
                Ok(None) => {
                    let sha256 = hex::encode(std::mem::take(&mut self.hash).finalize());
                    return Some(Ok(v1::BillPart { csv: String::new(), rows: self.rows, sha256 }));
                }
                Err(status) => return Some(Err(status)),
            }
            self.source = Some(source);
        }
        let csv = self.ready.pop_front().unwrap_or_default();
        self.hash.update(&csv);
        Some(Ok(v1::BillPart { csv, ..v1::BillPart::default() }))
    }
}

/// Streams a bill in parts, from its first rows on. The last part has the row count and the hash.
fn written(source: Source, columns: String, first: &[String]) -> Parts {
    let ready = VecDeque::from([columns]);
    let mut writer = Writer { source: Some(source), ready, hash: Sha256::new(), rows: 0 };
    writer.add(first);
    stream::unfold(writer, |mut writer| async { Some((writer.next().await?, writer)) }).boxed()
}

/// Reads a required time.
pub(crate) fn moment(
    field: &'static str,
    at: Option<&prost_types::Timestamp>,
) -> Result<Time, Status> {
    at.and_then(read_time).ok_or_else(|| no_time(field))
}

fn no_time(field: &'static str) -> Status {
    let why = "missing or not a valid time; give one such as 2026-12-31T00:00:00+08:00";
    refused(Refusal::field(field, why))
}

#[tonic::async_trait]
impl Bills for Api {
    type DownloadBillStream = Parts;

    async fn get_balance(
        &self,
        call: Request<v1::GetBalanceRequest>,
    ) -> Result<Response<v1::Balance>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let v1::GetBalanceRequest { account, at_time } = call.get_ref();
        let until =
            at_time.map(|at| moment("at_time", Some(&at))).transpose()?.map(|at| at.plus_ms(1));
        self.balance_before(&grant, account, until, deadline).await.map(Response::new)
    }

    async fn get_summary(
        &self,
        call: Request<v1::GetSummaryRequest>,
    ) -> Result<Response<v1::Summary>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.summary(&grant, call.get_ref(), deadline).await.map(Response::new)
    }

    async fn download_bill(
        &self,
        call: Request<v1::DownloadBillRequest>,
    ) -> Result<Response<Parts>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let parts = self.bill(&grant, call.get_ref(), deadline).await?;
        Ok(Response::new(unread::limit(parts, Failure::DeadlinePassed)))
    }
}
