//! Reconciliation (对账): compares a bank's file of one business day with the ledger's postings for
//! that bank.
//!
//! Payments are matched by reference.
//!
//! - If the bank has paid and the ledger has no record of it, the payment is reported to the
//!   ledger. That completes the repayment. If the payer was already refunded, the amount goes to
//!   suspense instead.
//! - If the bank lists a different amount, or omits a booked payment, the difference goes to
//!   suspense (`reconcile/correct.rs`).
//! - A payment that no tenant has requested goes to suspense, as does one that a restore has lost.
//! - Any remaining difference is left to an operator.
//!
//! Once the day has ended, the file's totals are settled through the reserve
//! (`reconcile/settle.rs`).

mod correct;
mod settle;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use client::{
    AccountKind, Amount, Client, Currency, Error, Freshness, Money, RepaymentId, RepaymentKind,
    RepaymentState, Side, TenantId, Time,
};
use futures::stream::{self, StreamExt, TryStreamExt};
use ledger::{OrderId, RETENTION_MS, Shards};
use products::BusinessDate;
use products::repayment::Bank;
use serde::Serialize;
use wire::convert::{FUNDING, correction_ids, late_id, unasked_id};

use super::client::BankClient;
use super::day_file::{DayFile, Listed};
use super::protocol::{read_reference, reference};
use crate::clock::Clock;
use app::config::BankSpec;
use app::exit::Failure;

/// Statement lines per page.
const PAGE: u32 = 1_000;

/// Differences that are processed concurrently.
const AT_ONCE: usize = 64;

/// Attempts to download a file, and the pause between them.
const TRIES: usize = 10;
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// Allowance for clock skew between the bank and the ledger. A payment booked in a day's last
/// minutes may be in the next day's file, and is checked with that day.
const APART_MS: u64 = 5 * 60 * 1_000;

/// Earlier days for which the bank must have files. A payment can be booked long after it was made,
/// for example when an operator resolves it manually.
const DAYS_BEFORE: u64 = 7;

/// Older files are searched while a payment is missing and the bank has them. A payment can be
/// booked for as long as its repayment is retained.
const DAYS_BEFORE_MAX: u64 = RETENTION_MS / DAY_MS;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Debug)]
pub struct Reconciler {
    bank: BankClient,
    name: String,
    number: u16,
    shards: Shards,
    /// Acts for the tenant that is asked first for a repayment.
    client: Client,
    /// Acts as the operator, which owns the shards' system accounts.
    books: Client,
    clock: Clock,
}

#[derive(Debug, Default, Serialize)]
pub struct Reconciled {
    /// Payments in the bank's file.
    pub listed: usize,
    /// Listed payments that match the ledger.
    pub matched: usize,
    /// All other listed payments, and those that only the ledger has.
    pub differences: Vec<Difference>,
    /// The settled totals. Empty until the day has ended.
    pub settled: Vec<settle::Settled>,
    /// What the bank has paid, in minor units, by repayment.
    #[serde(skip)]
    pub paid: BTreeMap<RepaymentId, u64>,
}

impl Reconciled {
    pub fn add(&mut self, day: Self) {
        self.listed = self.listed.saturating_add(day.listed);
        self.matched = self.matched.saturating_add(day.matched);
        self.differences.extend(day.differences);
        self.settled.extend(day.settled);
        self.paid.extend(day.paid);
    }
}

/// A payment on which the bank and the ledger disagreed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// `rep_…` for a payment that paycore requested.
    pub reference: String,
    /// In minor units.
    pub amount: u64,
    pub currency: String,
    pub what: DifferenceKind,
    /// The id under which this run booked the difference to suspense.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspense: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DifferenceKind {
    /// The bank has paid, and the ledger had no record of it. It is now booked.
    Unheard,
    /// The bank has paid after the payer was refunded; booked to suspense.
    Late,
    /// The bank has paid, but the ledger booked the payment before this day. It may have been paid
    /// twice.
    Unbooked,
    /// The bank has made a payment that cannot be booked. It may belong to a tenant that the
    /// directory does not list.
    Unasked,
    /// No repayment has the reference. The amount stays in suspense until an operator clears it.
    WrittenDown,
    /// The bank has paid a different amount or currency than requested.
    Altered,
    /// The file lists it more than once.
    Repeated,
    /// The ledger has booked the payment, but no file of the bank lists it.
    Unlisted,
}

impl DifferenceKind {
    /// Whether an operator has to act on it.
    pub const fn is_open(self) -> bool {
        match self {
            Self::Unheard | Self::Late => false,
            Self::Unbooked
            | Self::Unasked
            | Self::WrittenDown
            | Self::Altered
            | Self::Repeated
            | Self::Unlisted => true,
        }
    }

    pub const fn text(self) -> &'static str {
        match self {
            Self::Unheard => "paid by the bank but not yet in the ledger; now booked",
            Self::Late => "paid after the payer was refunded; booked to suspense",
            Self::Unbooked => "paid, but not booked on or after this day; check earlier days",
            Self::Unasked => {
                "paid, but not requested by a listed tenant; run again with its --tenant"
            }
            Self::WrittenDown => "unknown reference; booked to suspense until it is cleared",
            Self::Altered => "paid with a different amount or currency",
            Self::Repeated => "listed more than once",
            Self::Unlisted => "booked as paid, but missing from the bank's files",
        }
    }
}

/// The ledger's postings for a bank, by payment reference.
type Booked = BTreeMap<String, Entry>;

#[derive(Clone, Copy, Debug)]
struct Entry {
    at: Time,
    amount: u64,
    currency: Currency,
    /// Whether it reverses an earlier posting on the bank's account.
    is_reversal: bool,
}

impl Entry {
    fn is(&self, listed: &Listed) -> bool {
        (self.amount, self.currency.code()) == (listed.amount_minor, listed.currency.as_str())
    }
}

impl Reconciler {
    /// `directory` is the topology's directory. `client` must have operator credentials.
    pub fn new(
        spec: &BankSpec,
        directory: &Path,
        shards: Shards,
        client: Client,
    ) -> Result<Self, Failure> {
        let bank = BankClient::new(spec, directory)?;
        let (name, number) = (spec.name.clone(), spec.number);
        let books = client.clone().for_tenant(TenantId(0));
        Ok(Self { bank, name, number, shards, client, books, clock: Clock::Wall })
    }

    /// If the cluster has a test clock, that clock decides when a day ends.
    #[must_use]
    pub fn with_test_clock(self, has_test_clock: bool) -> Self {
        let clock = if has_test_clock {
            Clock::Cluster(Box::new(self.client.clone()))
        } else {
            Clock::Wall
        };
        Self { clock, ..self }
    }

    /// Reconciles a day, and reports missing payments to the ledger.
    ///
    /// # Errors
    /// When the bank has no complete file of the day, or a call to the ledger fails.
    pub async fn reconcile(&self, date: BusinessDate) -> Result<Reconciled, Failure> {
        let (file, end) = (self.file(date).await?, date.plus_days(1).start());
        let now = self.clock.now().await?;
        let is_over = now >= end;
        if is_over && Time(file.through_ms) < end {
            return Err(no_file(date));
        }
        let from = Time(date.start().0.saturating_sub(APART_MS));
        let currencies = self.currencies(&file).await?;
        let before = self.booked(from, &currencies).await?;
        let (matched, others) = self.compare(&file, &before);
        let is_retained = now < from.plus_ms(RETENTION_MS);
        let tenants = self.tenants().await?;
        let telling = others.into_iter().map(|other| self.tell(other, &tenants, is_retained));
        let told = stream::iter(telling).buffer_unordered(AT_ONCE);
        let mut differences: Vec<Difference> = told.try_collect().await?;
        self.see_whether_booked(&mut differences, from, &currencies).await?;
        let repeated = file.repeated.iter().filter_map(|name| file.payments.get_key_value(name));
        differences.extend(
            repeated.map(|(name, listed)| difference(name, listed, DifferenceKind::Repeated)),
        );
        differences.extend(self.unlisted(date, &file, &before).await?);
        self.correct_all((date, &file), &tenants, &mut differences).await?;
        differences.sort_by(|one, other| one.reference.cmp(&other.reference));
        let settled =
            if is_over { self.settle(date, &file, &currencies).await? } else { Vec::new() };

        let paid = |(reference, listed): (&String, &Listed)| {
            let (id, side) = read_reference(reference)?;
            (side == Bank::Cards).then_some((id, listed.amount_minor))
        };
        let paid = file.payments.iter().filter_map(paid).collect();
        Ok(Reconciled { listed: file.payments.len(), matched, differences, settled, paid })
    }

    /// Returns the number of listed payments that match the ledger, and the differences.
    fn compare(&self, file: &DayFile, before: &Booked) -> (usize, Vec<Difference>) {
        let (mut matched, mut others) = (0_usize, Vec::new());
        for (reference, listed) in &file.payments {
            let booked = before.get(reference).or_else(|| before.get(&self.written_as(reference)));
            let booked = correct::corrected(reference, booked.copied(), before);
            match booked.map(|entry| entry.is(listed)) {
                Some(true) => matched = matched.saturating_add(1),
                Some(false) => others.push(difference(reference, listed, DifferenceKind::Altered)),
                None => others.push(difference(reference, listed, DifferenceKind::Unheard)),
            }
        }
        (matched, others)
    }

    async fn file(&self, date: BusinessDate) -> Result<Arc<DayFile>, Failure> {
        for _ in 0..TRIES {
            if let Some(file) = self.bank.file(&date.to_string()).await {
                return Ok(file);
            }
            tokio::time::sleep(ASK_AGAIN).await;
        }
        Err(match self.bank.last_failure() {
            Some(why) => no_file(date).with_hint(format!("a request to the bank failed: {why}")),
            None => no_file(date),
        })
    }

    /// The currencies of the file and of the whole ledger. A reissued file may lack a currency that
    /// the earlier version had.
    async fn currencies(&self, file: &DayFile) -> Result<BTreeSet<Currency>, Failure> {
        let codes: BTreeSet<&str> =
            file.payments.values().map(|listed| listed.currency.as_str()).collect();
        let read = |code| {
            Currency::from_code(code).map_err(|_| {
                Failure::config(format!("the bank's file has the unknown currency `{code}`"))
            })
        };
        let mut currencies: BTreeSet<Currency> =
            codes.into_iter().map(read).collect::<Result<_, _>>()?;
        let audit = self.books.audit().await?;
        currencies.extend(audit.sums.iter().map(|sum| sum.currency));
        Ok(currencies)
    }

    /// What the ledger has booked for the bank since a time, on all shards.
    async fn booked(&self, since: Time, of: &BTreeSet<Currency>) -> Result<Booked, Failure> {
        let mut booked = Booked::new();
        for currency in of {
            for shard in 0..self.shards.count() {
                for side in [Bank::Payers, Bank::Cards] {
                    booked.extend(self.booked_on(shard, side, since, *currency).await?);
                }
            }
        }
        Ok(booked)
    }

    /// One shard's postings for the bank since a time, on one side: payouts or funding.
    async fn booked_on(
        &self,
        shard: u16,
        side: Bank,
        since: Time,
        currency: Currency,
    ) -> Result<Booked, Failure> {
        let mut booked = Booked::new();
        let kind = match side {
            Bank::Payers => AccountKind::BankIn(self.number),
            Bank::Cards => AccountKind::BankOut(self.number),
        };
        let account = kind.system_id(currency, self.shards.first_slot(shard));
        let lines = self.books.postings(account, PAGE, Freshness::Linearizable);
        let mut lines = std::pin::pin!(lines);
        loop {
            let line = match lines.try_next().await {
                Ok(Some(line)) if line.at >= since => line,
                Ok(_) => return Ok(booked),
                // The bank has never paid for this shard.
                Err(why) if why.code() == Some("ACCOUNT_NOT_FOUND") => return Ok(booked),
                Err(why) => return Err(why.into()),
            };
            let is_reversal = (line.side == Side::Debit) == (side == Bank::Cards);
            let entry = Entry { at: line.at, amount: line.amount.minor(), currency, is_reversal };
            let order = OrderId::of_payee(line.counter);
            booked.extend(order.map(|order| (reference(order, side), entry)));
        }
    }

    /// The operator, and the tenants that have a name, a rate or a key in the directory.
    async fn tenants(&self) -> Result<BTreeSet<u32>, Error> {
        let directory = self.books.directory().await?;
        let named = directory.tenants.iter().map(|it| it.tenant);
        Ok(named.chain(directory.api_keys.iter().map(|it| it.tenant)).chain([0]).collect())
    }

    /// A client for the tenant that has the repayment, or else the caller's own.
    async fn client_for(&self, id: RepaymentId, tenants: &BTreeSet<u32>) -> Result<Client, Error> {
        let others = tenants.iter().map(|it| self.client.clone().for_tenant(TenantId(*it)));
        for client in std::iter::once(self.client.clone()).chain(others) {
            match client.repayment(id, Freshness::Linearizable).await {
                Ok(found) if found.kind != RepaymentKind::Unasked => return Ok(client),
                Ok(_) | Err(Error::Rejected { .. }) => {}
                Err(why) => return Err(why),
            }
        }
        Ok(self.client.clone())
    }

    /// Reports a listed payment to the ledger, if it was requested from this bank. An unknown
    /// repayment counts as lost only while the ledger retains those of the payment's day.
    async fn tell(
        &self,
        other: Difference,
        tenants: &BTreeSet<u32>,
        is_retained: bool,
    ) -> Result<Difference, Failure> {
        if other.what != DifferenceKind::Unheard {
            return Ok(other);
        }
        let unasked = Difference { what: DifferenceKind::Unasked, ..other.clone() };
        let Some((id, side)) = read_reference(&other.reference) else {
            return self.write_down(other).await;
        };
        let client = self.client_for(id, tenants).await?;
        let found = match client.repayment(id, Freshness::Linearizable).await {
            Ok(found) if found.kind != RepaymentKind::Unasked => found,
            Ok(_) | Err(Error::Rejected { .. }) if is_retained => {
                return self.write_down(other).await;
            }
            Ok(_) | Err(Error::Rejected { .. }) => return Ok(unasked),
            Err(why) => return Err(why.into()),
        };
        let (card, amount) = match side {
            Bank::Payers => (&found.from_card, found.amount.saturating_add(found.fee)),
            Bank::Cards => (&found.card, found.amount),
        };
        if !card.starts_with(&format!("banks/{}/cards/", self.name)) {
            return Ok(unasked);
        }
        let is_same =
            u64::try_from(amount) == Ok(other.amount) && found.currency.code() == other.currency;
        if !is_same {
            return Ok(Difference { what: DifferenceKind::Altered, ..other });
        }
        match client.resolve_repayment((id, side == Bank::Payers), true).await {
            Ok(_) => {}
            Err(Error::Rejected { .. } | Error::KeyInUse { .. }) => return Ok(unasked),
            Err(why) => return Err(why.into()),
        }
        // Another result may have arrived meanwhile, so read the current state.
        let what = match client.repayment(id, Freshness::Linearizable).await?.state {
            RepaymentState::Refunded if side == Bank::Cards => DifferenceKind::Late,
            RepaymentState::Unpaid
            | RepaymentState::UnderWay
            | RepaymentState::Done
            | RepaymentState::Refunded => DifferenceKind::Unheard,
        };
        Ok(Difference { what, ..other })
    }

    /// Books a payment with an unknown reference to suspense. Idempotent.
    async fn write_down(&self, other: Difference) -> Result<Difference, Failure> {
        let unasked = Difference { what: DifferenceKind::Unasked, ..other.clone() };
        let amount = Amount::from_minor(other.amount).ok();
        let Some((amount, currency)) = amount.zip(Currency::from_code(&other.currency).ok()) else {
            return Ok(unasked);
        };
        let (named, is_funding) =
            ((self.name.as_str(), other.reference.as_str()), is_taken(&other.reference));
        match self.books.write_down_payment(named, Money { amount, currency }, is_funding).await {
            Ok(_) => Ok(Difference { what: DifferenceKind::WrittenDown, ..other }),
            Err(why) if why.code() == Some("ORDER_EXISTS") => {
                Ok(Difference { what: DifferenceKind::WrittenDown, ..other })
            }
            // The reference is invalid, or another tenant has the repayment.
            Err(Error::Rejected { .. } | Error::KeyInUse { .. } | Error::Refused { .. }) => {
                Ok(unasked)
            }
            Err(why) => Err(why.into()),
        }
    }

    /// The reference under which the ledger books an unknown payment, or one that was made after
    /// its repayment had ended.
    fn written_as(&self, name: &str) -> String {
        if let Some((id, side)) = read_reference(name) {
            return reference(late_id(id.order(), side), side);
        }
        let side = if is_taken(name) { Bank::Payers } else { Bank::Cards };
        reference(unasked_id(TenantId(0), self.number, name), side)
    }

    /// Checks that each reported payment now has a posting. One that has none was booked before
    /// this day.
    async fn see_whether_booked(
        &self,
        differences: &mut [Difference],
        from: Time,
        currencies: &BTreeSet<Currency>,
    ) -> Result<(), Failure> {
        let is_told = |other: &Difference| {
            matches!(other.what, DifferenceKind::Unheard | DifferenceKind::Late)
        };
        if !differences.iter().any(is_told) {
            return Ok(());
        }
        let after = self.booked(from, currencies).await?;
        for told in differences.iter_mut().filter(|other| is_told(other)) {
            let name = &told.reference;
            if !after.contains_key(name) && !after.contains_key(&self.written_as(name)) {
                told.what = DifferenceKind::Unbooked;
            }
        }
        Ok(())
    }

    /// Payments that the ledger booked on this day, and that neither this file nor an earlier one
    /// lists.
    async fn unlisted(
        &self,
        date: BusinessDate,
        file: &DayFile,
        booked: &Booked,
    ) -> Result<Vec<Difference>, Failure> {
        let until = date.plus_days(1).start().0.min(file.through_ms).saturating_sub(APART_MS);
        let is_corrected = |name: &str| corrections(name).any(|name| booked.contains_key(&name));
        let here = booked.iter().filter(|(name, entry)| {
            entry.at.0 < until && !entry.is_reversal && !is_corrected(name)
        });
        let mut missing: Vec<(String, Entry)> =
            here.map(|(name, entry)| (name.clone(), *entry)).collect();
        let lists = |file: &DayFile| {
            let names = file.payments.keys();
            let written = names.clone().map(|name| self.written_as(name));
            let corrections = names.clone().flat_map(|name| corrections(name));
            names.cloned().chain(written).chain(corrections).collect::<BTreeSet<String>>()
        };
        if !missing.is_empty() {
            let listed = lists(file);
            missing.retain(|(name, _)| !listed.contains(name));
        }
        for days in 1..=DAYS_BEFORE_MAX {
            if missing.is_empty() {
                break;
            }
            let then = Time(date.start().0.saturating_sub(days.saturating_mul(DAY_MS)));
            let earlier = match self.file(BusinessDate::at(then)).await {
                Err(_) if days > DAYS_BEFORE => break,
                earlier => earlier?,
            };
            let listed = lists(&earlier);
            missing.retain(|(name, _)| !listed.contains(name));
        }
        let unlisted = |(reference, Entry { amount, currency, .. })| {
            let currency = currency.code().to_owned();
            Difference {
                reference,
                amount,
                currency,
                what: DifferenceKind::Unlisted,
                suspense: None,
            }
        };
        Ok(missing.into_iter().map(unlisted).collect())
    }
}

/// The references of a payment's first and second correction.
fn corrections(name: &str) -> impl Iterator<Item = String> + use<> {
    let both = |(id, side): (RepaymentId, Bank)| {
        correction_ids(id.order(), side).map(|order| reference(order, side))
    };
    read_reference(name).into_iter().flat_map(both)
}

/// Whether a reference belongs to a card debit.
fn is_taken(name: &str) -> bool {
    name.starts_with(FUNDING)
}

fn no_file(date: BusinessDate) -> Failure {
    let what = format!("the bank has not delivered a complete file for {date}");
    Failure::coded("OVERLOADED", what).with_hint("a day's file is due at 10:00 on the next day")
}

fn difference(reference: &str, listed: &Listed, what: DifferenceKind) -> Difference {
    let Listed { amount_minor: amount, currency } = listed.clone();
    Difference { reference: reference.to_owned(), amount, currency, what, suspense: None }
}

#[cfg(test)]
mod tests {
    use ledger::Slot;
    use tokio::net::TcpListener;

    use super::*;
    use crate::{Secret, sim};

    /// A reconciler for a bank that has made one payment. No ledger is running.
    async fn reconciler(home: &Path, name: &str, at: Time) -> Reconciler {
        let paid = serde_json::json!({ "reference": name, "card": "tok_1", "amount_minor": 500,
            "currency": "CNY", "is_declined": true, "pays_at_ms": at.0 });
        std::fs::write(home.join("book"), format!("{paid}\n")).unwrap();
        std::fs::write(home.join("secret"), "known to the two of them").unwrap();
        let secret = Secret::read(&home.join("secret")).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let spec = serde_json::json!({ "name": "sim", "number": 1, "address": address, "secret": "secret" });
        let bank = BankClient::new(&serde_json::from_value(spec).unwrap(), home).unwrap();
        tokio::spawn(sim::serve(listener, sim::without_faults_with(secret, &home.join("book"))));
        let client = Client::connect_lazy("http://127.0.0.1:1".to_owned()).unwrap();
        let (name, shards) = ("sim".to_owned(), Shards::new(1).unwrap());
        Reconciler {
            clock: Clock::Wall,
            bank,
            name,
            number: 1,
            shards,
            books: client.clone(),
            client,
        }
    }

    #[tokio::test]
    async fn a_booking_is_matched_a_month_after_its_file() {
        let id = |bits| OrderId::new(ledger::AccountKind::Repayment, bits, Slot::of(0));
        let paid_on: BusinessDate = "2024-03-01".parse().unwrap();
        let booked_on = paid_on.plus_days(30);
        let entry = Entry {
            at: booked_on.start(),
            amount: 500,
            currency: Currency::CNY,
            is_reversal: false,
        };
        for side in [Bank::Payers, Bank::Cards] {
            let (home, name) = (tempfile::tempdir().unwrap(), reference(id(1 << 16), side));
            let reconciler = reconciler(home.path(), &name, paid_on.start()).await;
            let late = reference(late_id(id(1 << 16), side), side);
            let never = reference(id(2 << 16), side);
            let booked = Booked::from([(late, entry), (never.clone(), entry)]);

            let file = reconciler.file(paid_on).await.unwrap();
            assert_eq!(reconciler.compare(&file, &booked), (1, Vec::new()));
            let file = reconciler.file(booked_on).await.unwrap();
            let unlisted = reconciler.unlisted(booked_on, &file, &booked).await.unwrap();
            assert_eq!(unlisted.into_iter().map(|one| one.reference).collect::<Vec<_>>(), [never]);
        }
    }
}
