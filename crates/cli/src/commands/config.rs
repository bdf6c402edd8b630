//! `paycore config`: validates configuration files, and shows the effective settings and their
//! origins.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde::Serialize;

use super::certs;
use app::Invocation;
use app::config::{Problem, Topology, check_file};
use app::exit::Failure;
use app::output::{Paint, Show};

/// Validate configuration, show settings and generate certificates
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Validate topology and settings files
    ///
    /// A file that lists nodes is checked as a topology.
    #[command(after_help = "Example:\n  paycore config validate cluster-config/dev-3.toml")]
    Validate {
        /// Files to validate
        #[arg(value_name = "FILE", required = true)]
        files: Vec<PathBuf>,
    },
    Certs(certs::Args),
    Cert(certs::one::Args),
    /// Show the effective settings
    #[command(after_help = "Example:\n  paycore config show --origin")]
    Show {
        /// Show where each value comes from
        #[arg(long)]
        origin: bool,
    },
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    match &args.command {
        Command::Certs(args) => certs::run(args, invocation),
        Command::Cert(args) => certs::one::run(args, invocation),
        Command::Validate { files } => validate(files, invocation),
        Command::Show { origin } => show(*origin, invocation),
    }
}

#[derive(Debug, Serialize)]
struct Checked {
    file: String,
    kind: &'static str,
    ok: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    summary: Option<String>,
    problems: Vec<String>,
}

impl Show for Checked {
    fn text(&self, paint: Paint) -> String {
        match &self.summary {
            Some(summary) => format!("{} {}: {summary}", paint.good("OK"), self.file),
            None => self.problems.join("\n"),
        }
    }
}

fn validate(files: &[PathBuf], invocation: &Invocation) -> Result<(), Failure> {
    let mut wrong = 0_usize;
    for file in files {
        let checked = check(file);
        wrong = wrong.saturating_add(usize::from(!checked.ok));
        invocation.screen.show(&checked)?;
    }
    if wrong > 0 {
        return Err(Failure::config(format!("{wrong} of {} files cannot be used", files.len())));
    }
    Ok(())
}

fn check(file: &Path) -> Checked {
    let (kind, result) = if is_topology(file) {
        ("topology", Topology::load(file).map(|topology| about(&topology)))
    } else {
        ("settings", check_file(file).map(|()| "settings".to_owned()))
    };
    let (summary, problems) = match result {
        Ok(summary) => (Some(summary), Vec::new()),
        Err(problems) => (None, problems),
    };
    Checked {
        file: file.display().to_string(),
        kind,
        ok: summary.is_some(),
        summary,
        problems: problems.iter().map(Problem::to_string).collect(),
    }
}

/// Only a topology file has `nodes` or `shards`.
fn is_topology(file: &Path) -> bool {
    let table = app::input::read_text(file).ok().and_then(|text| text.parse::<toml::Table>().ok());
    table.is_some_and(|table| table.contains_key("nodes") || table.contains_key("shards"))
}

fn about(topology: &Topology) -> String {
    let nodes = topology.nodes.len();
    let spare = topology.spare_nodes();
    // An even number of nodes tolerates no more failures than one node fewer.
    let even =
        if nodes.is_multiple_of(2) { "; one fewer would tolerate as many failures" } else { "" };
    format!(
        "topology {} of {nodes} nodes ({spare} may fail{even}), {} gateways, {} shards",
        topology.name,
        topology.gateways.len(),
        topology.shards().count(),
    )
}

#[derive(Debug, Serialize)]
struct Setting {
    key: String,
    value: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
}

#[derive(Debug, Serialize)]
struct AllSettings {
    settings: Vec<Setting>,
}

impl Show for AllSettings {
    fn text(&self, paint: Paint) -> String {
        let width = self.settings.iter().map(|setting| setting.key.len()).max().unwrap_or(0);
        let lines = self.settings.iter().map(|Setting { key, value, origin }| {
            let origin = origin.as_ref().map(|origin| paint.dim(&format!("  # {origin}")));
            format!("{key:width$} = {value}{}", origin.unwrap_or_default())
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.settings.iter().map(serde_json::to_string).collect()
    }
}

fn show(with_origin: bool, invocation: &Invocation) -> Result<(), Failure> {
    let settings = invocation
        .layers
        .origins()
        .into_iter()
        .map(|(key, value, origin)| Setting {
            key,
            value,
            origin: with_origin.then(|| origin.to_string()),
        })
        .collect();
    invocation.screen.show(&AllSettings { settings })
}
