//! `paycore session`, `paycore merchant-key` and `paycore credential`: credentials that are bound to one account.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use app::exit::Failure;
use app::options::KeyArg;
use app::output::duration;
use app::{Invocation, block_on};
use clap::Subcommand;
use client::{Client, Credential, IssuedCredential, ListPage};
use serde_json::Value;
use transcode::to_json;
use wire::proto::v1;

use super::api_view::{View, field};
use super::context::CliContext;
use super::list::flags::ListFlags;
use super::tables::when;

/// Create a customer session for one protected wallet
#[derive(Debug, clap::Args)]
pub struct SessionArgs {
    #[command(subcommand)]
    command: SessionCommand,
}

#[derive(Debug, Subcommand)]
enum SessionCommand {
    /// Create a customer session and print its secret
    ///
    /// The session can do what the wallet's owner may do, and nothing else. It lasts 30 minutes by default, and at most
    /// 24 hours. Its name goes to standard error. The address that opens the wallet has the secret, so it is shown only on a
    /// terminal and in JSON.
    #[command(after_help = "Example:\n  paycore session create acc_mei --ttl 2h --label Phone")]
    Create {
        #[command(flatten)]
        new: Create,
        /// Let it choose the payment password of a wallet that has none. Verify the customer's identity first
        #[arg(long)]
        can_set_first_password: bool,
        /// Screen that the wallet's address opens, such as /password [default: /]
        #[arg(long, value_name = "ROUTE")]
        route: Option<String>,
    },
}

/// Create a key for one merchant's server, or confirm one after a restore
#[derive(Debug, clap::Args)]
pub struct MerchantKeyArgs {
    #[command(subcommand)]
    command: MerchantKeyCommand,
}

#[derive(Debug, Subcommand)]
enum MerchantKeyCommand {
    /// Create a merchant key and print its secret
    ///
    /// The key reaches only this merchant's charges, refunds, service orders, bills and webhook. Without --ttl it lasts
    /// until it is revoked. Its name goes to standard error.
    #[command(after_help = "Example:\n  paycore merchant-key create acc_shop --label 'Web shop'")]
    Create(Create),
    /// Confirm a merchant key after a restore
    ///
    /// A key from before a restore takes payments, but refunds nothing and changes no address, because the cluster has
    /// forgotten whether you revoked it after the backup. Confirm it if your own records show that you did not.
    #[command(
        after_help = "Example:\n  paycore merchant-key confirm accounts/acc_shop/credentials/cred_5f0c19a7d2e43b69"
    )]
    Confirm {
        /// Name of the key, as `paycore credential list` shows it
        name: String,
        #[command(flatten)]
        key: KeyArg,
    },
}

/// List and revoke customer sessions and merchant keys
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List an account's valid sessions and merchant keys
    #[command(after_help = "Example:\n  paycore credential list acc_mei")]
    List {
        /// Account alias or id
        account: String,
    },
    /// End a session or a merchant key on every gateway at once
    #[command(
        after_help = "Example:\n  paycore credential revoke accounts/acc_mei/credentials/cred_5f0c19a7d2e43b68"
    )]
    Revoke {
        /// Name of the credential, as `paycore credential list` shows it
        name: String,
        /// Keep the merchant's webhook and return address, for a rotation. Or end both, because the merchant key has leaked.
        /// Required if there is either
        #[arg(long, value_name = "ACTION", value_parser = ["keep", "end"])]
        webhook: Option<String>,
        #[command(flatten)]
        key: KeyArg,
    },
}

#[derive(Debug, clap::Args)]
#[group(skip)]
struct Create {
    /// Account alias or id
    account: String,
    /// Time until it expires, such as 2h
    #[arg(long, value_name = "TIME", value_parser = duration)]
    ttl: Option<Duration>,
    /// What it is for, in up to 64 bytes
    #[arg(long, value_name = "TEXT")]
    label: Option<String>,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run_session(args: &SessionArgs, invocation: &Invocation) -> Result<(), Failure> {
    let SessionCommand::Create { ref new, can_set_first_password, ref route } = args.command;
    create(new, invocation, async |client, request| {
        let v1::CreateMerchantKeyRequest { idempotency_key, account, ttl, label } = request;
        let request = v1::CreateCustomerSessionRequest {
            idempotency_key,
            account,
            ttl,
            label,
            can_set_first_password,
            route: route.clone().unwrap_or_default(),
        };
        client.create_customer_session(&request).await
    })
}

pub fn run_merchant_key(args: &MerchantKeyArgs, invocation: &Invocation) -> Result<(), Failure> {
    match &args.command {
        MerchantKeyCommand::Create(new) => create(new, invocation, async |client, request| {
            client.create_merchant_key(&request).await
        }),
        MerchantKeyCommand::Confirm { name, key } => {
            CliContext::new(invocation)?.change(key, |client, idempotency_key| async move {
                let request = v1::ConfirmMerchantKeyRequest { idempotency_key, name: name.clone() };
                client.confirm_merchant_key(&request).await
            })
        }
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::List { account, .. } => {
            let account = context.account(account)?;
            let all =
                block_on(async { Ok(context.connect().await?.list_credentials(account).await?) })?;
            let (page, header) = (
                ListPage::new(all, String::new()),
                ["NAME", "KIND", "LABEL", "CREATED", "EXPIRES"],
            );
            ListFlags::show(context.screen(), &page, header, row)
        }
        Command::Revoke { name, webhook, key } => {
            let webhook = super::keys::keep_or_end(webhook.as_deref()).into();
            context.change(key, |client, idempotency_key| async move {
                let request =
                    v1::RevokeCredentialRequest { idempotency_key, name: name.clone(), webhook };
                client.revoke_credential(&request).await
            })
        }
    }
}

/// Prints the secret alone, so that `KEY=$(paycore … create …)` works. A session's request has every field of a merchant key's.
fn create(
    args: &Create,
    invocation: &Invocation,
    send: impl AsyncFnOnce(
        Client,
        v1::CreateMerchantKeyRequest,
    ) -> Result<IssuedCredential, client::Error>,
) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let key = args.key.idempotency_key.clone().unwrap_or_else(client::new_key);
    let ttl = args.ttl.map(TryInto::try_into).transpose();
    let request = v1::CreateMerchantKeyRequest {
        idempotency_key: key.clone(),
        account: context.account(&args.account)?.to_string(),
        ttl: ttl.map_err(|_| Failure::usage("--ttl is too long; see --help"))?,
        label: args.label.clone().unwrap_or_default(),
    };
    let issued = block_on(async { Ok(send(context.connect().await?, request).await?) });
    let issued = issued.map_err(|failure| failure.with_key(&key))?;
    let screen = context.screen();
    screen.show(&View { json: to_json(&issued), text: issued.secret.clone() })?;
    let Credential { name, expire_time, .. } = issued.credential.unwrap_or_default();
    let until = expire_time.map_or_else(|| "it is revoked".to_owned(), |at| when(Some(&at)));
    screen.say(format_args!("{name} is valid until {until}"));
    // The address has the secret, and a script's standard error ends in a log.
    if !issued.wallet_url.is_empty() && io::stderr().is_terminal() {
        screen.say(format_args!("open the wallet at {}", issued.wallet_url));
    }
    Ok(())
}

fn row(credential: &Credential) -> (Value, [String; 5]) {
    let json = to_json(credential);
    let state = if credential.needs_confirmation { " (unconfirmed)" } else { "" };
    let cells = [
        credential.name.clone(),
        format!("{}{state}", field(&json, "kind")),
        credential.label.clone(),
        when(credential.create_time.as_ref()),
        when(credential.expire_time.as_ref()),
    ];
    (json, cells)
}
