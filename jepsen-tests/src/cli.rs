//! The command line.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Context;
use clap::{Args, Parser, Subcommand};

use crate::checkers::self_test;
use crate::history::{Event, History, STOPPED};
use crate::hosts::net::{self, Net};
use crate::hosts::remote::Access;
use crate::hosts::shell::works;
use crate::kills;
use crate::nemesis::outside::Hook;
use crate::nemesis::{Family, families};
use crate::report::{self, Ending, Format, Results};
use crate::run::{SHARDS, Wanted, run};
use crate::vacuity;
use crate::workload::{WORKLOADS, Workload};

/// The maximum factor by which the call rate is raised for a mix of many workloads.
const RATES_MAX: u64 = 2;

/// The matrix repeats an inconclusive run once, extended by this much.
const SECOND_TRY_LONGER: Duration = Duration::from_secs(50);

/// The exit code of a run that was inconclusive or could not be carried out.
const NOTHING: u8 = 2;

/// Test a cluster of real processes under injected faults
///
/// Exits with 0 if no violation was found, 1 on a violation, and 2 if the run was inconclusive.
#[derive(Debug, Parser)]
#[command(name = "jepsen")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run chosen workloads under chosen faults
    Run(Run),
    /// Test a cluster that is already running, in a new tenant
    ///
    /// It needs the operator's API key.
    Attach(Attach),
    /// Run workloads w1 and w2 under four fault families and scaling, 30 seconds each
    Short(Around),
    /// Run every workload under every fault family; takes hours
    Matrix {
        /// Number of rounds, each with a different seed
        #[arg(long, default_value_t = 1)]
        rounds: u64,
        /// Duration of each run
        #[arg(long, value_parser = duration, default_value = "60s")]
        duration: Duration,
        /// Run only these fault families
        #[arg(long, value_delimiter = ',')]
        fault: Vec<Family>,
        #[command(flatten)]
        around: Around,
    },
    /// Kill leaders under load and measure the time to the next successful request
    LeaderKill {
        /// Number of kills
        #[arg(long, default_value_t = 50)]
        times: u64,
        #[command(flatten)]
        around: Around,
    },
    /// Check a saved run again
    Check {
        /// Run directory
        dir: PathBuf,
    },
    /// Print a saved run's history for another checker
    Export {
        #[arg(long)]
        format: Format,
        /// Run directory
        dir: PathBuf,
    },
    /// Test the checkers on histories with planted violations
    SelfTest,
}

#[derive(Debug, Args)]
struct Run {
    /// Workloads: w1 bank, w2 retry storm, w3 envelopes, w4 holds, w5 reads, w6 statements, w8 hot account, w9
    /// administration, w10 charges, w11 card repayments, w12 offers, w13 limits, w14 debit cards, w15 payment codes,
    /// w16 passwords, w17 payrolls, w18 credit, w19 transactions, w20 batches, w21 views, w22 devices, w23 feed, w24
    /// archive, w25 midnight. From w19 on, the word works as a name too
    #[arg(long, value_delimiter = ',', default_value = "w1,w5")]
    workload: Vec<Workload>,
    /// Faults to inject: families n1 to n19, or single faults such as kill-leader
    #[arg(long, value_delimiter = ',', default_value = "n2")]
    fault: Vec<Family>,
    /// Duration of the run
    #[arg(long, value_parser = duration, default_value = "30s")]
    duration: Duration,
    #[command(flatten)]
    around: Around,
}

#[derive(Debug, Args)]
struct Attach {
    #[command(flatten)]
    access: Access,
    /// Declare that the cluster may be broken, and that the run's invented money may stay in its books for ever
    #[arg(long, required = true)]
    disposable: bool,
    /// Workloads, as for `run`. Those that need a simulated bank or a test clock are refused
    #[arg(long, value_delimiter = ',', default_value = "w1,w2,w5,w6")]
    workload: Vec<Workload>,
    /// Shell command that injects and heals a fault. It gets {action} (inject or heal), {fault}, {node}, {host} and
    /// {address}. Without it, the run watches for faults from outside
    #[arg(long, value_name = "COMMAND")]
    hook: Option<String>,
    /// Names of the faults that the hook knows
    #[arg(long, value_delimiter = ',', default_value = "kill,pause", requires = "hook", value_parser = fault_name)]
    fault: Vec<String>,
    /// Duration of the run
    #[arg(long, value_parser = duration, default_value = "60s")]
    duration: Duration,
    #[command(flatten)]
    load: Load,
}

#[derive(Clone, Debug, Args)]
struct Load {
    /// Random seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Total calls per second
    #[arg(long, default_value_t = 160, value_parser = clap::value_parser!(u64).range(1..))]
    rate: u64,
    /// Number of concurrent callers
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u64).range(1..=256))]
    callers: u64,
    /// Directory for saved runs
    #[arg(long, value_name = "DIR", default_value = "runs/jepsen")]
    out: PathBuf,
}

#[derive(Clone, Debug, Args)]
struct Around {
    #[command(flatten)]
    load: Load,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(3..=9))]
    nodes: u64,
    /// Number of groups that carry the 4 shards at the start [default: one for each shard; `short` varies it]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=i64::from(SHARDS)))]
    groups: Option<u16>,
    /// Worker threads of each node and gateway; ignored by releases without --threads
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=64))]
    threads: u16,
    /// paycore binary to test
    #[arg(long, value_name = "FILE", default_value = "target/release/paycore")]
    binary: PathBuf,
    /// paycore binary built with the `planted` feature, which clock faults need
    #[arg(long, value_name = "FILE")]
    planted: Option<PathBuf>,
    /// Use the loopback interface even if network namespaces are available
    #[arg(long)]
    loopback: bool,
    /// Keep the nodes' data even if no violation was found
    #[arg(long)]
    keep_data: bool,
}

pub(crate) fn main() -> u8 {
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(wrong) => {
            // A write error is ignored: the terminal may be gone.
            let _ = wrong.print();
            return if wrong.use_stderr() { 64 } else { 0 };
        }
    };
    match dispatch(&cli.command) {
        Ok(exit) => exit,
        Err(why) if why.is::<Reported>() => NOTHING,
        Err(why) => {
            say(&format!("jepsen: {why:#}"));
            NOTHING
        }
    }
}

fn dispatch(command: &Command) -> anyhow::Result<u8> {
    match command {
        Command::SelfTest => {
            say(&format!("{} histories, all judged correctly", self_test()?));
            Ok(0)
        }
        Command::Check { dir } => check(dir),
        Command::Run(run) => in_hub(&run.around, |around, net| one(run, around, net)),
        Command::Attach(attach) => attached(attach),
        Command::Export { format, dir } => export(dir, *format),
        Command::Short(around) => in_hub(around, short),
        Command::Matrix { rounds, duration, fault, around } => {
            let all = || families().map(|name| name.parse().map_err(anyhow::Error::msg));
            let fault = match fault.as_slice() {
                [] => all().collect::<anyhow::Result<Vec<Family>>>()?,
                some => some.to_vec(),
            };
            in_hub(around, |around, net| matrix(*rounds, *duration, &fault, around, net))
        }
        Command::LeaderKill { times, around } => in_hub(around, |around, net| {
            let wanted = wanted(around, net, "leader-kill")?;
            block_on(kills::run(&wanted, *times, &say))
        }),
    }
}

/// Runs `go` in the hub network namespace if namespaces are available, and otherwise on loopback.
/// Prints which.
fn in_hub(
    around: &Around,
    go: impl FnOnce(&Around, Option<&Net>) -> anyhow::Result<u8>,
) -> anyhow::Result<u8> {
    if let Some(net) = net::inherited()? {
        return go(around, net.as_ref());
    }
    let why = if around.loopback { Some("of --loopback".to_owned()) } else { net::unavailable() };
    let made = match why {
        Some(why) => Err(why),
        None => Net::make().map_err(|why| format!("{why:#}")),
    };
    match made {
        Ok(net) => {
            say("hosts: each process in a network namespace of its own, with TLS");
            let exit = block_on(net::again_in(Some(&net)));
            net.remove();
            exit
        }
        Err(why) => {
            say(&format!(
                "hosts: processes on loopback, because {why}, with proxies between them; no packet loss or delay"
            ));
            // Without permission to mount, no mount namespace is needed.
            let may_mount = works(&["unshare", "--mount", "true"]);
            if may_mount { block_on(net::again_in(None)) } else { go(around, None) }
        }
    }
}

fn one(run: &Run, around: &Around, net: Option<&Net>) -> anyhow::Result<u8> {
    let mut wanted = wanted(around, net, "run")?;
    wanted.workloads.clone_from(&run.workload);
    wanted.families.clone_from(&run.fault);
    wanted.duration = run.duration;
    Ok(one_of(&wanted, around)?.exit())
}

fn short(around: &Around, net: Option<&Net>) -> anyhow::Result<u8> {
    // Each run's fault family, the scaling fault that alternates with it, and the initial number of
    // groups.
    let runs = [
        ("n2", Some("scale-interrupt"), SHARDS),
        ("n3", Some("scale-kill"), 1),
        ("n4", None, 2),
        (if net.is_some() { "n6" } else { "n5" }, Some("scale-cut"), 3),
    ];
    let mut exits = Vec::new();
    for (number, (fault, scaling, groups)) in (0_u64..).zip(runs) {
        let mut wanted = wanted(around, net, fault)?;
        wanted.workloads = vec![Workload::Bank, Workload::Storm, Workload::Reads];
        for name in std::iter::once(fault).chain(scaling) {
            wanted.families.push(name.parse::<Family>().map_err(anyhow::Error::msg)?);
        }
        wanted.groups = around.groups.or(Some(groups));
        wanted.seed = around.load.seed.saturating_add(number);
        exits.push(one_of(&wanted, around));
        if let Some(net) = net {
            net.empty();
        }
        if is_interrupted(&exits) {
            break;
        }
    }
    worst(exits)
}

fn matrix(
    rounds: u64,
    duration: Duration,
    families: &[Family],
    around: &Around,
    net: Option<&Net>,
) -> anyhow::Result<u8> {
    let sets: Vec<Vec<Workload>> = vec![
        vec![Workload::Bank, Workload::Reads],
        vec![Workload::Storm, Workload::Bank],
        vec![Workload::Holds, Workload::Reads],
        vec![Workload::Statements, Workload::Hot],
        vec![Workload::Envelopes, Workload::Offers],
        vec![Workload::Charges, Workload::Bank],
        vec![Workload::Repayments, Workload::Bank],
        vec![Workload::Admin, Workload::Bank],
        vec![Workload::Limits, Workload::Bank],
        vec![Workload::Credit, Workload::Bank],
        vec![Workload::Cards, Workload::Codes, Workload::Bank],
        vec![Workload::Passwords, Workload::Payroll, Workload::Bank],
        WORKLOADS.iter().map(|(_, workload)| *workload).filter(|it| !it.has_test_clock()).collect(),
        vec![Workload::Transactions, Workload::Bank],
        vec![Workload::Batches, Workload::Feed, Workload::Devices],
        vec![Workload::Views, Workload::Bank],
        vec![Workload::Archive, Workload::Midnight, Workload::Bank],
    ];
    let mut exits = Vec::new();
    for round in 0..rounds {
        for family in families {
            for (number, set) in (0_u64..).zip(&sets) {
                let play = |duration| {
                    let mut wanted = wanted(around, net, &format!("{}-{number}", family.name))?;
                    wanted.workloads.clone_from(set);
                    wanted.families = vec![family.clone()];
                    if wanted.is_about_clocks() {
                        wanted.workloads.retain(|workload| workload.needs_true_time().is_none());
                    }
                    wanted.seed = around.load.seed.saturating_add(round);
                    wanted.duration = duration;
                    // A mix of many kinds of calls needs a higher rate, so that each kind gets
                    // enough calls.
                    let kinds = u64::try_from(set.len())?.div_ceil(2);
                    wanted.rate = around.load.rate.saturating_mul(kinds.min(RATES_MAX));
                    let ending = one_of(&wanted, around);
                    if let Some(net) = net {
                        net.empty();
                    }
                    ending
                };
                exits.push(match play(duration) {
                    Ok(Ending::Vacuous) => play(duration.saturating_add(SECOND_TRY_LONGER)),
                    ending => ending,
                });
                if is_interrupted(&exits) {
                    return worst(exits);
                }
            }
        }
    }
    worst(exits)
}

/// The worst exit code: a violation outranks an inconclusive run, which outranks a pass.
fn worst(exits: Vec<anyhow::Result<Ending>>) -> anyhow::Result<u8> {
    let mut worst = Ending::Ok;
    let mut wrong = Ok(());
    for exit in exits {
        match exit {
            Ok(Ending::Finding) => worst = Ending::Finding,
            Ok(Ending::Vacuous) if worst == Ending::Ok => worst = Ending::Vacuous,
            Ok(Ending::Ok | Ending::Vacuous) => {}
            Err(why) => wrong = Err(why),
        }
    }
    if worst != Ending::Finding {
        wrong?;
    }
    Ok(worst.exit())
}

impl Load {
    /// A run with this load and its own output directory.
    fn wanted(&self, name: &str) -> anyhow::Result<Wanted> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
        let out = self.out.join(format!("{now}-{name}-{}", self.seed));
        std::fs::create_dir_all(&out).with_context(|| format!("creating {}", out.display()))?;
        Ok(Wanted {
            workloads: vec![Workload::Bank],
            duration: Duration::from_secs(30),
            seed: self.seed,
            rate: self.rate,
            callers: self.callers,
            out: std::fs::canonicalize(&out)?,
            ..Wanted::default()
        })
    }
}

/// A run on a cluster of its own, with the shared settings.
fn wanted(around: &Around, net: Option<&Net>, name: &str) -> anyhow::Result<Wanted> {
    let there = |file: &PathBuf| {
        std::fs::canonicalize(file).with_context(|| format!("cannot find {}", file.display()))
    };
    Ok(Wanted {
        nodes: around.nodes,
        groups: around.groups,
        threads: around.threads,
        binary: there(&around.binary)?,
        planted: around.planted.as_ref().map(there).transpose()?,
        net: net.cloned(),
        ..around.load.wanted(name)?
    })
}

/// Marks an error that has been printed.
#[derive(Debug)]
struct Reported;

impl std::fmt::Display for Reported {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("reported")
    }
}

/// The tester received a signal to stop.
#[derive(Debug)]
struct Interrupted;

impl std::fmt::Display for Interrupted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("interrupted")
    }
}

impl std::error::Error for Interrupted {}

/// Whether the last run was interrupted, so that no further one should start.
fn is_interrupted(exits: &[anyhow::Result<Ending>]) -> bool {
    exits.last().is_some_and(|exit| exit.as_ref().is_err_and(|why| why.is::<Interrupted>()))
}

/// Performs one run on a cluster of its own.
fn one_of(wanted: &Wanted, around: &Around) -> anyhow::Result<Ending> {
    let ending = judged(wanted, &around.load, async {
        let (events, binary) = (Box::pin(run(wanted)).await?, wanted.binary());
        let version = std::process::Command::new(binary).arg("--version").output()?;
        let version = String::from_utf8_lossy(&version.stdout);
        Ok((events, format!("{}, {}", version.trim(), binary.display())))
    })?;
    if ending != Ending::Finding && !around.keep_data {
        std::fs::remove_dir_all(wanted.out.join("data")).context("removing the nodes' data")?;
    }
    Ok(ending)
}

/// Performs one run on a running cluster.
fn attached(attach: &Attach) -> anyhow::Result<u8> {
    let refused = attach.workload.iter().filter_map(|workload| {
        let bank = workload.has_bank().then_some("a simulated bank");
        let need = bank.or(workload.has_test_clock().then_some("a test clock"))?;
        Some(format!("{} needs {need}", workload.name()))
    });
    let refused = refused.collect::<Vec<_>>().join(", ");
    anyhow::ensure!(refused.is_empty(), "{refused}; only `jepsen run` provides that");
    let (workloads, duration) = (attach.workload.clone(), attach.duration);
    let wanted = Wanted { workloads, duration, ..attach.load.wanted("attach")? };
    let log = wanted.out.join("hook.log");
    let hook = attach.hook.as_deref().map(|words| Hook { words, faults: &attach.fault, log: &log });
    let run = Box::pin(crate::run::attach(&wanted, &attach.access, hook.as_ref()));
    Ok(judged(&wanted, &attach.load, run)?.exit())
}

/// Awaits a run's history and the version under test, checks the history, and writes the report.
fn judged(
    wanted: &Wanted,
    load: &Load,
    run: impl Future<Output = anyhow::Result<(Vec<Event>, String)>>,
) -> anyhow::Result<Ending> {
    let shown = self_test()?;
    let ran = async {
        tokio::select! {
            ran = run => ran,
            () = net::interrupted() => Err(Interrupted.into()),
        }
    };
    let conclude = |events: &[Event], version| {
        let command = std::env::args().collect::<Vec<_>>().join(" ");
        let results = report::results(events, shown, (command, version))?;
        report::write(&wanted.out, events, &results)?;
        report::write_index(&load.out)?;
        anyhow::Ok(results)
    };
    let dir = wanted.out.display();
    let results = match block_on(ran) {
        Ok((mut events, version)) => {
            let last = report::books(&events)?;
            append(&wanted.out, &last)?;
            events.push(last);
            conclude(&events, version)?
        }
        Err(why) => {
            say(&format!("jepsen: the run in {dir} stopped: {why:#}"));
            // There is no history if the run stopped before its first call.
            let stopped = Event::Phase { name: format!("{STOPPED}{why:#}"), time: 0 };
            if append(&wanted.out, &stopped).is_err() {
                return Err(why.context(Reported));
            }
            if why.is::<Interrupted>() {
                say(&format!("`jepsen check {dir}` checks the calls made so far"));
                return Err(why.context(Reported));
            }
            let results = conclude(&report::events(&wanted.out)?, "stopped early".to_owned())?;
            if results.ending != Ending::Finding {
                return Err(why.context(Reported));
            }
            results
        }
    };
    say(&format!("{}  {dir}", report::verdict(&results)));
    Ok(results.ending)
}

fn append(dir: &Path, event: &Event) -> anyhow::Result<()> {
    let mut file = std::fs::File::options().append(true).open(dir.join("history.jsonl"))?;
    let line = serde_json::to_string(event)?;
    writeln!(file, "{line}").context("writing the history")
}

/// Other checkers accept a history in which nothing happened, so the exit code tells of that.
fn export(dir: &Path, format: Format) -> anyhow::Result<u8> {
    let history = History::of(&report::events(dir)?)?;
    let needs = format.needs();
    if !history.meta.workloads.iter().any(|name| name == needs) {
        say(&format!("the run lacks {needs}, so this export may have only the final reads"));
    }
    let mut reasons = vacuity::reasons(&history);
    reasons
        .extend(history.phase("end").is_none().then(|| "the final reads are missing".to_owned()));
    for why in &reasons {
        say(&format!("the run is inconclusive: {why}"));
    }
    std::io::stdout().write_all(report::export(&history, format).as_bytes())?;
    Ok(if reasons.is_empty() { 0 } else { NOTHING })
}

/// Checks a saved history.
fn check(dir: &Path) -> anyhow::Result<u8> {
    let shown = self_test()?;
    let events = report::events(dir)?;
    let about = std::fs::read_to_string(dir.join("results.json"))
        .ok()
        .and_then(|text| serde_json::from_str::<Results>(&text).ok())
        .map(|results| (results.command, results.version))
        .unwrap_or_default();
    let results = report::results(&events, shown, about)?;
    report::write(dir, &events, &results)?;
    say(&report::verdict(&results));
    Ok(results.ending.exit())
}

fn block_on<T>(future: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(future)
}

/// Prints a message to stderr.
pub(crate) fn say(words: &str) {
    // A write error is ignored: stderr may be closed.
    let _ = writeln!(std::io::stderr(), "{words}");
}

/// A fault's name goes into a shell command and into reports.
fn fault_name(text: &str) -> Result<String, String> {
    let is_plain = !text.is_empty() && text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
    is_plain.then(|| text.to_owned()).ok_or_else(|| "use letters, digits and hyphens".to_owned())
}

/// Parses `30s`, `2m`, `500ms` or `1h`.
fn duration(text: &str) -> Result<Duration, jiff::Error> {
    text.parse::<jiff::SignedDuration>()?.try_into()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn only_a_disposable_cluster_is_attached_to() {
        let parses = |line: &str| Cli::try_parse_from(line.split(' ')).is_ok();
        assert!(!parses("jepsen attach --context prod"));
        assert!(parses("jepsen attach --context staging --disposable"));
    }

    #[test]
    fn the_command_line_is_sound() {
        Cli::command().debug_assert();
        let line =
            ["jepsen", "run", "--workload", "w1,w2", "--fault", "n2,n4", "--duration", "30s"];
        let Command::Run(run) = Cli::try_parse_from(line).unwrap().command else { panic!() };
        assert_eq!((run.workload.len(), run.fault.len()), (2, 2));
        assert!(Cli::try_parse_from(["jepsen", "run", "--rate", "0"]).is_err());
        assert_eq!(duration("1500ms").unwrap(), Duration::from_millis(1_500));
        for wrong in ["", "s", "1", "1y"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }
}
