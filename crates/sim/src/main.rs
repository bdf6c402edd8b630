//! Runs seeds: `sim --seed 7 --print`, or `sim --seeds 200`, or `sim --for 8m --at-least 200 --out runs/sim`.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use clap::Parser;
use sim::{Draw, Lasting, Report, Summary, Zones};

// Allocation takes a seventh of a simulation's time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Simulate whole clusters from random seeds and report violated invariants
#[derive(Parser)]
struct Flags {
    /// Run only this seed
    #[arg(long)]
    seed: Option<u64>,
    /// Print the run's trace
    #[arg(long, requires = "seed")]
    print: bool,
    /// Use this scenario, as printed by a run, instead of the one that the seed generates
    #[arg(long, requires = "seed")]
    draw: Option<Draw>,
    /// Keep a fault in force and require progress: `minority`, `drained`, or six bits for cuts among three nodes
    #[arg(long, conflicts_with = "draw")]
    lasting: Option<Lasting>,
    /// Keep a fault in force through splits and merges, and require progress
    #[arg(long, conflicts_with_all = ["draw", "lasting", "transactions"])]
    regrouping: bool,
    /// Add transactions to the work that each seed chooses
    #[arg(long, conflicts_with_all = ["draw", "lasting"])]
    transactions: bool,
    /// Archive history in a store with faults
    #[arg(long, conflicts_with_all = ["draw", "lasting", "regrouping"])]
    archive: bool,
    /// Fail each of three zones in turn, and require that payments resume and leaders return
    #[arg(long, conflicts_with_all = ["draw", "lasting", "regrouping", "transactions", "archive"])]
    zones: bool,
    /// Number of seeds to run
    #[arg(long, default_value_t = 50, conflicts_with = "within")]
    seeds: u64,
    /// First seed
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Run seeds for this long, such as `90s`, `8m` or `2h`
    #[arg(long = "for", value_parser = duration)]
    within: Option<Duration>,
    /// Continue after that time until this many runs count
    #[arg(long, default_value_t = 0, requires = "within")]
    at_least: u64,
    /// Directory for `summary.txt` and `runs.jsonl`, to which one line per seed is appended
    #[arg(long)]
    out: Option<PathBuf>,
    /// Number of parallel runs [default: one per processor]
    #[arg(long)]
    threads: Option<usize>,
}

impl Flags {
    fn draw_of(&self, seed: u64) -> Draw {
        if self.zones {
            return Zones::draw(seed);
        }
        if self.regrouping {
            return Lasting::while_regrouping(seed);
        }
        let draw = self.lasting.map_or_else(|| Draw::of(seed), Lasting::draw);
        let draw = if self.archive { draw.with_archive() } else { draw };
        if self.transactions { draw.with_transactions() } else { draw }
    }
}

fn duration(text: &str) -> Result<Duration, jiff::Error> {
    text.parse::<jiff::SignedDuration>()?.try_into()
}

/// Prints a line. A closed pipe must not turn the verdict into a panic.
fn print(line: std::fmt::Arguments<'_>) {
    let _ = writeln!(std::io::stdout(), "{line}");
}

fn main() -> ExitCode {
    consensus::failpoint::arm();
    let flags = Flags::parse();
    if let Some(seed) = flags.seed {
        let draw = flags.draw.clone().unwrap_or_else(|| flags.draw_of(seed));
        let report = sim::run(seed, &draw, flags.print);
        print(format_args!("{draw}\n{report}"));
        return if report.broken.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE };
    }
    let began = Instant::now();
    let summary = match run_all(&flags, began) {
        Ok(summary) => summary,
        Err(error) => {
            print(format_args!("cannot write the run log: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let seconds = began.elapsed().as_secs().max(1);
    let per_minute = summary.seeds.saturating_mul(60).checked_div(seconds).unwrap_or(0);
    let text = format!("{summary}\n{seconds} s, {per_minute} seeds a minute");
    print(format_args!("{text}"));
    if let Some(out) = &flags.out
        && let Err(error) = fs::write(out.join("summary.txt"), format!("{text}\n"))
    {
        print(format_args!("cannot write the summary: {error}"));
        return ExitCode::FAILURE;
    }
    if summary.failed > 0 { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

struct Shared<'a> {
    flags: &'a Flags,
    began: Instant,
    next: AtomicU64,
    summary: Mutex<Summary>,
    lines: Mutex<Option<fs::File>>,
}

fn run_all(flags: &Flags, began: Instant) -> std::io::Result<Summary> {
    let lines = flags.out.as_deref().map(open_lines).transpose()?;
    let (next, summary, lines) = (AtomicU64::new(flags.from), Mutex::default(), Mutex::new(lines));
    let shared = Shared { flags, began, next, summary, lines };
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let threads = flags.threads.unwrap_or(processors).max(1);
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(|| shared.work())).collect();
        let ended = workers.into_iter().map(|worker| worker.join().expect("a worker panicked"));
        ended.collect::<std::io::Result<Vec<()>>>()
    })?;
    Ok(shared.summary.into_inner().expect("the summary's lock is not poisoned"))
}

fn open_lines(dir: &Path) -> std::io::Result<fs::File> {
    fs::create_dir_all(dir)?;
    fs::OpenOptions::new().create(true).append(true).open(dir.join("runs.jsonl"))
}

impl Shared<'_> {
    fn work(&self) -> std::io::Result<()> {
        while let Some(seed) = self.next() {
            // Print the seed if the run itself panics.
            let draw = self.flags.draw_of(seed);
            let ran = std::panic::catch_unwind(|| sim::run(seed, &draw, false));
            match ran {
                Ok(report) => self.tell(&report)?,
                Err(panic) => {
                    eprintln!("seed {seed} panicked; again: make sim SEED={seed}");
                    std::panic::resume_unwind(panic);
                }
            }
        }
        Ok(())
    }

    fn next(&self) -> Option<u64> {
        let seed = self.next.fetch_add(1, Ordering::Relaxed);
        let is_wanted = match self.flags.within {
            Some(within) => {
                self.began.elapsed() < within
                    || self.summary.lock().expect("the lock is not poisoned").counted
                        < self.flags.at_least
            }
            None => seed.saturating_sub(self.flags.from) < self.flags.seeds,
        };
        is_wanted.then_some(seed)
    }

    fn tell(&self, report: &Report) -> std::io::Result<()> {
        print(format_args!("{report}"));
        self.summary.lock().expect("the lock is not poisoned").add(report);
        match self.lines.lock().expect("the lock is not poisoned").as_mut() {
            Some(lines) => writeln!(lines, "{}", report.to_json()),
            None => Ok(()),
        }
    }
}
