//! The user's table of payouts.

use std::collections::HashMap;
use std::path::Path;

use app::exit::Failure;
use client::AccountId;
use spreadsheet::{ColumnName, Layout, Options, PaymentColumns, Source, Table, fold, shown};

use super::order::{Details, Terms};
use super::party::{Address, Party, check_text};
use super::{ids, references};
use crate::mirror::Mirror;
use crate::profile::Resolve;
use crate::text::{squeeze, tidy};

/// The same limits as a payroll's.
const FILE_BYTES_MAX: u64 = 16 << 20;
const ROWS_MAX: usize = 8_192;
const TITLES: [&str; 5] = ["id", "payer", "name", "bank_account", "amount"];
const ADDRESS: [&str; 4] =
    ["address_street", "address_postcode", "address_town", "address_country"];

pub struct PayoutTable {
    pub(super) name: String,
    pub(super) rows: Vec<Row>,
    /// How the file was read.
    pub detected: String,
}

pub(super) struct Row {
    pub(super) number: u64,
    pub(super) payer: AccountId,
    pub(super) reference: String,
    /// The ids that other encodings make of its bytes.
    pub(super) other_readings: Vec<String>,
    pub(super) terms: Terms,
    pub(super) details: Details,
    /// Fails if a spreadsheet may have changed it, which matters only if it is new.
    pub(super) integrity: Result<(), String>,
}

/// Reads the whole table, and stops at the first row whose id, payer or amount is bad.
pub fn read_payouts(
    path: &Path,
    options: &Options,
    mirror: &Mirror,
    resolve: Resolve<'_>,
) -> Result<PayoutTable, Failure> {
    let source = Source::open(path, FILE_BYTES_MAX)?;
    let table = Table::open(&source, options, &Layout::titled(&TITLES))?;
    let column = |title: &str| table.check_title(title).and_then(|()| table.column(title));
    let optional = |title: &str| {
        table.titles().iter().any(|it| fold(it) == title).then(|| column(title)).transpose()
    };
    let names = [column("id")?, column("payer")?, column("name")?, column("bank_account")?];
    let extras = [optional("bic")?, optional("memo")?, optional("reference")?];
    let address = ADDRESS.map(optional).into_iter().collect::<Result<Vec<_>, _>>()?;
    let columns = PaymentColumns {
        amount: column("amount")?,
        names: names.to_vec(),
        currency: mirror.currency,
        is_sum_checked: false,
        skips_bad_rows: false,
    };
    let (mut rows, mut numbers) = (Vec::new(), HashMap::new());
    let detected = table.payments(&columns, |record, payment| {
        let refuse =
            |why: String| source.error_at(record.row, why, "correct the file; nothing was held");
        let amount = payment.map_err(|why| refuse(why.to_string()))?.amount.minor().into();
        let cell = |column: Option<&ColumnName>| {
            column
                .and_then(|it| record.cells.get(it.index()))
                .map(|it| tidy(it))
                .unwrap_or_default()
        };
        let [id, payer, name, account] = names.each_ref().map(Some).map(cell);
        let [bic, memo, quoted] = extras.each_ref().map(Option::as_ref).map(cell);
        if rows.len() == ROWS_MAX {
            return Err(refuse(format!("the file has more than {ROWS_MAX} payouts")));
        }
        check_text("id", &id, 64).map_err(refuse)?;
        let other_readings =
            table.other_readings(&id).iter().map(|it| ids::normal(&tidy(it))).collect();
        let id = ids::normal(&id);
        if let Some(first) = numbers.insert(id.clone(), record.row) {
            return Err(refuse(format!("row {first} has the id `{}` too", shown(&id))));
        }
        let address = address_of(address.iter().map(Option::as_ref).map(cell));
        let integrity = ids::check_id(&id)
            .and(ids::check_digits("bank_account", &account, record.is_number(&names[3])))
            .and(ids::check_digits("reference", &quoted, false));
        let payee = Party::new(&name, &account, &bic, address);
        let details = Details { payee, memo, reference: squeeze(&quoted) };
        let payer = resolve(&payer).map_err(|why| locate(&source.to_string(), record.row, why))?;
        let reference = references::of_payout(mirror, &id);
        let terms = Terms::new(id, payer.to_string(), amount);
        rows.push(Row {
            number: record.row,
            payer,
            reference,
            other_readings,
            terms,
            details,
            integrity,
        });
        Ok(())
    })?;
    if rows.is_empty() {
        return Err(source.error("there are no payouts below the header", "add a row"));
    }
    table.check_sheets()?;
    Ok(PayoutTable { name: source.to_string(), rows, detected })
}

fn address_of(mut cells: impl Iterator<Item = String>) -> Option<Address> {
    let cells = ADDRESS.map(|_| cells.next().unwrap_or_default());
    let is_given = cells.iter().any(|it| !it.is_empty());
    let [street, postcode, town, country] = cells;
    is_given.then(|| Address { street, postcode, town, country: country.to_uppercase() })
}

pub(super) fn locate(file: &str, row: u64, failure: Failure) -> Failure {
    let message = format!("{file}, row {row}: {}", failure.message());
    failure.saying(message)
}
