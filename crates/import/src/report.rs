//! The report of an import: a CSV line for each problem, and for each account that the map derives.

use std::fs::File;
use std::path::{Path, PathBuf};

use app::exit::Failure;
use app::output::{Screen, in_currency};
use bincode::{Decode, Encode};
use ledger::AccountId;
use spreadsheet::BadRow;
use wire::spreadsheet::text_cell;

use super::sink::{Task, TaskKind, Verdict};
use super::tally::is_there;

/// Problems that are also shown on the terminal.
const SHOWN_MAX: u64 = 10;

pub(super) struct Report {
    file: Option<(csv::Writer<File>, PathBuf)>,
    input: PathBuf,
    screen: Screen,
    problems: u64,
}

#[derive(Debug, Default, Encode, Decode)]
pub(super) struct Entry {
    row: Option<u64>,
    period: Option<u32>,
    kind: String,
    code: String,
    column: Option<usize>,
    message: String,
    key: String,
}

impl Entry {
    pub(super) fn new(row: Option<u64>, kind: &str, code: &str, message: String) -> Self {
        Self { row, kind: kind.to_owned(), code: code.to_owned(), message, ..Self::default() }
    }

    pub(super) fn bad_row(row: u64, why: &BadRow) -> Self {
        let column = why.column().map(|column| column.number);
        Self { column, ..Self::new(Some(row), "bad", why.code(), why.to_string()) }
    }

    pub(super) fn skipped_row(row: u64, why: &BadRow) -> Self {
        let message = format!("{why}; the row is skipped");
        Self { kind: "skipped".to_owned(), message, ..Self::bad_row(row, why) }
    }
}

impl Report {
    /// Without a `path`, problems go only to the terminal.
    pub(super) fn begin(
        path: Option<&Path>,
        input: &Path,
        map: &Path,
        screen: Screen,
    ) -> Result<Self, Failure> {
        let mut report = Self { file: None, input: input.to_path_buf(), screen, problems: 0 };
        let Some(path) = path else { return Ok(report) };
        if let Ok(path) = path.canonicalize()
            && [input, map].into_iter().flat_map(Path::canonicalize).any(|read| read == path)
        {
            return Err(Failure::usage("the report would overwrite the imported file or its map"));
        }
        let file = File::create(path).map_err(|why| Failure::io(path.display(), &why))?;
        report.file = Some((csv::Writer::from_writer(file), path.to_path_buf()));
        report.write(["row", "period", "kind", "code", "column", "message", "key", "account"])?;
        Ok(report)
    }

    pub(super) fn account(
        &mut self,
        row: u64,
        code: &str,
        name: &str,
        id: AccountId,
    ) -> Result<(), Failure> {
        self.write([&row.to_string(), "", "account", code, "", name, "", &id.to_string()])
    }

    /// Reports a verdict, unless it is a success.
    pub(super) fn verdict(&mut self, task: &Task, verdict: &Verdict) -> Result<(), Failure> {
        let (kind, code, message) = match verdict {
            Verdict::Posted { .. } => return Ok(()),
            Verdict::Rejected { code, message, .. } => ("rejected", code, message),
            Verdict::NoOutcome(why) if why.maybe_done => ("unknown", &why.code, &why.message),
            Verdict::NoOutcome(why) => ("not_made", &why.code, &why.message),
        };
        let (row, period, message) = match task.what {
            TaskKind::Open { .. } if is_there(code) => return Ok(()),
            TaskKind::Open { account, .. } => (None, None, format!("opening {account}: {message}")),
            TaskKind::Pay { line, period, currency, .. } => {
                (Some(line), Some(period), in_currency(code, message, currency))
            }
        };
        self.problem(&Entry {
            period,
            key: task.key.clone(),
            ..Entry::new(row, kind, code, message)
        })
    }

    pub(super) fn problem(&mut self, entry: &Entry) -> Result<(), Failure> {
        let Entry { row, period, kind, code, column, message, key } = entry;
        self.problems = self.problems.saturating_add(1);
        if self.problems <= SHOWN_MAX {
            let row = cell(row.map(|row| format!(", row {row}")));
            let period = cell(period.map(|period| format!(", period {period}")));
            self.screen
                .warn(format_args!("{}{row}{period}: {code}: {message}", self.input.display()));
        }
        self.write([&cell(*row), &cell(*period), kind, code, &cell(*column), message, key, ""])
    }

    /// Prints how many problems were not shown, and flushes the file.
    pub(super) fn end(&mut self) -> Result<(), Failure> {
        let more = self.problems.saturating_sub(SHOWN_MAX);
        if more > 0 {
            let list = self.file.as_ref().map_or(Path::new("--report FILE"), |(_, path)| path);
            self.screen.warn(format_args!("and {more} more; {} lists them all", list.display()));
        }
        let Some((file, path)) = &mut self.file else { return Ok(()) };
        file.flush().map_err(|why| Failure::io(path.display(), &why))
    }

    fn write(&mut self, cells: [&str; 8]) -> Result<(), Failure> {
        let Some((file, path)) = &mut self.file else { return Ok(()) };
        let cells = cells.map(|cell| text_cell(cell).into_owned());
        file.write_record(cells).map_err(|why| Failure::io(path.display(), &why.into()))
    }
}

fn cell(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}
