//! `paycore sandbox`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Instant;

use app::Invocation;
use app::exit::{Failure, Verdict};
use app::outbound::TlsFiles;
use app::output::{Format, Screen};
use futures::future::LocalBoxFuture;
use reqwest::Url;
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};

use crate::adapter;
use crate::exam::{self, SCENARIO_COUNT};
use crate::keys::Keys;
use crate::receiver::{Receiver, ReceiverFault};
use crate::report::{Report, Row};
use crate::scenarios::SCENARIOS;
use crate::session::Session;

/// Test your webhook receiver, your client or your bank adapter with abnormal payment scenarios
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Print the keys that the receiver needs; creates the secret file if it is missing
    #[command(after_help = "Example:\n  paycore sandbox keys")]
    Keys(SecretFile),
    /// Play the scenarios against a receiver, on a temporary local cluster
    ///
    /// Start the receiver first, with the keys from `paycore sandbox keys`. It must answer a repeated event with 2xx and
    /// the header `Paycore-Duplicate: true`. Exits with 1 if the receiver fails a scenario.
    #[command(after_help = "Example:\n  paycore sandbox run http://127.0.0.1:8080/")]
    Run(Box<Run>),
    /// Test that a program pays each order exactly once, while calls are lost and processes are killed
    ///
    /// The program reads lines of `ID PAYER PAYEE AMOUNT CURRENCY`, pays each with a transfer, and prints `ID paid` or
    /// `ID rejected`. It gets a temporary local cluster in PAYCORE_EXAM_GRPC, PAYCORE_EXAM_HTTP and PAYCORE_API_KEY, and a folder
    /// that survives its restarts in PAYCORE_EXAM_STATE. Exits with 1 if the program fails a scenario.
    #[command(after_help = "Example:\n  paycore sandbox exam -- python3 pay.py")]
    Exam(Exam),
    /// Test that a bank adapter pays once, refuses what it must, and can recover a restored cluster's payments
    ///
    /// It needs no cluster, and uses cluster names of its own. It pays a few minor units to and from a test card, so
    /// connect the adapter to your bank's test system. Exits with 1 if the adapter fails a scenario, and with 2 if one
    /// could be tried only in part.
    #[command(
        after_help = "Example:\n  paycore sandbox adapter http://127.0.0.1:7300 --secret bank.secret --disposable"
    )]
    Adapter(Box<adapter::Args>),
}

#[derive(Debug, clap::Args)]
struct Exam {
    /// Play only these scenarios, such as 3,13
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = clap::value_parser!(u8).range(1..=i64::from(SCENARIO_COUNT)))]
    only: Vec<u8>,
    /// Never run several copies of the program at once; the exam takes longer
    #[arg(long)]
    serial: bool,
    /// The program and its arguments
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    program: Vec<OsString>,
}

#[derive(Debug, clap::Args)]
struct SecretFile {
    /// File from which the sandbox's webhook keys are derived
    #[arg(long, value_name = "FILE", default_value = "sandbox.secret")]
    secret: PathBuf,
}

#[derive(Debug, clap::Args)]
struct Run {
    /// The receiver's URL
    #[arg(value_name = "URL", value_parser = url)]
    url: Url,
    /// Play only these scenarios, such as 3,6
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = clap::value_parser!(u8).range(1..=30))]
    only: Vec<u8>,
    /// Header to send with every webhook, as 'NAME: VALUE', for a receiver on loopback
    #[arg(long, value_name = "HEADER", value_parser = header)]
    header: Option<Value>,
    /// Read the header from a file
    #[arg(long, value_name = "FILE", conflicts_with = "header")]
    header_file: Option<PathBuf>,
    #[command(flatten)]
    file: SecretFile,
}

impl Run {
    fn read_header(&self) -> Result<Option<Value>, Failure> {
        if self.header.is_some() {
            app::options::check_secret_argument(
                "--header",
                [self.url.as_str()],
                "pass --header-file",
            )?;
        }
        let Some(path) = &self.header_file else { return Ok(self.header.clone()) };
        let text = app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
        header(&text).map(Some).map_err(|why| Failure::usage(format!("{}: {why}", path.display())))
    }
}

fn url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("write http://HOST:PORT/PATH or https://HOST/PATH")
}

fn header(text: &str) -> Result<Value, &'static str> {
    let (name, value) = text.split_once(':').ok_or("write 'NAME: VALUE'")?;
    Ok(json!({"name": name.trim(), "value": value.trim()}))
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let screen = &invocation.screen;
    match &args.command {
        Command::Keys(file) => screen.show(&Keys::read_or_create(&file.secret)?),
        Command::Run(run) => until_interrupted(Box::pin(play(run, screen))),
        Command::Adapter(args) => until_interrupted(Box::pin(adapter::examine(args, screen))),
        Command::Exam(Exam { only, serial, program }) => {
            until_interrupted(Box::pin(exam::play(program, only, *serial, screen)))
        }
    }
}

fn until_interrupted(playing: LocalBoxFuture<'_, Result<(), Failure>>) -> Result<(), Failure> {
    app::block_on(async {
        let mut hangups = (!ignores_hangups()).then(|| signal(SignalKind::hangup()).ok()).flatten();
        tokio::select! {
            played = playing => played,
            Some(()) = async { hangups.as_mut()?.recv().await } => {
                Err(Failure::verdict(Verdict::Crashed, "interrupted"))
            }
            asked = app::signals::asked_to_stop() => {
                asked.and(Err(Failure::verdict(Verdict::Crashed, "interrupted")))
            }
        }
    })
}

/// Whether the process runs under `nohup`, which a handler would undo.
fn ignores_hangups() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The lowest bit stands for SIGHUP.
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & 1 == 1)
}

async fn play(run: &Run, screen: &Screen) -> Result<(), Failure> {
    let (header, keys) = (run.read_header()?, Keys::read(&run.file.secret)?);
    let client = TlsFiles::default().client("the receiver", run.url.as_str(), Path::new(""))?;
    let receiver = Receiver::new(client, run.url.clone());
    screen.say(format_args!("starting three nodes, a gateway and a simulated bank"));
    let mut session = Session::start(&keys, receiver, header).await.map_err(stopped)?;
    // A receiver that is down, or has other keys, would fail every scenario for the same reason.
    session.deliver().await.map_err(stopped)?;

    let is_table = screen.format() == Format::Table;
    if is_table {
        screen.line(&screen.paint().dim(Row::HEADER))?;
    }
    let mut rows = Vec::new();
    for scenario in
        SCENARIOS.iter().filter(|it| run.only.is_empty() || run.only.contains(&it.number))
    {
        let began = Instant::now();
        session.receiver.calls = 0;
        let outcome = scenario.play(&mut session).await.into();
        let (calls, ms) = (session.receiver.calls, began.elapsed().as_millis());
        let row = Row { number: scenario.number, name: scenario.name, outcome, calls, ms };
        if is_table {
            screen.show(&row)?;
        }
        rows.push(row);
        session.reset().await.map_err(stopped)?;
    }
    session.cluster.cli("audit").await.map_err(stopped)?;
    let report = Report::new("receiver", rows);
    screen.show(&report)?;
    report.verdict()
}

fn stopped(why: anyhow::Error) -> Failure {
    match why.downcast::<ReceiverFault>() {
        Ok(fault) => Failure::verdict(Verdict::Violated, fault.to_string()).with_hint(
            "check that the receiver is running, with the keys from `paycore sandbox keys`",
        ),
        Err(why) => Failure::verdict(Verdict::Crashed, format!("the sandbox failed: {why:#}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_on_the_command_line_is_only_for_loopback() {
        let read = |receiver: &str| {
            let file = SecretFile { secret: PathBuf::new() };
            let (url, header) = (url(receiver).unwrap(), header("X-Token: 1").ok());
            Run { url, only: Vec::new(), header, header_file: None, file }.read_header()
        };
        assert!(read("http://127.0.0.1:8080/").unwrap().is_some());
        assert_eq!(read("https://shop.invalid/").unwrap_err().hint(), Some("pass --header-file"));
    }
}
