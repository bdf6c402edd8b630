//! The journal of a batch: every row that any run set out to pay, kept in the cluster as bookmarks.
//!
//! A run writes its new rows before it sends them. Runs are numbered and a bookmark is written once, so of two runs that read the
//! same journal, only one can add to it.

use app::exit::{self, Failure};
use import::history::{History, Written, all, hex};
use ledger::{AccountId, Amount};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// Rows in one bookmark. A row takes at most 119 of its 3,072 bytes.
const ROWS_PER_MEMO: usize = 25;

/// Runs that may add rows to one batch. Each run reads all earlier ones.
const RUNS_MAX: usize = 1_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) id: String,
    pub(super) account: AccountId,
    pub(super) amount: Amount,
}

impl Row {
    fn line(&self) -> String {
        format!("{} {} {}\n", self.id, self.account, self.amount.minor())
    }

    fn parse(line: &str) -> Option<Self> {
        let mut words = line.split(' ');
        Some(Self {
            id: words.next()?.to_owned(),
            account: words.next()?.parse().ok()?,
            amount: Amount::from_minor(words.next()?.parse().ok()?).ok()?,
        })
    }
}

/// The bookmark of one run. Its rows are in `parts` bookmarks named after their digest.
#[derive(Serialize, Deserialize)]
struct Run {
    total_minor: i64,
    digest: String,
    parts: usize,
}

impl Run {
    fn part_names(&self) -> Vec<String> {
        let parts = (0..self.parts).take(wire::limits::BATCH_REQUESTS_MAX);
        parts.map(|part| format!("payroll/rows/{}/{part}", self.digest)).collect()
    }
}

pub(super) struct Journal {
    prefix: String,
    runs: usize,
    /// The largest total that a run has stated, in minor units.
    pub(super) total: i64,
    pub(super) rows: Vec<Row>,
}

impl Journal {
    pub(super) async fn read(
        history: &impl History,
        payer: AccountId,
        batch: &str,
    ) -> Result<Self, Failure> {
        let unreadable = || Failure::from(client::Error::Unreadable("payroll journal"));
        let mut journal = Self {
            prefix: format!("payroll/{payer}/{batch}"),
            runs: 0,
            total: 0,
            rows: Vec::new(),
        };
        while let Some(bookmark) = history.bookmark(&journal.next_name()).await? {
            let run: Run = serde_json::from_str(&bookmark.content).map_err(|_| unreadable())?;
            for part in all(run.part_names().iter().map(|name| history.bookmark(name))).await? {
                for line in part.ok_or_else(unreadable)?.content.lines() {
                    journal.rows.push(Row::parse(line).ok_or_else(unreadable)?);
                }
            }
            journal.total = journal.total.max(run.total_minor);
            journal.runs = journal.runs.saturating_add(1);
        }
        Ok(journal)
    }

    /// Adds a run.
    pub(super) async fn append(
        &self,
        history: &impl History,
        total_minor: i64,
        rows: &[&Row],
    ) -> Result<(), Failure> {
        if self.runs >= RUNS_MAX {
            return Err(Failure::usage(format!(
                "the batch was extended {RUNS_MAX} times, which is the limit"
            ))
            .with_hint("pay the new rows under another --batch"));
        }
        let parts: Vec<String> = rows
            .chunks(ROWS_PER_MEMO)
            .map(|rows| rows.iter().map(|row| row.line()).collect())
            .collect();
        let run = Run {
            total_minor,
            digest: hex(Sha256::new().chain_update(parts.concat())),
            parts: parts.len(),
        };
        all(run.part_names().iter().zip(&parts).map(|(name, part)| history.write(name, part)))
            .await?;
        match history.write(&self.next_name(), &serde_json::json!(run).to_string()).await? {
            Written::Stored => Ok(()),
            Written::Conflict => Err(Failure::new(
                exit::TEMPORARY,
                "another run has just changed this batch; this run paid nothing",
            )
            .with_hint("run the same command again")),
        }
    }

    fn next_name(&self) -> String {
        format!("{}/{}", self.prefix, self.runs)
    }
}
