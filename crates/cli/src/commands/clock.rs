//! `paycore clock`: show the cluster's clock, and advance a test clock.

use std::time::Duration;

use app::config::test_time;
use app::exit::Failure;
use app::output::{Paint, Show, duration, time};
use app::{Invocation, block_on};
use clap::Subcommand;
use client::{Client, ClockReading, Time};
use serde::Serialize;

/// Show the cluster's clock, or advance a test clock
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the cluster's time, and whether it comes from a test clock
    #[command(after_help = "Example:\n  paycore clock show")]
    Show,
    /// Advance a test clock and wait for all timers that come due
    ///
    /// Operators only. The cluster must have been created with a test clock. An advance cannot be undone.
    #[command(after_help = "Example:\n  paycore clock advance 40d")]
    Advance {
        /// Time to advance by, such as 90m, 12h or 40d
        #[arg(value_name = "DURATION", value_parser = duration, required_unless_present = "to")]
        by: Option<Duration>,
        /// Advance to this time instead: a date (midnight UTC) or an RFC 3339 time. Safe to repeat
        #[arg(long, value_name = "TIME", value_parser = test_time, conflicts_with = "by")]
        to: Option<Time>,
    },
}

#[derive(Debug, Serialize)]
struct Shown {
    time: String,
    time_ms: u64,
    is_test_clock: bool,
}

impl Show for Shown {
    fn text(&self, paint: Paint) -> String {
        let kind = if self.is_test_clock { "test clock" } else { "real clock" };
        format!("{} · {kind}", paint.bold(&self.time))
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let reading = block_on(async {
        let client = invocation.settings.client.connect().await?;
        let before = client.clock().await?;
        let Command::Advance { by, to, .. } = &args.command else { return Ok(before) };
        let by_ms = by.map_or(0, |by| u64::try_from(by.as_millis()).unwrap_or(u64::MAX));
        let target = to.unwrap_or(before.time.plus_ms(by_ms));
        let after = advance(&client, target).await?;
        if target <= before.time {
            let target = time(target);
            invocation
                .screen
                .warn(format_args!("the clock is past {target} already, and cannot go back"));
        }
        Ok(after)
    })?;
    let (time_ms, is_test_clock) = (reading.time.0, reading.is_test_clock);
    invocation.screen.show(&Shown { time: time(reading.time), time_ms, is_test_clock })
}

async fn advance(client: &Client, target: Time) -> Result<ClockReading, Failure> {
    client.advance_clock_to(target).await.map_err(|error| {
        if !error.is_retryable() {
            return error.into();
        }
        let again = format!("paycore clock advance --to {}", time(target));
        Failure::from(error).with_hint(format!("the clock may have moved; finish with `{again}`"))
    })
}
