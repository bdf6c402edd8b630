//! The command's flags, and the order of its scenarios.

use std::path::{Path, PathBuf};
use std::time::Instant;

use app::exit::{Failure, Verdict};
use app::outbound::{TlsFiles, is_origin};
use app::output::{Format, Screen};
use bank::Secret;
use futures::FutureExt;
use futures::future::LocalBoxFuture;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;

use super::check::{Check, Finding, Played};
use super::connection::Connection;
use super::{daily_file, payments, recovery};
use crate::report::{Outcome, Report, Row};

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(crate) struct Args {
    /// The adapter's address, as in the topology
    #[arg(value_name = "URL", value_parser = origin)]
    url: String,
    /// File with the secret that the adapter shares with paycore
    #[arg(long, value_name = "FILE")]
    secret: PathBuf,
    /// Declare that the adapter is connected to a bank's test system, and that no real cluster uses it; required
    #[arg(long)]
    disposable: bool,
    /// Number of a test card that the bank pays to and debits; never a real one
    #[arg(long, value_name = "NUMBER", default_value = "4111111111111111")]
    pub(super) test_card: String,
    /// Number of a test card whose payments stay PROCESSING for some seconds
    #[arg(long, value_name = "NUMBER", default_value = "4000000000000010")]
    pub(super) slow_card: String,
    /// Whether to test the payments of release 0.5.0, which name no cluster; the adapter then refuses all such payments for good
    #[arg(long, value_name = "CHOICE")]
    pub(super) unnamed: Option<Unnamed>,
    /// Currency of those cards
    #[arg(long, value_name = "CODE", default_value = "CNY")]
    pub(super) currency: String,
    /// Shell command that kills the adapter and starts it again, to test that its table is durable
    #[arg(long, value_name = "COMMAND")]
    pub(super) restart: Option<String>,
    /// Offset from UTC at which the days of its files end: the topology's `day_offset`
    #[arg(long, value_name = "OFFSET", default_value = "+08:00", allow_hyphen_values = true, value_parser = zone)]
    pub(super) day_offset: TimeZone,
    /// PEM file with the CAs to trust for the adapter [default: the system's]
    #[arg(long, value_name = "FILE")]
    bank_ca: Option<PathBuf>,
    /// PEM file with a client certificate, for mutual TLS
    #[arg(long, value_name = "FILE", requires = "bank_key")]
    bank_cert: Option<PathBuf>,
    /// PEM file with the client certificate's private key
    #[arg(long, value_name = "FILE", requires = "bank_cert")]
    bank_key: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Unnamed {
    /// Test that they are listed and fenced
    Fence,
    /// No cluster of release 0.5.0 has used the adapter, or will
    Skip,
}

fn origin(text: &str) -> Result<String, &'static str> {
    let url = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
    let origin = is_origin(&url).then(|| url.trim_end_matches('/').to_owned());
    origin.ok_or("write https://HOST[:PORT] or HOST:PORT, without a path")
}

fn zone(text: &str) -> Result<TimeZone, &'static str> {
    let zone = DateTimeParser::new().parse_time_zone(text).ok();
    zone.filter(|zone| zone.to_fixed_offset().is_ok()).ok_or("write an offset such as +08:00")
}

type Scenario = for<'a> fn(&'a Check<'a>) -> LocalBoxFuture<'a, Played>;

/// The daily file comes last, because it must agree with all the others.
const SCENARIOS: [(&str, Scenario); 12] = [
    ("a card's token", |check| payments::token(check).boxed_local()),
    ("a payout and a debit", |check| payments::both_directions(check).boxed_local()),
    ("a repeated reference", |check| payments::repeated(check).boxed_local()),
    ("a late payment", |check| payments::late(check).boxed_local()),
    ("forged requests", |check| payments::forged(check).boxed_local()),
    ("the list", |check| recovery::list(check).boxed_local()),
    ("the fence", |check| recovery::fence(check).boxed_local()),
    ("payments during a fence", |check| recovery::race(check).boxed_local()),
    ("unfinished payments", |check| recovery::unfinished(check).boxed_local()),
    ("unnamed payments", |check| recovery::unnamed(check).boxed_local()),
    ("a restart", |check| recovery::restart(check).boxed_local()),
    ("the daily file", |check| daily_file::compare(check).boxed_local()),
];

pub(crate) async fn examine(args: &Args, screen: &Screen) -> Result<(), Failure> {
    // An adapter on loopback may be a real one's sidecar.
    if !args.disposable {
        let what =
            format!("{}: the check would make payments, which stay in the bank's files", args.url);
        return Err(Failure::usage(what)
            .with_hint("if the adapter is connected to a test system, pass --disposable"));
    }
    let (ca, cert, key) =
        (args.bank_ca.as_deref(), args.bank_cert.as_deref(), args.bank_key.as_deref());
    let http = TlsFiles { ca, cert, key }.client("the adapter", &args.url, Path::new(""))?;
    let connection = Connection::new(http, args.url.clone(), Secret::read(&args.secret)?);
    // An adapter that is down, or has another secret, would fail every scenario for the same reason.
    let check = Check::begin(args, connection).await.map_err(|finding| {
        Failure::verdict(Verdict::Crashed, finding.to_string())
            .with_hint("check that the adapter runs with this secret, and knows the test card")
    })?;

    let is_table = screen.format() == Format::Table;
    if is_table {
        screen.line(&screen.paint().dim(Row::HEADER))?;
    }
    let mut rows = Vec::new();
    for (number, (name, play)) in (1..).zip(SCENARIOS) {
        let began = Instant::now();
        let outcome = match play(&check).await {
            Ok(()) => Outcome::Passed,
            Err(Finding::Fault(why)) => Outcome::Failed(why),
            Err(Finding::Untried(why)) => Outcome::Partial(why),
            Err(Finding::Unplayable(why)) => Outcome::Error(why),
        };
        let (calls, ms) = (check.connection.take_calls(), began.elapsed().as_millis());
        let row = Row { number, name, outcome, calls, ms };
        if is_table {
            screen.show(&row)?;
        }
        rows.push(row);
    }
    let report = Report::new("adapter", rows);
    screen.show(&report)?;
    report.verdict()
}
