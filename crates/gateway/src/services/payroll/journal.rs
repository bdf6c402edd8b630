//! Catches a row that comes back under a new id, which would be a new key.
//!
//! A call adds its rows to the batch's journal before it sends them. A page is written once, so of two calls that have read
//! the same pages, one finds the next page taken, and checks again.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use ledger::{OrderId, ScopedKey};
use products::bookmark;
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{self, NewPayroll, PayrollJournal, Refusal, invalid, payroll_key};
use wire::proto::v1;

use super::AT_ONCE;
use crate::api::{Api, refused};
use crate::reads::ReadOptions;

/// Every call reads them all. A call takes at least one, and a page holds 37 rows or more.
const PAGES_MAX: usize = 2_000;

impl Api {
    pub(super) async fn record_rows(
        &self,
        asked: &v1::SubmitPayrollRequest,
        payroll: &NewPayroll,
        deadline: Instant,
    ) -> Result<(), Status> {
        if asked.allow_repeats {
            return Ok(());
        }
        let rows = asked.rows.iter().zip(&payroll.contents);
        let rows: Vec<_> = rows.map(|(row, content)| (row.id.as_str(), content.as_str())).collect();
        let mut pages = Vec::new();
        // Each round reads at least one more page.
        for _ in 0..=PAGES_MAX {
            self.read_pages(&payroll.journal, &mut pages, deadline).await?;
            let earlier: BTreeSet<_> =
                pages.iter().flat_map(|it| PayrollJournal::rows(it)).collect();
            self.check_new_ids(payroll, &rows, &earlier, deadline).await?;
            let new: Vec<_> = rows.iter().copied().filter(|row| !earlier.contains(row)).collect();
            let writes = payroll.journal.append(pages.len(), &new);
            if pages.len().saturating_add(writes.len()) > PAGES_MAX {
                break;
            }
            let writes: Vec<_> =
                writes.into_iter().map(|page| self.writer.write_once(page, deadline)).collect();
            if try_join_all(writes).await?.iter().all(Option::is_some) {
                return Ok(());
            }
        }
        let expected = "another batch for the new rows, or set allow_repeats";
        let why = invalid::text(&asked.batch, "has too many parts to compare", expected);
        Err(refused(Refusal::field("batch", why)))
    }

    /// Reads on until a page is missing.
    pub(super) async fn read_pages(
        &self,
        journal: &PayrollJournal,
        pages: &mut Vec<String>,
        deadline: Instant,
    ) -> Result<(), Status> {
        while pages.len() < PAGES_MAX {
            let numbers = (pages.len()..).take(pages.len().clamp(1, AT_ONCE));
            let reads: Vec<_> =
                numbers.map(|it| self.read_bookmark(journal, journal.page(it), deadline)).collect();
            for page in try_join_all(reads).await? {
                let Some(page) = page else { return Ok(()) };
                pages.push(page);
            }
        }
        Ok(())
    }

    pub(super) async fn read_bookmark(
        &self,
        journal: &PayrollJournal,
        id: OrderId,
        deadline: Instant,
    ) -> Result<Option<String>, Status> {
        let options = ReadOptions::fresh(deadline);
        match self.reads.order(journal.tenant.into(), id, options).await {
            Ok((order, ..)) => Ok(bookmark::content(&order.body).map(str::to_owned)),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status),
        }
    }

    /// Refuses a new id with the content of an earlier one that this call lacks. That one counts until it is rejected, because it
    /// may be in flight.
    async fn check_new_ids(
        &self,
        payroll: &NewPayroll,
        rows: &[(&str, &str)],
        earlier: &BTreeSet<(&str, &str)>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let known: BTreeSet<&str> = earlier.iter().map(|(id, _)| *id).collect();
        let own: BTreeSet<&str> = rows.iter().map(|(id, _)| *id).collect();
        let mut lacking: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for &(id, content) in earlier {
            if !own.contains(id) {
                lacking.entry(content).or_default().push(id);
            }
        }
        for (place, (&(id, content), transfer)) in rows.iter().zip(&payroll.transfers).enumerate() {
            let Some(others) = lacking.get_mut(content).filter(|_| !known.contains(id)) else {
                continue;
            };
            let own_key = transfer.request.scoped_key();
            while let Some(&other) = others.last() {
                let key = convert::key(&payroll_key(&payroll.journal.batch, other));
                let key = ScopedKey { key: key.map_err(refused)?, ..own_key };
                let reply = self.reads.find_reply(&key, deadline).await?;
                if reply.and_then(|it| it.answer()).is_some_and(|it| it.outcome.is_err()) {
                    others.pop();
                } else if self.reads.is_known(&own_key, deadline).await? {
                    break;
                } else {
                    let cause = format!("has the account and amount of the batch's row `{other}`");
                    let expected = "that id, or set allow_repeats for a second payment";
                    let why = invalid::text(id, &cause, expected);
                    return Err(refused(Refusal::field(format!("rows[{place}].id"), why)));
                }
            }
        }
        Ok(())
    }
}
