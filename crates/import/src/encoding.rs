//! Stops a run that reads a file in another encoding than an earlier run did. Its names would be other names, so its rows would
//! look unpaid, even to `--skip-paid`.

use app::exit::Failure;
use encoding_rs::{Encoding, GB18030, UTF_8};
use spreadsheet::{Payment, Record, Table};

use super::accounts::{Accounts, find_owned};
use super::job::Import;
use super::keys::{Keys, Scheme};
use super::plan::Plan;
use super::resume::Admitted;
use super::retries::last_outcome;
use super::row::Row;
use super::spool::{CHUNK_ROWS, Spool, chunk};
use crate::history::{History, Outcome, Written, all};

/// More than there are encodings.
const ENCODINGS_MAX: usize = 64;

/// The rows that an earlier run's encoding reads differently, as it reads them.
#[derive(Debug)]
pub(super) struct Rereading {
    encoding: &'static Encoding,
    rows: Spool<Row>,
}

impl Rereading {
    pub(super) fn new(encoding: &'static Encoding) -> Result<Self, Failure> {
        Ok(Self { encoding, rows: Spool::new()? })
    }
}

impl Plan {
    /// Notes a row whose names are not ASCII.
    pub(super) fn reread(
        &mut self,
        table: &Table,
        record: &Record,
        payment: Payment,
    ) -> Result<(), Failure> {
        self.assumed_encoding = table.assumed_encoding().map(Encoding::name);
        for Rereading { encoding, rows } in &mut self.rereadings {
            for cells in table.reread(&record.cells, encoding) {
                // A row whose key is the same in both readings is recognised as usual.
                let other = self.reading.row(&Record::new(record.row, cells), payment);
                if let (Ok(other), Ok(own)) = (other, self.reading.row(record, payment))
                    && (other.payer != own.payer
                        || other.identity != own.identity
                        || (own.identity.is_none() && other.payee != own.payee))
                {
                    rows.push(&other)?;
                }
            }
        }
        Ok(())
    }
}

/// The encodings in which the namespace's runs have read their files.
pub(super) async fn earlier(
    history: &impl History,
    keys: &Keys,
) -> Result<Vec<&'static Encoding>, Failure> {
    let mut earlier = Vec::new();
    for number in 0..ENCODINGS_MAX {
        let Some(listed) = history.bookmark(&list_bookmark(keys, number)).await? else { break };
        earlier.extend(Encoding::for_label(listed.content.as_bytes()));
    }
    // Runs that listed nothing chose between these two.
    if earlier.is_empty() && history.bookmark(&keys.run_bookmark(1)).await?.is_some() {
        earlier = vec![UTF_8, GB18030];
    }
    Ok(earlier)
}

async fn list(
    history: &impl History,
    keys: &Keys,
    encoding: &'static Encoding,
) -> Result<(), Failure> {
    for number in 0..ENCODINGS_MAX {
        if history.write(&list_bookmark(keys, number), encoding.name()).await? != Written::Conflict
        {
            break;
        }
    }
    Ok(())
}

fn list_bookmark(keys: &Keys, number: usize) -> String {
    keys.bookmark("encodings", &number.to_string())
}

impl Import {
    /// Stops if a row was paid as another encoding reads it. Unlike a file's bookmark, that survives an edit of the file.
    pub(super) async fn check_rereadings(
        &self,
        history: &impl History,
        run: &mut Admitted,
        existing: &Accounts,
    ) -> Result<(), Failure> {
        let resolved = |id| existing.get(&id).copied().unwrap_or(id);
        for Rereading { encoding, rows } in &mut run.plan.rereadings {
            let mut rows = rows.read()?;
            while let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)? {
                let mut named = Vec::from_iter(chunk.iter().map(|row| resolved(row.payer)));
                named.sort_unstable();
                named.dedup();
                let payers = find_owned(history, named).await?;
                let paid = chunk.into_iter().map(async |row| {
                    let row = Row { payer: resolved(row.payer), payee: resolved(row.payee), ..row };
                    let Some(payer) = payers.get(&row.payer) else { return Ok(None) };
                    let key = run.keys.payment(Scheme::Content, &row, 1);
                    let outcome = last_outcome(history, *payer, key).await?;
                    Ok(matches!(outcome, Outcome::Paid(..)).then_some(row.line))
                });
                let Some(line) = all(paid).await?.into_iter().flatten().next() else { continue };
                let name = encoding.name();
                return Err(self.source.error_at(
                    line,
                    format!("an earlier import read this row as {name} and paid it; nothing was paid now"),
                    format!("pass --encoding {name} if that was right; or else remove the rows that it paid"),
                ));
            }
        }
        Ok(())
    }

    /// `has_changed` is true if this same file was imported before and gave other payments.
    pub(super) async fn check_encoding(
        &self,
        history: &impl History,
        run: &Admitted,
        has_changed: bool,
    ) -> Result<(), Failure> {
        let Some(encoding) = run.plan.assumed_encoding else { return Ok(()) };
        let (cause, remedy) = match history.bookmark(&bookmark(run)).await? {
            Some(first) if first.content == encoding => return Ok(()),
            Some(first) => (
                format!("an earlier import read this file as {}", first.content),
                format!("pass --encoding {}", first.content),
            ),
            // The earlier run did not record its encoding.
            None if has_changed => (
                "an earlier import read other payments from this file, perhaps in another encoding"
                    .to_owned(),
                "use its map and its --encoding, which is gb18030 for a file from Chinese Excel"
                    .to_owned(),
            ),
            None => return Ok(()),
        };
        Err(self.source.error(
            format!("{cause}, so paid rows could be paid again; nothing was paid now"),
            format!("{remedy}; or import the unpaid rows from a file of their own"),
        ))
    }

    pub(super) async fn record_encoding(
        &self,
        history: &impl History,
        run: &Admitted,
    ) -> Result<(), Failure> {
        let own = self.job.format.encoding.unwrap_or(UTF_8);
        for encoding in self.earlier_encodings.iter().copied().chain([own]) {
            list(history, &run.keys, encoding).await?;
        }
        let Some(encoding) = run.plan.assumed_encoding else { return Ok(()) };
        if history.write(&bookmark(run), encoding).await? == Written::Conflict {
            // Another importer was first.
            self.check_encoding(history, run, false).await?;
        }
        Ok(())
    }
}

fn bookmark(run: &Admitted) -> String {
    run.keys.bookmark("encoding", &run.keys.file_bookmark())
}
