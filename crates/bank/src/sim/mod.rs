//! `paycore bank-sim`: a bank that pays into credit cards, and misbehaves as it is told to.
//!
//! It is a process of its own and speaks what any bank is spoken to with. What it has promised it keeps in a file, if it is given one,
//! so that it may be killed like a real one. Its faults are drawn from a seed: answers that never come, before the bank has acted or
//! after it, answers that take their time, payments that are declined, are paid a while later, or are declined and paid all the same, and of which
//! it tells by itself before it answers, and twice.

mod book;
mod fault_profile;
mod notifier;
mod serve;

use std::path::PathBuf;
use std::time::Duration;

use tokio::net::TcpListener;

use self::book::Book;
pub use self::book::{Paid, paid};
use self::fault_profile::FaultProfile;
pub use self::serve::serve;
use super::signature::Secret;
use crate::clock::Clock;
use app::Invocation;
use app::config::Flag;
use app::exit::Failure;
use app::options::Connection;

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
    /// File that stores the bank's payments across restarts [default: memory only]
    #[arg(long, value_name = "FILE")]
    data: Option<PathBuf>,
    #[command(flatten)]
    fault_profile: FaultProfile,
    /// Serve a day's reconciliation file at any time, instead of from 10:00 the next day
    #[arg(long)]
    files_at_once: bool,
    /// Use the test clock of the cluster at --endpoint instead of this machine's clock
    #[arg(long)]
    test_clock: bool,
    #[command(flatten)]
    reach: Connection,
}

impl Args {
    /// The flags that are settings too; none when the bank does not call a cluster.
    #[must_use]
    pub fn flags(&self) -> Option<Vec<Flag>> {
        self.test_clock.then(|| self.reach.flags())
    }
}

/// Runs the bank until it is asked to stop.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    app::logging::begin(&around.settings.log)?;
    let secret = Secret::read(&args.secret)?;
    let book = Book::open(args.data.as_deref())?;
    app::block_on(async {
        let listener = TcpListener::bind(&args.listen).await;
        let listener = listener.map_err(|why| {
            Failure::io(format!("the bank cannot listen on {}", args.listen), &why)
        })?;
        tracing::info!(address = args.listen, payments = book.len(), "opened");
        let bank = serve::Bank::new(secret, book, args.fault_profile.clone(), args.files_at_once);
        let bank = if args.test_clock {
            bank.with_clock(Clock::Cluster(Box::new(around.settings.client.connect_lazy()?)))
        } else {
            bank
        };
        tokio::select! {
            () = serve(listener, bank) => Ok(()),
            asked = app::signals::asked_to_stop() => asked,
        }
    })
}

/// A bank that injects no faults, for the demo.
pub fn without_faults(secret: Secret) -> serve::Bank {
    serve::Bank::new(secret, Book::default(), FaultProfile::default(), true)
}

/// The same with the payments of a file.
#[cfg(test)]
pub(super) fn without_faults_with(secret: Secret, data: &std::path::Path) -> serve::Bank {
    serve::Bank::new(secret, Book::open(Some(data)).unwrap(), FaultProfile::default(), true)
}

/// The longest time that an answer takes on purpose, unless it is said.
const SLOW: Duration = Duration::from_secs(2);
