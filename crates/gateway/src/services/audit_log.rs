//! The audit log and the sealed books.

use std::time::Duration;

use books::{Export, Hash, ReadError, Source};
use ledger::lists::Window;
use ledger::{AuditAction, Child, ChildScan};
use products::BusinessDate;
use runtime::{Instant, sleep};
use tonic::{Request, Response, Status};
use wire::convert::{Intent, Refusal, invalid, named_account};
use wire::lists::{Page, Pager, text_filter};
use wire::proto::cluster::read_request::Question;
use wire::proto::v1;
use wire::proto::v1::audit_log_server::AuditLog;
use wire::{Failure, audit_log, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::Reads;
use crate::write::Caller;

/// Records that a filter without an index examines in one read of a group.
const FILTERED_RECORDS: u16 = 2_000;

/// A page of an export ends after this many bytes, or steps.
const PAGE_BYTES: usize = 1 << 20;
const PAGE_STEPS: usize = 32;

/// How often an export polls for the seal of a day that has just ended.
const SEAL_POLL: Duration = Duration::from_millis(50);

struct Group<'a> {
    reads: &'a Reads,
    shard: u16,
    deadline: Instant,
    /// Whether to decrypt the text of audit records. The books have it as it is stored.
    decrypts: bool,
}

impl Source for Group<'_> {
    type Error = Status;

    fn shard(&self) -> u16 {
        self.shard
    }

    async fn children(&self, scans: &[ChildScan]) -> Result<Vec<Vec<Child>>, Status> {
        let question = if self.decrypts { Question::AuditRecords } else { Question::Children };
        self.reads.scan(question, self.shard, scans, self.deadline).await
    }
}

fn failed(error: ReadError<Status>) -> Status {
    if let ReadError::Source(status) = error {
        return status;
    }
    tracing::warn!(%error, "the books cannot be read");
    status::failure(Failure::InvalidRecord, None)
}

impl Api {
    /// Sends a request of [`audit_log::record_once`].
    pub(crate) async fn record(
        &self,
        request: ledger::Request,
        deadline: Instant,
    ) -> Result<(), Status> {
        self.writer.write_once(Intent::from(request), deadline).await?;
        Ok(())
    }

    /// A page of the records of all tenants' erasures.
    pub(super) async fn erasures(
        &self,
        query: v1::ListQuery,
        deadline: Instant,
    ) -> Result<Page<v1::AuditRecord>, Status> {
        let fetch = |shard, window: Window| async move {
            let group = Group { reads: &self.reads, shard, deadline, decrypts: false };
            let found = books::audit_records(&group, &[AuditAction::Erasure], window).await;
            Ok(found
                .map_err(failed)?
                .filter_map(|place, it| Some(audit_log::record(shard, place, it))))
        };
        let pager = Pager::new(Some(&query), self.all_groups(), &"erasures").map_err(refused)?;
        pager.read(fetch).await
    }

    fn auditor<T>(&self, call: &Request<T>) -> Result<(Grant, Caller), Status> {
        let (grant, caller) = self.authorize_read(call)?;
        grant.check_operates().map_err(refused)?;
        Ok((grant, caller))
    }

    fn all_groups(&self) -> std::ops::Range<u16> {
        0..self.router.shards().meta().saturating_add(1)
    }
}

/// The first and the last date of an export.
fn range(
    asked: &v1::ExportBooksRequest,
    today: BusinessDate,
) -> Result<[BusinessDate; 2], Refusal> {
    let read = |field: &'static str, text: &str, default: BusinessDate| {
        let wrong = |cause, expected| Refusal::field(field, invalid::text(text, cause, expected));
        match text.parse::<BusinessDate>() {
            Ok(date) if date < today => Ok(date),
            Ok(_) => Err(wrong("has not ended", format!("a date before {today}"))),
            Err(_) if text.is_empty() => Ok(default),
            Err(_) => Err(wrong("is not a date", "the form 2026-12-31".to_owned())),
        }
    };
    let from = read("from", &asked.from, BusinessDate::default())?;
    let to = read("to", &asked.to, BusinessDate::at(today.start().minus_ms(1)))?;
    if from > to {
        return Err(Refusal::field("from", format!("{from} is after `to`; use {to} or earlier")));
    }
    Ok([from, to])
}

#[tonic::async_trait]
impl AuditLog for Api {
    async fn list_audit_records(
        &self,
        call: Request<v1::ListAuditRecordsRequest>,
    ) -> Result<Response<v1::ListAuditRecordsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.auditor(&call)?;
        let asked = call.get_ref();
        let actions = &audit_log::actions(asked).map_err(refused)?;
        let subject = text_filter("subject", asked.subject.as_deref()).map_err(refused)?;
        let actor = text_filter("actor", asked.actor.as_deref()).map_err(refused)?;
        let (tenant, subject, actor) =
            (asked.tenant, subject.unwrap_or_default(), actor.unwrap_or_default());
        let account = named_account("subject", subject, grant.context());
        let subject = &account.map_or_else(|_| subject.to_owned(), |it| it.to_string());
        let identity = ("audit", asked.action, tenant, subject, actor);
        let pager = Pager::new(asked.query.as_ref(), self.all_groups(), &identity);
        let pager = self.reads.settle(pager.map_err(refused)?, deadline).await?;
        let is_filtered = tenant.is_some() || !subject.is_empty() || !actor.is_empty();
        let fetch = |shard, window: Window| async move {
            let limit = if is_filtered { FILTERED_RECORDS } else { window.limit };
            let group = Group { reads: &self.reads, shard, deadline, decrypts: true };
            let found = books::audit_records(&group, actions, Window { limit, ..window }).await;
            Ok(found.map_err(failed)?.filter_map(|place, record| {
                let is_wanted = tenant.is_none_or(|tenant| tenant == record.tenant.0)
                    && (subject.is_empty() || *subject == record.what.subject)
                    && (actor.is_empty() || actor == record.by.actor);
                is_wanted.then(|| audit_log::record(shard, place, record))
            }))
        };
        let page = pager.read(fetch).await?;
        let (records, next_page_token) = (page.rows, page.next_page_token);
        Ok(Response::new(v1::ListAuditRecordsResponse { records, next_page_token }))
    }

    async fn list_seals(
        &self,
        call: Request<v1::ListSealsRequest>,
    ) -> Result<Response<v1::ListSealsResponse>, Status> {
        let (_, Caller { deadline, trace: _traced, .. }) = self.auditor(&call)?;
        let pager = Pager::new(call.get_ref().query.as_ref(), self.all_groups(), &"seals");
        let fetch = |shard: u16, window| async move {
            let found = books::seals(
                &Group { reads: &self.reads, shard, deadline, decrypts: false },
                window,
            )
            .await;
            Ok(found.map_err(failed)?.filter_map(|place, seal| {
                let date = BusinessDate::at(place.at).to_string();
                Some(v1::DaySeal { shard: shard.into(), date, hash: Hash(seal.hash).to_string() })
            }))
        };
        let page = pager.map_err(refused)?.read(fetch).await?;
        let (seals, next_page_token) = (page.rows, page.next_page_token);
        Ok(Response::new(v1::ListSealsResponse { seals, next_page_token }))
    }

    async fn export_books(
        &self,
        call: Request<v1::ExportBooksRequest>,
    ) -> Result<Response<v1::ExportBooksResponse>, Status> {
        let (_, Caller { deadline, trace: _traced, .. }) = self.auditor(&call)?;
        let (asked, shards) = (call.get_ref(), self.router.shards());
        let mut export = if asked.page_token.is_empty() {
            let today = BusinessDate::at(self.now(deadline).await?);
            let [from, to] = range(asked, today).map_err(refused)?;
            Export::new(shards, from, to)
        } else {
            let resumed = Export::resume(&asked.page_token, shards);
            resumed.ok_or_else(|| refused(Refusal::PageTokenInvalid))?
        };
        let (mut lines, mut steps) = (Vec::new(), 0_usize);
        while let Some(shard) = export.shard()
            && steps < PAGE_STEPS
            && lines.iter().map(String::len).sum::<usize>() < PAGE_BYTES
        {
            match export.step(&Group { reads: &self.reads, shard, deadline, decrypts: false }).await
            {
                Err(ReadError::Unsealed(_)) => sleep(SEAL_POLL).await,
                step => {
                    lines.extend(step.map_err(failed)?);
                    steps = steps.saturating_add(1);
                }
            }
        }
        let next_page_token = export.token().unwrap_or_default();
        Ok(Response::new(v1::ExportBooksResponse { lines, next_page_token }))
    }
}
