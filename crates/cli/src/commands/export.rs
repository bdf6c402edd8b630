//! `paycore export`: the tenant's books as tables.

use std::sync::Arc;
use std::time::{Duration, Instant};

use app::Invocation;
use app::exit::{Failure, IO};
use app::output::{Paint, Show};
use client::Client;
use export::{Error, Export, Format, Summary};
use objects::Location;
use serde::Serialize;

use super::context::CliContext;

/// `--follow` pauses four times as long as its last run took, within these bounds, because a run
/// writes each shard's last files again.
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Write postings, transfers and daily balances as Parquet or CSV
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore export books")]
pub struct Args {
    /// Folder, or s3://BUCKET/PREFIX. An earlier export there is brought up to date
    #[arg(value_name = "LOCATION")]
    location: String,
    /// File format
    #[arg(long, value_enum, default_value_t = Format::Parquet)]
    format: Format,
    /// Keep running, and add what is new every 5 to 60 seconds
    #[arg(long)]
    follow: bool,
}

#[derive(Debug, Serialize)]
struct Exported<'a> {
    location: &'a str,
    postings: u64,
    files_written: u64,
}

impl Show for Exported<'_> {
    fn text(&self, _: Paint) -> String {
        let Self { location, postings, files_written } = self;
        format!("{location} is up to date · postings {postings} · files written {files_written}")
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let screen = context.screen();
    let location =
        Location::parse(&args.location).map_err(|why| Failure::usage(why.to_string()))?;
    let report = |Summary { postings, files_written, files_set_aside }| {
        if files_set_aside > 0 {
            screen.warn(format_args!(
                "a restore has lost exported postings; the tables now match the cluster, and {location}/_lost has their earlier files"
            ));
        }
        Exported { location: &args.location, postings, files_written }
    };
    let export = Arc::new(Export::open(&location, args.format).map_err(failure)?);
    app::block_on(async {
        let (client, mut began) = (context.connect().await?, Instant::now());
        let first = report(update(&export, &client).await.map_err(failure)?);
        if !args.follow {
            return screen.show(&first);
        }
        screen.stream(&first)?;
        loop {
            let pause = began.elapsed().saturating_mul(PAUSE_FACTOR);
            tokio::time::sleep(pause.clamp(PAUSE_MIN, PAUSE_MAX)).await;
            began = Instant::now();
            match update(&export, &client).await {
                Ok(Summary { files_written: 0, files_set_aside: 0, .. }) => {}
                Ok(summary) => screen.stream(&report(summary))?,
                Err(why) if why.is_temporary() => screen.warn(format_args!("{why}; trying again")),
                Err(why) => return Err(failure(why)),
            }
        }
    })
}

/// Runs on another thread, because a store's calls block.
async fn update(export: &Arc<Export>, client: &Client) -> Result<Summary, Error> {
    let (export, client) = (Arc::clone(export), client.clone());
    let runtime = tokio::runtime::Handle::current();
    let run = move || export.update(&|request| runtime.block_on(client.export_postings(request)));
    tokio::task::spawn_blocking(run).await.expect("an export does not panic")
}

pub(super) fn failure(error: Error) -> Failure {
    match error {
        Error::Cluster(error) => error.into(),
        Error::Unusable(why) | Error::Store(objects::Error::Config(why)) => Failure::config(why),
        Error::Store(why @ objects::Error::InUse(_)) => Failure::config(why.to_string()),
        Error::Store(why) => Failure::new(IO, why.to_string()),
    }
}
