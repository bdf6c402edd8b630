//! `paycore wallet enable` and `paycore wallet disable`.

use app::exit::Failure;
use app::options::KeyArg;
use clap::ValueEnum;
use client::AttestedMethod;

use super::send;
use crate::commands::context::CliContext;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// How the tenant verifies the payer
    #[arg(value_name = "METHOD", value_enum)]
    method: Method,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Method {
    /// A one-time code
    OneTimeCode,
    /// Face recognition
    Face,
    /// A fingerprint
    Fingerprint,
}

impl From<Method> for AttestedMethod {
    fn from(method: Method) -> Self {
        match method {
            Method::OneTimeCode => Self::OneTimeCode,
            Method::Face => Self::Face,
            Method::Fingerprint => Self::Fingerprint,
        }
    }
}

pub(super) fn enable(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let password = context.read_secret("the password")?;
    send("enabled", &args.key, context, async |client, key| {
        client.enable_method(account, args.method.into(), &password, key).await
    })
}

pub(super) fn disable(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    send("disabled", &args.key, context, async |client, key| {
        client.disable_method(account, args.method.into(), key).await
    })
}
