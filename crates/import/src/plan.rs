//! The parsed content of a file: its payments, its bad rows and its accounts.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

use app::exit::Failure;
use ledger::{AMOUNT_MAX, AccountId, Amount, Currency};
use sha2::{Digest, Sha256};
use spreadsheet::{BadRow, Payment, Record};

use super::encoding::Rereading;
use super::map::Opening;
use super::repeats::Seen;
use super::report::Entry;
use super::row::{Party, Reading, Row};
use super::spool::Spool;
use crate::history::hex;

/// Maximum accounts of one import. They are all held in memory.
const ACCOUNTS_MAX: usize = 5_000_000;

/// Maximum rows of one import.
const ROWS_MAX: u64 = 20_000_000;

/// Rows that are compared in memory at once, in about 100 MB. A longer file takes several passes.
pub(super) const ROWS_PER_PASS: u64 = if cfg!(test) { 128 } else { 800_000 };

/// Copied rows that are reported.
const COPIES_MAX: usize = 1_000;

/// One reading of a file.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) reading: Reading,
    pub(super) rows: Spool<Row>,
    pub(super) bad_rows: Spool<Entry>,
    /// The rows whose amount is zero.
    pub(super) skipped_rows: Spool<Entry>,
    /// The rows with their outcomes, once a check has looked those up.
    pub(super) seen: Spool<Seen>,
    /// The lines that repeat an earlier one in every cell.
    pub(super) copies: BTreeSet<u64>,
    pub(super) accounts: BTreeMap<AccountId, NamedAccount>,
    /// The sum of the good rows in one period, in minor units.
    pub(super) sum: u128,
    /// How the file was read, for the summary.
    pub(super) detected: String,
    /// The encoding, if another one could give other names or identities.
    pub(super) assumed_encoding: Option<&'static str>,
    /// One for each encoding of the namespace's earlier runs.
    pub(super) rereadings: Vec<Rereading>,
    /// Stops a new run. One that has begun goes on, because choosing a sheet would change its bookmark.
    pub(super) unread_sheets: Option<Failure>,
}

/// An account as the file names it.
#[derive(Debug)]
pub(super) struct NamedAccount {
    pub(super) name: String,
    /// The ids that the plain spelling of its name gives: with its owner, and with none.
    pub(super) plain: [AccountId; 2],
    /// The first row that names the account, and the section of the map that names it there.
    pub(super) row: u64,
    pub(super) section: &'static str,
    pub(super) origin: Origin,
    /// What it pays in one period, in minor units.
    pub(super) pays: u128,
}

/// Where an account's id comes from.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The name is an id or an alias.
    Existing,
    /// The id is a hash of the name.
    Derived,
}

impl Plan {
    pub(super) fn new(reading: Reading) -> Result<Self, Failure> {
        let (rows, bad_rows) = (Spool::new()?, Spool::new()?);
        Ok(Self {
            reading,
            rows,
            bad_rows,
            skipped_rows: Spool::new()?,
            seen: Spool::new()?,
            copies: BTreeSet::new(),
            accounts: BTreeMap::new(),
            sum: 0,
            detected: String::new(),
            assumed_encoding: None,
            rereadings: Vec::new(),
            unread_sheets: None,
        })
    }

    pub(super) const fn row_count(&self) -> u64 {
        self.rows
            .count()
            .saturating_add(self.bad_rows.count())
            .saturating_add(self.skipped_rows.count())
    }

    pub(super) fn add(
        &mut self,
        record: &Record,
        payment: Result<Payment, BadRow>,
    ) -> Result<(), Failure> {
        if self.accounts.len() > ACCOUNTS_MAX || self.row_count() == ROWS_MAX {
            let cause =
                format!("the file has more than {ROWS_MAX} rows or {ACCOUNTS_MAX} accounts");
            return Err(Failure::coded("INVALID_FIELD", cause).with_hint("split the file"));
        }
        let mut row = match payment.and_then(|payment| self.reading.row(record, payment)) {
            Ok(row) => row,
            Err(why @ BadRow::Zero(_)) => {
                return self.skipped_rows.push(&Entry::skipped_row(record.row, &why));
            }
            Err(why) => return self.bad_rows.push(&Entry::bad_row(record.row, &why)),
        };
        row.annotation = self.reading.annotation.read(record).map_err(|why| {
            Failure::coded("INVALID_FIELD", format!("row {}: {why}", record.row))
                .with_hint("correct the cell; nothing was paid now")
        })?;
        let amount = u128::from(row.amount.minor());
        self.sum = self.sum.saturating_add(amount);
        for (id, party, pays) in
            [(row.payer, &self.reading.payer, amount), (row.payee, &self.reading.payee, 0)]
        {
            let account = self.accounts.entry(id).or_insert_with(|| {
                let plain = self.reading.plain_accounts(party, record).unwrap_or([id; 2]);
                NamedAccount::new(party, record, plain)
            });
            account.pays = account.pays.saturating_add(pays);
        }
        self.rows.push(&row)
    }

    /// Replaces the placeholders of existing accounts with their ids, and numbers the rows that are alike.
    pub(super) fn resolve(
        &mut self,
        existing: &BTreeMap<AccountId, AccountId>,
    ) -> Result<(), Failure> {
        let passes = self.rows.count().div_ceil(ROWS_PER_PASS);
        let partitioner = RandomState::new();
        for pass in 0..passes {
            let (mut resolved, mut counts) = (Spool::new()?, HashMap::new());
            let mut texts = HashSet::new();
            for row in self.rows.read()? {
                let mut row = row?;
                [row.payer, row.payee] =
                    [row.payer, row.payee].map(|id| existing.get(&id).copied().unwrap_or(id));
                let content = (row.payer, row.payee, row.amount, row.value_date);
                if partitioner.hash_one(content).checked_rem(passes) == Some(pass) {
                    let count = counts.entry(content).or_insert(0_u32);
                    (row.occurrence, *count) = (*count, count.saturating_add(1));
                    if !texts.insert(row.cells) && self.copies.len() < COPIES_MAX {
                        self.copies.insert(row.line);
                    }
                }
                resolved.push(&row)?;
            }
            self.rows = resolved;
        }
        Ok(())
    }

    /// A hash of the payments, to compare two readings of one file. It is stored in the cluster.
    pub(super) fn fingerprint(&mut self) -> Result<String, Failure> {
        let mut hash = Sha256::new().chain_update(&self.reading.salt);
        for row in self.rows.read()? {
            let Row { line, payer, payee, amount, identity, value_date, .. } = row?;
            let identity = identity.unwrap_or_default();
            hash.update(format!("{line} {payer} {payee} {} {identity}\n", amount.minor()));
            hash.update(wire::convert::value_date_text(value_date));
        }
        Ok(hex(hash))
    }
}

impl NamedAccount {
    /// Each of its plain ids, once.
    pub(super) fn plain_ids(&self) -> impl Iterator<Item = AccountId> {
        let [owned, unowned] = self.plain;
        std::iter::once(owned).chain((unowned != owned).then_some(unowned))
    }

    fn new(party: &Party, record: &Record, plain: [AccountId; 2]) -> Self {
        let origin = if party.is_existing { Origin::Existing } else { Origin::Derived };
        Self {
            name: party.account.name(record),
            plain,
            row: record.row,
            section: party.section,
            origin,
            pays: 0,
        }
    }
}

/// The opening balance of an account that pays `need` minor units over all periods.
pub(super) fn opening(rule: Opening, need: u128, currency: Currency) -> Option<Amount> {
    match rule {
        Opening::Nothing => None,
        Opening::Fixed(amount) => (need > 0).then_some(amount),
        Opening::CoversAll => {
            let unit = u128::from(currency.minor_units());
            let rounded = need.checked_next_multiple_of(unit).unwrap_or(u128::MAX);
            let most = rounded.min(u128::from(AMOUNT_MAX));
            u64::try_from(most).ok().and_then(|minor| Amount::from_minor(minor).ok())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_opening_covers_what_is_needed_and_is_whole() {
        let opening = |need| opening(Opening::CoversAll, need, Currency::CNY).map(Amount::minor);
        assert_eq!(opening(0), None);
        assert_eq!(opening(1), Some(100));
        assert_eq!(opening(100), Some(100));
        assert_eq!(opening(101), Some(200));
        assert_eq!(opening(u128::from(AMOUNT_MAX)), Some(AMOUNT_MAX));
        assert_eq!(opening(u128::MAX), Some(AMOUNT_MAX), "the most there is");
    }

    #[test]
    fn a_fixed_opening_is_for_payers() {
        let fixed = Amount::from_minor(500).unwrap();
        assert_eq!(opening(Opening::Fixed(fixed), 7, Currency::CNY), Some(fixed));
        assert_eq!(opening(Opening::Fixed(fixed), 0, Currency::CNY), None);
        assert_eq!(opening(Opening::Nothing, 7, Currency::CNY), None);
    }
}
