//! `paycore payee`: what payers see of an account.

use app::exit::Failure;
use app::options::KeyArg;
use app::{Invocation, block_on};
use clap::Subcommand;
use client::{Payee, SetPayeeRequest};

use super::api_view::{View, id};
use super::context::CliContext;

/// Set or show the name that payers see, a wallet's handle, and a checkout's return address
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set an account's display name or return address
    ///
    /// A flag that is left out keeps its value, and an empty one clears it. A merchant key can set only --return-url.
    #[command(
        after_help = "Example:\n  paycore payee set acc_shop --name 'Corner Shop' --return-url https://shop.example/paid"
    )]
    #[command(group = clap::ArgGroup::new("change").args(["name", "return_url"]).multiple(true).required(true))]
    Set {
        /// Account alias or id
        account: String,
        /// Name that every customer of the tenant can read, in up to 64 bytes
        #[arg(long, value_name = "TEXT")]
        name: Option<String>,
        /// Address to which the checkout returns: https, or http on loopback
        #[arg(long, value_name = "URL")]
        return_url: Option<String>,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Set the phone number or handle by which payers find a wallet
    #[command(after_help = "Example:\n  paycore payee handle acc_mei mei.lin")]
    Handle {
        /// Account alias or id
        account: String,
        /// Phone number or handle, unique in the tenant
        handle: Option<String>,
        /// Remove the wallet's handle
        #[arg(long, conflicts_with = "handle")]
        remove: bool,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Find the wallet that has a phone number or handle
    #[command(after_help = "Example:\n  paycore payee find @lan")]
    Find {
        /// Phone number or handle
        handle: String,
    },
    /// Show what payers see of an account
    #[command(after_help = "Example:\n  paycore payee show acc_shop")]
    Show {
        /// Account alias or id
        account: String,
    },
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Set { account, name, return_url, key } => {
            let account = context.account(account)?;
            context.change(key, |client, idempotency_key| async move {
                let request = SetPayeeRequest {
                    idempotency_key,
                    account: account.to_string(),
                    display_name: name.clone(),
                    return_url: return_url.clone(),
                };
                client.set_payee(&request).await
            })
        }
        Command::Handle { account, handle, remove, key } => {
            let handle = handle.as_deref().unwrap_or_default();
            if handle.is_empty() && !remove {
                return Err(Failure::usage("HANDLE is empty; give a handle, or add --remove"));
            }
            let account = context.account(account)?;
            context.change(key, |client, key| async move {
                client.set_handle(account, handle, &key).await
            })
        }
        Command::Find { handle } => block_on(async {
            context.screen().show(&view(&context.connect().await?.find_payee(handle).await?))
        }),
        Command::Show { account } => {
            let account = context.account(account)?;
            block_on(async {
                context.screen().show(&view(&context.connect().await?.payee(account).await?))
            })
        }
    }
}

fn view(payee: &Payee) -> View {
    let rows: [(&str, &str); 5] = [
        ("account", id(&payee.account)),
        ("name", &payee.display_name),
        ("handle", &payee.handle),
        ("currency", &payee.currency_code),
        ("returns to", &payee.return_url),
    ];
    let line = |(label, value): (&str, &str)| {
        format!("{label:<11}{}", if value.is_empty() { "-" } else { value })
    };
    View { json: transcode::to_json(payee), text: rows.map(line).join("\n") }
}
