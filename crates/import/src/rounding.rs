//! Catches a row whose long order or account number a spreadsheet has cut to 15 digits, or whose digits were restored.
//!
//! Consecutive numbers share their first 15 digits, so two rows match only if one ends in zeros and all else is equal.

use app::exit::Failure;
use bincode::{Decode, Encode};
use spreadsheet::{BadRow, Record, plain};

use super::job::Import;
use super::keys::{Keys, Scheme};
use super::resume::{Admitted, is_used};
use super::row::{Reading, Row};
use super::spelling::OVERRIDE;
use super::spool::{CHUNK_ROWS, chunk};
use super::template::Spell;
use crate::history::{History, all};

/// Significant digits that a spreadsheet keeps of a number.
const KEPT_DIGITS: usize = 15;

/// The names in a row that contains long numbers, as spreadsheets would save them.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct LongNumbers {
    saved: Vec<String>,
    /// Whether saving would change nothing, which means that the numbers may already have been cut.
    is_round: bool,
}

impl LongNumbers {
    pub(super) fn of(reading: &Reading, record: &Record) -> Result<Option<Self>, BadRow> {
        if !reading.names().flat_map(|column| record.text(column)).any(|cell| split(cell).is_some())
        {
            return Ok(None);
        }
        let names = |spell: Spell| {
            let payer = reading.account(&reading.payer, record, spell)?;
            let payee = reading.account(&reading.payee, record, spell)?;
            Ok::<_, BadRow>(format!(
                "{payer} {payee} {}",
                reading.identity(record, spell)?.unwrap_or_default()
            ))
        };
        // Some spreadsheets drop the further digits, and others round.
        let mut saved =
            vec![names(|cell| shorten(cell, false))?, names(|cell| shorten(cell, true))?];
        saved.dedup();
        Ok(Some(Self { is_round: saved.contains(&names(plain)?), saved }))
    }
}

/// The digits of a long number that are kept, and the rest.
fn split(cell: &str) -> Option<(u64, &str)> {
    let (kept, rest) = cell.trim_start_matches('0').split_at_checked(KEPT_DIGITS)?;
    let is_long = !rest.is_empty() && cell.bytes().all(|byte| byte.is_ascii_digit());
    is_long.then_some((kept.parse().ok()?, rest))
}

fn shorten(cell: &str, rounds: bool) -> String {
    let Some((kept, rest)) = split(cell) else { return plain(cell) };
    format!("{}{}", kept.saturating_add((rounds && rest >= "5").into()), "0".repeat(rest.len()))
}

/// The bookmarks of a row, or those of its counterpart. Each holds the first file that had such a row.
fn bookmarks(keys: &Keys, row: &Row, of_counterpart: bool) -> Vec<String> {
    let Some(LongNumbers { saved, is_round }) = &row.long_numbers else { return Vec::new() };
    let kind = if *is_round == of_counterpart { "long" } else { "round" };
    saved
        .iter()
        .map(|names| keys.bookmark(kind, &format!("{} {names}", row.amount.minor())))
        .collect()
}

impl Import {
    pub(super) async fn check_rounding(
        &self,
        history: &impl History,
        run: &mut Admitted,
    ) -> Result<(), Failure> {
        let Admitted { plan, accounts, keys, .. } = run;
        let mut rows = plan.rows.read()?;
        while let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)? {
            all(chunk.iter().filter(|row| row.long_numbers.is_some()).map(async |row| {
                for name in bookmarks(keys, row, true) {
                    if history.bookmark(&name).await?.is_some_and(|bookmark| bookmark.content != keys.file_bookmark())
                        && !is_used(history, accounts, row, keys.payment(Scheme::Content, row, 1)).await?
                    {
                        let cause = format!("an earlier import had this payment with a number that differs only after {KEPT_DIGITS} digits, as if a spreadsheet had rounded it; nothing was paid");
                        let remedy = format!("remove the row, or enter the earlier number as text; {OVERRIDE}");
                        return Err(self.source.error_at(row.line, cause, remedy));
                    }
                }
                Ok(())
            }))
            .await?;
        }
        Ok(())
    }
}

pub(super) async fn record(history: &impl History, run: &mut Admitted) -> Result<(), Failure> {
    let (mut rows, file) = (run.plan.rows.read()?, run.keys.file_bookmark());
    while let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)? {
        let names: Vec<_> = chunk.iter().flat_map(|row| bookmarks(&run.keys, row, false)).collect();
        all(names.iter().map(|name| history.write(name, &file))).await?;
    }
    Ok(())
}
