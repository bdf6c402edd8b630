//! `paycore asset`: a tenant's own assets.

use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use clap::Subcommand;
use client::{Client, Currency};
use serde_json::json;

use super::api_view::View;
use super::context::CliContext;

/// Create and list a tenant's own assets, such as points
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create an asset, for use wherever --currency is asked for
    #[command(after_help = "Example:\n  paycore asset create PTS/0")]
    Create {
        /// Three capital letters, a slash and the number of decimals: 0 to 2, or up to 9 if the code begins with X
        #[arg(value_name = "CODE/SCALE", value_parser = read_asset)]
        asset: (String, u32),
        #[command(flatten)]
        key: KeyArg,
    },
    /// List the tenant's assets
    #[command(after_help = "Example:\n  paycore asset list")]
    List,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Create { asset: (code, scale), key, .. } => context
            .change(key, |client: Client, key| async move {
                client.create_asset(code, *scale, &key).await
            }),
        Command::List => app::block_on(async {
            let assets = context.connect().await?.assets().await?;
            let row = |it: &Currency| json!({ "currency_code": it.code(), "code": it.letters(), "scale": it.exponent() });
            let json = json!({ "assets": assets.iter().map(row).collect::<Vec<_>>() });
            let codes: Vec<_> = assets.iter().map(|it| it.code()).collect();
            let text = if codes.is_empty() { "no assets".to_owned() } else { codes.join("\n") };
            context.screen().show(&View { json, text })
        }),
    }
}

fn read_asset(text: &str) -> Result<(String, u32), &'static str> {
    let read = text
        .split_once('/')
        .and_then(|(code, scale)| Some((code.to_ascii_uppercase(), scale.parse().ok()?)));
    read.ok_or("write three letters, a slash and the number of decimals, such as PTS/0")
}
