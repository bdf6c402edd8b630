//! A row's memo and its own number.
//!
//! They are no part of its key, so adding or editing them never pays a row again. A cell that cannot be used stops the run instead
//! of making a bad row, which would renumber the rows that are alike.

use ledger::{Annotation, MEMO_BYTES_MAX};
use spreadsheet::{BadRow, ColumnName, Record};

/// The metadata key of a row's own number.
pub(super) const REFERENCE_KEY: &str = "reference";

#[derive(Clone, Debug)]
pub(super) struct AnnotationColumns {
    pub(super) memo: Option<ColumnName>,
    pub(super) reference: Option<ColumnName>,
}

impl AnnotationColumns {
    pub(super) fn read(&self, record: &Record) -> Result<Annotation, String> {
        let memo = cell(record, self.memo.as_ref())?.unwrap_or_default();
        let pair = cell(record, self.reference.as_ref())?.map(|it| (REFERENCE_KEY.to_owned(), it));
        Annotation::new(memo, pair.into_iter().collect())
            .map_err(|why| format!("the {} {why}", why.field()))
    }
}

fn cell(record: &Record, column: Option<&ColumnName>) -> Result<Option<String>, String> {
    let Some(column) = column else { return Ok(None) };
    match record.text(column) {
        Ok(text) if text.len() > MEMO_BYTES_MAX => {
            Err(format!("{column} has {} bytes; shorten it to {MEMO_BYTES_MAX}", text.len()))
        }
        Ok(text) => Ok(Some(text.to_owned())),
        Err(BadRow::Empty(_) | BadRow::Missing { .. }) => Ok(None),
        Err(why) => Err(why.to_string()),
    }
}
