//! Reads a wallet's records page by page, and writes them as one JSON object with a record on each line.

use std::time::Duration;

use access::TokenKind;
use gateway::{AUTHORIZATION, Api, Grant, Outer, TENANT, deadline, refused};
use ledger::AccountId;
use runtime::Instant;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tonic::Status;
use transcode::{Json, Route, query};
use wire::convert::account_name;
use wire::limits::DEADLINE_DEFAULT;
use wire::proto::v1::PersonalDataPart;
use wire::status::DecodedStatus;

use super::sections::{ABSENT, SECTIONS, Subjects, route, subject_field};
use crate::dispatch::Services;
use crate::guard;

/// A part is sent once it has this size.
const PART_BYTES: usize = 64 << 10;

/// A caller that takes no part for this long loses its download.
const STALL_MAX: Duration = Duration::from_secs(60);

/// A download outlives its credential by at most this long.
const CHECK_EVERY: Duration = Duration::from_secs(1);

/// The headers that authenticate the caller.
pub(crate) struct Credential {
    authorization: Option<Vec<u8>>,
    tenant: Option<Vec<u8>>,
}

impl Credential {
    pub(crate) fn of<'a>(header: impl Fn(&'static str) -> Option<&'a [u8]>) -> Self {
        Self {
            authorization: header(AUTHORIZATION).map(Vec::from),
            tenant: header(TENANT).map(Vec::from),
        }
    }

    pub(super) async fn check(&self, api: &Api) -> Result<Grant, Status> {
        let (authorization, tenant) = (self.authorization.as_deref(), self.tenant.as_deref());
        match authorization.filter(|it| TokenKind::of_header(it).is_some()) {
            Some(token) => api.verify(token, tenant, deadline::within(DEADLINE_DEFAULT)).await,
            None => api.access.grant(authorization, tenant).map_err(refused),
        }
    }
}

/// The pages of one read.
struct Pages<'a> {
    route: &'static Route,
    subject: &'a str,
    /// The query of the next page. `None` after the last.
    query: Option<String>,
}

impl<'a> Pages<'a> {
    fn of(method: &str, subject: &'a str) -> Self {
        Self { route: route(method), subject, query: Some(String::new()) }
    }
}

pub(super) struct Document {
    services: Services,
    grant: Grant,
    credential: Credential,
    check_at: Instant,
    account: AccountId,
    parts: mpsc::Sender<Result<PersonalDataPart, Status>>,
    /// What is written and not sent yet.
    text: String,
    /// What goes before the next record of the open list.
    separator: &'static str,
}

impl Document {
    pub(super) fn new(
        services: Services,
        grant: Grant,
        credential: Credential,
        account: AccountId,
        parts: mpsc::Sender<Result<PersonalDataPart, Status>>,
    ) -> Self {
        let (check_at, text) = (deadline::within(CHECK_EVERY), String::new());
        Self { services, grant, credential, check_at, account, parts, text, separator: "" }
    }

    /// Sends the whole document, or some of it and an error.
    pub(super) async fn send(mut self) {
        let parts = self.parts.clone();
        let written = tokio::select! {
            written = self.write() => written,
            () = parts.closed() => return,
        };
        let last = written.map(|()| PersonalDataPart { json: self.text, is_last: true });
        let _gone = parts.send_timeout(last, STALL_MAX).await;
    }

    async fn write(&mut self) -> Result<(), Status> {
        self.text.push_str("{\"format\": \"paycore-personal-data/1\"");
        for (name, method, subjects) in SECTIONS {
            if self.grant.token_kind().is_none()
                || guard::rule(&self.grant, &route(method).method).is_ok()
            {
                self.open_list(name);
                self.write_section(method, *subjects).await?;
                self.text.push(']');
            }
        }
        self.open_list("aliases");
        let (api, deadline) = (&self.services.api, deadline::within(DEADLINE_DEFAULT));
        for (alias, is_deleted) in api.aliases_of(self.grant.tenant, self.account, deadline).await?
        {
            self.write_record(&json!({ "alias": alias, "is_deleted": is_deleted })).await?;
        }
        self.text.push_str("]}\n");
        Ok(())
    }

    fn open_list(&mut self, name: &str) {
        self.text.extend([",\n\"", name, "\": ["]);
        self.separator = "\n  ";
    }

    async fn write_section(&mut self, method: &str, subjects: Subjects) -> Result<(), Status> {
        let wallet = account_name(self.account);
        let (list, pick) = match subjects {
            Subjects::Wallet => return self.copy(method, &wallet).await.map(drop),
            Subjects::Listed(list, pick) | Subjects::Numbered(list, pick) => (list, pick),
        };
        let mut pages = Pages::of(list, &wallet);
        while let Some(rows) = self.next(&mut pages).await? {
            for subject in rows.iter().filter_map(pick).collect::<Vec<_>>() {
                if matches!(subjects, Subjects::Listed(..)) {
                    self.copy(method, &subject).await?;
                    continue;
                }
                let mut number = 1_u32;
                while self.copy(method, &format!("{subject}/{number}")).await? {
                    number = number.saturating_add(1);
                }
            }
        }
        Ok(())
    }

    /// Writes all that a read returns for a subject. Returns whether the subject exists.
    async fn copy(&mut self, method: &str, subject: &str) -> Result<bool, Status> {
        let (mut pages, mut exists) = (Pages::of(method, subject), false);
        let is_of_line = subject.contains("/credit-lines/");
        while let Some(rows) = self.next(&mut pages).await? {
            exists = true;
            for mut row in rows {
                // A bill or a mark does not say which line it belongs to.
                if let Some(row) =
                    row.as_object_mut().filter(|it| is_of_line && !it.contains_key("name"))
                {
                    row.insert("line".to_owned(), subject.into());
                }
                self.write_record(&row).await?;
            }
        }
        Ok(exists)
    }

    /// The rows of the next page. A response that is not a page is one row.
    async fn next(&mut self, pages: &mut Pages<'_>) -> Result<Option<Vec<Value>>, Status> {
        let Some(query) = pages.query.take() else { return Ok(None) };
        if Instant::now() >= self.check_at {
            let grant = self.credential.check(&self.services.api).await?;
            let is_internal = self.grant.token_kind().is_none();
            self.grant = if is_internal { grant } else { grant.into_session_of(self.account) };
            self.check_at = deadline::within(CHECK_EVERY);
        }
        let request = pages.route.decode(&[], &query, None, &[]).map_err(refused)?.message;
        let request = request.with_text(subject_field(pages.route), pages.subject);
        let outer = Outer { deadline: deadline::within(DEADLINE_DEFAULT), trace: None };
        let page =
            match self.services.call_as(&self.grant, pages.route, &request, None, outer).await {
                Err(why) if query.is_empty() && is_absent(&why) => return Ok(None),
                page => Json(page?),
            };
        pages.query = page.next_page().map(|cursor| query::with_cursor("", &cursor));
        let mut page = page.to_value().map_err(|why| Status::internal(why.to_string()))?;
        Ok(Some(match page.get_mut("data") {
            Some(Value::Array(rows)) => std::mem::take(rows),
            _ => vec![page],
        }))
    }

    async fn write_record(&mut self, record: &Value) -> Result<(), Status> {
        self.text.extend([self.separator, &record.to_string()]);
        self.separator = ",\n  ";
        if self.text.len() >= PART_BYTES {
            let part = PersonalDataPart { json: std::mem::take(&mut self.text), is_last: false };
            let sent = self.parts.send_timeout(Ok(part), STALL_MAX).await;
            sent.map_err(|_| wire::status::failure(wire::Failure::DeadlinePassed, None))?;
        }
        Ok(())
    }
}

fn is_absent(why: &Status) -> bool {
    matches!(DecodedStatus::read(why), DecodedStatus::Coded { entry, .. } if ABSENT.contains(&entry.code))
}
