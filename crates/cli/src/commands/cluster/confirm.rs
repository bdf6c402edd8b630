//! Asks the operator to type a confirmation before a change.

use std::io::{IsTerminal, stdin};

use app::exit::Failure;
use app::output::Screen;

/// Asks the operator to type `word`, unless `yes` is set.
///
/// # Errors
/// If another word is typed, or standard input is not a terminal.
pub(super) fn confirm(screen: &Screen, what: &str, word: &str, yes: bool) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    if !stdin().is_terminal() {
        return Err(Failure::usage(format!("this will {what}; pass --yes to confirm")));
    }
    screen.warn(format_args!("this will {what}. Type {word} to continue:"));
    let mut typed = String::new();
    stdin().read_line(&mut typed).map_err(|why| Failure::io("standard input", &why))?;
    if typed.trim() == word {
        return Ok(());
    }
    Err(Failure::usage("not confirmed; nothing was changed"))
}
