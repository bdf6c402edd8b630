//! The user's table of payouts.

use std::collections::HashMap;
use std::path::Path;

use app::exit::Failure;
use client::AccountId;
use spreadsheet::{ColumnName, Layout, Options, PaymentColumns, Source, Table, fold, plain, shown};

use super::order::{Party, Terms};
use crate::mirror::Mirror;
use crate::profile::Resolve;
use crate::text::{squeeze, tidy};

/// The same limits as a payroll's.
const FILE_BYTES_MAX: u64 = 16 << 20;
const ROWS_MAX: usize = 8_192;
const TITLES: [&str; 5] = ["id", "payer", "name", "bank_account", "amount"];

pub struct PayoutTable {
    pub(super) name: String,
    pub(super) rows: Vec<Row>,
    /// How the file was read.
    pub detected: String,
    pub warning: Option<String>,
}

pub(super) struct Row {
    pub(super) number: u64,
    pub(super) payer: AccountId,
    pub(super) terms: Terms,
}

/// Reads the whole table, and stops at the first bad row.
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
    let (bic, memo, currency) = (optional("bic")?, optional("memo")?, optional("currency")?);
    let columns = PaymentColumns {
        amount: column("amount")?,
        names: names.to_vec(),
        currency: mirror.currency,
        is_sum_checked: false,
        skips_bad_rows: false,
    };
    let (mut rows, mut ids) = (Vec::new(), HashMap::new());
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
        let [bic, memo, currency] = [&bic, &memo, &currency].map(Option::as_ref).map(cell);
        if rows.len() == ROWS_MAX {
            return Err(refuse(format!("the file has more than {ROWS_MAX} payouts")));
        }
        if !currency.is_empty() && !currency.eq_ignore_ascii_case(mirror.currency.code()) {
            return Err(refuse(format!(
                "currency `{}` is not {}",
                shown(&currency),
                mirror.currency
            )));
        }
        // A spreadsheet drops leading zeros, which must not make a second payout.
        let id = plain(&id);
        if let Some(first) = ids.insert(id.clone(), record.row) {
            return Err(refuse(format!("row {first} has the id `{}` too", shown(&id))));
        }
        check_text("id", &id, 64).and_then(|()| check_text("memo", &memo, 140)).map_err(refuse)?;
        let payee = Party::new(&name, &account, &bic).map_err(refuse)?;
        let payer = resolve(&payer).map_err(|why| locate(&source.to_string(), record.row, why))?;
        let terms = Terms { id, payer: payer.to_string(), amount, payee, memo };
        rows.push(Row { number: record.row, payer, terms });
        Ok(())
    })?;
    if rows.is_empty() {
        return Err(source.error("there are no payouts below the header", "add a row"));
    }
    Ok(PayoutTable { name: source.to_string(), rows, detected, warning: table.unread_sheets() })
}

pub(super) fn locate(file: &str, row: u64, failure: Failure) -> Failure {
    let message = format!("{file}, row {row}: {}", failure.message());
    failure.saying(message)
}

fn check_text(field: &str, text: &str, chars_max: usize) -> Result<(), String> {
    if text.chars().count() > chars_max {
        return Err(format!("{field} `{}` has more than {chars_max} characters", shown(text)));
    }
    if text.contains(['\u{fffd}', '\u{fffe}', '\u{ffff}']) {
        return Err(format!("{field} `{}` has a damaged character; use --encoding", shown(text)));
    }
    Ok(())
}

impl Party {
    pub(super) fn new(name: &str, account: &str, bic: &str) -> Result<Self, String> {
        let party = Self { name: tidy(name), account: squeeze(&fold(account)), bic: squeeze(bic) };
        check_text("name", &party.name, 70)?;
        let (account, bic) = (shown(account), shown(bic));
        if party.name.is_empty() {
            Err("the account holder's name is missing".to_owned())
        } else if !party.account.is_ascii() || !(5..=34).contains(&party.account.len()) {
            Err(format!("account `{account}` does not have 5 to 34 letters and digits"))
        } else if party.has_iban() && !is_checksum_right(&party.account) {
            Err(format!("IBAN `{account}` has wrong check digits"))
        } else if party.bic.is_empty() && !party.has_iban() {
            Err(format!("account `{account}` is not an IBAN, so it needs a `bic`"))
        } else if !party.bic.is_empty() && !is_bic(&party.bic) {
            Err(format!("bic `{bic}` is not a BIC such as DEUTDEFF or DEUTDEFF500"))
        } else {
            Ok(party)
        }
    }

    pub(super) fn has_iban(&self) -> bool {
        matches!(self.account.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', ..])
    }
}

fn is_checksum_right(iban: &str) -> bool {
    let digits = iban.chars().skip(4).chain(iban.chars().take(4)).filter_map(|c| c.to_digit(36));
    digits.fold(0, |rest, digit| (rest * if digit < 10 { 10 } else { 100 } + digit) % 97) == 1
}

/// By the stricter pattern of the two schemas.
fn is_bic(bic: &str) -> bool {
    bic.is_ascii()
        && matches!(bic.len(), 8 | 11)
        && bic.bytes().take(6).all(|byte| byte.is_ascii_uppercase())
        && !matches!(bic.as_bytes().get(6..8), Some([b'0' | b'1', _] | [_, b'O']))
}
