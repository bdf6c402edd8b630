//! The tables that a user gives a backtest: the reports of fraud, and the wallets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use app::exit::Failure;
use jiff::Timestamp;
use ledger::{AccountId, Time, TransferId};
use spreadsheet::{BadRow, ColumnName, Layout, Options, Record, Source, Table};

use super::log_time;
use crate::commands::reverse::read_transfer;

/// Room for about twenty million wallets.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// A file's times may be whole seconds, and the ledger's are milliseconds.
const ROUNDING_MS: u64 = 999;

#[derive(Default)]
pub(super) struct Reports {
    file: String,
    by_transfer: BTreeMap<TransferId, Report>,
}

struct Report {
    at: Time,
    row: u64,
    is_matched: bool,
}

impl Reports {
    /// Of several reports of one transfer, the earliest counts.
    pub(super) fn read(path: &Path, options: &Options) -> Result<Self, Failure> {
        let mut by_transfer = BTreeMap::<_, Report>::new();
        read_rows(path, options, ["transfer_id", "reported_at"], |record, [transfer, time]| {
            let transfer = read_transfer(record.text(transfer)?)
                .map_err(|_| record.wrong(transfer, "a transfer id such as tr_0-1042-3"))?;
            let at = record.text(time)?.parse::<Timestamp>().map(log_time).map_err(|_| {
                record.wrong(time, "a time with its zone, such as 2027-01-31T09:30:00+08:00")
            })?;
            if by_transfer.get(&transfer).is_none_or(|known| at < known.at) {
                by_transfer.insert(transfer, Report { at, row: record.row, is_matched: false });
            }
            Ok(())
        })?;
        Ok(Self { file: path.display().to_string(), by_transfer })
    }

    /// When a transfer was reported, if it was.
    pub(super) fn find(&mut self, id: TransferId, paid_at: Time) -> Result<Option<Time>, Failure> {
        let Some(report) = self.by_transfer.get_mut(&id) else { return Ok(None) };
        // Such a report would show the rules a fraud before anybody could know of it.
        if !report.is_matched && report.at.plus_ms(ROUNDING_MS) < paid_at {
            let why =
                format!("{}, row {}: {id} is reported before it was paid", self.file, report.row);
            return Err(Failure::coded("INVALID_FIELD", why).with_hint(
                "check the time zone of reported_at, and that the export is of the same cluster",
            ));
        }
        report.is_matched = true;
        Ok(Some(report.at))
    }

    /// The rows whose transfer was never asked for, in their order.
    pub(super) fn unmatched_rows(&self) -> Vec<u64> {
        let unmatched = self.by_transfer.values().filter(|it| !it.is_matched);
        let mut rows: Vec<_> = unmatched.map(|it| it.row).collect();
        rows.sort_unstable();
        rows
    }
}

pub(super) fn wallets(path: &Path, options: &Options) -> Result<BTreeSet<AccountId>, Failure> {
    let mut wallets = BTreeSet::new();
    read_rows(path, options, ["account"], |record, [column]| {
        let name = record.text(column)?;
        let id = name.strip_prefix("accounts/").unwrap_or(name).parse();
        wallets
            .insert(id.map_err(|_| record.wrong(column, "an account's id, with its 32 digits"))?);
        Ok(())
    })?;
    Ok(wallets)
}

/// Visits each row with the columns of these titles, and stops at the first bad one.
fn read_rows<const N: usize>(
    path: &Path,
    options: &Options,
    titles: [&str; N],
    mut visit: impl FnMut(&Record, &[ColumnName; N]) -> Result<(), BadRow>,
) -> Result<(), Failure> {
    let source = Source::open(path, FILE_BYTES_MAX)?;
    let table = Table::open(&source, options, &Layout::titled(&titles))?;
    table.check_sheets()?;
    let mut columns = titles.map(|_| ColumnName { number: 0, name: None });
    for (column, title) in columns.iter_mut().zip(titles) {
        table.check_title(title)?;
        *column = table.column(title)?;
    }
    table.rows(|mut record| {
        let visited = record.fault.take().map_or_else(|| visit(&record, &columns), Err);
        visited.map_err(|why| source.error_at(record.row, why, "correct the row, or remove it"))
    })
}
