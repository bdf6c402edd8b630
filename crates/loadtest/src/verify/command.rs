//! `paycore verify`: reads a run's saved files, and checks them.

use std::collections::HashSet;
use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde::Serialize;

use super::balances::Balances;
use super::facts::{Line, Requests, TransferNumber};
use super::history::{End, History};
use super::kept::{Kept, RushRecord, read_envelopes, read_shares, read_statements};
use super::legs::Legs;
use super::once::Once;
use super::shares::Shares;
use super::transfer_index::TransferIndex;
use super::verdict::{Check, Verdict};
use crate::bench::{Files, RunRecord, merge};
use app::Invocation;
use app::exit;
use app::output::{Paint, Show};

/// Verify a saved bench run offline
///
/// Checks that no payment was lost or doubled and that the books balance. Given the runs of several generators on one
/// cluster, it merges them into one report and one verdict.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore verify last")]
pub struct Args {
    /// Run directory, or `last` for the latest run started from the current directory
    dir: PathBuf,
    /// Runs of other generators that loaded the same cluster at the same time
    others: Vec<PathBuf>,
    /// Directory for the merged report [default: a new directory under `runs`]
    #[arg(long, value_name = "DIR", requires = "others")]
    out: Option<PathBuf>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), exit::Failure> {
    let crashed =
        |why: anyhow::Error| exit::Failure::verdict(exit::Verdict::Crashed, format!("{why:#}"));
    let checked = |dir: &PathBuf| {
        let files = Files::open(dir)?;
        check(&files).map(|verdict| (files, verdict)).map_err(crashed)
    };
    if !args.others.is_empty() {
        let runs = std::iter::once(&args.dir).chain(&args.others).map(checked);
        return merge(runs.collect::<Result<_, _>>()?, args.out.as_deref(), invocation.screen);
    }
    let (files, verdict) = checked(&args.dir)?;
    invocation.screen.show(&Report { run: files.dir(), verdict: &verdict })?;
    conclude(&verdict)
}

/// Converts a verdict into the command's result.
pub(crate) fn conclude(verdict: &Verdict) -> Result<(), exit::Failure> {
    if verdict.is_violated() {
        let why = "the run violated a ledger invariant; see the failed checks";
        return Err(exit::Failure::verdict(exit::Verdict::Violated, why));
    }
    if !verdict.ok {
        let why = "some checks were inconclusive";
        return Err(exit::Failure::verdict(exit::Verdict::Undecided, why));
    }
    Ok(())
}

#[derive(Serialize)]
struct Report<'a> {
    run: &'a Path,
    verdict: &'a Verdict,
}

impl Show for Report<'_> {
    fn text(&self, paint: Paint) -> String {
        let _ = paint;
        self.verdict.lines().join("\n")
    }
}

/// Checks a run directory.
pub(crate) fn check(files: &Files) -> anyhow::Result<Verdict> {
    if files.history().exists() {
        let file = File::open(files.history()).context("opening the history")?;
        app::input::check_size(file.metadata()?.len(), app::input::RUN_DATA_BYTES_MAX)
            .context("opening the history")?;
        return Ok(check_history(History::read(BufReader::new(file))?));
    }
    let record = files.record()?;
    if record.intents().rush.is_some() {
        check_rush(&record, files)
    } else {
        check_kept(&record, files)
    }
}

fn check_history(history: History) -> Verdict {
    let mut verdict = Verdict::default();
    let total = history.openings.iter().copied().map(i128::from).sum();
    history.reads.report(&history.transfers, total, history.overdraft, &mut verdict);
    for (kind, count) in &history.unchecked {
        let mut check = Check::of("calls of other kinds are not checked");
        check.looked_at(*count);
        check.examples.push(format!("{count} × {kind}"));
        verdict.checks.push(check);
    }
    verdict.add(history.well_formed.clone(), |verdict| &mut verdict.undecided);
    verdict.add(history.answers_agree.clone(), |verdict| &mut verdict.wrong);
    let mut ended = Check::of("the history ends with the final books");
    ended.looked_at(1);
    if history.end.is_none() {
        ended.broken(|| "no `final` line".to_owned());
    }
    verdict.add(ended, |verdict| &mut verdict.undecided);
    check_end(history, &mut verdict);
    verdict.closed()
}

/// Compares the callers' outcomes with the final books.
fn check_end(mut history: History, verdict: &mut Verdict) {
    let Some(end) = history.end.take() else { return };
    check_empty(&history, &end, verdict);
    // If a claim got no response, its share is taken from the books.
    for entry in &end.journal {
        history.transfers.got(&entry.id, entry.amount);
    }
    let mut once = Once::new(&history.transfers);
    let mut balances = Balances::new(history.openings, history.overdraft);
    let mut known = Check::of("the books contain only the run's accounts");
    let number = |name: &String| history.accounts.get(name).copied();
    for (place, entry) in (0_u64..).zip(&end.journal) {
        known.looked_at(1);
        let (Some(from), Some(to)) = (number(&entry.from), number(&entry.to)) else {
            known.broken(|| format!("{entry:?}"));
            continue;
        };
        for (account, counter, is_debit) in [(from, to, true), (to, from, false)] {
            let line = Line { account, counter, amount: entry.amount, is_debit };
            balances.moved(&line);
            match history.transfers.number(&entry.id) {
                Some(n) => once.known(n, &line),
                None => once.stranger(place, &line),
            }
        }
    }
    for (name, balance) in &end.balances {
        match number(name) {
            Some(account) => balances.stands(account, i128::from(*balance)),
            None => known.broken(|| name.clone()),
        }
    }
    verdict.add(known, |verdict| &mut verdict.unexplained);
    once.finish().report(balances.unread() == 0, verdict);
    balances.report(verdict);
}

/// An envelope that rejected a claim as empty must be empty at the end.
fn check_empty(history: &History, end: &End, verdict: &mut Verdict) {
    let mut late = Check::of("no claim was rejected while shares were left");
    let with_money = end.balances.iter().filter(|(_, balance)| **balance > 0);
    let with_money: HashSet<u32> =
        with_money.filter_map(|(name, _)| history.accounts.get(name).copied()).collect();
    for refused in history.transfers.refused("ENVELOPE_EMPTY") {
        late.looked_at(1);
        if with_money.contains(&refused.debit) {
            late.broken(|| format!("{refused:?}"));
        }
    }
    if late.facts > 0 {
        verdict.add(late, |verdict| &mut verdict.wrong);
    }
}

/// Checks the binary files of a long run.
fn check_kept(record: &RunRecord, files: &Files) -> anyhow::Result<Verdict> {
    let kept = Kept::read(record.intents(), &files.told())?;
    let index = TransferIndex::of(&kept);
    let legs = Legs::of(&kept);
    let mut once = Once::new(&legs);
    let mut balances = Balances::new(record.openings(), false);
    let mut stands = Vec::new();
    let take = |transfer: TransferNumber, line: &Line| {
        balances.moved(line);
        legs.take(&mut once, index.owner(transfer), transfer, line);
    };
    read_statements(&files.statements(), take, |account, balance| stands.push((account, balance)))?;
    for (account, balance) in stands {
        balances.stands(account, i128::from(balance));
    }
    let mut verdict = Verdict::default();
    report_shared(&index, kept.count(), &mut verdict);
    once.finish().report(balances.unread() == 0, &mut verdict);
    balances.report(&mut verdict);
    Ok(verdict.closed())
}

/// Checks the binary files of an envelope run.
fn check_rush(record: &RunRecord, files: &Files) -> anyhow::Result<Verdict> {
    let kept = Kept::read(record.intents(), &files.told())?;
    let told = read_shares(&files.shares())?;
    ensure!(kept.count() == u64::try_from(told.len())?, "the numbers of shares and claims differ");
    let RushRecord { envelopes, balances: stands } = read_envelopes(&files.envelopes())?;
    let mut balances = Shares::balances(record.openings(), envelopes.len());
    let mut shares = Shares::new(&kept, &told);
    for envelope in &envelopes {
        shares.envelope(envelope, &mut balances);
    }
    for (account, balance) in stands {
        balances.stands(account, i128::from(balance));
    }
    let mut verdict = Verdict::default();
    shares.report(&mut verdict);
    balances.report(&mut verdict);
    Ok(verdict.closed())
}

/// Adds the check that no two requests got the same transfer id.
pub(crate) fn report_shared(index: &TransferIndex, requests: u64, verdict: &mut Verdict) {
    let mut check = Check::of("no two requests got the same transfer id");
    check.looked_at(requests);
    for n in &index.shared {
        check.broken(|| format!("request {n} shares its transfer with an earlier one"));
    }
    verdict.add(check, |verdict| &mut verdict.lost);
}

#[cfg(test)]
mod tests;
