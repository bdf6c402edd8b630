//! Turns one row of the file into one payment.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Annotation, Currency, ValueDate};
use spreadsheet::{BadRow, ColumnName, Payment, Record, clean, plain};

use super::annotation::AnnotationColumns;
use super::dates::{DateColumn, DateOrder, exchanged, plain_date, whole_date};
use super::map::Opening;
use super::rounding::LongNumbers;
use super::template::{Spell, Template, account_id};

/// A map whose columns have been found in a file.
#[derive(Clone, Debug)]
pub(super) struct Reading {
    pub(super) namespace: String,
    pub(super) salt: String,
    pub(super) currency: Currency,
    pub(super) decimals: u32,
    pub(super) opening: Opening,
    pub(super) amount: ColumnName,
    pub(super) identity: Option<Template>,
    pub(super) dates: Option<DateColumn>,
    pub(super) annotation: AnnotationColumns,
    pub(super) payer: Party,
    pub(super) payee: Party,
}

/// How a row names its payer or its payee.
#[derive(Clone, Debug)]
pub(super) struct Party {
    /// The map's section: `payer` or `payee`.
    pub(super) section: &'static str,
    pub(super) account: Template,
    pub(super) owner: Template,
    /// Whether its names are ids and aliases.
    pub(super) is_existing: bool,
}

/// One payment, made once in each period.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Row {
    pub(super) line: u64,
    pub(super) payer: AccountId,
    pub(super) payee: AccountId,
    pub(super) amount: Amount,
    pub(super) identity: Option<String>,
    /// How many rows above it have the same payer, payee, amount and value date.
    pub(super) occurrence: u32,
    /// A hash of all its cells, also of those that the map does not use.
    pub(super) cells: u64,
    /// The identity in its [`plain`] spelling, if that differs.
    pub(super) plain_identity: Option<String>,
    pub(super) dated: DatedIdentity,
    /// The payer and the identity as a new run reads them, if a name has spaces around it or anything else that only the
    /// released rules keep.
    pub(super) trimmed: Option<(AccountId, Option<String>)>,
    pub(super) long_numbers: Option<LongNumbers>,
    pub(super) value_date: Option<ValueDate>,
    /// Whether it is sent only when all rows before it are settled.
    pub(super) waits: bool,
    pub(super) annotation: Annotation,
}

/// The other spellings of an identity that contains a date.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct DatedIdentity {
    /// With plain dates, for each order of day and month that gives a new spelling.
    pub(super) plain: Vec<String>,
    /// With day and month exchanged. These share a plain spelling with the row, but are other days.
    pub(super) twins: Vec<String>,
}

impl Reading {
    pub(super) fn row(&self, record: &Record, payment: Payment) -> Result<Row, BadRow> {
        let (payer, payee) = (
            self.account(&self.payer, record, str::to_owned)?,
            self.account(&self.payee, record, str::to_owned)?,
        );
        if payment.decimals > self.decimals {
            let (found, allowed) = (payment.decimals, self.decimals);
            return Err(BadRow::Decimals { column: self.amount.clone(), found, allowed });
        }
        let identity = self.identity(record, str::to_owned)?;
        if payer == payee {
            return Err(BadRow::SameAccount);
        }
        let is_padded =
            self.names().flat_map(|column| record.text(column)).any(|text| text != clean(text));
        let trimmed = if is_padded {
            Some((self.account(&self.payer, record, clean)?, self.identity(record, clean)?))
        } else {
            None
        };
        let plain_identity =
            self.identity(record, plain)?.filter(|plain| Some(plain) != identity.as_ref());
        Ok(Row {
            line: record.row,
            payer,
            payee,
            amount: payment.amount,
            identity,
            occurrence: 0,
            cells: BuildHasherDefault::<DefaultHasher>::new().hash_one(&record.cells),
            plain_identity,
            dated: self.dated_identity(record)?,
            trimmed,
            long_numbers: LongNumbers::of(self, record)?,
            value_date: self.dates.as_ref().map(|dates| dates.read(record)).transpose()?,
            waits: false,
            annotation: Annotation::default(),
        })
    }

    fn dated_identity(&self, record: &Record) -> Result<DatedIdentity, BadRow> {
        let Some(identity) = &self.identity else { return Ok(DatedIdentity::default()) };
        let is_date = |cell: &str| {
            whole_date(cell, DateOrder::DayFirst).is_some()
                || whole_date(cell, DateOrder::MonthFirst).is_some()
        };
        if !identity.columns().flat_map(|column| record.text(column)).any(is_date) {
            return Ok(DatedIdentity::default());
        }
        let others = |own: Spell, one: Spell, other: Spell| {
            let own = identity.fill(record, own)?;
            let mut texts = vec![identity.fill(record, one)?, identity.fill(record, other)?];
            texts.dedup();
            texts.retain(|text| *text != own);
            Ok::<_, BadRow>(texts)
        };
        Ok(DatedIdentity {
            plain: others(
                plain,
                |cell| plain_date(cell, DateOrder::DayFirst),
                |cell| plain_date(cell, DateOrder::MonthFirst),
            )?,
            twins: others(
                str::to_owned,
                |cell| exchanged(cell, false),
                |cell| exchanged(cell, true),
            )?,
        })
    }

    /// The columns that name accounts or the row. A column can come more than once.
    pub(super) fn names(&self) -> impl Iterator<Item = &ColumnName> {
        let parties =
            [&self.payer, &self.payee].into_iter().flat_map(|party| [&party.account, &party.owner]);
        parties.chain(&self.identity).flat_map(Template::columns)
    }

    /// An existing account gets a placeholder, in a namespace that no map can have, until its name is resolved.
    pub(super) fn account(
        &self,
        party: &Party,
        record: &Record,
        spell: Spell,
    ) -> Result<AccountId, BadRow> {
        let (name, owner) = (party.account.fill(record, spell)?, party.owner.fill(record, spell)?);
        Ok(self.derive(party, &name, &owner))
    }

    /// The ids that the plain spelling of an account's name gives: with its owner, and with none.
    pub(super) fn plain_accounts(
        &self,
        party: &Party,
        record: &Record,
    ) -> Result<[AccountId; 2], BadRow> {
        let name = party.account.fill(record, plain)?;
        Ok([self.account(party, record, plain)?, self.derive(party, &name, &name)])
    }

    fn derive(&self, party: &Party, name: &str, owner: &str) -> AccountId {
        if party.is_existing {
            return account_id("", name, owner);
        }
        account_id(&format!("{}{}", self.namespace, self.salt), name, owner)
    }

    pub(super) fn identity(&self, record: &Record, spell: Spell) -> Result<Option<String>, BadRow> {
        self.identity.as_ref().map(|identity| identity.fill(record, spell)).transpose()
    }
}
