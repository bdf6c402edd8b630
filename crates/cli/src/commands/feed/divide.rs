//! `paycore feed divide`: the cursors of the feed's parts.

use app::exit::Failure;
use client::feed::DivideFeedRequest;
use jiff::Timestamp;
use serde_json::json;

use crate::commands::api_view::View;
use crate::commands::context::CliContext;

/// Divide the feed among consumers, and print a cursor for each
///
/// Every event is in one part, and all events of an account are in the same one. To change the number of parts, stop all
/// consumers and pass their last cursors. The command changes nothing in the cluster.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore feed divide --parts 2")]
pub(super) struct Args {
    /// The number of parts, at most the cluster's number of shards
    #[arg(long, value_name = "N")]
    parts: u32,
    /// Continue after this cursor of the whole feed; or repeat it with the last cursor of every present part
    #[arg(long = "cursor", value_name = "CURSOR", conflicts_with = "since")]
    cursors: Vec<String>,
    /// Start at this time, such as 2026-12-01T00:00:00+08:00 [default: from the first event]
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
}

pub(super) async fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let request = DivideFeedRequest {
        parts: args.parts,
        cursors: args.cursors.clone(),
        since_time: args.since.map(|time| app::system_time(time).into()),
    };
    let cursors = context.connect().await?.divide_feed(request).await?;
    context.screen().show(&View { text: cursors.join("\n"), json: json!({ "cursors": cursors }) })
}
