//! `paycore household`: billers, links and mandates.

use app::exit::Failure;
use app::options::KeyArg;
use app::{Invocation, block_on};
use clap::{Subcommand, ValueEnum};
use client::NewStandingAuthorization;
use client::households::{BillLink, BillerKind, Household};
use transcode::to_json;

use super::api_view::{View, field, id, money};
use super::context::{CliContext, read_money, told};

/// Register billers, and link wallets to their household bills
///
/// A biller sends a bill with `paycore charge create --bill-link`, and the customer pays it with `paycore pay`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Register an account as a biller, or remove it
    #[command(after_help = "Example:\n  paycore household biller acc_water water")]
    Biller {
        /// Account alias or id
        account: String,
        /// What it bills for
        #[arg(value_enum)]
        kind: Kind,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Link a wallet's customer number at a biller, and print the link's name
    #[command(after_help = "Example:\n  paycore household link acc_mei acc_water 20481234")]
    Link {
        /// Wallet alias or id
        account: String,
        /// Biller alias or id
        biller: String,
        /// Customer number at the biller
        number: String,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Remove a link with its mandate, and close its unpaid bills
    #[command(
        after_help = "Example:\n  paycore household unlink accounts/acc_mei/bill-links/link_5f0c19a7d2e43b68"
    )]
    Unlink {
        /// Name of the link
        link: String,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Give a mandate that pays a link's bills from the balance, for 366 days
    ///
    /// The password is read from standard input. `paycore wallet revoke` ends the mandate.
    #[command(
        after_help = "Example:\n  paycore household autopay accounts/acc_mei/bill-links/link_5f0c19a7d2e43b68 200.00 --currency CNY"
    )]
    Autopay {
        /// Name of the link
        link: String,
        /// Most that it pays in a calendar month
        cap: String,
        /// ISO 4217 currency code, such as CNY
        #[arg(long, value_name = "CODE")]
        currency: String,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Show a wallet's links and unpaid bills, and the billers
    #[command(after_help = "Example:\n  paycore household show acc_lan")]
    Show {
        /// Wallet alias or id
        account: String,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    /// Water
    Water,
    /// Electricity
    Power,
    /// Gas or heating
    Gas,
    /// Anything else
    Other,
    /// Remove the biller
    None,
}

impl From<Kind> for BillerKind {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Water => Self::Water,
            Kind::Power => Self::Power,
            Kind::Gas => Self::Gas,
            Kind::Other => Self::Other,
            Kind::None => Self::None,
        }
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let key_of = |key: &KeyArg| key.idempotency_key.clone().unwrap_or_else(client::new_key);
    match &args.command {
        Command::Biller { account, kind, key } => {
            let (account, kind) = (context.account(account)?, (*kind).into());
            context.change(key, |client, key| async move {
                client.set_biller(account, kind, &key).await
            })
        }
        Command::Link { account, biller, number, key } => {
            let (wallet, biller) = (context.account(account)?, context.account(biller)?);
            block_on(async {
                let (client, key) = (context.connect().await?, key_of(key));
                let link = client.create_bill_link(wallet, biller, number, &key).await;
                let link = link.map_err(|error| told(error, None).with_key(&key))?;
                context.screen().show(&View { json: to_json(&link), text: link.name })
            })
        }
        Command::Unlink { link, key } => context
            .change(key, |client, key| async move { client.remove_bill_link(link, &key).await }),
        Command::Autopay { link, cap, currency, key } => {
            let (cap, key) = (read_money(cap, currency)?, key_of(key));
            let password = context.read_secret("the password")?;
            let new = NewStandingAuthorization::for_bills(link, &password, cap).with_key(&key);
            block_on(async {
                let made = context.connect().await?.authorize_standing(&new).await;
                let made = made.map_err(|error| told(error, Some(cap.currency)).with_key(&key))?;
                context.screen().show(&View { json: to_json(&made), text: id(&made.name).into() })
            })
        }
        Command::Show { account } => {
            let wallet = context.account(account)?;
            let found = block_on(async { Ok(context.connect().await?.household(wallet).await?) })?;
            context.screen().show(&View { json: to_json(&found), text: text(&found) })
        }
    }
}

fn text(household: &Household) -> String {
    let mut lines = Vec::from_iter(household.links.is_empty().then(|| "no links".to_owned()));
    for link in &household.links {
        let BillLink { name, biller_account, customer_number, bills, mandate, .. } = link;
        lines.push(format!("{name}\n  number   {customer_number} at {}", id(biller_account)));
        lines.extend(mandate.iter().map(|it| {
            format!("  mandate  {}, up to {} a month", id(&it.name), money(it.payment_max.as_ref()))
        }));
        lines
            .extend(link.is_mandate_ended.then(|| "  mandate  ended by a new password".to_owned()));
        lines.extend(bills.iter().map(|it| {
            let state = if it.is_overdue { "overdue" } else { "unpaid" };
            let amount = money(it.amount.as_ref());
            format!("  {state:<9}{}, {amount} due {}", id(&it.charge), it.due_date)
        }));
    }
    lines.extend(household.billers.iter().map(|it| {
        format!("biller     {}, {}", id(&it.biller_account), field(&to_json(it), "kind"))
    }));
    lines.join("\n")
}
