//! `paycore unclaimed`: funds that could not be credited to their receivers.

use clap::Subcommand;
use client::{Client, Unclaimed, UnclaimedId};
use serde::Serialize;
use wire::convert::unclaimed_id;

use super::context::CliContext;
use super::views::{Amount, Done};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show, time};

/// List and release funds that could not be credited
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    List(List),
    Release(Release),
}

/// List the unclaimed funds of all tenants
///
/// An example is an envelope share that waits for a frozen account. Operators only.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore unclaimed list")]
struct List {}

/// Pay unclaimed funds to another account
///
/// Funds can be released once, and only if the original receiver can never be credited. If the new account cannot be
/// credited either, they stay in the list, possibly under a new id. Operators only.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore unclaimed release ord_0192000000008200800000000deadb12 acc_lin"
)]
struct Release {
    /// Id from `paycore unclaimed list`
    #[arg(value_name = "UNCLAIMED", value_parser = |name: &str| unclaimed_id("name", name))]
    unclaimed: UnclaimedId,
    /// Alias or id of the account to credit
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::List(_) => app::block_on(async {
            let found = context.connect().await?.unclaimed().await?;
            context.screen().show(&Listed { unclaimed: found.iter().map(Row::new).collect() })
        }),
        Command::Release(args) => {
            let credit = context.account(&args.account)?;
            let send = async |client: &Client, key: &str| {
                client.release_unclaimed(args.unclaimed, credit, key).await
            };
            app::block_on(async {
                let sent = context.send_new(None, &args.key, send).await?;
                context.screen().show(&Done::new("released", &sent))
            })
        }
    }
}

#[derive(Debug, Serialize)]
struct Listed {
    unclaimed: Vec<Row>,
}

#[derive(Debug, Serialize)]
struct Row {
    name: String,
    receiver_account: String,
    amount: Amount,
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_time: Option<String>,
}

impl Row {
    fn new(found: &Unclaimed) -> Self {
        Self {
            name: found.id.to_string(),
            receiver_account: found.receiver.to_string(),
            amount: Amount::new(found.amount, found.currency),
            retry_time: found.retry_at.map(time),
        }
    }
}

impl Show for Listed {
    fn text(&self, _: Paint) -> String {
        if self.unclaimed.is_empty() {
            return "nothing is unclaimed".to_owned();
        }
        let line = |Row { name, receiver_account, amount, retry_time }: &Row| {
            let next = retry_time.as_ref().map(|at| format!("offered again {at}"));
            let next = next.as_deref().unwrap_or("can be released");
            format!("{name}  {amount}  for {receiver_account}  {next}")
        };
        self.unclaimed.iter().map(line).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.unclaimed.iter().map(serde_json::to_string).collect()
    }
}
