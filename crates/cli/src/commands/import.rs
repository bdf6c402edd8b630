//! `paycore import`: a file of payments, each paid exactly once.

use std::path::PathBuf;
use std::time::Duration;

use import::{Job, OnError, OnPaid, PERIODS_MAX};
use rust_decimal::Decimal;
use wire::limits::TEXT_BYTES_MAX;

use super::context::{CliContext, interrupted};
use app::Invocation;
use app::config::Flag;
use app::exit::Failure;
use app::options::{Connection, Credentials};
use app::output::duration;
use spreadsheet::{Options, fold};

/// Pay the rows of a CSV or .xlsx file, each exactly once
///
/// A map says what the file's columns mean. Running the command again pays only what is still unpaid. If the map has an
/// `identity`, a changed file pays only its new rows. Otherwise a re-saved, sorted or corrected file stops before it pays anything, and
/// the command names the rows that an earlier import paid. If every row was corrected, that holds for only 5 days.
///
/// A file can have up to 2 GiB and 20,000,000 rows, and a row up to 64 KiB. The map's keys are described in docs/import.md.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore import examples/refunds.csv --map examples/refunds.toml --report report.csv"
)]
pub struct Args {
    /// The payments, as CSV or .xlsx
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// TOML file that says what the columns mean
    #[arg(long, value_name = "FILE")]
    map: PathBuf,
    /// Pay nothing unless the readable rows add up to this amount in one period
    #[arg(long, value_name = "AMOUNT", value_parser = total)]
    total: Option<Decimal>,
    /// What to do about an unreadable row or a rejected payment
    #[arg(long, value_enum, default_value = "stop")]
    on_error: OnError,
    /// Leave out the rows that an earlier import paid, and retry rejected rows
    #[arg(long, conflicts_with = "pay_again")]
    skip_paid: bool,
    /// Also pay the rows that an earlier import paid, once for each label, such as 2027-01
    #[arg(long, value_name = "LABEL", value_parser = label)]
    pay_again: Option<String>,
    /// Accept a map whose `identity` differs from that of earlier imports
    #[arg(long)]
    new_identity: bool,
    /// Pay new rows although they repeat another row, or look like payments that were made outside this namespace, or under another identity, payer or amount
    #[arg(long)]
    allow_repeats: bool,
    /// Name to store with each payment as the metadata pair `batch`. It does not affect which rows are paid [default: the
    /// map's namespace]
    #[arg(long, value_name = "NAME", value_parser = batch_name)]
    batch: Option<String>,
    /// Write the problems and the ids of the opened accounts to this CSV file
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// How many times each row is paid [default: `periods` in the map]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(PERIODS_MAX)))]
    periods: Option<u32>,
    /// Check the file and the map without contacting the cluster
    #[arg(long)]
    dry_run: bool,
    /// gRPC address of a gateway, or several separated by commas [default: the client.endpoint setting]
    #[arg(short, long, value_name = "URL", help_heading = "Cluster")]
    endpoint: Option<String>,
    #[command(flatten)]
    credentials: Credentials,
    /// Time limit for the whole import
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "1h")]
    timeout: Duration,
    #[command(flatten)]
    format: Options,
}

fn total(text: &str) -> Result<Decimal, &'static str> {
    Decimal::from_str_exact(text).map_err(|_| "write digits and a decimal point, such as 1347.00")
}

fn label(text: &str) -> Result<String, &'static str> {
    Some(fold(text)).filter(|label| !label.is_empty()).ok_or("write a name, such as 2027-01")
}

fn batch_name(text: &str) -> Result<String, &'static str> {
    let fits = (1..=TEXT_BYTES_MAX).contains(&text.len());
    fits.then(|| text.to_owned()).ok_or("write a name of 1 to 255 bytes")
}

impl Args {
    /// The flags that override settings. `--timeout` is not one, because it limits the whole import
    /// and not a call.
    pub fn flags(&self) -> Vec<Flag> {
        let Self { endpoint, credentials, .. } = self;
        Connection { endpoint: endpoint.clone(), timeout: None, credentials: credentials.clone() }
            .flags()
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let job = Job {
        file: args.file.clone(),
        map: args.map.clone(),
        periods: args.periods,
        on_error: args.on_error,
        on_paid: match &args.pay_again {
            Some(label) => OnPaid::PayAgain(label.clone()),
            None if args.skip_paid => OnPaid::Skip,
            None => OnPaid::Stop,
        },
        has_new_identity: args.new_identity,
        allows_repeats: args.allow_repeats,
        report: args.report.clone(),
        format: args.format.clone(),
        total: args.total,
        aliases: if args.dry_run { None } else { Some(invocation.aliases()?) },
    };
    let import = job.prepare(invocation.screen)?;
    let summary = if args.dry_run {
        import.rehearse()?
    } else {
        app::block_on(async {
            let client = match CliContext::new(invocation)?.connect().await {
                Ok(client) => client,
                // Report an error in the file before this one.
                Err(failure) => return import.rehearse().and(Err(failure)),
            };
            import.pay(&client, args.batch.clone(), args.timeout, Box::pin(interrupted())).await
        })?
    };
    invocation.screen.show(&summary)?;
    summary.verdict()
}
