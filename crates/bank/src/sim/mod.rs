//! `paycore bank-sim`: a simulated bank with fault injection.
//!
//! With a data file it survives being killed, like a real bank. Its faults are drawn from a seed:
//! lost and slow responses, late and declined payments, payments made after a decline, and early
//! or repeated notifications.

mod book;
mod fault_profile;
mod fences;
mod holders;
mod notifier;
mod serve;
mod tls;

use std::path::PathBuf;
use std::time::Duration;

use tokio::net::TcpListener;

use self::book::Book;
pub use self::book::{Paid, paid};
use self::fault_profile::FaultProfile;
use self::notifier::Notifier;
pub use self::serve::serve;
use self::tls::TlsArgs;
use super::signature::Secret;
use crate::clock::Clock;
use app::Invocation;
use app::exit::Failure;

/// Run a simulated bank with configurable faults
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore bank-sim --secret secrets/sim --drop 10 --slow 10 --decline 5"
)]
pub struct Args {
    /// Listen address, as HOST:PORT
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7300")]
    listen: String,
    /// File with the shared secret that signs requests and responses
    #[arg(long, value_name = "FILE")]
    secret: PathBuf,
    /// File with another secret that requests may be signed with; repeatable
    #[arg(long, value_name = "FILE")]
    also_accept: Vec<PathBuf>,
    /// File that stores the bank's payments across restarts [default: memory only]
    #[arg(long, value_name = "FILE")]
    data: Option<PathBuf>,
    #[command(flatten)]
    tls: TlsArgs,
    /// Verify the gateway's certificate against this PEM file when sending notifications [default: accept any]
    #[arg(long, value_name = "FILE")]
    notify_ca: Option<PathBuf>,
    #[command(flatten)]
    fault_profile: FaultProfile,
    /// The holder of a test card; can be repeated [default: "Test Holder" holds every card]
    ///
    /// Read the one-time code of a verification at /codes/LAST_FOUR_DIGITS.
    #[arg(long, value_name = "NUMBER=NAME", value_parser = holders::parse)]
    holder: Vec<(String, String)>,
    /// Serve a day's reconciliation file at any time, instead of from 10:00 the next day
    #[arg(long)]
    files_at_once: bool,
    /// Answer `POST /recoveries` with 404, as an adapter that keeps no table of payments does
    #[arg(long)]
    no_recoveries: bool,
    /// Use the test clock of the cluster at --endpoint instead of this machine's clock
    #[arg(long)]
    test_clock: bool,
    /// Offset from UTC at which the days of its files end: the topology's `day_offset`
    #[arg(long, value_name = "OFFSET", default_value_t, allow_hyphen_values = true)]
    day_offset: ledger::DayOffset,
}

impl Args {
    /// Whether the bank calls a cluster.
    #[must_use]
    pub const fn connects(&self) -> bool {
        self.test_clock
    }
}

/// Runs the bank until it receives a shutdown signal.
pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    app::logging::begin(&invocation.settings.log)?;
    app::private_files::restrict_new();
    args.day_offset.adopt();
    let secret = Secret::read(&args.secret)?.accepting(&args.also_accept)?;
    let tls = args.tls.acceptor().map_err(|why| Failure::config(format!("{why:#}")))?;
    let notifier = args.notify_ca.as_deref().map(Notifier::trusting).transpose()?;
    let book = Book::open(args.data.as_deref())?;
    app::block_on(async {
        let listener = TcpListener::bind(&args.listen).await;
        let listener = listener.map_err(|why| {
            Failure::io(format!("the bank cannot listen on {}", args.listen), &why)
        })?;
        tracing::info!(address = args.listen, payments = book.len(), "listening");
        let bank = serve::Bank::new(secret, book, args.fault_profile.clone(), args.files_at_once);
        let bank = bank.with_notifier(notifier.unwrap_or_else(Notifier::new));
        let bank = bank.with_recoveries(!args.no_recoveries);
        let bank = bank.with_holders(holders::Holders::new(args.holder.clone()));
        let bank = if args.test_clock {
            bank.with_clock(Clock::Cluster(Box::new(invocation.settings.client.connect_lazy()?)))
        } else {
            bank
        };
        tokio::select! {
            () = serve::serve_with(listener, bank, tls) => Ok(()),
            asked = app::signals::asked_to_stop() => asked,
        }
    })
}

pub fn without_faults(secret: Secret) -> serve::Bank {
    serve::Bank::new(secret, Book::default(), FaultProfile::default(), true)
}

/// Like [`without_faults`], with the payments of a data file.
#[cfg(test)]
pub(super) fn without_faults_with(secret: Secret, data: &std::path::Path) -> serve::Bank {
    serve::Bank::new(secret, Book::open(Some(data)).unwrap(), FaultProfile::default(), true)
}

/// Maximum injected delay of a response.
const SLOW: Duration = Duration::from_secs(2);
