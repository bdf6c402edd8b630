//! `paycore period`: closes the books to back-dating. Also the `--value-date` flag of other commands.

use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show};
use client::{Client, Request, ValueDate};
use serde::Serialize;

use super::context::CliContext;
use super::views::Done;

/// Close the books to back-dating, or show through which day they are closed
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore period --close-through 2026-11-30")]
pub struct Args {
    /// Reject value dates up to this past day
    #[arg(long, value_name = "DATE")]
    close_through: Option<ValueDate>,
    /// Allow an earlier day than before, which reopens the days after it
    #[arg(long, requires = "close_through")]
    reopen: bool,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    app::block_on(async {
        if let Some(date) = args.close_through {
            let send = async |client: &Client, key: &str| {
                if args.reopen {
                    client.reopen_period(date, key).await
                } else {
                    client.close_period(date, key).await
                }
            };
            let sent = context.send_new(None, &args.key, send).await?;
            return context.screen().show(&Done::new("closed", &sent));
        }
        let date = context.connect().await?.closed_through().await?;
        context.screen().show(&Period { closed_through: date.map(|date| date.to_string()) })
    })
}

#[derive(Debug, Serialize)]
struct Period {
    closed_through: Option<String>,
}

impl Show for Period {
    fn text(&self, _: Paint) -> String {
        let closed = self.closed_through.as_ref().map(|date| format!("closed through {date}"));
        closed.unwrap_or_else(|| "no period is closed".to_owned())
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct ValueDateArg {
    /// Day on which it counts, such as 2026-11-30 [default: today]
    #[arg(long, value_name = "DATE")]
    pub(super) value_date: Option<ValueDate>,
}

impl ValueDateArg {
    pub(super) fn add_to(&self, request: Request) -> Request {
        self.value_date.into_iter().fold(request, Request::with_value_date)
    }
}
