//! Catches a paid identity that comes back with another payer. A key belongs to its payer, so the ledger would pay it again.
//!
//! Each run lists its new rows in pages of bookmarks: a mark of the identity, payee and amount, and the payer. The namespace has a
//! log of these lists. A list of one payer is not read by a file of that same payer, which is the usual case.

use std::collections::{BTreeSet, HashMap};

use app::exit::Failure;
use ledger::AccountId;
use sha2::{Digest, Sha256};

use super::accounts::find_owned;
use super::job::Import;
use super::keys::{Keys, Scheme};
use super::plan::{Plan, ROWS_PER_PASS};
use super::resume::Admitted;
use super::retries::last_outcome;
use super::row::Row;
use super::run_log::RunLog;
use super::spool::{CHUNK_ROWS, chunk};
use crate::history::{History, Outcome, Written, all};

/// Rows in one bookmark. A row takes 54 of its 3,072 bytes.
const PAGE_ROWS: usize = 56;

/// Stands for the payer of a list that has several.
const SEVERAL: &str = "several";

/// A row of the file: its payer, its line and its key.
type Own = (AccountId, u64, String);

impl Import {
    pub(super) async fn check_payers(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
    ) -> Result<(), Failure> {
        if self.job.allows_repeats || !run.keys.has_identity {
            return Ok(());
        }
        let pages = other_pages(history, &run.keys, &sole_payer(&mut run.plan)?).await?;
        let passes =
            if pages.is_empty() { 0 } else { run.plan.rows.count().div_ceil(ROWS_PER_PASS) };
        let mut lines = BTreeSet::new();
        for pass in 0..passes {
            let mut rows: HashMap<u64, Vec<Own>> = HashMap::new();
            for row in run.plan.rows.read()? {
                let row = row?;
                let (key, mark) = mark(&run.keys, &row);
                if mark.checked_rem(passes) == Some(pass) {
                    rows.entry(mark).or_default().push((row.payer, row.line, key));
                }
            }
            for names in pages.chunks(CHUNK_ROWS) {
                let pages = all(names.iter().map(|name| history.bookmark(name))).await?;
                let listed = pages.iter().flatten().flat_map(|page| page.content.lines());
                // If the listed payer's row is in the file too, the others are further payments.
                let moved = listed.filter_map(read_line).filter_map(|(mark, former)| {
                    let own = rows.get(&mark)?;
                    own.iter().all(|it| it.0 != former).then_some((former, own.as_slice()))
                });
                lines.extend(paid_by_former(history, run, &Vec::from_iter(moved)).await?);
            }
        }
        self.stop_at(&Vec::from_iter(lines), "a payment of its identity by another payer")
    }
}

/// The lines of the unpaid rows whose key the former payer has paid.
async fn paid_by_former(
    history: &impl History,
    run: &Admitted,
    moved: &[(AccountId, &[Own])],
) -> Result<Vec<u64>, Failure> {
    let formers = BTreeSet::from_iter(moved.iter().map(|(former, _)| *former));
    let formers = find_owned(history, Vec::from_iter(formers)).await?;
    let is_paid = async |payer: Option<&AccountId>, key: &str| {
        let Some(payer) = payer else { return Ok::<_, Failure>(false) };
        Ok(matches!(last_outcome(history, *payer, key.to_owned()).await?, Outcome::Paid(..)))
    };
    let rows = moved.iter().flat_map(|(former, rows)| rows.iter().map(move |row| (former, row)));
    let lines = all(rows.map(async |(former, (payer, line, key))| {
        let is_in_doubt = is_paid(formers.get(former), key).await?
            && !is_paid(run.accounts.get(payer), key).await?;
        Ok(is_in_doubt.then_some(*line))
    }));
    Ok(lines.await?.into_iter().flatten().collect())
}

/// Lists the file's unpaid rows. A namespace's first list has the paid ones too, which an earlier release did not list.
pub(super) async fn record(history: &impl History, run: &mut Admitted) -> Result<(), Failure> {
    if !run.keys.has_identity {
        return Ok(());
    }
    let (is_traced, payer) = (run.is_traced(history).await?, sole_payer(&mut run.plan)?);
    let Admitted { plan, keys, .. } = run;
    let (list, mut pages) = (client::new_key(), 0_usize);
    let rows = plan.rows.read()?.zip(plan.seen.read()?);
    let mut rows = rows.filter_map(|(row, seen)| match seen {
        Ok(seen) => (!is_traced || !seen.is_paid()).then_some(row),
        Err(why) => Some(Err(why)),
    });
    while let Some(rows) = chunk(&mut rows, PAGE_ROWS * CHUNK_ROWS)? {
        let line = |row: &Row| format!("{:016x} {}\n", mark(keys, row).1, row.payer);
        let texts = rows.chunks(PAGE_ROWS).map(|rows| rows.iter().map(line).collect::<String>());
        let written = all((pages..)
            .zip(texts)
            .map(async |(page, text)| history.write(&page_name(&list, page), &text).await));
        pages = pages.saturating_add(written.await?.len());
    }
    let entry = format!("{list} {pages} {payer}");
    if pages > 0 && log(history, keys).append(&entry).await? == Written::Conflict {
        let cause = "too many runs of this namespace began at once; this run paid nothing";
        return Err(Failure::new(app::exit::TEMPORARY, cause).with_hint("run the command again"));
    }
    Ok(())
}

/// The pages of the earlier lists that may have another payer than the file's.
async fn other_pages(
    history: &impl History,
    keys: &Keys,
    payer: &str,
) -> Result<Vec<String>, Failure> {
    let log = log(history, keys);
    let (count, _) = log.last().await?;
    let entries = all((1..=count).map(async |number| history.bookmark(&log.name(number)).await));
    let mut names = Vec::new();
    for entry in entries.await?.into_iter().flatten() {
        let words: Vec<&str> = entry.content.split(' ').collect();
        if let [list, pages, listed] = words[..]
            && (listed != payer || listed == SEVERAL)
        {
            names.extend((0..pages.parse().unwrap_or(0)).map(|page| page_name(list, page)));
        }
    }
    Ok(names)
}

fn sole_payer(plan: &mut Plan) -> Result<String, Failure> {
    let mut first = None;
    for row in plan.rows.read()? {
        let payer = row?.payer;
        if *first.get_or_insert(payer) != payer {
            return Ok(SEVERAL.to_owned());
        }
    }
    Ok(first.map(|payer: AccountId| payer.to_string()).unwrap_or_default())
}

/// A row's key, and its mark.
fn mark(keys: &Keys, row: &Row) -> (String, u64) {
    let key = keys.payment(Scheme::Content, row, 1);
    let hash = Sha256::digest(format!("{key} {} {}", row.payee, row.amount.minor()));
    (key, hash.first_chunk().copied().map_or(0, u64::from_be_bytes))
}

fn read_line(line: &str) -> Option<(u64, AccountId)> {
    let (mark, payer) = line.split_once(' ')?;
    Some((u64::from_str_radix(mark, 16).ok()?, payer.parse().ok()?))
}

fn log<'a, H: History>(history: &'a H, keys: &Keys) -> RunLog<'a, H> {
    RunLog::new(history, keys.bookmark("payers", ""))
}

fn page_name(list: &str, page: usize) -> String {
    format!("import/payers/{list}/{page}")
}
