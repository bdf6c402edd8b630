//! The audit log and the sealed books. All calls are for operators.

use ledger::TenantId;
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::list_query::{ListPage, ListQuery};

/// Which audit records to list. The default is all of them.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct AuditFilter(v1::ListAuditRecordsRequest);

impl AuditFilter {
    /// Keeps the actions of one kind.
    pub fn action(mut self, action: v1::AuditAction) -> Self {
        self.0.set_action(action);
        self
    }

    /// Keeps the actions that concern a tenant.
    pub const fn tenant(mut self, tenant: TenantId) -> Self {
        self.0.tenant = Some(tenant.0);
        self
    }

    /// Keeps the actions on a subject, such as an account or `keys/shop`.
    pub fn subject(mut self, subject: impl Into<String>) -> Self {
        self.0.subject = Some(subject.into());
        self
    }

    /// Keeps the actions of an actor, such as `key:operator`.
    pub fn actor(mut self, actor: impl Into<String>) -> Self {
        self.0.actor = Some(actor.into());
        self
    }
}

/// An export of the books, read page by page. See [`Client::export_books`].
#[derive(Debug)]
pub struct BooksExport {
    client: Client,
    next: Option<v1::ExportBooksRequest>,
}

impl BooksExport {
    /// The next lines, without line breaks. `None` at the end of the export.
    ///
    /// # Errors
    /// If the range is invalid or the cluster does not answer. The call can be retried.
    pub async fn next_lines(&mut self) -> Result<Option<Vec<String>>, Error> {
        let Some(request) = self.next.clone() else { return Ok(None) };
        let v1::ExportBooksResponse { lines, next_page_token: page_token } =
            self.client.read(request.clone()).await?;
        self.next =
            (!page_token.is_empty()).then_some(v1::ExportBooksRequest { page_token, ..request });
        Ok(Some(lines))
    }
}

impl Client {
    /// Lists privileged actions.
    ///
    /// # Errors
    /// When the caller is not an operator, or the cluster does not answer.
    pub async fn list_audit_records(
        &self,
        filter: &AuditFilter,
        query: &ListQuery,
    ) -> Result<ListPage<v1::AuditRecord>, Error> {
        let query = Some(query.to_proto());
        let page = self.read(v1::ListAuditRecordsRequest { query, ..filter.0.clone() }).await?;
        Ok(ListPage::new(page.records, page.next_page_token))
    }

    /// Lists the hash of each shard's sealed days.
    ///
    /// # Errors
    /// As [`Client::list_audit_records`].
    pub async fn list_seals(&self, query: &ListQuery) -> Result<ListPage<v1::DaySeal>, Error> {
        let page = self.read(v1::ListSealsRequest { query: Some(query.to_proto()) }).await?;
        Ok(ListPage::new(page.seals, page.next_page_token))
    }

    /// Exports a range of business dates, such as `2026-12-31`. Both ends are inclusive, and
    /// default to the start of the chain and to yesterday.
    #[must_use]
    pub fn export_books(&self, from: Option<&str>, to: Option<&str>) -> BooksExport {
        let [from, to] = [from, to].map(|date| date.unwrap_or_default().to_owned());
        let first = v1::ExportBooksRequest { from, to, page_token: String::new() };
        BooksExport { client: self.clone(), next: Some(first) }
    }
}
