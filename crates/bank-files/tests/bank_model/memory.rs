//! The commands of `paycore bank` on a ledger in memory, which can be killed between any two writes, and restored.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use app::exit::{self, Failure};
use bank_files::cluster::{self, Cluster, Command, Hold, Outcome, Text};
use bank_files::{Acceptance, Answer, BankFile, Day, Filing, Mirror, Profile};
use client::{AccountId, Currency, HoldState, Time, ValueDate, WireReference};
use futures::FutureExt;
use serde_json::{Value, json};
use spreadsheet::{Options, TotalsRow};
use tempfile::TempDir;

use super::bank::{CUSTOMERS, FUNDS};
use super::files::{File, IBAN};
use super::month::{self, Posting, Product};

/// When each account was opened.
const OPENED_AT: Time = Time(1_800_000_000_000);

#[derive(Clone, Default)]
pub(super) struct State {
    pub(super) bookmarks: HashMap<String, String>,
    outcomes: HashMap<String, Outcome>,
    holds: Vec<(AccountId, Hold)>,
    postings: Vec<cluster::Posting>,
    balances: BTreeMap<AccountId, i128>,
    today: Day,
    log_index: u64,
    /// The writes that are left until the run is killed.
    fuse: Option<u32>,
}

impl State {
    /// A kill comes just before a write, or just after it.
    fn write<T>(&mut self, write: impl FnOnce(&mut Self) -> T) -> Result<T, Failure> {
        let killed = || Failure::new(exit::UNKNOWN, "killed");
        let left = self.fuse;
        self.fuse = left.map(|it| it.saturating_sub(2));
        match left {
            Some(0) => Err(killed()),
            Some(1) => Err(killed()).inspect_err(|_| drop(write(self))),
            _ => Ok(write(self)),
        }
    }

    fn available(&self, account: AccountId) -> i128 {
        let held =
            self.holds.iter().filter(|(payer, _)| *payer == account).map(|(_, it)| it.remaining);
        self.balances.get(&account).unwrap_or(&0) - held.sum::<i128>()
    }

    pub(super) fn post(
        &mut self,
        account: AccountId,
        amount: i128,
        date: Option<Day>,
        text: Text,
    ) -> String {
        *self.balances.entry(account).or_default() += amount;
        let (transfer, date) = (format!("tr_{}", self.postings.len()), date.unwrap_or(self.today));
        self.postings.push(cluster::Posting {
            transfer: transfer.clone(),
            leg: 0,
            date,
            amount,
            account,
            undoes: None,
            text,
        });
        transfer
    }

    fn execute(&mut self, command: Command) -> Result<String, &'static str> {
        let mut end = |id: &str, state| {
            let (payer, hold) = &mut self.holds[id.parse::<usize>().unwrap()];
            let amount = std::mem::take(&mut hold.remaining);
            if amount == 0 {
                return Err("HOLD_ENDED");
            }
            (hold.state, hold.posted) =
                (state, if state == HoldState::Posted { amount } else { 0 });
            Ok((*payer, amount, hold.text.clone()))
        };
        match command {
            Command::Void { hold } => end(&hold, HoldState::Voided).map(|_| "void".to_owned()),
            Command::Post { hold, date } => {
                let (payer, amount, text) = end(&hold, HoldState::Posted)?;
                Ok(self.post(payer, -amount, date, text))
            }
            Command::Transfer { account, amount, .. } if self.available(account) < -amount => {
                Err("INSUFFICIENT")
            }
            Command::Transfer { account, amount, date, text } => {
                Ok(self.post(account, amount, date, text))
            }
            Command::Hold { payer, amount, .. } if self.available(payer) < amount => {
                Err("INSUFFICIENT")
            }
            Command::Hold { payer, amount, text } => {
                self.holds.push((
                    payer,
                    Hold { state: HoldState::Active, posted: 0, remaining: amount, text },
                ));
                Ok((self.holds.len() - 1).to_string())
            }
        }
    }
}

struct Link(Rc<RefCell<State>>);

#[async_trait::async_trait(?Send)]
impl Cluster for Link {
    async fn bookmark(&self, name: &str) -> Result<Option<String>, Failure> {
        Ok(self.0.borrow().bookmarks.get(name).cloned())
    }

    async fn create_bookmark(&self, name: &str, content: &str) -> Result<bool, Failure> {
        self.0
            .borrow_mut()
            .write(|it| it.bookmarks.entry(name.into()).or_insert(content.into()) == content)
    }

    async fn send(&self, key: &str, command: Command) -> Result<Outcome, Failure> {
        self.0.borrow_mut().write(|state| {
            // A key belongs to the account that pays.
            let key = match &command {
                Command::Transfer { account, amount: ..0, .. } => format!("{account}/{key}"),
                _ => key.to_owned(),
            };
            if let Some(old) = state.outcomes.get(&key) {
                return old.clone();
            }
            let result = state.execute(command);
            let outcome = |is_replayed| match result.clone() {
                Ok(id) => Outcome::Posted { id, is_replayed },
                Err(why) => Outcome::Rejected { why: why.into(), is_replayed },
            };
            state.outcomes.insert(key, outcome(true));
            outcome(false)
        })
    }

    async fn hold(&self, id: &str) -> Result<Hold, Failure> {
        Ok(self.0.borrow().holds[id.parse::<usize>().unwrap()].1.clone())
    }

    async fn postings(&self, from: Day) -> Result<(i128, Vec<cluster::Posting>), Failure> {
        let (before, since): (Vec<_>, Vec<_>) =
            self.0.borrow().postings.iter().cloned().partition(|it| it.date < from);
        Ok((before.iter().map(|it| it.amount).sum(), since))
    }

    async fn accounts_opened_at(&self, time: Time) -> Result<Vec<AccountId>, Failure> {
        Ok(ids().take(CUSTOMERS.len()).filter(|_| time == OPENED_AT).collect())
    }

    async fn check_account(&self, _: AccountId) -> Result<(), Failure> {
        Ok(())
    }
}

pub(super) struct Memory {
    pub(super) state: Rc<RefCell<State>>,
    backup: Option<State>,
    pub(super) profile: Profile,
    /// The files that `takes` has parsed, by name.
    parsed: HashMap<String, BankFile>,
    accepted: Option<String>,
    pub(super) except: Vec<String>,
    pub(super) accounts: BTreeMap<String, AccountId>,
    folder: TempDir,
}

fn day(date: &str) -> Day {
    date.parse::<ValueDate>().unwrap().into()
}

fn ids() -> impl Iterator<Item = AccountId> {
    (1..).map(|it| format!("acc_01920000000070008000000000{it:03}001").parse().unwrap())
}

impl Memory {
    pub(super) fn new() -> Self {
        let mut memory = Self {
            state: Rc::default(),
            backup: None,
            parsed: HashMap::new(),
            accepted: None,
            except: Vec::new(),
            profile: Profile::parse(&month::profile()).unwrap(),
            accounts: month::accounts().into_iter().chain(["bank".to_owned()]).zip(ids()).collect(),
            folder: tempfile::tempdir().unwrap(),
        };
        for account in ["seller", "fees"] {
            memory.transfer(account, FUNDS, "2020-01-01");
        }
        memory
    }

    /// Nothing in memory waits, so a command ends when it is first polled.
    fn command<T>(
        &self,
        command: impl AsyncFnOnce(
            &Mirror,
            &dyn Fn(&str) -> Result<AccountId, Failure>,
        ) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let now = Time(ValueDate::from(self.state.borrow().today).end().0 - 3_600_000);
        let (cluster, currency) =
            (Box::new(Link(self.state.clone())), Currency::from_code("EUR").unwrap());
        let log_index = self.state.borrow().log_index;
        let mirror = Mirror {
            cluster,
            id: self.accounts["bank"],
            currency,
            now,
            closed_through: None,
            log_index,
        };
        let result =
            command(&mirror, &|alias| Ok(self.accounts[&alias[4..]])).now_or_never().unwrap();
        self.state.borrow_mut().fuse = None;
        result
    }

    pub(super) fn try_pay(
        &self,
        table: &str,
        rewrites: bool,
    ) -> (Vec<String>, Result<Value, Failure>) {
        let (path, folder) =
            (self.folder.path().join("payouts.csv"), self.folder.path().join("out"));
        std::fs::write(&path, table).unwrap();
        let encoding = spreadsheet::parse_encoding("utf-8").ok();
        let options = Options { totals_row: Some(TotalsRow::No), encoding, ..Options::default() };
        let report = self.command(async |mirror, resolve| {
            let table = bank_files::read_payouts(&path, &options, mirror, resolve)?;
            let filing = Filing { folder: &folder, date: None, rewrites };
            Box::pin(bank_files::pay_out(mirror, &self.profile, &table, &filing)).await
        });
        let mut paths: Vec<_> =
            folder.read_dir().into_iter().flatten().map(|it| it.unwrap().path()).collect();
        paths.sort();
        let orders = paths.iter().map(|it| std::fs::read_to_string(it).unwrap()).collect();
        paths.iter().for_each(|it| std::fs::remove_file(it).unwrap());
        (orders, report.map(|it| json!(it)))
    }
}

fn unless_killed<T>(result: Result<T, Failure>) -> Option<T> {
    result
        .inspect_err(|why| assert_eq!(why.message().rsplit(' ').next(), Some("killed"), "{why:?}"))
        .ok()
}

impl Product for Memory {
    fn begin_day(&mut self, date: &str) {
        self.state.borrow_mut().today = day(date);
    }

    fn references(&self) -> Vec<String> {
        ids()
            .take(CUSTOMERS.len())
            .map(|it| WireReference::new(it, OPENED_AT).to_string())
            .collect()
    }

    fn takes(&mut self, file: &File) -> bool {
        let parsed = BankFile::parse(file.name.clone(), file.text.as_bytes(), None).ok();
        let today = self.state.borrow().today;
        let is_due = |day: Day| ValueDate::from(day).days() <= ValueDate::from(today).days() + 60;
        let own = parsed.filter(|it| {
            it.content.statements.iter().all(|it| {
                it.account.replace(' ', "") == IBAN && it.entries.iter().all(|it| is_due(it.date()))
            })
        });
        own.map(|it| self.parsed.insert(file.name.clone(), it)).is_some()
    }

    fn accept_next(&mut self, list: &str) {
        self.accepted = Some(list.to_owned());
    }

    fn kill_next(&mut self, point: u32) {
        self.state.borrow_mut().fuse = Some(point % 40);
    }

    fn reconcile(&mut self, files: &[&File]) -> Option<(Value, bool)> {
        let parse = |it: &File| BankFile::parse(it.name.clone(), it.text.as_bytes(), None).unwrap();
        let files =
            files.iter().map(|it| self.parsed.remove(&it.name).unwrap_or_else(|| parse(it)));
        let files: Vec<_> = files.collect();
        let (list, except) = (self.accepted.take(), std::mem::take(&mut self.except));
        let report = self.command(async |mirror, resolve| {
            let acceptance = list.as_deref().map(|list| Acceptance { list, except: &except });
            Box::pin(bank_files::reconcile(mirror, &self.profile, &files, acceptance, resolve))
                .await
        });
        unless_killed(report).map(|it| (json!(it), it.is_reconciled()))
    }

    fn pay(&mut self, table: &str, rewrites: bool) -> (Vec<String>, Option<Value>) {
        let (orders, report) = self.try_pay(table, rewrites);
        (orders, unless_killed(report))
    }

    fn settle(&mut self, id: &str, with: &[String], account: Option<&str>) -> bool {
        let answer = match (with, account) {
            ([], None) => Answer::Dismiss,
            _ => Answer::Is { with: with.to_vec(), account: account.map(|it| self.accounts[it]) },
        };
        let report = self.command(async |mirror, resolve| {
            Box::pin(bank_files::settle(mirror, &self.profile, id, &answer, resolve)).await
        });
        report.is_ok()
    }

    fn transfer(&mut self, account: &str, amount: i64, date: &str) -> String {
        self.state.borrow_mut().post(
            self.accounts[account],
            amount.into(),
            Some(day(date)),
            Text::default(),
        )
    }

    fn postings(&mut self) -> Vec<Posting> {
        let posting = |it: &cluster::Posting| Posting {
            id: it.text.metadata.get("bank_booking").unwrap_or(&it.transfer).clone(),
            account: self.accounts.iter().find(|(_, id)| **id == it.account).unwrap().0.clone(),
            amount: it.amount.try_into().unwrap(),
            date: it.date.to_string(),
        };
        self.state.borrow().postings.iter().skip(2).map(posting).collect()
    }

    fn held(&mut self) -> i64 {
        self.state
            .borrow()
            .holds
            .iter()
            .map(|(_, it)| it.remaining)
            .sum::<i128>()
            .try_into()
            .unwrap()
    }

    fn back_up(&mut self) {
        self.backup = Some(self.state.borrow().clone());
    }

    fn restore(&mut self) -> bool {
        let today = self.state.borrow().today;
        let log_index = (ValueDate::from(today).end().0 - 3_600_000) * 1_000;
        self.backup.take().map(|it| self.state.replace(State { today, log_index, ..it })).is_some()
    }
}
