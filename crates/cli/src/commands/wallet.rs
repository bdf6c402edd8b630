//! `paycore wallet`: protection and authorizations.

mod authorize;
mod download;
mod methods;
mod view;

use std::time::Duration;

use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::duration;
use clap::{Subcommand, ValueEnum};
use client::{Client, NewStandingAuthorization, Posted};

use self::view::View;
use super::context::{CliContext, read_money, told};
use super::views::Done;

/// Protect wallets and authorize their payments
///
/// Every debit of a protected wallet needs an authorization and counts against its limits. Passwords are read from
/// standard input.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Make an account a protected wallet
    #[command(after_help = "Example:\n  paycore wallet protect acc_mei")]
    Protect {
        #[command(flatten)]
        args: Switch,
        /// State that you have verified the holder of each card that `card bind` has bound
        #[arg(long)]
        keep_unverified_cards: bool,
    },
    /// Switch protection off, with the password
    #[command(after_help = "Example:\n  paycore wallet unprotect acc_mei")]
    Unprotect(Switch),
    Authorize(authorize::Args),
    Allow(Allow),
    Revoke(Revoke),
    /// Let the tenant attest a face, a fingerprint or a one-time code. Needs the password
    #[command(after_help = "Example:\n  paycore wallet enable acc_mei face")]
    Enable(methods::Args),
    /// Disable such a method, and end the authorizations that it gave
    #[command(after_help = "Example:\n  paycore wallet disable acc_mei face")]
    Disable(methods::Args),
    Show(Show),
    /// Show an account's freezes, password state, limits, cards, authorizations and recent risk decisions
    #[command(after_help = "Example:\n  paycore wallet security acc_mei")]
    Security(Show),
    Default(Defaults),
    Download(download::Args),
}

#[derive(Debug, clap::Args)]
struct Switch {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    key: KeyArg,
}

/// Allow small payments without the password: a standing authorization
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore wallet allow acc_mei --payment-code --each 50.00 --daily 200.00 --currency CNY"
)]
struct Allow {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Cover charges that merchants collect with the payer's code
    #[arg(long, required_unless_present = "to", conflicts_with = "to")]
    payment_code: bool,
    /// Cover transfers and holds to this account
    #[arg(long, value_name = "PAYEE")]
    to: Option<String>,
    /// Cover the payment codes of this credit product instead of the wallet's own
    #[arg(long, value_name = "PRODUCT", conflicts_with = "to")]
    credit: Option<String>,
    /// Largest single payment
    #[arg(long, value_name = "AMOUNT")]
    each: String,
    /// Total in a day
    #[arg(long, value_name = "AMOUNT")]
    daily: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Time until it expires; the default is the maximum
    #[arg(long = "for", value_name = "TIME", value_parser = duration, default_value = "366d")]
    lasts: Duration,
    #[command(flatten)]
    key: KeyArg,
}

/// End a bound or standing authorization, or remove a device key
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore wallet revoke acc_mei auth_5f0c19a7d2e43b68")]
struct Revoke {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Id of an authorization or a device key, from `paycore wallet show`
    #[arg(value_name = "AUTHORIZATION")]
    authorization: String,
    #[command(flatten)]
    key: KeyArg,
}

/// List a wallet's authorizations, device keys and limits
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore wallet show acc_mei")]
struct Show {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
}

/// Show or set whether the tenant's new accounts are protected
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore wallet default protected")]
struct Defaults {
    /// The new setting
    #[arg(value_name = "SETTING", value_enum)]
    setting: Option<Setting>,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Setting {
    /// Unless opened with --unprotected
    Protected,
    /// Unless opened with --protected
    Unprotected,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = &CliContext::new(invocation)?;
    match &args.command {
        Command::Protect { args, keep_unverified_cards } => {
            let account = context.account(&args.account)?;
            send("protected", &args.key, context, async |client, key| {
                if *keep_unverified_cards {
                    client.protect_wallet_keeping_cards(account, key).await
                } else {
                    client.protect_wallet(account, key).await
                }
            })
        }
        Command::Unprotect(args) => {
            let account = context.account(&args.account)?;
            let password = context.read_secret("the password")?;
            send("unprotected", &args.key, context, async |client, key| {
                client.unprotect_wallet(account, &password, key).await
            })
        }
        Command::Authorize(args) => authorize::run(args, context),
        Command::Download(args) => download::run(args, context),
        Command::Allow(args) => allow(args, context),
        Command::Enable(args) => methods::enable(args, context),
        Command::Disable(args) => methods::disable(args, context),
        Command::Revoke(args) => {
            let id = view::id(&args.authorization);
            let account = context.account(&args.account)?;
            send("revoked", &args.key, context, async |client, key| {
                if id.starts_with("dk_") {
                    client
                        .revoke_device_key(&format!("accounts/{account}/device-keys/{id}"), key)
                        .await
                } else {
                    client
                        .revoke_authorization(
                            &format!("accounts/{account}/authorizations/{id}"),
                            key,
                        )
                        .await
                }
            })
        }
        Command::Show(args) => {
            let account = context.account(&args.account)?;
            let found =
                app::block_on(async { Ok(context.connect().await?.protection(account).await?) })?;
            context.screen().show(&View::protection(&found))
        }
        Command::Security(args) => {
            let account = context.account(&args.account)?;
            let found = app::block_on(async {
                Ok(context.connect().await?.security_status(account).await?)
            })?;
            context.screen().show(&View::security(&found))
        }
        Command::Default(Defaults { setting: Some(setting), key, .. }) => {
            let is_on = *setting == Setting::Protected;
            send("set", key, context, async |client, key| {
                client.protect_by_default(is_on, key).await
            })
        }
        Command::Default(_) => app::block_on(async {
            let is_on = context.connect().await?.is_protected_by_default().await?;
            context.screen().show(&View::defaults(is_on))
        }),
    }
}

fn allow(args: &Allow, context: &CliContext<'_>) -> Result<(), Failure> {
    let payer = context.account(&args.account)?;
    let payee = args.to.as_ref().map(|payee| context.account(payee)).transpose()?;
    let each = read_money(&args.each, &args.currency)?;
    let daily = read_money(&args.daily, &args.currency)?;
    let password = context.read_secret("the password")?;
    let key = args.key.idempotency_key.clone().unwrap_or_else(client::new_key);
    let mut new = NewStandingAuthorization::new(payer, &password, each, daily.amount)
        .expiring_in(args.lasts)
        .with_key(&key);
    if let Some(product) = &args.credit {
        new = new.on_credit(&client::credit::LineId::new(payer, product));
    }
    if let Some(payee) = payee {
        new = new.for_payee(payee);
    }
    app::block_on(async {
        let made = context.connect().await?.authorize_standing(&new).await;
        let made = made.map_err(|error| told(error, Some(each.currency)).with_key(&key))?;
        context.screen().show(&View::standing(&made))
    })
}

fn send(
    what: &'static str,
    key: &KeyArg,
    context: &CliContext<'_>,
    call: impl AsyncFnOnce(&Client, &str) -> Result<Posted, client::Error>,
) -> Result<(), Failure> {
    app::block_on(async {
        let sent = context.send_new(None, key, call).await?;
        context.screen().show(&Done::new(what, &sent))
    })
}
