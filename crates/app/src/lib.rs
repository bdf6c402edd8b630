//! What every command and process of the `paycore` binary shares: configuration, output, exit codes, logging and signals.
//!
//! A command gets an [`Invocation`], which holds its settings and its screen, and returns an [`exit::Failure`], which
//! holds its message and exit code. Nothing here runs a server or decides about money.

pub mod config;
pub mod context;
mod endpoint_check;
pub mod exit;
pub mod input;
mod invocation;
pub mod key_file;
pub mod listen;
pub mod logging;
pub mod options;
pub mod outbound;
pub mod output;
pub mod private_files;
pub mod receivers;
pub mod replace_file;
pub mod settings_file;
pub mod signals;
pub mod stamp;
pub mod text;
mod time;
mod unanswered;

pub use invocation::{Invocation, Typed, bare_screen, block_on};
pub use time::system_time;
pub use unanswered::Unanswered;
