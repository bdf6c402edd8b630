//! `paycore man`: man pages.

use std::path::PathBuf;

use app::exit::Failure;
use app::output::Screen;

/// Generate man pages
///
/// Prints paycore(1); read it with `paycore man | man -l -`. With --out, writes one page per command, such as
/// paycore-account-open.1.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore man --out ~/.local/share/man/man1")]
pub(crate) struct Args {
    /// Directory to write all pages to; created if missing
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: &Args, root: clap::Command, screen: &Screen) -> Result<(), Failure> {
    let Some(directory) = &args.out else {
        let mut page = Vec::new();
        let rendered = clap_mangen::Man::new(root.disable_help_subcommand(true)).render(&mut page);
        rendered.map_err(|why| Failure::io("cannot render the man page", &why))?;
        return screen.write(&page);
    };
    std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(root, directory))
        .map_err(|why| {
            Failure::io(format_args!("--out {}", directory.display()), &why)
                .with_hint("name a directory that you can write to")
        })?;
    screen.say(format_args!("wrote the man pages to {}", directory.display()));
    Ok(())
}
