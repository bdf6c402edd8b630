//! `paycore tables`: fees and limits, each in force from a time of its own.

use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

use clap::Subcommand;
use client::Client;
use jiff::Timestamp;
use serde::Serialize;
use wire::proto::v1;

use super::context::CliContext;
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};
use app::output::{Paint, Show};

/// Publish fees and limits, and see what was in force when
///
/// An operator's command. A table is published an hour before it takes effect at the least, and is
/// never changed. `cards` has what money between accounts and cards costs, and how much may move;
/// what it leaves out stays as it is without it:
///
///   {"order_max_minor": 5000000, "others_order_max_minor": 1000000,
///    "others_month_max_minor": 1000000,
///    "day_max_minor": [1000000, 2000000, 5000000, 10000000, 20000000],
///    "repayment": {"fee_ppm": 1000, "fee_min_minor": 10, "month_free_minor": 500000},
///    "withdrawal": {"fee_ppm": 1000, "fee_min_minor": 10}}
///
/// `payments` has what customers may pay by codes and out of their accounts, in the same way:
///
///   {"static_code_day_max_minor": 50000, "code_day_max_minor": 100000,
///    "confirmed_code_day_max_minor": 500000, "class_1_ever_max_minor": 100000,
///    "class_2_year_max_minor": 10000000, "class_3_year_max_minor": 20000000}
///
/// `bank_days` has when banks count what their cards are repaid, for a bank that does so until
/// 22:00, and not on holidays:
///
///   {"cut_off_minute": 1320, "closed": ["2027-02-06", "2027-02-07"]}
///
/// `charges` has what merchants agree to, in parts of a million:
///
///   {"fee_ppm": 6000, "share_cap_ppm": 300000}
///
/// Tables of other names are kept for programs of your own.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Publish a table
    #[command(
        after_help = "Example:\n  paycore tables publish cards --effective 2027-01-01T00:00:00+08:00 --file cards.json"
    )]
    Publish {
        /// Its name
        #[arg(value_name = "NAME")]
        name: String,
        /// From when on it is in force
        #[arg(long, value_name = "TIME")]
        effective: Timestamp,
        /// A file with its content: a JSON document of at most 3,072 bytes
        #[arg(long, value_name = "FILE")]
        file: PathBuf,
        #[command(flatten)]
        key: KeyArg,
        #[command(flatten)]
        reach: Connection,
    },
    /// Withdraw a table that takes effect an hour from now at the earliest
    #[command(
        after_help = "Example:\n  paycore tables withdraw cards --effective 2027-01-01T00:00:00+08:00"
    )]
    Withdraw {
        /// Its name
        #[arg(value_name = "NAME")]
        name: String,
        /// From when on it would be in force
        #[arg(long, value_name = "TIME")]
        effective: Timestamp,
        #[command(flatten)]
        key: KeyArg,
        #[command(flatten)]
        reach: Connection,
    },
    /// Show the table that is in force now, or was or will be at a time
    ///
    /// With every value that applies then: what no published table names is built in.
    #[command(after_help = "Example:\n  paycore tables show cards --at 2026-12-31T23:59:59+08:00")]
    Show {
        /// Its name
        #[arg(value_name = "NAME")]
        name: String,
        /// When
        #[arg(long, value_name = "TIME")]
        at: Option<Timestamp>,
        #[command(flatten)]
        reach: Connection,
    },
}

impl Args {
    /// The flags that say how to connect to the cluster.
    pub const fn reach(&self) -> &Connection {
        match &self.command {
            Command::Publish { reach, .. }
            | Command::Withdraw { reach, .. }
            | Command::Show { reach, .. } => reach,
        }
    }
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    match &args.command {
        Command::Publish { name, effective, file, key, .. } => {
            let content = fs::read_to_string(file);
            let content = content.map_err(|why| Failure::io(file.display(), &why))?;
            let table = v1::Table {
                name: name.clone(),
                effective_time: Some(SystemTime::from(*effective).into()),
                content,
                ..v1::Table::default()
            };
            let ask = |client: Client, idempotency_key| async move {
                let table = Some(table);
                client.publish_table(v1::PublishTableRequest { idempotency_key, table }).await
            };
            context.change(key, ask)
        }
        Command::Withdraw { name, effective, key, .. } => {
            let (name, at) = (name.clone(), SystemTime::from(*effective).into());
            let ask = |client: Client, idempotency_key| async move {
                let effective_time = Some(at);
                let request = v1::WithdrawTableRequest { idempotency_key, name, effective_time };
                client.withdraw_table(request).await
            };
            context.change(key, ask)
        }
        Command::Show { name, at, .. } => app::block_on(async {
            let at_time = at.map(|at| SystemTime::from(at).into());
            let request = v1::GetTableRequest { name: name.clone(), at_time };
            let table = context.connect().await?.table(request).await?;
            let found = Found::new(table);
            context.screen().say(format_args!("{}", found.origin()));
            context.screen().show(&found)
        }),
    }
}

#[derive(Serialize)]
struct Found {
    name: String,
    is_built_in: bool,
    effective_time: String,
    version: u64,
    content: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    applied_content: String,
}

impl Found {
    fn new(table: v1::Table) -> Self {
        let v1::Table { name, effective_time, version, content, is_built_in, applied_content } =
            table;
        let effective_time = when(effective_time.as_ref());
        Self { name, is_built_in, effective_time, version, content, applied_content }
    }

    /// Where its values come from.
    fn origin(&self) -> String {
        if self.is_built_in {
            return "built in: no published table is in force at that time".to_owned();
        }
        let is_whole = self.applied_content.is_empty();
        let rest = if is_whole { "" } else { "; what it does not name is built in" };
        format!("published, and in force from {}{rest}", self.effective_time)
    }
}

impl Show for Found {
    fn text(&self, _paint: Paint) -> String {
        let is_whole = self.applied_content.is_empty();
        let all = if is_whole { &self.content } else { &self.applied_content };
        all.trim_end().to_owned()
    }
}

/// A time of the wire, for people; `-` for none.
pub(super) fn when(at: Option<&prost_types::Timestamp>) -> String {
    let read = at.and_then(wire::convert::read_time);
    read.map_or_else(|| "-".to_owned(), app::output::time)
}
