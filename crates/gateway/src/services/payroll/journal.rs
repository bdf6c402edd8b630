//! The journal of a batch: every row that any call set out to pay, kept as bookmarks.
//!
//! A call writes its new rows before it sends them. Runs are numbered and a bookmark is written once, so of two calls that read the
//! same journal, only one can add to it.
//!
//! A line is `KEY:ACCOUNT AMOUNT`, because an id may name a person and a bookmark is never erased. Below
//! [`Feature::PrivateFileRecords`] it is `ID ACCOUNT AMOUNT`. The command of release 0.5.0 reads only that form, and stops at the other.

use futures::future::try_join_all;
use ledger::{Amount, Feature, Key};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tonic::Status;
use wire::convert::{self, PayrollRow, Refusal, invalid, payroll_key};
use wire::{Failure, status};

use super::checks::{AT_ONCE, Checks};
use crate::api::refused;
use crate::reads::read;

/// Rows in one bookmark. A row takes at most 119 of its 3,072 bytes.
const PAGE_ROWS: usize = 25;

/// Every call reads them all.
const PAGES_MAX: usize = 8_000;

/// The bookmark of one run. Its rows are in `parts` pages, which are named after their digest.
#[derive(Serialize, Deserialize)]
struct Run {
    total_minor: u64,
    digest: String,
    parts: usize,
}

impl Run {
    fn page_names(&self) -> Vec<String> {
        (0..self.parts).map(|page| format!("payroll/rows/{}/{page}", self.digest)).collect()
    }
}

#[derive(Default)]
pub(super) struct Journal {
    pub(super) runs: usize,
    pages: usize,
    /// The most that the batch may pay, in minor units.
    pub(super) total: u64,
    pub(super) rows: Vec<PayrollRow>,
}

impl Checks<'_> {
    pub(super) async fn read_journal(&self) -> Result<Journal, Status> {
        let mut journal = Journal::default();
        loop {
            let numbers = (journal.runs..).take(journal.runs.clamp(1, AT_ONCE));
            let names: Vec<_> = numbers.map(|number| self.run_name(number)).collect();
            let (mut pages, mut is_whole) = (Vec::new(), false);
            for text in self.read_all(&names).await? {
                let Some(text) = text else {
                    is_whole = true;
                    break;
                };
                let run: Run = read(serde_json::from_str(&text).ok())?;
                journal.runs = journal.runs.saturating_add(1);
                journal.pages = self.add_pages(journal.pages, run.parts)?;
                journal.total = journal.total.max(run.total_minor);
                pages.extend(run.page_names());
            }
            for page in self.read_all(&pages).await? {
                for line in read(page)?.lines() {
                    journal.rows.push(read(self.parse(line))?);
                }
            }
            if is_whole {
                return Ok(journal);
            }
        }
    }

    /// Adds a run with the call's rows at these places.
    pub(super) async fn append(&self, journal: &Journal, places: &[usize]) -> Result<(), Status> {
        let slots = [self.payroll.payer.slot()];
        let hides_ids =
            self.api.reads.has(Feature::PrivateFileRecords, &slots, self.deadline).await?;
        let (run, pages) = self.new_run(journal, places, hides_ids);
        self.add_pages(journal.pages, run.parts)?;
        let writes = run.page_names().into_iter().zip(pages);
        let writes: Vec<_> = writes.map(|(name, page)| self.write(name, page)).collect();
        try_join_all(writes).await?;
        let content = serde_json::json!(run).to_string();
        if self.write(self.run_name(journal.runs), content).await? {
            Ok(())
        } else {
            Err(changed())
        }
    }

    /// Fails with a retryable error if another call has added to the journal since it was read.
    pub(super) async fn check_unchanged(&self, journal: &Journal) -> Result<(), Status> {
        self.read(&self.run_name(journal.runs)).await?.map_or(Ok(()), |_| Err(changed()))
    }

    fn new_run(&self, journal: &Journal, places: &[usize], hides_ids: bool) -> (Run, Vec<String>) {
        let (mut lines, mut sum) = (Vec::new(), journal.total);
        for place in places {
            let row = self.payroll.rows.get(*place).zip(self.asked.rows.get(*place));
            let Some((PayrollRow { key, account, amount }, asked)) = row else { continue };
            sum = sum.saturating_add(amount.minor());
            lines.push(if hides_ids {
                format!("{:032x}:{account} {}\n", key.to_u128(), amount.minor())
            } else {
                format!("{} {account} {}\n", asked.id, amount.minor())
            });
        }
        let pages: Vec<String> = lines.chunks(PAGE_ROWS).map(<[String]>::concat).collect();
        let digest = hex::encode(Sha256::digest(pages.concat()));
        // A part raises the batch's total by what it adds.
        let total_minor = if self.asked.whole_batch { self.total() } else { sum };
        (Run { total_minor, digest, parts: pages.len() }, pages)
    }

    fn parse(&self, line: &str) -> Option<PayrollRow> {
        let (name, amount) = line.rsplit_once(' ')?;
        let (key, account) = if let Some((id, account)) = name.split_once(' ') {
            (convert::key(&payroll_key(&self.asked.batch, id)).ok()?, account)
        } else {
            let (key, account) = name.split_once(':')?;
            (Key::from_u128(u128::from_str_radix(key, 16).ok()?), account)
        };
        let amount = Amount::from_minor(amount.parse().ok()?).ok()?;
        Some(PayrollRow { key, account: account.parse().ok()?, amount })
    }

    fn add_pages(&self, pages: usize, more: usize) -> Result<usize, Status> {
        Some(pages.saturating_add(more.max(1))).filter(|sum| *sum <= PAGES_MAX).ok_or_else(|| {
            let (batch, expected) = (&self.asked.batch, "another batch for the new rows");
            let why = invalid::text(batch, "has too many rows to compare", expected);
            refused(Refusal::field("batch", why))
        })
    }

    fn run_name(&self, number: usize) -> String {
        convert::payroll_run(self.payroll.payer, &self.asked.batch, number)
    }

    async fn read_all(&self, names: &[String]) -> Result<Vec<Option<String>>, Status> {
        let mut found = Vec::new();
        for names in names.chunks(AT_ONCE) {
            let mut reads = Vec::new();
            for name in names {
                reads.push(self.read(name));
            }
            found.extend(try_join_all(reads).await?);
        }
        Ok(found)
    }
}

fn changed() -> Status {
    status::failure_because(Failure::Overloaded, "another call has just changed this batch")
}
