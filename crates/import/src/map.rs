//! The map: a TOML file that says what the columns mean. `docs/import.md` describes every key.

use std::collections::BTreeMap;
use std::path::Path;

use figment::Figment;
use figment::providers::{Format as _, Toml};
use ledger::{Amount, Currency};
use serde::Deserialize;

use super::annotation::AnnotationColumns;
use super::dates::{DateColumn, DateOrder};
use super::row::{Party, Reading};
use super::template::Template;
use app::config::{Problem, nearest};
use spreadsheet::{BadRow, ColumnName, Delimiter, Layout, Record, fold, shown};

const COLUMNS_MAX: usize = 1_000;

/// A century of months.
pub const PERIODS_MAX: u32 = 1_200;

const NAMESPACE_BYTES_MAX: usize = 64;

/// The map's TOML format.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Map {
    /// Keeps ids and keys of different imports apart.
    pub(super) namespace: String,
    /// What is hashed after the namespace: see [`crate::salt`].
    #[serde(skip)]
    pub(super) salt: String,
    /// Whether names may be hashed without that salt.
    pub(super) hashes: Option<crate::salt::Hashes>,
    /// ISO 4217.
    currency: String,
    /// How many times each row is paid.
    #[serde(default = "once")]
    pub(super) periods: u32,
    /// Whether names that differ only in case or leading zeros are meant to differ.
    #[serde(default)]
    pub(super) exact_names: bool,
    #[serde(default)]
    pub(super) file: Dialect,
    /// Names and shapes of columns.
    #[serde(default)]
    columns: BTreeMap<String, ColumnSpec>,
    payment: PaymentSpec,
    payer: PayerSpec,
    payee: PartySpec,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Dialect {
    /// The delimiter to use if several fit.
    pub(super) delimiter: Delimiter,
    /// Whether a header comes before the rows.
    pub(super) header: bool,
    /// Whether double quotes may enclose a field.
    pub(super) quotes: bool,
}

impl Default for Dialect {
    fn default() -> Self {
        Self { delimiter: Delimiter::Comma, header: true, quotes: true }
    }
}

/// The characters allowed in a column that identifies an account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Shape {
    /// Any non-blank text without control characters.
    #[default]
    Text,
    Digits,
    /// A to Z, in either case.
    Letters,
    Alphanumeric,
}

impl Shape {
    pub(super) fn fits(self, value: &str) -> bool {
        match self {
            Self::Text => !value.chars().any(char::is_control) && !value.trim().is_empty(),
            Self::Digits => value.bytes().all(|b| b.is_ascii_digit()),
            Self::Letters => value.bytes().all(|b| b.is_ascii_alphabetic()),
            Self::Alphanumeric => value.bytes().all(|b| b.is_ascii_alphanumeric()),
        }
    }

    pub(super) const fn wanted(self) -> &'static str {
        match self {
            Self::Text => "readable text",
            Self::Digits => "digits",
            Self::Letters => "letters",
            Self::Alphanumeric => "letters and digits",
        }
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ColumnSpec {
    at: Option<usize>,
    title: Option<String>,
    #[serde(default)]
    shape: Shape,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PaymentSpec {
    amount: String,
    decimals: Option<u32>,
    identity: Option<String>,
    value_date: Option<String>,
    date_order: Option<DateOrder>,
    memo: Option<String>,
    reference: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PartySpec {
    account: String,
    owner: Option<String>,
    existing: Option<bool>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PayerSpec {
    account: String,
    owner: Option<String>,
    existing: Option<bool>,
    opening: Option<String>,
}

/// The opening balance of a payer's account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Opening {
    /// The payer's total over all periods, rounded up to whole units of the currency.
    CoversAll,
    /// The same amount for every payer.
    Fixed(Amount),
    Nothing,
}

const fn once() -> u32 {
    1
}

impl Map {
    pub(crate) fn load(path: &Path) -> Result<Self, Vec<Problem>> {
        let text = app::input::read_text(path)
            .map_err(|why| vec![Problem::new(path.display().to_string(), why.to_string())])?;
        Self::read(path, &text)
    }

    /// Parses and validates `text`, which was read from `path`.
    pub(super) fn read(path: &Path, text: &str) -> Result<Self, Vec<Problem>> {
        app::config::check_toml(path, text).map_err(|problem| vec![problem])?;
        let map: Self = Figment::from(Toml::string(text)).extract().map_err(|error| {
            error.into_iter().map(|error| Problem::in_file(path, text, &error)).collect::<Vec<_>>()
        })?;
        map.check().map_err(|what| vec![Problem::new(path.display().to_string(), what)])?;
        Ok(map)
    }

    /// The checks that do not need the payments file.
    fn check(&self) -> Result<(), String> {
        let namespace = &self.namespace;
        if namespace.is_empty()
            || namespace.len() > NAMESPACE_BYTES_MAX
            || namespace.chars().any(char::is_control)
        {
            return Err(format!(
                "`namespace` must have 1 to {NAMESPACE_BYTES_MAX} bytes of plain text"
            ));
        }
        if !(1..=PERIODS_MAX).contains(&self.periods) {
            return Err(format!("`periods` is {}; use 1 to {PERIODS_MAX}", self.periods));
        }
        if self.payment.date_order.is_some() && !self.has_dates() {
            return Err("`payment.date_order` needs a column in `payment.value_date`".to_owned());
        }
        let currency = self.currency()?;
        if self.opening(currency)? != Opening::Nothing && self.has_dates() {
            return Err("`payer.opening` counts from today, so with `payment.value_date` the payers' past balances would lack it; write `nothing`, and pay each opening balance in a row from an external account".to_owned());
        }
        self.decimals(currency)?;
        for (name, spec) in &self.columns {
            match (spec.at, &spec.title) {
                (Some(at), None) if (1..=COLUMNS_MAX).contains(&at) => {}
                (Some(_), None) => {
                    return Err(format!("`columns.{name}.at` must be 1 to {COLUMNS_MAX}"));
                }
                (None, Some(_)) if self.file.header => {}
                (None, Some(_)) => {
                    return Err(format!(
                        "`columns.{name}` has a title, but the file has no header"
                    ));
                }
                (Some(_), Some(_)) | (None, None) => {
                    return Err(format!("`columns.{name}` needs either `at` or `title`"));
                }
            }
        }
        Ok(())
    }

    pub(super) fn currency(&self) -> Result<Currency, String> {
        Currency::from_code(&self.currency)
            .map_err(|_| format!("`currency` is `{}`, which ISO 4217 does not know", self.currency))
    }

    fn decimals(&self, currency: Currency) -> Result<u32, String> {
        let most = currency.exponent();
        match self.payment.decimals {
            Some(decimals) if decimals > most => {
                Err(format!("`payment.decimals` is {decimals}; {currency} has {most}"))
            }
            Some(decimals) => Ok(decimals),
            None => Ok(most),
        }
    }

    fn opening(&self, currency: Currency) -> Result<Opening, String> {
        if self.payer.existing == Some(true) {
            return Ok(Opening::Nothing);
        }
        let missing = "`payer.opening` is missing; write covers-all, nothing or an amount, or set `existing = true`";
        match self.payer.opening.as_deref().ok_or(missing)? {
            "covers-all" => Ok(Opening::CoversAll),
            "nothing" => Ok(Opening::Nothing),
            written => written
                .parse()
                .ok()
                .and_then(|amount| Amount::from_decimal(amount, currency).ok())
                .map(Opening::Fixed)
                .ok_or_else(|| {
                    format!(
                        "`payer.opening` is `{written}`; write covers-all, nothing, or an amount of {currency}"
                    )
                }),
        }
    }

    pub(super) const fn has_dates(&self) -> bool {
        self.payment.value_date.is_some()
    }

    pub(super) const fn has_identity(&self) -> bool {
        self.payment.identity.is_some()
    }

    pub(super) fn without_annotation(&self) -> Self {
        let payment = PaymentSpec { memo: None, reference: None, ..self.payment.clone() };
        Self { payment, ..self.clone() }
    }

    /// The titles and the number of columns that a file needs for this map.
    pub(super) fn layout(&self) -> Layout {
        let optional = [&self.payer.owner, &self.payee.owner, &self.payment.identity];
        let templates =
            optional.into_iter().flatten().chain([&self.payer.account, &self.payee.account]);
        let braces = templates.flat_map(|text| text.split('{').skip(1));
        let used = braces.filter_map(|text| Some(text.split_once('}')?.0));
        let mut titles: Vec<String> =
            self.columns.values().filter_map(|spec| spec.title.clone()).collect();
        let mut columns_min = 1;
        for name in
            used.chain([self.payment.amount.as_str()]).chain(self.payment.value_date.as_deref())
        {
            match (self.columns.get(name), name.parse::<usize>()) {
                (Some(spec), _) => columns_min = spec.at.unwrap_or(0).max(columns_min),
                (None, Ok(number)) => columns_min = number.max(columns_min),
                (None, Err(_)) => titles.extend(self.file.header.then(|| name.to_owned())),
            }
        }
        let Dialect { delimiter, header: has_header, quotes: has_quotes } = self.file;
        Layout { has_header, titles, columns_min, delimiter, has_quotes }
    }

    /// Finds the map's columns among a file's titles. Fails if a column is missing or a template is
    /// invalid.
    pub(super) fn bind(&self, titles: &[String]) -> Result<Reading, String> {
        let columns = Columns::bind(&self.columns, titles)?;
        let template = |key: &str, text: &str, may_be_constant: bool| {
            let template =
                Template::read(text, &columns).map_err(|why| format!("`{key}`: {why}"))?;
            if template.columns().next().is_none() && !may_be_constant {
                return Err(format!(
                    "`{key}`: `{text}` names no column; put a column in braces, or set `existing = true` for one fixed account"
                ));
            }
            Ok(template)
        };
        let party = |section, account: &str, owner: Option<&str>, existing: Option<bool>| {
            // Nothing tells a mistyped id from a new person's name, so a map must ask for new accounts.
            let is_existing = existing.ok_or_else(|| {
                format!(
                    "`{section}.existing` is missing; write true if the file has ids or aliases, or false to open an account for each new name"
                )
            })?;
            Ok::<_, String>(Party {
                section,
                account: template(&format!("{section}.account"), account, is_existing)?,
                owner: template(
                    &format!("{section}.owner"),
                    owner.unwrap_or(account),
                    is_existing,
                )?,
                is_existing,
            })
        };
        let (Self { payment, payer, payee, .. }, currency) = (self, self.currency()?);
        let amount =
            columns.find(&payment.amount).map_err(|why| format!("`payment.amount`: {why}"))?;
        let identity =
            payment.identity.as_deref().map(|text| template("payment.identity", text, false));
        let optional = |key: &str, name: Option<&str>| {
            let found = name.map(|name| columns.find(name).map(|column| column.name));
            found.transpose().map_err(|why| format!("`payment.{key}`: {why}"))
        };
        let dates = optional("value_date", payment.value_date.as_deref())?;
        Ok(Reading {
            dates: dates.map(|column| DateColumn {
                column,
                order: payment.date_order,
                day_offset: None,
            }),
            annotation: AnnotationColumns {
                memo: optional("memo", payment.memo.as_deref())?,
                reference: optional("reference", payment.reference.as_deref())?,
            },
            namespace: self.namespace.clone(),
            salt: self.salt.clone(),
            currency,
            decimals: self.decimals(currency)?,
            opening: self.opening(currency)?,
            amount: amount.name,
            identity: identity.transpose()?,
            payer: party("payer", &payer.account, payer.owner.as_deref(), payer.existing)?,
            payee: party("payee", &payee.account, payee.owner.as_deref(), payee.existing)?,
        })
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Column {
    pub(super) name: ColumnName,
    pub(super) shape: Shape,
}

impl Column {
    pub(super) fn at(number: usize, name: &str, shape: Shape) -> Self {
        Self { name: ColumnName { number, name: Some(name.to_owned()) }, shape }
    }

    /// The column's cell in a row, if it is filled and has the right shape.
    pub(super) fn text<'a>(&self, record: &'a Record) -> Result<&'a str, BadRow> {
        let text = record.text(&self.name)?;
        if !self.shape.fits(text) {
            let (column, found) = (self.name.clone(), shown(text));
            return Err(BadRow::Shape { column, found, wanted: self.shape.wanted() });
        }
        Ok(text)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Columns {
    named: Vec<(String, Column)>,
}

impl Columns {
    #[cfg(test)]
    pub(super) fn declared<const N: usize>(columns: [(&str, Column); N]) -> Self {
        Self { named: columns.map(|(name, column)| (name.to_owned(), column)).into() }
    }

    fn bind(specs: &BTreeMap<String, ColumnSpec>, titles: &[String]) -> Result<Self, String> {
        let titles: Vec<String> =
            titles.iter().take(COLUMNS_MAX).map(|title| title.trim().to_owned()).collect();
        let numbered = |wanted: &str| {
            let is_exact = titles.iter().any(|title| title == wanted);
            let matches =
                |title: &str| if is_exact { title == wanted } else { fold(title) == fold(wanted) };
            let mut found = titles.iter().zip(1_usize..).filter(|(title, _)| matches(title));
            match (found.next(), found.next()) {
                (Some((_, number)), None) => Ok(number),
                _ => Err(format!(
                    "exactly one of the first {COLUMNS_MAX} columns must have the title `{wanted}`"
                )),
            }
        };
        let mut named = Vec::new();
        for (name, spec) in specs {
            let number = match (spec.at, &spec.title) {
                (Some(at), _) => at,
                (None, Some(title)) => numbered(title)?,
                (None, None) => {
                    return Err(format!("`columns.{name}` needs either `at` or `title`"));
                }
            };
            named.push((name.clone(), Column::at(number, name, spec.shape)));
        }
        for title in &titles {
            // An ambiguous title does not become a name, so looking it up fails.
            if !specs.contains_key(title)
                && let Ok(number) = numbered(title)
            {
                named.push((title.clone(), Column::at(number, title, Shape::Text)));
            }
        }
        Ok(Self { named })
    }

    /// A column by its number or its name.
    pub(super) fn find(&self, text: &str) -> Result<Column, String> {
        if let Some((_, column)) = self.named.iter().find(|(name, _)| name == text) {
            return Ok(column.clone());
        }
        if let Ok(number) = text.parse::<usize>() {
            if !(1..=COLUMNS_MAX).contains(&number) {
                return Err(format!("columns are counted from 1 to {COLUMNS_MAX}, not {number}"));
            }
            let declared = self.named.iter().find(|(_, column)| column.name.number == number);
            return Ok(declared.map_or_else(
                || Column { name: ColumnName { number, name: None }, shape: Shape::Text },
                |(_, column)| column.clone(),
            ));
        }
        let mut alike = self.named.iter().filter(|(name, _)| fold(name) == fold(text));
        if let (Some((_, column)), None) = (alike.next(), alike.next()) {
            return Ok(column.clone());
        }
        Err(match nearest(text, self.named.iter().map(|(name, _)| name.as_str())) {
            Some(name) => format!("there is no column `{text}`; did you mean `{name}`?"),
            None => format!("there is no column `{text}`"),
        })
    }
}
