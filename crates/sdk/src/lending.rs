//! The lender's view of consumer credit: the portfolio, work lists and the import of running loans.

pub use wire::convert::lending::figures;
use wire::convert::lending::sum_by_product;
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;
pub use wire::proto::v1::{
    ImportLoanRequest, ImportedLoan, LendingWorkItem, LendingWorkKind, PortfolioRow,
};

use crate::{Client, Error, ListPage, ListQuery};

impl Client {
    /// Reads the portfolio report, with a row for each product and currency. It makes a call for every 1,000 lines.
    ///
    /// # Errors
    /// When a page cannot be read.
    pub async fn portfolio(&self) -> Result<Vec<PortfolioRow>, Error> {
        let (mut rows, mut next) = (Vec::new(), Some(String::new()));
        while let Some(cursor) = next {
            let query = ListQuery::default().oldest_first().limit(PAGE_SIZE_MAX).cursor(cursor);
            let page = self.portfolio_page(&query).await?;
            rows = sum_by_product(rows.into_iter().chain(page.items));
            next = page.next_cursor;
        }
        Ok(rows)
    }

    /// Reads the sums of one page of lines.
    ///
    /// # Errors
    /// When the cluster does not answer, or the query is invalid.
    pub async fn portfolio_page(&self, query: &ListQuery) -> Result<ListPage<PortfolioRow>, Error> {
        let page = self.read(v1::GetPortfolioRequest { query: Some(query.to_proto()) }).await?;
        Ok(ListPage::new(page.rows, page.next_page_token))
    }

    /// Reads a page of a work list. `min_days_past_due` applies only to overdue lines.
    ///
    /// # Errors
    /// As [`Self::portfolio_page`].
    pub async fn lending_work(
        &self,
        kind: LendingWorkKind,
        min_days_past_due: u32,
        query: &ListQuery,
    ) -> Result<ListPage<LendingWorkItem>, Error> {
        let query = Some(query.to_proto());
        let request = v1::ListLendingWorkRequest { query, kind: kind.into(), min_days_past_due };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.items, page.next_page_token))
    }

    /// Takes over a running loan without paying it out. Lender only. Each loan id is imported only
    /// once, so the call is safely retried.
    ///
    /// # Errors
    /// `INVALID_FIELD` if the loan's figures contradict each other or its line, or any rejection
    /// that a new plan can get.
    pub async fn import_loan(&self, loan: ImportLoanRequest) -> Result<ImportedLoan, Error> {
        self.read(loan).await
    }
}
