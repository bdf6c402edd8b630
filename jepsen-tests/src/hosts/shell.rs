//! Runs system commands.

use std::path::Path;
use std::process::Command;

use anyhow::Context;

/// Runs a command, and returns its stdout. An error includes its stderr.
pub(crate) fn run(words: &[&str]) -> anyhow::Result<String> {
    let (program, args) = words.split_first().context("empty command")?;
    let output =
        Command::new(program).args(args).output().with_context(|| format!("running {program}"))?;
    let said = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "`{}`: {}", words.join(" "), said.trim());
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Whether a command succeeds.
pub(crate) fn works(words: &[&str]) -> bool {
    run(words).is_ok()
}

/// A path as a command argument.
pub(crate) fn text(path: &Path) -> String {
    path.display().to_string()
}
