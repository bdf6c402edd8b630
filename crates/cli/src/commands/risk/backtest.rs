//! `paycore risk backtest`: what a rule file would have made of the payments in an export.
//!
//! [`replay`] rebuilds each wallet's profile and the list of reports with the ledger's own types, and so gets the ledger's features.
//! Every payment of the export has posted, so the result is that of the mode `flag`. A rule that reads what an export lacks is left out
//! and named, because any value for it would be a guess.

mod feature_file;
mod inputs;
mod replay;
mod tally;

use std::path::PathBuf;

use app::exit::Failure;
use app::output::Screen;
use export::Transfers;
use jiff::Timestamp;
use ledger::{DayOffset, Time};
use objects::Location;
use products::BusinessDate;
use products::risk::{DEFAULT_RULES, Rules};

use self::feature_file::FeatureFile;
use self::inputs::Reports;
use self::replay::{Receivers, Replay};
use self::tally::Tally;
use crate::commands::export::failure;

/// Show what each rule would have stopped in an export, rightly and wrongly
///
/// It runs the ledger's own function, and needs no cluster.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore risk backtest books --rules wallet.rules --reports frauds.csv"
)]
pub(super) struct Args {
    /// Folder, or s3://BUCKET/PREFIX, that `paycore export` has written
    #[arg(value_name = "EXPORT")]
    location: String,
    /// Rule file [default: the built-in rules]
    #[arg(long, value_name = "FILE")]
    rules: Option<PathBuf>,
    /// Table of the known frauds, with the columns transfer_id and reported_at
    #[arg(long, value_name = "FILE")]
    reports: Option<PathBuf>,
    /// Table of the protected wallets, with the column account [default: every payer is one]
    #[arg(long, value_name = "FILE")]
    wallets: Option<PathBuf>,
    /// Score only payments at or after this time. Earlier ones still form the habits
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
    /// Score only payments before this time
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
    /// Write each payment's features, verdict and label to this CSV file
    #[arg(long, value_name = "FILE")]
    features: Option<PathBuf>,
    /// The cluster's offset from UTC, for the feature `hour`
    #[arg(long, value_name = "OFFSET", default_value_t, allow_hyphen_values = true)]
    day_offset: DayOffset,
    /// Encoding of a table without a byte order mark, such as gb18030 [default: utf-8]
    #[arg(long, value_name = "NAME", value_parser = spreadsheet::parse_encoding)]
    encoding: Option<&'static encoding_rs::Encoding>,
    /// Character between a table's fields [default: detected]
    #[arg(long, value_enum)]
    delimiter: Option<spreadsheet::Delimiter>,
    /// Sheet of an .xlsx workbook [default: the only visible sheet with data]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
}

impl Args {
    pub(super) fn run(&self, screen: &Screen) -> Result<(), Failure> {
        self.day_offset.adopt();
        let rules = match &self.rules {
            Some(path) => super::read_rules(path)?.1,
            None => {
                Rules::parse(DEFAULT_RULES).map_err(|why| Failure::internal(why.to_string()))?
            }
        };
        let (encoding, delimiter, sheet) = (self.encoding, self.delimiter, self.sheet.clone());
        let options = spreadsheet::Options { encoding, delimiter, sheet, ..Default::default() };
        let reports = self.reports.as_deref().map(|it| Reports::read(it, &options)).transpose()?;
        let wallets =
            self.wallets.as_deref().map(|it| inputs::wallets(it, &options)).transpose()?;
        let mut file = self.features.as_deref().map(FeatureFile::create).transpose()?;
        let location =
            Location::parse(&self.location).map_err(|why| Failure::usage(why.to_string()))?;
        let export = Transfers::open(&location).map_err(failure)?;

        let survey = self.survey(&export)?;
        let mut tally = Tally::new(&rules, survey.has_other_currencies, reports.is_some());
        let mut replay = Replay::new(survey.receivers, reports.unwrap_or_default(), wallets);
        let period =
            self.since.map_or(Time(0), log_time)..self.until.map_or(Time(u64::MAX), log_time);
        for day in export.days() {
            for leg in export.legs(day).map_err(failure)? {
                let Some(payment) = replay.next(&leg)? else { continue };
                if period.contains(&leg.posting.at) {
                    let score = tally.add(&payment);
                    file.iter_mut().try_for_each(|it| it.write(&leg, &payment, &score))?;
                }
            }
        }
        if tally.is_empty() {
            let why = format!("{location} has no payment of a wallet to score");
            return Err(Failure::usage(why).with_hint("check --since, --until and --wallets"));
        }
        file.map(FeatureFile::finish).transpose()?;
        screen.show(&tally.summary(&replay, self.wallets.is_some()))
    }

    /// Reads the export once for what a payment needs from later days.
    fn survey(&self, export: &Transfers) -> Result<Survey, Failure> {
        let mut survey = Survey::default();
        for day in export.days() {
            let legs = export.legs(day).map_err(failure)?;
            let mut times = legs.first().into_iter().chain(legs.last()).map(|it| it.posting.at);
            if times.any(|at| BusinessDate::at(at).to_string() != day) {
                let why = format!("the export's day {day} does not end at {}", self.day_offset);
                return Err(Failure::usage(why).with_hint("give the cluster's --day-offset"));
            }
            for leg in &legs {
                survey.receivers.add(leg);
                survey.has_other_currencies |= leg.currency != ledger::Currency::CNY;
            }
        }
        Ok(survey)
    }
}

#[derive(Default)]
struct Survey {
    receivers: Receivers,
    has_other_currencies: bool,
}

fn log_time(time: Timestamp) -> Time {
    Time(time.as_millisecond().try_into().unwrap_or(0))
}
