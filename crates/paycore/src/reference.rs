//! `paycore reference`: the pages under `docs/reference`, generated from the command tree, the configuration types and the
//! error catalogue.

mod commands;
mod configuration;
mod errors;
mod page;

use std::path::PathBuf;

use app::exit::Failure;
use app::output::Screen;

/// Generate the CLI, configuration and error reference
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore reference --out docs/reference")]
pub(crate) struct Args {
    /// Directory for cli.md, configuration.md and errors.md; created if missing
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

pub(crate) fn run(args: &Args, root: clap::Command, screen: &Screen) -> Result<(), Failure> {
    for (name, page) in [
        ("cli.md", commands::page(root)),
        ("configuration.md", configuration::page()),
        ("errors.md", errors::page()),
    ] {
        let path = args.out.join(name);
        std::fs::create_dir_all(&args.out)
            .and_then(|()| std::fs::write(&path, page.finish()))
            .map_err(|why| {
                Failure::io(path.display(), &why)
                    .with_hint("give --out a directory that you can write to")
            })?;
        screen.say(format_args!("wrote {}", path.display()));
    }
    Ok(())
}
