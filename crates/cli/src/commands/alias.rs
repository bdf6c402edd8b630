//! `paycore alias`: readable names of accounts, kept by the cluster.

use clap::Subcommand;
use client::{AccountId, Client};
use serde::Serialize;
use wire::convert::{account_name, read_alias};
use wire::proto::v1;

use super::context::{Asked, CliContext};
use super::views::AliasScope;
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};
use app::output::{Paint, Show};

/// Manage account aliases
///
/// An alias is `acc_` followed by up to 64 letters, digits, `_`, `-` or `.`. The cluster stores it, so every caller of
/// the tenant can use it in place of the account's id until it is dropped.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create an alias for an account
    #[command(after_help = "Example:\n  paycore alias put acc_till acc_wang")]
    Put {
        /// New alias, such as acc_lin
        #[arg(value_name = "NAME")]
        alias: String,
        /// Account id, or an existing alias
        #[arg(value_name = "ACCOUNT")]
        account: String,
        #[command(flatten)]
        key: KeyArg,
        #[command(flatten)]
        reach: Connection,
    },
    /// Delete an alias
    #[command(after_help = "Example:\n  paycore alias drop acc_till")]
    Drop {
        /// Alias to delete
        #[arg(value_name = "NAME")]
        alias: String,
        #[command(flatten)]
        key: KeyArg,
        #[command(flatten)]
        reach: Connection,
    },
    /// Print the account id of an alias
    #[command(after_help = "Example:\n  paycore alias show acc_lin")]
    Show {
        /// Alias to look up
        #[arg(value_name = "NAME")]
        alias: String,
        #[command(flatten)]
        reach: Connection,
    },
}

impl Args {
    /// The flags that say how to connect to the cluster.
    pub const fn reach(&self) -> &Connection {
        match &self.command {
            Command::Put { reach, .. }
            | Command::Drop { reach, .. }
            | Command::Show { reach, .. } => reach,
        }
    }
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    match &args.command {
        Command::Put { alias, account, key, .. } => {
            let account = context.account(account)?;
            let named = v1::Alias { alias: alias.clone(), account: account_name(account) };
            let ask = |client: Client, idempotency_key| async move {
                let alias = Some(named);
                client.put_alias(v1::PutAliasRequest { idempotency_key, alias }).await
            };
            context.change(key, ask).map(|()| warn_if_shadowed(alias, Some(account), &context))
        }
        Command::Drop { alias, key, .. } => {
            let ask = |client: Client, idempotency_key| async move {
                let alias = alias.clone();
                client.delete_alias(v1::DeleteAliasRequest { idempotency_key, alias }).await
            };
            context.change(key, ask).map(|()| warn_if_shadowed(alias, None, &context))
        }
        Command::Show { alias, .. } => app::block_on(async {
            let account = context.connect().await?.alias(alias).await?;
            context.screen().show(&Named { alias, account: account.to_string() })
        }),
    }
}

/// Stores a new account's local alias in the cluster too.
///
/// A failure is only a warning: the account is open and the local alias works, and scripts may use the same local alias for
/// different accounts in different context files.
pub(super) async fn publish(
    client: &Client,
    alias: &str,
    account: AccountId,
    context: &CliContext<'_>,
) -> AliasScope {
    let cause = if read_alias(alias).is_some() {
        let alias = Some(v1::Alias { alias: alias.to_owned(), account: account_name(account) });
        // Storing the same alias again changes nothing, so a repeated command needs no fixed key.
        let request = v1::PutAliasRequest { idempotency_key: client::new_key(), alias };
        match client.put_alias(request).await {
            Ok(_) => return AliasScope::Cluster,
            Err(error) if error.code() == Some("NAME_TAKEN") => {
                "over HTTP and gRPC it already refers to another account".to_owned()
            }
            Err(error) => format!("the cluster did not confirm it ({error})"),
        }
    } else {
        "a cluster alias is `acc_` followed by a name".to_owned()
    };
    context.screen().warn(format_args!(
        "alias `{alias}` works only on this machine: {cause}; \
         to name the account for all callers, run `paycore alias put acc_NAME {account}`"
    ));
    AliasScope::Local
}

/// Commands resolve local aliases first, so one that differs from the cluster's would pay another account than HTTP does.
fn warn_if_shadowed(alias: &str, in_cluster: Option<AccountId>, context: &CliContext<'_>) {
    if let Ok(local) = context.aliases().resolve(alias)
        && Some(local) != in_cluster
    {
        context.screen().warn(format_args!(
            "on this machine `{alias}` still refers to {local}; remove it from {}",
            context.aliases().path().display()
        ));
    }
}

#[derive(Serialize)]
struct Named<'a> {
    alias: &'a str,
    account: String,
}

impl Show for Named<'_> {
    /// The account alone, so that `ACCOUNT=$(paycore alias show …)` works.
    fn text(&self, _paint: Paint) -> String {
        self.account.clone()
    }
}

impl Show for Asked {
    fn text(&self, paint: Paint) -> String {
        let word = if self.replayed { "OK (replayed)" } else { "OK" };
        format!("{} decided at {}", paint.good(word), self.transfer)
    }
}
