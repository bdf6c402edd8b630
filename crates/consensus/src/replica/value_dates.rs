//! Balances and statements by value date, over memory and the volumes.

use ledger::value_dates::{
    PostingDates, StatementCursor, StatementRead, ValueLine, ValueStatement,
};
use ledger::{Account, Posting, Time, ValueDate};

use crate::group::reads::ReadError;
use crate::replica::Replica;

impl Replica {
    /// An account's balances at the end of a day, by value date and as booked, and the start of a statement that ends with that day.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn day_balances(
        &self,
        account: &Account,
        date: ValueDate,
    ) -> Result<([i128; 2], StatementCursor), ReadError> {
        let (query, now) =
            self.with_ledger(|ledger| (ledger.balance_query(account.id, date), ledger.now()));
        let mut end = query.end();
        let booked = if date.end() <= account.opened_at {
            end.index = 0;
            0
        } else {
            if date.end() <= now {
                end = self.place_at(account.id, date.end()).await?.min(end);
            }
            self.balance_before(account, end).await?
        };
        let nodes = self.children(&query.scans()).await?;
        let value = booked.wrapping_add(query.adjustment(&nodes).map_err(|why| self.corrupt(why))?);
        Ok(([value, booked], query.cursor(end, value)))
    }

    /// A page of a statement by value date, and the cursor of the next one. It has no day that ends before `since`.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn value_postings(
        &self,
        mut page: ValueStatement,
        since: Time,
    ) -> Result<(Vec<ValueLine>, Option<StatementCursor>), ReadError> {
        while let Some(read) = page.next_read() {
            match read {
                StatementRead::Dated(scan) => {
                    let found = self.children(&[scan]).await?.concat();
                    page.take_dated(&found).map_err(|why| self.corrupt(why))?;
                }
                StatementRead::Booked(before, limit) => {
                    let postings =
                        self.postings_since(before.account, Some(before), since, limit).await?;
                    let found = self.children(&ValueStatement::scans_for(&postings)).await?;
                    page.take_booked(&postings, found);
                }
            }
        }
        Ok(page.finish())
    }

    /// The value dates assigned to the postings on one page of a booked statement.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn posting_dates(&self, page: &[Posting]) -> Result<PostingDates, ReadError> {
        Ok(PostingDates(self.children(PostingDates::scan(page).as_slice()).await?.concat()))
    }
}
