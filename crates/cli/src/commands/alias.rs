//! `paycore alias`: readable names of accounts, kept by the cluster.

use clap::Subcommand;
use client::{AccountId, Client};
use serde::Serialize;
use wire::convert::{account_name, read_alias};
use wire::proto::v1;

use super::context::{Asked, CliContext, Sent};
use super::views::AliasScope;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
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
    },
    /// Delete an alias
    #[command(after_help = "Example:\n  paycore alias drop acc_till")]
    Drop {
        /// Alias to delete
        #[arg(value_name = "NAME")]
        alias: String,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Print the account id of an alias
    #[command(after_help = "Example:\n  paycore alias show acc_lin")]
    Show {
        /// Alias to look up
        #[arg(value_name = "NAME")]
        alias: String,
    },
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Put { alias, account, key, .. } => {
            let account = context.account(account)?;
            let named = v1::Alias { alias: alias.clone(), account: account_name(account) };
            let ask = |client: Client, idempotency_key| async move {
                let alias = Some(named);
                client.put_alias(v1::PutAliasRequest { idempotency_key, alias }).await
            };
            context.change(key, ask).map(|()| remove_local(alias, &context))
        }
        Command::Drop { alias, key, .. } => {
            let ask = |client: Client, idempotency_key| async move {
                let alias = alias.clone();
                client.delete_alias(v1::DeleteAliasRequest { idempotency_key, alias }).await
            };
            context.change(key, ask).map(|()| remove_local(alias, &context))
        }
        Command::Show { alias, .. } => app::block_on(async {
            let account = context.connect().await?.alias(alias).await?;
            context.screen().show(&Named { alias, account: account.to_string() })
        }),
    }
}

/// Refuses an alias that was given on this machine and is still in use.
pub(super) fn check_unused(alias: &str, context: &CliContext<'_>) -> Result<(), Failure> {
    if !context.aliases().given(alias).is_empty()
        && let Some(account) = context.find_account(alias)?
    {
        return Err(Failure::usage(format!("alias `{alias}` already refers to {account}"))
            .with_hint("choose another alias, or delete this one with `paycore alias drop`"));
    }
    Ok(())
}

/// Stores a new account's alias in the cluster, or else in the context file. Returns `None` if the
/// command is a retry and the alias has since been moved.
///
/// An alias that is taken in the cluster is kept locally too, so that a later command stops instead
/// of paying the other account.
pub(super) async fn give(
    opened: &Sent,
    alias: &str,
    account: AccountId,
    context: &CliContext<'_>,
) -> Result<Option<AliasScope>, Failure> {
    let (mut aliases, screen) = (context.aliases().clone(), context.screen());
    if aliases.local(alias)? != Some(account) {
        aliases.check_new(alias)?;
    }
    let is_repeated = opened.posted.replayed && aliases.given(alias).contains(&account);
    let problem = if read_alias(alias).is_some() {
        let named = Some(v1::Alias { alias: alias.to_owned(), account: account_name(account) });
        // Storing the same alias again changes nothing, so a repeated command needs no fixed key.
        let request = v1::PutAliasRequest { idempotency_key: client::new_key(), alias: named };
        match opened.client.put_alias(request).await {
            Ok(_) => None,
            Err(error) if error.code() == Some("NAME_TAKEN") => {
                if is_repeated && !aliases.contains(alias) {
                    screen.warn(format_args!("alias `{alias}` now refers to another account"));
                    return Ok(None);
                }
                if !is_repeated {
                    check_unused(alias, context)?;
                }
                Some(
                    "in the cluster it refers to another account, so commands will refuse it"
                        .to_owned(),
                )
            }
            Err(error) => Some(format!("the cluster did not confirm it ({error})")),
        }
    } else {
        Some("a cluster alias is `acc_` followed by a name".to_owned())
    };
    if let Err(why) = aliases.label(alias, account, Some(opened.posted.at)) {
        screen.warn(format_args!("cannot remember the alias for display: {why}"));
    }
    let Some(problem) = problem else { return Ok(Some(AliasScope::Cluster)) };
    aliases.add(alias, account)?;
    screen.warn(format_args!(
        "alias `{alias}` is kept only on this machine: {problem}; \
         to name the account for all callers, run `paycore alias put acc_NAME {account}`"
    ));
    Ok(Some(AliasScope::Local))
}

/// Removes this tenant's local alias of that name, which the user's explicit command replaces.
fn remove_local(alias: &str, context: &CliContext<'_>) {
    let (alias, mut aliases) = (app::context::bare(alias), context.aliases().clone());
    let removed = app::block_on(async {
        if let Some(local) = aliases.local(alias)?
            && aliases.belongs_to(&context.connect().await?, alias, local).await?
        {
            aliases.remove(alias)?;
            context.screen().say(format_args!("removed the local alias `{alias}` for {local}"));
        }
        Ok(())
    });
    if let Err(why) = removed {
        context.screen().warn(format_args!("`{alias}` is still in the context file: {why}"));
    }
}

#[derive(Serialize)]
struct Named<'a> {
    alias: &'a str,
    account: String,
}

impl Show for Named<'_> {
    /// Prints only the account, so that `ACCOUNT=$(paycore alias show …)` works.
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
