//! Catches one name in two spellings, which would open a second account or pay a row again.

use std::collections::{BTreeMap, HashMap};

use app::exit::Failure;
use app::table::{ColumnName, Record, Source, fold, shown};

use super::keys::Keys;
use crate::history::History;

const OVERRIDE: &str = "if they really differ, put `exact_names = true` at the top of the map";

/// Stops at account names that differ only in case or character width. Each name comes with its row.
pub(super) fn check_case<'a>(
    names: impl Iterator<Item = (u64, &'a str)>,
    source: &Source<'_>,
) -> Result<(), Failure> {
    let mut seen = HashMap::new();
    for one in names {
        if let Some(other) = seen.insert(fold(one.1), one).filter(|other| other.1 != one.1) {
            let ((first_row, first), (row, name)) = (one.min(other), one.max(other));
            let cause = format!(
                "`{}` differs only in case or width from `{}` in row {first_row}",
                shown(name),
                shown(first)
            );
            return Err(source.error_at(
                row,
                cause,
                format!("spell both the same way; {OVERRIDE}"),
            ));
        }
    }
    Ok(())
}

/// How each column writes its numbers. A spreadsheet saves `007` as `7`.
#[derive(Debug, Default)]
pub(super) struct LeadingZeros(BTreeMap<usize, Numbers>);

#[derive(Debug)]
struct Numbers {
    column: ColumnName,
    /// The longest value with a leading zero, or empty.
    padded: String,
    /// The digits and the row of the shortest value.
    shortest: (usize, u64),
}

impl LeadingZeros {
    pub(super) fn observe(&mut self, record: &Record, column: &ColumnName) {
        let is_number =
            |text: &&str| text.len() <= 64 && text.bytes().all(|byte| byte.is_ascii_digit());
        let Some(text) = record.text(column).ok().filter(is_number) else { return };
        let shortest = (text.len(), record.row);
        let new = || Numbers { column: column.clone(), padded: String::new(), shortest };
        let numbers = self.0.entry(column.number).or_insert_with(new);
        numbers.shortest = numbers.shortest.min(shortest);
        if text.starts_with('0') && text.len() > numbers.padded.len().max(1) {
            text.clone_into(&mut numbers.padded);
        }
    }

    /// Stops if a column has lost the zeros that it had in an earlier import.
    pub(super) async fn check(
        &self,
        history: &impl History,
        keys: &Keys,
        source: &Source<'_>,
    ) -> Result<(), Failure> {
        for Numbers { column, shortest: (digits, row), .. } in
            self.0.values().filter(|n| n.padded.is_empty())
        {
            let earlier = history.memo(&keys.zeros_memo(column)).await?;
            if let Some(earlier) = earlier.filter(|earlier| earlier.content.len() > *digits) {
                let cause = format!(
                    "{column} has lost its leading zeros: an earlier import had values like `{}`",
                    shown(&earlier.content)
                );
                return Err(source.error_at(
                    *row,
                    cause,
                    format!("format the column as text and restore the zeros; {OVERRIDE}"),
                ));
            }
        }
        Ok(())
    }

    pub(super) async fn record(&self, history: &impl History, keys: &Keys) -> Result<(), Failure> {
        for numbers in self.0.values().filter(|numbers| !numbers.padded.is_empty()) {
            history.write(&keys.zeros_memo(&numbers.column), &numbers.padded).await?;
        }
        Ok(())
    }
}
