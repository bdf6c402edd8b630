//! `paycore completions`: shell completion scripts.

use app::exit::Failure;
use app::output::Screen;
use clap_complete::Shell;

/// Print a shell completion script
///
/// For bash or zsh, add `source <(paycore completions SHELL)` to the shell's startup file. For fish, save the script as
/// `~/.config/fish/completions/paycore.fish`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore completions bash")]
pub(crate) struct Args {
    /// Shell to generate the script for
    #[arg(value_enum)]
    shell: Shell,
}

pub(crate) fn run(args: &Args, mut root: clap::Command, screen: &Screen) -> Result<(), Failure> {
    // The generator panics on a write error, so it must not write to a pipe itself.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut root, "paycore", &mut script);
    screen.write(&script)
}
