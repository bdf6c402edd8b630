//! `paycore wallet download`: all that is kept about a wallet.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;

use app::exit::Failure;
use futures::{StreamExt, TryStreamExt};

use crate::commands::context::CliContext;

/// Download all that is kept about a wallet, as one JSON file
///
/// The file appears only when the download is complete, and only you can read it.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore wallet download acc_mei --out mei.json")]
pub(super) struct Args {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Output file
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Add what the customer may not see: metadata, holds, and the merchants' side of charges and refunds
    #[arg(long)]
    internal: bool,
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let partial = args.out.with_added_extension(format!("{}.partial", std::process::id()));
    let failed = |why: std::io::Error| Failure::io(args.out.display(), &why);
    // The rename would replace a device, a pipe or a link, such as /dev/stdout.
    if args.out.symlink_metadata().is_ok_and(|it| !it.is_file()) {
        return Err(failed(std::io::Error::other("it is not a regular file")));
    }
    app::private_files::restrict_new();
    let mut file = File::create_new(&partial).map_err(failed)?;
    let written = app::block_on(async {
        let client = context.connect().await?;
        let mut parts = if args.internal {
            client.internal_personal_data(account).await?.boxed()
        } else {
            client.personal_data(account).await?.boxed()
        };
        while let Some(part) = parts.try_next().await? {
            file.write_all(part.as_bytes()).map_err(failed)?;
        }
        file.sync_all().and_then(|()| fs::rename(&partial, &args.out)).map_err(failed)
    });
    written.inspect_err(|_| drop(fs::remove_file(&partial)))?;
    context.screen().say(format_args!("wrote {}", args.out.display()));
    Ok(())
}
