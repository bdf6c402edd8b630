//! Reads the table `transfers` back from an export, a day at a time.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::Read as _;

use ledger::{AccountId, Amount, Currency, EventId, TransferId};
use objects::{Location, Objects};
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader as _, SerializedFileReader};
use parquet::record::Field;
use parquet::schema::types::Type;
use prost::bytes::Bytes;

use crate::destination::{PATIENCE, PROGRESS};
use crate::progress::Progress;
use crate::tables::{self, TRANSFERS};
use crate::{Error, Format, format};

const COLUMNS: [&str; 7] =
    ["posting_id", "transfer_id", "kind", "payer", "payee", "currency", "amount_minor"];

/// Far more than a part of 100,000 rows with the longest memos and metadata.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// A row of `transfers`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leg {
    /// It has the time of the booking.
    pub posting: EventId,
    pub transfer: TransferId,
    pub kind: String,
    /// An account, or an order's id as a payee. So is `payee`.
    pub payer: AccountId,
    pub payee: AccountId,
    pub currency: Currency,
    pub amount: Amount,
}

/// The files of an export's table `transfers`.
pub struct Transfers {
    objects: Objects,
    days: BTreeMap<String, Vec<(String, Format)>>,
}

impl Transfers {
    /// # Errors
    /// If the location cannot be listed, has no such table, or has lost files.
    pub fn open(location: &Location) -> Result<Self, Error> {
        let objects = Objects::open(location, PATIENCE)?;
        let mut days = BTreeMap::<_, Vec<_>>::new();
        for (name, _) in objects.list(TRANSFERS.name, "")? {
            if let Some((day, format)) = day_and_format(&name) {
                days.entry(day).or_default().push((name, format));
            }
        }
        if days.is_empty() {
            return Err(Error::Unusable(format!(
                "{location} has no files in transfers/; give the location that `paycore export` has written"
            )));
        }
        let transfers = Self { objects, days };
        transfers.check_sizes()?;
        Ok(transfers)
    }

    /// A part without legs has no file, so only the sizes in the saved progress show that one is missing.
    fn check_sizes(&self) -> Result<(), Error> {
        let mut found = BTreeMap::<_, u64>::new();
        for table in tables::NAMES {
            for (name, bytes) in self.objects.list(table, "")? {
                // Such as `day=2026-12-31/0003`.
                let part = name.split_once('/').and_then(|(_, it)| it.rsplit_once('-'));
                let sum = found.entry(part.unwrap_or_default().0.to_owned()).or_default();
                *sum = sum.saturating_add(bytes);
            }
        }
        for (name, _) in self.objects.list(PROGRESS, "")? {
            let shard = name.rsplit('/').next().and_then(|it| it.strip_suffix(".json"));
            let Some(shard) = shard.filter(|it| !it.starts_with('.')) else { continue };
            let progress: Progress = serde_json::from_slice(&self.read(&name)?)
                .map_err(|why| self.damaged(&name, why))?;
            for day in progress.days {
                let files = format!("day={}/{shard}", format::date(day.date));
                if found.get(&files).is_none_or(|bytes| *bytes < day.bytes) {
                    return Err(Error::Unusable(format!(
                        "{} has lost some of its files */{files}-*; export again, or delete {PROGRESS} to use what is there",
                        self.objects.location()
                    )));
                }
            }
        }
        Ok(())
    }

    /// The business days, such as `2026-12-31`, from the earliest.
    pub fn days(&self) -> impl Iterator<Item = &str> {
        self.days.keys().map(String::as_str)
    }

    /// A day's legs in the order of time. Each shard's are in the order of its log.
    ///
    /// # Errors
    /// If a file cannot be read, or is not as an export writes it.
    pub fn legs(&self, day: &str) -> Result<Vec<Leg>, Error> {
        let mut legs = Vec::new();
        for (name, format) in self.days.get(day).into_iter().flatten() {
            let bytes = self.read(name)?;
            let read = match format {
                Format::Parquet => read_parquet(bytes, &mut legs).map_err(|why| why.to_string()),
                Format::Csv => read_csv(&bytes, &mut legs),
            };
            read.map_err(|why| self.damaged(name, why))?;
        }
        legs.sort_by_key(|leg| (leg.posting.at, leg.posting));
        // A copy of a file, as a file manager makes it, would double its payments.
        match legs.array_windows().find(|[one, next]| one.posting == next.posting) {
            Some([twice, _]) => Err(Error::Unusable(format!(
                "{}/{}/day={day} has {} twice; delete the file that is a copy",
                self.objects.location(),
                TRANSFERS.name,
                twice.posting
            ))),
            None => Ok(legs),
        }
    }

    fn read(&self, name: &str) -> Result<Vec<u8>, Error> {
        let found = self.objects.read(name)?.filter(|(_, len)| *len <= FILE_BYTES_MAX);
        let (mut download, _) =
            found.ok_or_else(|| self.damaged(name, "it is gone, or larger than 1 GiB"))?;
        let mut bytes = Vec::new();
        download.read_to_end(&mut bytes).map_err(|why| objects::Error::Failed(why.to_string()))?;
        Ok(bytes)
    }

    fn damaged(&self, name: &str, why: impl Display) -> Error {
        let location = self.objects.location();
        Error::Unusable(format!("{location}/{name}: {why}; delete it, and export again"))
    }
}

/// `None` for a temporary or hidden file.
fn day_and_format(name: &str) -> Option<(String, Format)> {
    let (day, file) = name.split_once("/day=")?.1.split_once('/')?;
    let (_, extension) = file.rsplit_once('.').filter(|_| !file.starts_with('.'))?;
    let format = [Format::Parquet, Format::Csv].into_iter().find(|it| it.extension() == extension);
    Some((day.to_owned(), format?))
}

fn missing(column: &str) -> String {
    format!("there is no column {column}")
}

fn read_csv(bytes: &[u8], legs: &mut Vec<Leg>) -> Result<(), String> {
    let mut file = csv::Reader::from_reader(bytes);
    let header = file.headers().map_err(|why| why.to_string())?;
    let mut places = [0; COLUMNS.len()];
    for (place, column) in places.iter_mut().zip(COLUMNS) {
        *place = header.iter().position(|it| it == column).ok_or_else(|| missing(column))?;
    }
    for record in file.records() {
        let record = record.map_err(|why| why.to_string())?;
        legs.push(leg(places.map(|place| record.get(place).unwrap_or_default()))?);
    }
    Ok(())
}

fn read_parquet(bytes: Vec<u8>, legs: &mut Vec<Leg>) -> Result<(), ParquetError> {
    let file = SerializedFileReader::new(Bytes::from(bytes))?;
    let schema = file.metadata().file_metadata().schema();
    let fields = COLUMNS.into_iter().map(|column| {
        let field = schema.get_fields().iter().find(|it| it.name() == column);
        field.cloned().ok_or_else(|| ParquetError::General(missing(column)))
    });
    let fields = fields.collect::<Result<_, _>>()?;
    let wanted = Type::group_type_builder(schema.name()).with_fields(fields).build()?;
    for row in file.get_row_iter(Some(wanted))? {
        let mut cells = row?.into_columns().into_iter().map(|(_, field)| match field {
            Field::Str(text) => text,
            other => other.to_string(),
        });
        let cells = COLUMNS.map(|_| cells.next().unwrap_or_default());
        legs.push(leg(cells.each_ref().map(String::as_str)).map_err(ParquetError::General)?);
    }
    Ok(())
}

fn leg(cells: [&str; COLUMNS.len()]) -> Result<Leg, String> {
    let [posting, transfer, kind, payer, payee, currency, amount] = cells;
    let read = || {
        Some(Leg {
            posting: posting.parse().ok()?,
            transfer: transfer.parse().ok()?,
            kind: kind.to_owned(),
            payer: party(payer)?,
            payee: party(payee)?,
            currency: Currency::from_code(currency).ok()?,
            amount: Amount::from_minor(amount.parse().ok()?).ok()?,
        })
    };
    read().ok_or_else(|| format!("the row {:.200?} cannot be read", cells.join(",")))
}

/// An order's id has its own prefix, and the bits of its id as a payee.
fn party(id: &str) -> Option<AccountId> {
    u128::from_str_radix(id.split_once('_')?.1, 16).ok().map(AccountId::from_u128)
}
