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
use ledger::{Currency, DayOffset, Time};
use objects::Location;
use products::BusinessDate;
use products::risk::{DEFAULT_RULES, Feature, Rules};

use self::feature_file::FeatureFile;
use self::inputs::Reports;
use self::replay::{LACKED, Receivers, Replay};
use self::tally::Tally;
use crate::commands::export::failure;

/// Show what each rule would have stopped in an export, rightly and wrongly
///
/// It runs the ledger's own function, and needs no cluster.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore risk backtest books --rules wallet.rules --reports frauds.csv --wallets wallets.csv"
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
    /// Table of the protected wallets, with the column account. An export does not say which they are
    #[arg(long, value_name = "FILE", required_unless_present = "all_payers")]
    wallets: Option<PathBuf>,
    /// Take every payer for a protected wallet, also a merchant
    #[arg(long, conflicts_with = "wallets")]
    all_payers: bool,
    /// Score only payments at or after this time. Earlier ones still form the habits
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
    /// Score only payments before this time
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
    /// Write each payment's features, verdict and label to this CSV file
    #[arg(long, value_name = "FILE")]
    features: Option<PathBuf>,
    /// The cluster's offset from UTC, such as +08:00. The feature `hour` needs it
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true)]
    day_offset: Option<DayOffset>,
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
        self.day_offset.unwrap_or_default().adopt();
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
        let location =
            Location::parse(&self.location).map_err(|why| Failure::usage(why.to_string()))?;
        let export = Transfers::open(&location).map_err(failure)?;

        let (receivers, lacked) = self.survey(&export)?;
        let file = self.features.as_deref().map(|it| FeatureFile::create(it, &lacked));
        let (mut file, mut tally) =
            (file.transpose()?, Tally::new(&rules, &lacked, reports.is_some()));
        let mut replay = Replay::new(receivers, reports.unwrap_or_default(), wallets);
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
        screen.show(&tally.summary(&replay))
    }

    /// Reads the export once for what a payment needs from later days, and for the features that it lacks.
    fn survey(&self, export: &Transfers) -> Result<(Receivers, Vec<Feature>), Failure> {
        let (mut receivers, mut needs_rates) = (Receivers::default(), false);
        for day in export.days() {
            let legs = export.legs(day).map_err(failure)?;
            let mut times = legs.first().into_iter().chain(legs.last()).map(|it| it.posting.at);
            if let Some(offset) = self.day_offset
                && times.any(|at| BusinessDate::at(at).to_string() != day)
            {
                let why = format!("the export's day {day} does not end at {offset}");
                return Err(Failure::usage(why).with_hint("give the cluster's --day-offset"));
            }
            legs.iter().for_each(|leg| receivers.add(leg));
            needs_rates |= legs.iter().any(|leg| leg.currency != Currency::CNY);
        }
        let (converted, hour) = (
            needs_rates.then_some(Feature::AmountCny),
            self.day_offset.is_none().then_some(Feature::Hour),
        );
        Ok((receivers, converted.into_iter().chain(hour).chain(LACKED).collect()))
    }
}

fn log_time(time: Timestamp) -> Time {
    Time(time.as_millisecond().try_into().unwrap_or(0))
}
