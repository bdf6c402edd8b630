//! `paycore bench`: makes a plan, runs it, and reports the result.

use anyhow::Context;
use tokio::task::LocalSet;

use super::args::{Args, flag};
use super::baseline::Baseline;
use super::browser;
use super::files::Files;
use super::plan::{Plan, Target, check_cross};
use super::run::Stage;
use super::statements::Reader;
use super::status;
use super::summary::Summary;
use app::exit;
use app::{Invocation, block_on};

/// The shell's conventional exit code for SIGINT.
const INTERRUPTED: u8 = 130;

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), exit::Failure> {
    app::logging::silence();
    let mut plan = Plan::of(args, &invocation.settings.client)?;
    // Read before this run becomes the `last` one.
    let baseline = args.baseline.as_deref().map(Baseline::read).transpose()?;
    let files = Files::create(args.out.as_deref(), &flag(&plan.workload))?;
    let program = std::env::current_exe().context("cannot locate the paycore binary")?;
    let (screen, baseline) =
        (invocation.screen.with_transcript(files.console()?), baseline.as_ref());
    let record = |failure: &exit::Failure| screen.record(format_args!("error: {failure}"));
    plan.shards = shard_count(args, &plan.target).inspect_err(record)?;
    if let Target::Cluster { gate, .. } = &plan.target {
        let ask = async { Ok(status::group_count(gate).await) };
        plan.groups = block_on(LocalSet::new().run_until(ask))?;
    }
    let stage = Stage { plan: &plan, files: &files, screen, program: &program, baseline };
    perform(args, &stage).inspect_err(record)
}

/// The shard count of the target. The audit of a running cluster has one part for each shard.
fn shard_count(args: &Args, target: &Target) -> Result<u16, exit::Failure> {
    let (Target::Cluster { gate, .. }, true) = (target, args.discovers_shards()) else {
        return Ok(args.shards);
    };
    let ask = Box::pin(async { Ok(Reader::to(gate)?.audit().await?) });
    let parts = block_on(LocalSet::new().run_until(ask))?.parts.len();
    let shards = u16::try_from(parts).ok().and_then(ledger::Shards::new);
    let shards = shards.with_context(|| format!("the cluster reports {parts} shards"))?.count();
    check_cross(args, shards)?;
    Ok(shards)
}

fn perform(args: &Args, stage: &Stage<'_>) -> Result<(), exit::Failure> {
    let Stage { files, screen, .. } = *stage;
    stage.announce();
    let local = LocalSet::new();
    let summary = block_on(local.run_until(async {
        let running = Box::pin(stage.run());
        // Dropping the run kills the processes that it started.
        tokio::select! {
            summary = running => Ok(summary?),
            asked = app::signals::asked_to_stop() => {
                asked?;
                Err(exit::Failure::new(INTERRUPTED, "interrupted; nothing was measured"))
            }
        }
    }))?;
    screen.show(&summary)?;
    let dir = files.dir().display();
    screen.say(format_args!("report     {dir}/report.html\nagain      paycore verify {dir}"));
    if args.open {
        browser::open(&files.dir().join("report.html"), screen);
    }
    conclude(args, &summary)
}

/// A failed verdict takes precedence over a missed objective.
fn conclude(args: &Args, summary: &Summary) -> Result<(), exit::Failure> {
    crate::verify::conclude(&summary.verdict)?;
    let missed: Vec<String> =
        args.slo.iter().filter_map(|objective| objective.missed(summary)).collect();
    if missed.is_empty() {
        return Ok(());
    }
    Err(exit::Failure::slo_missed(missed.join("; ")))
}
