//! `paycore password`: sets and checks a customer's payment password.

use clap::Subcommand;
use client::{Client, PasswordRequest};

use super::context::CliContext;
use super::views::Done;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// Set and check payment passwords
///
/// Passwords are read from standard input, which keeps them out of process listings and shell history.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Set(Set),
    /// Check a password, authorising one payment within 5 minutes
    ///
    /// Five wrong attempts in a row lock the password for 3 hours.
    #[command(after_help = "Example:\n  paycore password check acc_lin")]
    Check(One),
}

/// Set or remove a password of 6 to 64 bytes
///
/// A change also ends the wallet's sessions, device keys, authorizations, card autopays and plans.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore password set acc_lin --change")]
struct Set {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Read the current password first, then the new one
    #[arg(long)]
    change: bool,
    /// Replace or remove a password without the current one. Operators only
    #[arg(long, conflicts_with = "change")]
    reset: bool,
    /// Remove the password, and read no new one
    #[arg(long)]
    remove: bool,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct One {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    key: KeyArg,
}

// The flag by which a command carries the customer's consent.
#[derive(Debug, clap::Args)]
pub(super) struct Password {
    /// Read the customer's payment password from standard input
    #[arg(long = "password")]
    is_given: bool,
}

impl Password {
    /// Returns an empty string if the flag was not given.
    pub(super) fn read(&self, context: &CliContext<'_>) -> Result<String, Failure> {
        if self.is_given { context.read_secret("the password") } else { Ok(String::new()) }
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Set(args) => {
            let account = context.account(&args.account)?;
            let old = args.change.then(|| context.read_secret("the current password"));
            let old = old.transpose()?;
            let new =
                (!args.remove).then(|| context.read_secret("the new password")).transpose()?;
            if new.as_ref().is_some_and(String::is_empty) {
                return Err(Failure::usage("the new password is empty")
                    .with_hint("give 6 to 64 bytes, or pass --remove to remove the password"));
            }
            let request =
                PasswordRequest::set(account, old.as_deref(), new.as_deref()).reset(args.reset);
            send("set", &request, &args.key, &context)
        }
        Command::Check(args) => {
            let account = context.account(&args.account)?;
            let password = context.read_secret("the password")?;
            send("right", &PasswordRequest::check(account, &password), &args.key, &context)
        }
    }
}

fn send(
    what: &'static str,
    request: &PasswordRequest,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let ask = async |client: &Client, key: &str| {
            client.ask_password(&request.clone().with_key(key)).await
        };
        let sent = context.send_new(None, key, ask).await?;
        context.screen().show(&Done::new(what, &sent))
    })
}
