//! `paycore bench`: makes a plan, runs it, and reports the result.

use std::path::Path;

use anyhow::Context;
use tokio::task::LocalSet;

use super::args::{Args, flag};
use super::baseline::Baseline;
use super::browser;
use super::files::Files;
use super::peak;
use super::plan::{Plan, Target, check_cross};
use super::run::Stage;
use super::statements::Reader;
use super::status;
use super::summary::Summary;
use app::exit;
use app::output::Screen;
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
        let ask =
            async { Ok((status::group_count(gate).await, status::node_addresses(gate).await)) };
        (plan.groups, plan.node_addresses) = block_on(LocalSet::new().run_until(ask))?;
    }
    let stage = Stage { plan: &plan, files: &files, screen, program: &program, baseline };
    let result = if args.find_peak { find_peak(args, &stage) } else { run_once(args, &stage) };
    result.inspect_err(record)
}

fn run_once(args: &Args, stage: &Stage<'_>) -> Result<(), exit::Failure> {
    let summary = perform(stage)?;
    stage.screen.show(&summary)?;
    show_report(stage.files.dir(), stage.screen);
    open_report(args, stage);
    summary.conclude()
}

fn find_peak(args: &Args, stage: &Stage<'_>) -> Result<(), exit::Failure> {
    let (peak, summary) = peak::find(stage, perform)?;
    stage.screen.show(&peak)?;
    stage.screen.say(format_args!("search     {}/report.html", stage.files.dir().display()));
    open_report(args, stage);
    let Some((dir, summary)) = peak.run.zip(summary) else {
        return Err(exit::Failure::slo_missed("no rate that was tried meets the objectives"));
    };
    show_report(&dir, stage.screen);
    summary.conclude()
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

fn perform(stage: &Stage<'_>) -> Result<Summary, exit::Failure> {
    stage.announce();
    let local = LocalSet::new();
    block_on(local.run_until(async {
        let running = Box::pin(stage.run());
        // Dropping the run kills the processes that it started.
        tokio::select! {
            summary = running => Ok(summary?),
            asked = app::signals::asked_to_stop() => {
                asked?;
                Err(exit::Failure::new(INTERRUPTED, "interrupted; nothing was measured"))
            }
        }
    }))
}

fn show_report(run: &Path, screen: Screen) {
    let dir = run.display();
    screen.say(format_args!("report     {dir}/report.html\nagain      paycore verify {dir}"));
}

fn open_report(args: &Args, stage: &Stage<'_>) {
    if args.open {
        browser::open(&stage.files.dir().join("report.html"), stage.screen);
    }
}
