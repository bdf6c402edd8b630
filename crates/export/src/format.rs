//! Encodes rows as Parquet or CSV.

use std::io;
use std::sync::Arc;

use jiff::{Timestamp, ToSpan as _, civil};
use ledger::Currency;
use parquet::basic::Compression;
use parquet::data_type::{ByteArrayType, DataType, FixedLenByteArrayType, Int32Type, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter};
use parquet::schema::parser::parse_message_type;
use wire::spreadsheet::text_cell;

/// The decimals of the finest asset, so that one column holds every currency exactly.
const SCALE: u32 = 9;

/// Bounds the memory for encoding a day's balances.
const ROW_GROUP_MAX: usize = 100_000;

/// A column with more distinct bytes than this, such as an id, gains nothing from a dictionary.
const DICTIONARY_BYTES_MAX: usize = 512 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    Parquet,
    Csv,
}

pub(crate) type Column<R> = (&'static str, Value<R>);

/// A column's type, and how to take it from a row.
pub(crate) enum Value<R> {
    /// Null if empty, like `Json`.
    Text(fn(&R) -> String),
    Json(fn(&R) -> String),
    /// Days since 1970.
    Date(fn(&R) -> u16),
    /// Milliseconds since 1970.
    Time(fn(&R) -> i64),
    Integer(fn(&R) -> i64),
    Sum(fn(&R) -> i128),
    /// Minor units, written as major units.
    Money(fn(&R) -> (i64, Currency)),
}

impl Format {
    pub(crate) const fn extension(self) -> &'static str {
        match self {
            Self::Parquet => "parquet",
            Self::Csv => "csv",
        }
    }

    pub(crate) fn encode<R>(self, columns: &[Column<R>], rows: &[&R]) -> io::Result<Vec<u8>> {
        match self {
            Self::Parquet => parquet(columns, rows).map_err(io::Error::other),
            Self::Csv => csv(columns, rows),
        }
    }
}

pub(crate) fn date(days: u16) -> String {
    civil::date(1970, 1, 1).saturating_add(i32::from(days).days()).to_string()
}

fn csv<R>(columns: &[Column<R>], rows: &[&R]) -> io::Result<Vec<u8>> {
    let mut file = csv::Writer::from_writer(Vec::new());
    file.write_record(columns.iter().map(|(name, _)| name))?;
    for row in rows {
        file.write_record(columns.iter().map(|(_, value)| value.cell(row)))?;
    }
    file.into_inner().map_err(csv::IntoInnerError::into_error)
}

fn parquet<R>(columns: &[Column<R>], rows: &[&R]) -> Result<Vec<u8>, ParquetError> {
    let fields: String = columns.iter().map(|(name, value)| value.field(name)).collect();
    let schema = parse_message_type(&format!("message paycore {{ {fields} }}"))?;
    let properties = WriterProperties::builder()
        .set_compression(Compression::SNAPPY)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES_MAX)
        .build();
    let mut file = SerializedFileWriter::new(Vec::new(), Arc::new(schema), Arc::new(properties))?;
    for rows in rows.chunks(ROW_GROUP_MAX) {
        let mut group = file.next_row_group()?;
        for (_, value) in columns {
            value.write(rows, group.next_column()?.expect("the schema has each column"))?;
        }
        group.close()?;
    }
    file.into_inner()
}

impl<R> Value<R> {
    fn cell(&self, row: &R) -> String {
        match self {
            Self::Text(of) | Self::Json(of) => text_cell(&of(row)).into_owned(),
            Self::Date(of) => date(of(row)),
            Self::Time(of) => {
                format!("{:.3}", Timestamp::from_millisecond(of(row)).unwrap_or(Timestamp::MAX))
            }
            Self::Integer(of) => of(row).to_string(),
            Self::Sum(of) => of(row).to_string(),
            Self::Money(of) => {
                let (minor, currency) = of(row);
                currency.display(minor.into())
            }
        }
    }

    fn field(&self, name: &str) -> String {
        let decimal =
            |scale| format!("required fixed_len_byte_array(16) {name} (DECIMAL(38,{scale}));");
        match self {
            Self::Text(_) => format!("optional binary {name} (STRING);"),
            Self::Json(_) => format!("optional binary {name} (JSON);"),
            Self::Date(_) => format!("required int32 {name} (DATE);"),
            Self::Time(_) => format!("required int64 {name} (TIMESTAMP(MILLIS,true));"),
            Self::Integer(_) => format!("required int64 {name};"),
            Self::Sum(_) => decimal(0),
            Self::Money(_) => decimal(SCALE),
        }
    }

    fn write(&self, rows: &[&R], column: SerializedColumnWriter<'_>) -> Result<(), ParquetError> {
        let rows = rows.iter().copied();
        let decimal = |number: i128| number.to_be_bytes().to_vec();
        match self {
            Self::Text(of) | Self::Json(of) => {
                let texts: Vec<String> = rows.map(of).collect();
                let levels: Vec<i16> = texts.iter().map(|it| (!it.is_empty()).into()).collect();
                let present = texts.into_iter().filter(|it| !it.is_empty());
                put::<ByteArrayType>(column, present.map(String::into_bytes), Some(&levels))
            }
            Self::Date(of) => put::<Int32Type>(column, rows.map(of), None),
            Self::Time(of) | Self::Integer(of) => put::<Int64Type>(column, rows.map(of), None),
            Self::Sum(of) => put::<FixedLenByteArrayType>(column, rows.map(of).map(decimal), None),
            Self::Money(of) => {
                let scaled = rows.map(of).map(|(minor, currency)| {
                    let factor = 10_i128.pow(SCALE.saturating_sub(currency.exponent()));
                    decimal(factor.saturating_mul(minor.into()))
                });
                put::<FixedLenByteArrayType>(column, scaled, None)
            }
        }
    }
}

fn put<T: DataType>(
    mut column: SerializedColumnWriter<'_>,
    values: impl Iterator<Item: Into<T::T>>,
    levels: Option<&[i16]>,
) -> Result<(), ParquetError> {
    let values: Vec<T::T> = values.map(Into::into).collect();
    column.typed::<T>().write_batch(&values, levels, None)?;
    column.close()
}
