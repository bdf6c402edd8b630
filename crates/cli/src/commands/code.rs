//! `paycore code`: QR codes for payments in person.

use clap::Subcommand;
use client::ChargeId;
use qrcode::QrCode;
use qrcode::render::unicode::Dense1x2;
use serde::Serialize;
use wire::convert::{CODE, account_name, charge_name};

use super::charge::read_charge;
use super::context::CliContext;
use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// Show payment QR codes
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show a merchant's static code; the payer enters the amount
    #[command(after_help = "Example:\n  paycore code merchant acc_shop")]
    Merchant(One),
    /// Show the code that pays a charge
    #[command(after_help = "Example:\n  paycore code charge chg_0192000000008500800000000deadb12")]
    Charge(OfCharge),
    /// Show a customer's payment code, valid for one payment within a minute
    ///
    /// The merchant scans it and runs `paycore charge collect`.
    #[command(after_help = "Example:\n  paycore code payer acc_lin")]
    Payer {
        /// Pay with the customer's credit line of this product, such as pay-later
        #[arg(long, value_name = "PRODUCT")]
        credit: Option<String>,
        #[command(flatten)]
        args: One,
    },
}

#[derive(Debug, clap::Args)]
struct One {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
}

#[derive(Debug, clap::Args)]
struct OfCharge {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let (code, expire_time) = match &args.command {
        Command::Merchant(One { account, .. }) => {
            (format!("{CODE}{}", account_name(context.account(account)?)), None)
        }
        Command::Charge(OfCharge { charge, .. }) => {
            (format!("{CODE}{}", charge_name(*charge)), None)
        }
        Command::Payer { credit, args: One { account, .. } } => {
            let payer = context.account(account)?;
            app::block_on(async {
                let product = credit.as_deref().unwrap_or_default();
                let made = context.connect().await?.credit_payment_code(payer, product).await?;
                Ok::<_, Failure>((made.code, Some(time(made.expires_at))))
            })?
        }
    };
    context.screen().show(&CodeView { code, expire_time })
}

#[derive(Debug, Serialize)]
struct CodeView {
    code: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    expire_time: Option<String>,
}

impl Show for CodeView {
    fn text(&self, paint: Paint) -> String {
        let drawn = QrCode::new(&self.code).map(|code| code.render::<Dense1x2>().build());
        let drawn = drawn.unwrap_or_default();
        let drawn: Vec<String> = drawn.lines().map(|line| paint.printed(line)).collect();
        let until = self.expire_time.as_ref().map(|at| format!("\nvalid until {at}"));
        let code = paint.bold(&self.code);
        format!("{}\n{code}{}", drawn.join("\n"), until.unwrap_or_default())
    }
}
