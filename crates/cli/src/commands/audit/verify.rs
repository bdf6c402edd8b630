//! `paycore audit verify`.

use std::fs::File;
use std::io::Read;
use std::path::PathBuf;

use app::Invocation;
use app::exit::{Failure, Verdict};
use app::output::{Paint, Show, one_line};
use books::{Fault, Hash, ShardSummary, Verifier};
use products::BusinessDate;
use serde::Serialize;

/// Verify an export of the books, without a cluster
///
/// Checks the hash chain, that every journal balances, and that opening balances plus postings give the closing
/// balances. Exits with 1 and names the line of the first fault, or the shard whose first or last days are missing.
/// Exits with 2 if a shard's last day has no trusted hash.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore audit verify books.jsonl --untrusted")]
pub(super) struct Verify {
    /// File written by `paycore audit export`, or - for standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Require a day with this hash, which proves that day and its shard's earlier ones. Give one for each shard
    #[arg(long, value_name = "HASH", value_delimiter = ',')]
    trusted_hash: Vec<Hash>,
    /// Accept a shard that lacks days at either end of the export, because it was down on those dates
    #[arg(long)]
    allow_gaps: bool,
    /// Accept days that no trusted hash proves, although a forger could have recomputed them
    #[arg(long)]
    untrusted: bool,
}

impl Verify {
    pub(super) fn run(&self, invocation: &Invocation) -> Result<(), Failure> {
        let name = self.file.display();
        let unreadable = |why| Failure::io(&name, &why);
        let invalid = |fault: Fault| {
            Failure::verdict(Verdict::Violated, one_line(&format!("{name}: {fault}")))
        };
        let input: Box<dyn Read> = if self.file.as_os_str() == "-" {
            Box::new(std::io::stdin())
        } else {
            Box::new(File::open(&self.file).map_err(unreadable)?)
        };
        let mut verifier = Verifier::new(&self.trusted_hash);
        for line in app::input::lines(input) {
            verifier.line(&line.map_err(unreadable)?).map_err(invalid)?;
        }
        let (from, to) = verifier.range().unwrap_or_default();
        let shards = verifier.finish().map_err(invalid)?;
        let mut gaps = Vec::new();
        for gap in books::gaps(&shards, from, to) {
            let problem = format!("{} {}", group_name(gap.shard, shards.len()), gap.problem);
            if !self.allow_gaps {
                let problem = format!("days are missing: {problem}");
                return Err(invalid(Fault { line: None, day: None, problem }).with_hint(
                    "export the books again; if `paycore audit seals` never listed those days, pass --allow-gaps",
                ));
            }
            gaps.push(problem);
        }
        let is_proven = |it: &ShardSummary| it.trusted_through == it.last.map(|(date, _)| date);
        let unproven = shards.iter().position(|shard| !is_proven(shard));
        if let Some(shard) = unproven.filter(|_| !self.untrusted) {
            let what = format!(
                "{name} is consistent, but no trusted hash proves the last day of {}",
                group_name(shard, shards.len())
            );
            return Err(Failure::verdict(Verdict::Undecided, what).with_hint(
                "pass each shard's saved hash of that day with --trusted-hash, or pass --untrusted",
            ));
        }
        let shards = shards.iter().enumerate().map(Shard::new).collect();
        invocation.screen.show(&Report { is_trusted: unproven.is_none(), shards, gaps })
    }
}

fn group_name(shard: usize, groups: usize) -> String {
    if shard.saturating_add(1) == groups { "meta".to_owned() } else { format!("shard {shard}") }
}

#[derive(Serialize)]
struct Report {
    is_trusted: bool,
    shards: Vec<Shard>,
    gaps: Vec<String>,
}

#[derive(Serialize)]
struct Shard {
    shard: usize,
    days: u64,
    journals: u64,
    audit_records: u64,
    first_date: Option<BusinessDate>,
    previous_hash: Option<String>,
    last_date: Option<BusinessDate>,
    hash: Option<String>,
    trusted_through: Option<BusinessDate>,
    unchecked_openings: u64,
}

impl Shard {
    fn new((shard, summary): (usize, &ShardSummary)) -> Self {
        let ShardSummary { days, journals, audit_records, first, last, trusted_through, .. } =
            *summary;
        let [(first_date, previous_hash), (last_date, hash)] =
            [first, last].map(|day| day.map(|(date, hash)| (date, hash.to_string())).unzip());
        Self {
            shard,
            days,
            journals,
            audit_records,
            first_date,
            previous_hash,
            last_date,
            hash,
            trusted_through,
            unchecked_openings: summary.unchecked_openings,
        }
    }

    fn text(&self) -> String {
        let Self { days, journals, audit_records, first_date, last_date, hash, .. } = self;
        let (Some(first), Some(last), Some(hash)) = (first_date, last_date, hash) else {
            return "no days".to_owned();
        };
        let trust = self.trusted_through.map(|date| format!("trusted through {date}"));
        format!(
            "{first} to {last} · days {days} · journals {journals} · audit records {audit_records}\n    {hash} · {}",
            trust.as_deref().unwrap_or("no trusted hash given")
        )
    }
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let word = if self.is_trusted { "VERIFIED" } else { "CONSISTENT" };
        let verdict = if self.gaps.is_empty() {
            paint.good(word)
        } else {
            paint.bold(&format!("{word} WITH GAPS"))
        };
        let mut text = format!("{verdict} hash chain, journals and balances");
        for shard in &self.shards {
            let name = group_name(shard.shard, self.shards.len());
            text.push_str(&format!("\n  {name}: {}", shard.text()));
            if shard.unchecked_openings > 0 {
                text.push_str(&format!(
                    "\n    not checked: the opening balances of {} accounts, whose currency has overdraft or external accounts",
                    shard.unchecked_openings
                ));
            }
        }
        text.extend(self.gaps.iter().map(|gap| format!("\n  gap: {gap}")));
        text
    }
}
