//! Runs the user's program until it has reported a round's orders, and starts it again as a supervisor would.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::ffi::OsString;
use std::process::{ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::future::join;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use super::history::{Event, Order, Reported};
use super::proxy::Proxy;
use super::round::{Entry, Round};
use super::verdict::REJECTIONS_MAX;
use crate::process_group::ProcessGroup;
use crate::wait::POLL;

/// Room for a slow start, a held answer and a long backoff.
const SCENARIO_MAX: Duration = Duration::from_secs(120);

/// For a program that leaves retries to its supervisor. Together they outlast an election, and a gateway's restart.
const STARTS_MAX: u32 = 30;
const RESTART_PAUSE: Duration = Duration::from_millis(500);

const SURVIVED: &str = "was still heard from after it was killed, so its restart was not tested. Run it as a child of the exam, not in a container or a service";

/// How long a program may run on after its last report, and how long its output may stay open after its end.
const EXIT_MAX: Duration = Duration::from_secs(3);

/// How much of the output is kept, to show why a program did not finish.
const LINES_MAX: usize = 10;
const LINE_BYTES_MAX: u64 = 1_000;

/// The program could not be started at all.
#[derive(Debug, thiserror::Error)]
#[error("cannot start {0:?}: {1}")]
pub(super) struct NotStarted(OsString, std::io::Error);

pub(super) struct Program<'a> {
    /// The program and its arguments.
    pub(super) command: &'a [OsString],
    pub(super) environment: [(&'static str, OsString); 4],
}

/// Why a program has left orders unreported.
pub(super) struct Unfinished {
    pub(super) why: String,
    /// Its last lines.
    pub(super) output: Vec<String>,
}

enum Ended {
    Exited(ExitStatus),
    /// The program has reported everything, or retries a rejection.
    Decided,
    TimedOut,
}

impl Program<'_> {
    pub(super) async fn run(&self, proxy: &Proxy, round: &Round) -> Result<Option<Unfinished>> {
        let output = RefCell::new(VecDeque::new());
        let mut starts = 0_u32;
        let why = loop {
            starts = starts.saturating_add((!round.is_in_outage()).into());
            proxy.starts.set(proxy.starts.get().saturating_add(1));
            let (ended, was_killed) = self.run_once(round, &output).await?;
            // The fault keeps its turn until it knows whether the kill has worked.
            drop(round.turn.lock().await);
            if round.has_survived.get() {
                break SURVIVED.to_owned();
            }
            if round.unreported().next().is_none() || retries_rejection(round) {
                return Ok(None);
            }
            match ended {
                Ended::Decided => return Ok(None),
                Ended::TimedOut => break format!("did not finish in {} s", SCENARIO_MAX.as_secs()),
                Ended::Exited(_) if was_killed => {}
                Ended::Exited(status) if !round.has_connected.get() => {
                    break format!("ended without calling a gateway ({status})");
                }
                Ended::Exited(status)
                    if starts >= STARTS_MAX
                        || (starts > 1 && only_misreports(round, &output.borrow())) =>
                {
                    break format!("ended {starts} times with orders unreported ({status})");
                }
                Ended::Exited(_) => sleep(RESTART_PAUSE).await,
            }
            round.unreported().for_each(|entry| round.record(entry, Event::Restarted));
        };
        let hint = misreport(round, &output.borrow()).map(|line| {
            format!(". {line:?} is no report: print exactly `ID paid` or `ID rejected`, on standard output")
        });
        let why = format!("the program {why}{}", hint.unwrap_or_default());
        Ok(Some(Unfinished { why, output: output.take().into() }))
    }

    /// Also returns whether a fault has killed the program.
    async fn run_once(
        &self,
        round: &Round,
        output: &RefCell<VecDeque<String>>,
    ) -> Result<(Ended, bool)> {
        let mut child = self.spawn(round)?;
        let pipes = child.stdin.take().zip(child.stdout.take()).zip(child.stderr.take());
        let ((mut stdin, stdout), stderr) = pipes.context("the program has no pipes")?;
        let orders: String = round.unreported().map(|entry| line_of(&entry.order)).collect();
        // The orders fit into the pipe. A program that has ended without reading them is judged by what it has left undone.
        drop(stdin.write_all(orders.as_bytes()).await);
        drop(stdin);

        let keep = |line: &str| {
            let mut output = output.borrow_mut();
            if output.len() >= LINES_MAX {
                output.pop_front();
            }
            output.push_back(line.to_owned());
        };
        let take_report = |line: &str| match report_in(round, line) {
            Some((entry, report)) => round.record(entry, Event::Reported(report)),
            None => keep(line),
        };
        let reading = join(read_lines(stdout, take_report), read_lines(stderr, &keep));
        let mut reading = Box::pin(futures::future::maybe_done(reading));
        let mut watching = Box::pin(watch(&mut child, round));
        let ended = tokio::select! {
            ended = &mut watching => ended,
            () = &mut reading => watching.await,
        };
        let was_killed = !round.kill_program();
        if timeout(EXIT_MAX, reading).await.is_err() && was_killed {
            round.has_survived.set(true);
        }
        Ok((ended?, was_killed))
    }

    fn spawn(&self, round: &Round) -> Result<Child> {
        let (program, arguments) = self.command.split_first().context("no program is named")?;
        let group = ProcessGroup::new()?;
        let mut command = Command::new(program);
        command.args(arguments).envs(self.environment.clone());
        group.admit(&mut command);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let child = command.kill_on_drop(true).spawn();
        let child = child.map_err(|why| NotStarted(program.clone(), why))?;
        round.processes.replace(Some(group));
        Ok(child)
    }
}

async fn watch(child: &mut Child, round: &Round) -> Result<Ended> {
    let mut reported_at = None;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(Ended::Exited(status));
        }
        // A program that has left its process group must not escape the fault.
        if round.processes.borrow().is_none() {
            child.start_kill()?;
        }
        let has_reported = round.unreported().next().is_none();
        if retries_rejection(round)
            || (has_reported && reported_at.get_or_insert_with(Instant::now).elapsed() > EXIT_MAX)
        {
            return Ok(Ended::Decided);
        }
        if round.began.elapsed() > SCENARIO_MAX {
            return Ok(Ended::TimedOut);
        }
        sleep(POLL).await;
    }
}

fn retries_rejection(round: &Round) -> bool {
    round.entries.iter().any(|entry| entry.history.borrow().rejections >= REJECTIONS_MAX)
}

/// A line that seems meant as the report of an unreported order.
fn misreport<'a>(round: &Round, output: &'a VecDeque<String>) -> Option<&'a String> {
    output.iter().find(|line| {
        let line = line.to_lowercase();
        (line.contains("paid") || line.contains("rejected"))
            && round.unreported().any(|entry| line.contains(&entry.order.id))
    })
}

/// Whether the program knows every outcome and has reported none properly, so that another start would change nothing.
fn only_misreports(round: &Round, output: &VecDeque<String>) -> bool {
    let is_known = |entry: &Entry| entry.history.borrow().attempts().any(|it| it.told().is_final());
    round.entries.iter().all(|entry| !entry.is_reported() && is_known(entry))
        && misreport(round, output).is_some()
}

fn line_of(Order { id, payer, payee, amount, .. }: &Order) -> String {
    format!("{id} {payer} {payee} {amount} CNY\n")
}

fn report_in<'a>(round: &'a Round, line: &str) -> Option<(&'a Entry, Reported)> {
    let (id, word) = line.trim().split_once(' ')?;
    let report = match word {
        "paid" => Reported::Paid,
        "rejected" => Reported::Rejected,
        _ => return None,
    };
    Some((round.entries.iter().find(|entry| entry.order.id == id)?, report))
}

/// A long line comes in pieces.
async fn read_lines(pipe: impl AsyncRead + Unpin, take: impl Fn(&str)) {
    let (mut pipe, mut line) = (BufReader::new(pipe), Vec::new());
    while (&mut pipe).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await.is_ok_and(|n| n > 0) {
        take(String::from_utf8_lossy(&line).trim_end());
        line.clear();
    }
}
