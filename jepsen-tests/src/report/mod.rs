//! The files of a run directory: the history in two formats, the verdict, a timeline, two plots,
//! and the logs.
//!
//! ```text
//! history.jsonl · history.edn · results.json · verdict.txt · timeline.html · latency.svg · rate.svg · cluster.toml · logs/
//! ```

mod edn;
mod export;
mod index;
mod plot;
mod timeline;
mod verdict;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use anyhow::Context;
use serde::{Deserialize, Serialize};

use crate::checkers::{Verdict, judge};
use crate::history::{Event, FaultWindow, History, JournalLine, LineKind, Meta, read};
use crate::vacuity::{self, Count};

pub(crate) use export::{Format, export};
pub(crate) use index::write as write_index;
pub(crate) use verdict::verdict;

/// A run's overall result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Ending {
    /// No violation was found, and the run was conclusive.
    Ok,
    /// A violation was found.
    Finding,
    /// The run was inconclusive.
    Vacuous,
}

impl Ending {
    pub(crate) const fn exit(self) -> u8 {
        match self {
            Self::Ok => 0,
            Self::Finding => 1,
            Self::Vacuous => 2,
        }
    }
}

/// `results.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Results {
    pub(crate) ending: Ending,
    pub(crate) meta: MetaShown,
    /// The number of histories in the checkers' self-test.
    pub(crate) self_tested: usize,
    pub(crate) verdicts: Vec<Verdict>,
    /// Why the run is inconclusive.
    pub(crate) vacuous: Vec<String>,
    /// Every fault, with its evidence.
    pub(crate) faults: Vec<FaultWindow>,
    /// Calls by kind.
    pub(crate) counts: BTreeMap<String, Count>,
    /// How long everything took to finish after the last fault.
    pub(crate) healed_ms: Option<u64>,
    /// The command line of the run.
    pub(crate) command: String,
    /// The version and path of the binary under test.
    pub(crate) version: String,
}

/// The run's parameters, without the accounts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MetaShown {
    pub(crate) seed: u64,
    pub(crate) workloads: Vec<String>,
    pub(crate) faults: Vec<String>,
    /// The requested faults that could not be injected, with the reasons.
    #[serde(default)]
    pub(crate) refused: Vec<String>,
    /// How the processes were hosted.
    pub(crate) hosts: String,
    pub(crate) duration_ms: u64,
}

impl MetaShown {
    fn of(meta: &Meta) -> Self {
        Self {
            seed: meta.seed,
            workloads: meta.workloads.clone(),
            faults: meta.faults.clone(),
            refused: meta.refused.clone(),
            hosts: meta.hosts.clone(),
            duration_ms: meta.duration_ms,
        }
    }
}

pub(crate) fn events(dir: &Path) -> anyhow::Result<Vec<Event>> {
    let path = dir.join("history.jsonl");
    let file = File::open(&path).with_context(|| format!("opening {}", path.display()))?;
    read(BufReader::new(file))
}

/// Runs the checkers on a history. `self_tested` is the number of histories in the preceding
/// self-test.
pub(crate) fn results(
    events: &[Event],
    self_tested: usize,
    about: (String, String),
) -> anyhow::Result<Results> {
    let history = History::of(events)?;
    let verdicts = judge(&history);
    let mut vacuous = vacuity::reasons(&history);
    for verdict in &verdicts {
        for what in &verdict.undecided {
            vacuous.push(format!("{} could not decide: {what}", verdict.checker));
        }
    }
    let found = verdicts.iter().any(|verdict| verdict.found > 0);
    let ending = match (found, vacuous.is_empty()) {
        (true, _) => Ending::Finding,
        (false, false) => Ending::Vacuous,
        (false, true) => Ending::Ok,
    };
    let healed = history.healed();
    let (command, version) = about;
    Ok(Results {
        ending,
        meta: MetaShown::of(&history.meta),
        self_tested,
        verdicts,
        vacuous,
        counts: vacuity::counts(&history),
        healed_ms: healed.map(|took| took / 1_000_000),
        faults: history.faults,
        command,
        version,
    })
}

/// Writes all files that are derived from a history.
pub(crate) fn write(dir: &Path, events: &[Event], results: &Results) -> anyhow::Result<()> {
    let history = History::of(events)?;
    let put = |name: &str, text: String| {
        std::fs::write(dir.join(name), text).with_context(|| format!("writing {name}"))
    };
    put("results.json", serde_json::to_string_pretty(results)?)?;
    put("verdict.txt", verdict(results))?;
    put("history.edn", edn::history(events)?)?;
    put("timeline.html", timeline::page(&history, results))?;
    put("latency.svg", plot::latency(&history))?;
    put("rate.svg", plot::rate(&history))
}

/// Builds the `final` line of a history from its last statements.
pub(crate) fn books(events: &[Event]) -> anyhow::Result<Event> {
    let history = History::of(events)?;
    let mut ids: BTreeMap<&str, &str> = BTreeMap::new();
    for op in &history.ops {
        if let (Some(id), Some(done)) = (op.call.id(), op.done()) {
            ids.insert(&done.transfer, id);
        }
    }
    let mut balances = BTreeMap::new();
    let mut journal = Vec::new();
    for (account, lines) in history.last_statements() {
        balances.insert(account.to_owned(), lines.last().map_or(0, |line| line.balance));
        let paid = lines.iter().filter(|line| line.amount < 0 || line.kind == LineKind::Return);
        for line in paid {
            let known = ids.get(line.transfer.as_str()).map(|id| (*id).to_owned());
            let mut id = known.unwrap_or_else(|| line.transfer.clone());
            let (mut from, mut to) = (account.to_owned(), line.counter.clone());
            if line.kind == LineKind::Return {
                id.push_str("/return");
                std::mem::swap(&mut from, &mut to);
            }
            let amount = line.amount.saturating_abs();
            journal.push((line.at_ms, JournalLine { id, from, to, amount }));
        }
    }
    journal.sort_by_key(|(at_ms, _)| *at_ms);
    let journal = journal.into_iter().map(|(_, line)| line).collect();
    Ok(Event::Final { balances, journal })
}
