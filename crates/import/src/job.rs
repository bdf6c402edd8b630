//! The part of an import that needs no cluster: reading the map and the file, and checking them.

use std::io::BufRead;
use std::path::PathBuf;

use app::context::Aliases;
use app::exit::Failure;
use app::output::{Screen, money};
use clap::ValueEnum;
use encoding_rs::Encoding;
use ledger::{AMOUNT_MAX, DayOffset};
use rust_decimal::Decimal;
use sha2::{Digest, Sha256};
use spreadsheet::{Options, PaymentColumns, Source, Table};
use tokio::time::Instant;
use wire::convert::repeats::Turn;

use super::encoding::Rereading;
use super::keys::Keys;
use super::map::{Map, Opening};
use super::plan::Plan;
use super::report::Report;
use super::tally::{Summary, Tally};

const FILE_BYTES_MAX: u64 = 2 << 30;

/// What to do about a bad row or a rejected payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OnError {
    /// Send nothing if a row is bad, and nothing more after a rejection
    Stop,
    /// Report it and pay the other rows
    Continue,
}

/// What to do about rows that an earlier import paid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OnPaid {
    /// Name them and pay nothing.
    Stop,
    /// Pay only the other rows.
    Skip,
    /// Pay them once more for each distinct label.
    PayAgain(String),
}

#[derive(Clone, Debug)]
pub struct Job {
    pub file: PathBuf,
    /// The map file, which describes the columns.
    pub map: PathBuf,
    pub format: Options,
    /// Overrides the map's number of periods.
    pub periods: Option<u32>,
    /// What the good rows must add up to in one period.
    pub total: Option<Decimal>,
    pub on_error: OnError,
    pub on_paid: OnPaid,
    /// Whether the map's `identity` is meant to differ from that of earlier imports.
    pub has_new_identity: bool,
    /// Whether to pay a new row that looks like an earlier payment.
    pub allows_repeats: bool,
    /// Where to write the problems and the opened accounts.
    pub report: Option<PathBuf>,
    /// The aliases of this machine.
    pub aliases: Option<Aliases>,
}

/// An import whose files are open. Nothing has been sent.
pub struct Import {
    pub(super) job: Job,
    pub(super) screen: Screen,
    pub(super) map: Map,
    pub(super) source: Source<'static>,
    pub(super) periods: u32,
    pub(super) report: Report,
    /// Empty until the cluster has been asked.
    pub(super) earlier_encodings: Vec<&'static Encoding>,
    /// The cluster's, once it has been asked.
    pub(super) day_offset: Option<DayOffset>,
    /// The name that its payments get. Empty until it is paid.
    pub(super) batch: String,
    /// The tenant's secret for hashes. Empty until the cluster has been asked, or if it has none.
    pub(super) secret: String,
    /// Set once the run has asked for its turn.
    pub(super) turn: Option<Turn>,
    began: Instant,
}

impl Job {
    /// Reads the map, and opens the file and the report.
    pub fn prepare(self, screen: Screen) -> Result<Import, Failure> {
        let began = Instant::now();
        let map = Map::load(&self.map).map_err(|wrong| Failure::of_problems(&wrong))?;
        if map.has_identity() && matches!(self.on_paid, OnPaid::PayAgain(_)) {
            return Err(Failure::usage(
                "--pay-again cannot be used with a map that has an `identity`",
            )
            .with_hint("give the rows new identities to pay them again"));
        }
        if self.file.exists() && !self.file.is_file() {
            return Err(Failure::usage(format!("{} is not a regular file", self.file.display()))
                .with_hint("the file is read more than once; save piped input to a file first"));
        }
        let source = Source::open(&self.file, FILE_BYTES_MAX)?;
        let report = Report::begin(self.report.as_deref(), &self.file, &self.map, screen)?;
        let periods = self.periods.unwrap_or(map.periods);
        if periods > 1 && map.has_dates() {
            return Err(Failure::usage(
                "a row with a `value_date` cannot be paid in several periods",
            )
            .with_hint("write a row for each date"));
        }
        Ok(Import {
            job: self,
            screen,
            map,
            source,
            periods,
            report,
            earlier_encodings: Vec::new(),
            day_offset: None,
            batch: String::new(),
            secret: String::new(),
            turn: None,
            began,
        })
    }
}

impl Import {
    /// Checks the file without a cluster, and summarizes what it would pay.
    pub fn rehearse(mut self) -> Result<Summary, Failure> {
        let mut plan = self.read()?;
        plan.unread_sheets.take().map_or(Ok(()), Err)?;
        self.check(&mut plan)?;
        self.report.end()?;
        Ok(Summary { dry_run: true, ..self.summary(&plan, Tally::of(&plan, self.periods)) })
    }

    pub(super) fn read(&self) -> Result<Plan, Failure> {
        let layout = self.map.layout();
        let table = Table::open(&self.source, &self.job.format, &layout)?;
        let mut reading = self.map.bind(table.titles()).map_err(|cause| {
            match layout.titles.iter().find_map(|title| table.column(title).err()) {
                Some(missing) => {
                    Failure::config(missing.message()).with_hint(missing.hint().unwrap_or_default())
                }
                None => Failure::config(format!("{}: {cause}", self.job.map.display())),
            }
        })?;
        if let Some(dates) = &mut reading.dates {
            dates.day_offset = self.day_offset;
        }
        layout.titles.iter().try_for_each(|title| table.check_title(title))?;
        let mut names: Vec<_> = reading.names().cloned().collect();
        names.sort_by_key(|column| column.number);
        names.dedup();
        let columns = PaymentColumns {
            amount: reading.amount.clone(),
            names,
            currency: reading.currency,
            is_sum_checked: self.job.total.is_some(),
            skips_bad_rows: self.job.on_error == OnError::Continue,
        };
        let mut plan = Plan::new(reading)?;
        plan.rereadings =
            self.earlier_encodings.iter().copied().map(Rereading::new).collect::<Result<_, _>>()?;
        plan.unread_sheets = table.check_sheets().err();
        plan.detected = table.payments(&columns, |record, payment| {
            let is_ascii = |name| record.text(name).is_ok_and(str::is_ascii);
            if let Ok(payment) = &payment
                && !columns.names.iter().all(is_ascii)
            {
                plan.reread(&table, record, *payment)?;
            }
            plan.add(record, payment)
        })?;
        self.check_names_in_file(&plan)?;
        self.check_identities_in_file(&mut plan)?;
        Ok(plan)
    }

    /// The keys for the file's current content, without a salt.
    pub(super) fn keys(&self) -> Result<Keys, Failure> {
        let (mut reader, mut hash) = (self.source.read()?, Sha256::new());
        loop {
            let bytes = reader.fill_buf().map_err(|why| Failure::io(&self.source, &why))?;
            let count = bytes.len();
            if count == 0 {
                let sheet = spreadsheet::fold(self.job.format.sheet.as_deref().unwrap_or_default());
                return Ok(Keys {
                    namespace: self.map.namespace.clone(),
                    salt: String::new(),
                    digest: hash.finalize().into(),
                    sheet,
                    has_identity: self.map.has_identity(),
                });
            }
            hash.update(bytes);
            reader.consume(count);
        }
    }

    /// Reports the bad rows, and checks the total.
    pub(super) fn check(&mut self, plan: &mut Plan) -> Result<(), Failure> {
        plan.bad_rows.read()?.try_for_each(|entry| self.report.problem(&entry?))?;
        plan.skipped_rows.read()?.try_for_each(|entry| self.report.problem(&entry?))?;
        let (bad, currency) = (plan.bad_rows.count(), plan.reading.currency);
        if bad > 0 && self.job.on_error == OnError::Stop {
            self.report.end()?;
            let cause = format!(
                "{bad} of {} rows cannot be read ({}); nothing was paid",
                plan.row_count(),
                plan.detected
            );
            return Err(self
                .source
                .error(cause, "correct them, or leave them out with --on-error continue"));
        }
        let sum = i128::try_from(plan.sum).unwrap_or(i128::MAX);
        let written = Decimal::try_from_i128_with_scale(sum, currency.exponent()).ok();
        if let Some(total) = self.job.total.filter(|total| written != Some(*total)) {
            let cause = format!(
                "the rows add up to {}, but --total is {total}; nothing was paid",
                money(sum, currency)
            );
            return Err(self
                .source
                .error(cause, "correct the file or --total, and look for a totals row"));
        }
        if bad > 0 && plan.reading.opening == Opening::CoversAll {
            self.screen.warn(format_args!("covers-all does not cover the bad rows: transfer their amounts to the payers before you import them"));
        }
        let needs =
            plan.accounts.values().map(|account| account.pays.saturating_mul(self.periods.into()));
        let capped = needs.filter(|need| *need > u128::from(AMOUNT_MAX)).count();
        if capped > 0 && plan.reading.opening == Opening::CoversAll {
            self.screen.warn(format_args!(
                "{capped} payers need more than the largest opening balance, and get only that"
            ));
        }
        Ok(())
    }

    pub(super) fn summary(&self, plan: &Plan, tally: Tally) -> Summary {
        Summary {
            currency: plan.reading.currency.code(),
            dry_run: false,
            detected: plan.detected.clone(),
            paid_before_minor: tally.paid_minor.saturating_sub(tally.paid_now_minor),
            tally,
            wanted_minor: plan.sum.saturating_mul(self.periods.into()),
            elapsed_ms: u64::try_from(self.began.elapsed().as_millis()).unwrap_or(u64::MAX),
            on_error: self.job.on_error,
            money: plan.reading.currency,
            accounts: plan.accounts.len(),
        }
    }
}
