//! A month of a bank's files and a user's runs, which are repeated, reordered, killed and restored.
//!
//! After each run: no account has got or lost more than the bank has moved for it, no row has left the bank twice, and exit
//! code 0 means that every statement read is booked. At the end, with the doubts settled, the mirror equals the bank.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use super::bank::{AMOUNTS, Bank, Booking, CUSTOMERS, PAYEES, Payment, values};
use super::files::{File, IBAN, decimal};
use super::operator;

const BUSY_DAYS: i64 = 22;
/// Long enough for the last payout to be returned, or to be overdue.
const DAYS: i64 = 31;
/// After a restore, the manual has the user wait until the bank has dealt with every order.
const PAUSE_DAYS: i64 = 7;

/// `paycore bank`, with the accounts of [`accounts`].
pub(super) trait Product {
    fn begin_day(&mut self, date: &str);

    /// The wire references of `CUSTOMERS`.
    fn references(&self) -> Vec<String>;

    /// Whether `reconcile` takes the file.
    fn takes(&mut self, file: &File) -> bool;

    /// Has the next `reconcile` accept a list of proposals.
    fn accept_next(&mut self, list: &str);

    /// Kills the next command, at a point that depends on the number.
    fn kill_next(&mut self, point: u32);

    /// The report, and whether the exit code was 0. `None` if the run was killed.
    fn reconcile(&mut self, files: &[&File]) -> Option<(Value, bool)>;

    /// The files that have appeared, and the report unless the run was killed.
    fn pay(&mut self, table: &str, rewrites: bool) -> (Vec<String>, Option<Value>);

    /// Without `with` and `account`, it dismisses. Returns whether the answer was taken.
    fn settle(&mut self, id: &str, with: &[String], account: Option<&str>) -> bool;

    /// Books by hand, and returns the transfer.
    fn transfer(&mut self, account: &str, amount: i64, date: &str) -> String;

    /// The mirror's postings since its opening balance.
    fn postings(&mut self) -> Vec<Posting>;

    fn held(&mut self) -> i64;

    fn back_up(&mut self) {}

    /// Returns whether there was a backup.
    fn restore(&mut self) -> bool {
        false
    }
}

#[derive(Clone, Debug)]
pub(super) struct Posting {
    /// The item that it was booked for, or else its transfer.
    pub(super) id: String,
    pub(super) account: String,
    pub(super) amount: i64,
    pub(super) date: String,
}

pub(super) fn accounts() -> Vec<String> {
    CUSTOMERS.iter().chain(&["suspense", "seller", "fees"]).map(|it| it.to_lowercase()).collect()
}

/// An account's alias is its name after `acc_`.
pub(super) fn profile() -> String {
    let rules =
        CUSTOMERS.map(|it| format!("{{text = '{it}', account = 'acc_{}'}}, ", it.to_lowercase()));
    format!(
        "mirror = 'acc_bank'\nnumber = '{IBAN}'\nholder = 'Market'\n\
         rules = [{}{{account = 'acc_suspense'}}, {{direction = 'out', account = 'acc_fees'}}]",
        rules.concat()
    )
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    pub(super) entries: usize,
    pub(super) by_hand: usize,
}

pub(super) struct Month {
    pub(super) bank: Bank,
    seed: u64,
    rng: StdRng,
    is_traced: bool,
    /// Those that have reached the user, and those that are still on their way.
    pub(super) files: Vec<File>,
    delayed: Vec<File>,
    /// The bookings in the statements that were run since the last restore.
    stated: BTreeSet<usize>,
    /// The rows of each table of payouts.
    tables: Vec<String>,
    /// The orders that have appeared since the last restore.
    orders: BTreeSet<String>,
    restored_on: Option<i64>,
    /// The reversals that have cancelled out with their wires, as the postings that they stand for.
    cancelled: BTreeMap<(usize, usize), Posting>,
}

impl Month {
    pub(super) fn new(seed: u64, first_day: &str, product: &impl Product) -> Self {
        Self {
            bank: Bank::new(seed, first_day, product.references()),
            seed,
            rng: StdRng::seed_from_u64(!seed),
            is_traced: std::env::var_os("PAYCORE_TEST_SEED").is_some(),
            files: Vec::new(),
            delayed: Vec::new(),
            stated: BTreeSet::new(),
            tables: Vec::new(),
            orders: BTreeSet::new(),
            restored_on: None,
            cancelled: BTreeMap::new(),
        }
    }

    pub(super) fn trace(&self, what: std::fmt::Arguments<'_>) {
        if self.is_traced {
            eprintln!("{what}");
        }
    }

    /// Returns the first fault, after its date.
    pub(super) fn run(mut self, product: &mut impl Product) -> Result<Tally, String> {
        self.trace(format_args!("{:?}", self.bank.habits));
        let mut own = StdRng::seed_from_u64(self.seed.rotate_left(32));
        let rng = if self.bank.habits.quotes_payouts { &mut self.rng } else { &mut own };
        let backup_day = rng.random_bool(0.4).then(|| rng.random_range(1..9));
        let (mut was_restored, mut cancelled) = (false, BTreeMap::new());
        for day in 0..DAYS {
            let date = self.bank.date(day);
            product.begin_day(&date);
            if Some(day) == backup_day {
                product.back_up();
                cancelled = self.cancelled.clone();
            }
            if Some(day - 4) == backup_day && product.restore() {
                self.trace(format_args!("restore"));
                self.cancelled = std::mem::take(&mut cancelled);
                was_restored = !self.tables.is_empty();
                (self.stated, self.orders, self.restored_on) =
                    (BTreeSet::new(), BTreeSet::new(), Some(day));
            }
            self.work(product, day).map_err(|fault| format!("{date}: {fault}"))?;
        }
        let closed = operator::close(&mut self, product, DAYS - 1);
        let by_hand = closed.map_err(|fault| format!("at the end: {fault}"))?;
        if was_restored {
            let rows = self.tables.concat();
            self.pay(product, DAYS - 1, &rows, false)
                .map_err(|fault| format!("afterwards: {fault}"))?;
        }
        Ok(Tally { entries: self.bank.booked.len(), by_hand })
    }

    fn work(&mut self, product: &mut impl Product, day: i64) -> Result<(), String> {
        if self.restored_on.is_none() && day < BUSY_DAYS && self.rng.random_bool(0.25) {
            self.pay_new_rows(product, day)?;
        }
        let is_recovering = self.restored_on.is_some_and(|it| day >= it + PAUSE_DAYS);
        let files = self.bank.pass(day, day < BUSY_DAYS, day == DAYS - 1 || is_recovering);
        self.take(files);
        if is_recovering {
            self.recover(product, day)?;
        } else if self.rng.random_bool(if day < BUSY_DAYS { 0.6 } else { 0.1 }) {
            self.read_some(product)?;
        }
        Ok(())
    }

    fn take(&mut self, files: Vec<File>) {
        files.iter().for_each(|it| self.trace(format_args!("--- {}\n{}", it.name, it.text)));
        self.delayed.extend(files);
    }

    fn read_some(&mut self, product: &mut impl Product) -> Result<(), String> {
        let first_new = self.files.len();
        self.files.extend(self.delayed.extract_if(.., |_| self.rng.random_bool(0.85)));
        let mut chosen: Vec<_> = (first_new..self.files.len()).collect();
        if first_new > 0 && self.rng.random_bool(0.3) {
            chosen.push(self.rng.random_range(0..first_new));
        }
        chosen.shuffle(&mut self.rng);
        let (one, other) =
            chosen.split_at(self.rng.random_range(0..=2 * chosen.len()).min(chosen.len()));
        for files in [one, other].into_iter().filter(|it| !it.is_empty()) {
            if self.rng.random_bool(0.15) {
                product.kill_next(self.rng.random());
                self.reconcile(product, files)?;
            }
            self.reconcile(product, files)?;
        }
        Ok(())
    }

    /// What the entry of a finding really is.
    pub(super) fn payments_of(&self, finding: &Value) -> &[Payment] {
        let (name, line) = finding["source"].as_str().unwrap().split_once(", line ").unwrap();
        let file = self.files.iter().find(|it| it.name == name).unwrap();
        &file.truth[&line.parse().unwrap()]
    }

    pub(super) fn postings(&self, product: &mut impl Product) -> Vec<Posting> {
        let pairs = self
            .cancelled
            .values()
            .flat_map(|it| [Posting { amount: -it.amount, ..it.clone() }, it.clone()]);
        product.postings().into_iter().chain(pairs).collect()
    }

    pub(super) fn read_all(&mut self, product: &mut impl Product) -> Result<Value, String> {
        self.files.append(&mut self.delayed);
        Ok(self.reconcile(product, &Vec::from_iter(0..self.files.len()))?.unwrap())
    }

    fn reconcile(
        &mut self,
        product: &mut impl Product,
        chosen: &[usize],
    ) -> Result<Option<Value>, String> {
        let files: Vec<_> = chosen.iter().map(|at| &self.files[*at]).collect();
        let result = product.reconcile(&files);
        let names = Vec::from_iter(files.iter().map(|it| &it.name));
        self.trace(format_args!(
            "=== reconcile {names:?}: {}",
            result.as_ref().map_or(&Value::Null, |it| &it.0)
        ));
        for it in result.iter().filter_map(|it| it.0["cancelled"].as_array()).flatten() {
            let Payment { id, account, amount, .. } = self.payments_of(it)[0].clone();
            let date = it["debit"].as_str().unwrap()[..10].to_owned();
            self.cancelled.insert(id, Posting { id: String::new(), account, amount, date });
        }
        let postings = self.postings(product);
        self.trace(format_args!("postings: {postings:?}"));
        let booked = sums(postings.into_iter().map(|it| (it.account, it.amount)));
        let moved = truth(self.bank.all());
        if let Some(((account, _), sum)) =
            booked.iter().find(|(key, sum)| sum.abs() > moved.get(key).map_or(0, |it| it.abs()))
        {
            return Err(format!(
                "{account} has postings of {sum}, which is more than the bank has moved for it"
            ));
        }
        let Some((report, is_ok)) = result else { return Ok(None) };
        self.stated.extend(files.iter().flat_map(|it| &it.stated));
        let stated = truth(self.bank.all().filter(|it| self.stated.contains(&it.serial)));
        let lacking =
            stated.iter().find(|(key, sum)| sum.abs() > booked.get(key).map_or(0, |it| it.abs()));
        match lacking {
            Some(((account, _), sum)) if is_ok => {
                Err(format!("exit code 0, but {account} lacks some of {sum}"))
            }
            _ => Ok(Some(report)),
        }
    }

    fn pay_new_rows(&mut self, product: &mut impl Product, day: i64) -> Result<(), String> {
        let rows = (0..self.rng.random_range(1..4)).map(|number| {
            let id = 1_000 + self.tables.len() * 10 + number;
            let (payee, amount) =
                (PAYEES.choose(&mut self.rng).unwrap(), AMOUNTS.choose(&mut self.rng).unwrap());
            format!("{id},acc_seller,Supplier,{payee},{},Invoice {id}\n", decimal(*amount, '.'))
        });
        let rows: String = rows.collect();
        // A spreadsheet has saved the earlier rows again.
        let ending = if self.rng.random_bool(0.1) { ".0,acc_" } else { ",acc_" };
        let table = self.tables.concat().replace(",acc_", ending) + &rows;
        self.tables.push(rows);
        if self.rng.random_bool(0.25) {
            product.kill_next(self.rng.random());
            self.pay(product, day, &table, false)?;
        }
        let report = self.pay(product, day, &table, false)?;
        let is_interrupted = report["interrupted"].as_array().is_some_and(|it| !it.is_empty());
        if is_interrupted || self.rng.random_bool(0.15) {
            self.pay(product, day, &table, true)?;
        }
        Ok(())
    }

    /// Sends every file that appears to the bank.
    fn pay(
        &mut self,
        product: &mut impl Product,
        day: i64,
        rows: &str,
        rewrites: bool,
    ) -> Result<Value, String> {
        let (orders, report) =
            product.pay(&format!("id,payer,name,bank_account,amount,memo\n{rows}"), rewrites);
        let report = report.unwrap_or_default();
        self.trace(format_args!("=== pay, rewrite {rewrites}: {report}"));
        for xml in orders {
            let (order, payouts) = (values(&xml, "<MsgId>")[0], values(&xml, "<EndToEndId>"));
            let stated = self.bank.all().filter(|it| self.stated.contains(&it.serial));
            let is_paid = stated
                .flat_map(|it| &it.payments)
                .filter_map(|it| it.payout.as_deref())
                .any(|it| payouts.contains(&it));
            if !self.orders.insert(order.to_owned()) && !rewrites {
                return Err(format!("{order} was written again as if it were new"));
            } else if is_paid {
                return Err(format!("{order} was written after a statement had shown it paid"));
            }
            let answers = self.bank.receive(day, &xml);
            self.take(answers);
        }
        match self.bank.paid.iter().find(|(_, count)| **count > 1) {
            Some((row, _)) => Err(format!("{row} has left the bank twice")),
            None => Ok(report),
        }
    }

    /// Runs all files, and then each table, as the manual says.
    fn recover(&mut self, product: &mut impl Product, day: i64) -> Result<(), String> {
        self.read_all(product)?;
        for rows in self.tables.clone() {
            self.pay(product, day, &rows, false)?;
        }
        self.read_all(product)?;
        // While a debit is open this is refused, and payouts wait for the end of the month.
        product.settle("restore", &[], None);
        self.restored_on = None;
        Ok(())
    }
}

/// The credits and the debits of each account.
pub(super) fn sums(amounts: impl Iterator<Item = (String, i64)>) -> BTreeMap<(String, bool), i64> {
    let mut sums = BTreeMap::new();
    amounts.for_each(|(account, amount)| *sums.entry((account, amount > 0)).or_default() += amount);
    sums
}

pub(super) fn truth<'a>(
    bookings: impl Iterator<Item = &'a Booking>,
) -> BTreeMap<(String, bool), i64> {
    sums(bookings.flat_map(Booking::shares).map(|it| (it.account, it.amount)))
}
