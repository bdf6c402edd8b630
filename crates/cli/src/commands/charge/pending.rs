//! `paycore charge pending`: what a merchant was paid and does not have yet.

use client::Bucket;
use serde::Serialize;

use crate::commands::balance::freshness;
use crate::commands::context::CliContext;
use crate::commands::views::Amount;
use app::exit::Failure;
use app::output::{Paint, Show};

/// Show a merchant's unsettled funds by bucket
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore charge pending acc_shop")]
pub(super) struct Pending {
    /// Merchant's account alias or id
    #[arg(value_name = "MERCHANT")]
    merchant: String,
    /// Allow a stale read
    #[arg(long)]
    stale_ok: bool,
}

pub(super) fn run(args: &Pending, context: &CliContext<'_>) -> Result<(), Failure> {
    let merchant = context.account(&args.merchant)?;
    app::block_on(async {
        let client = context.connect().await?;
        let found = client.pending_balance(merchant, freshness(args.stale_ok)).await?;
        let amount = |minor| Amount::new(minor, found.currency);
        let show = |bucket: &Bucket| BucketView {
            shard: bucket.shard,
            charges: bucket.charges,
            pending: amount(bucket.pending),
            position: bucket.position.index,
        };
        context.screen().show(&PendingView {
            account: merchant.to_string(),
            pending: amount(found.pending),
            buckets: found.buckets.iter().map(show).collect(),
        })
    })
}

#[derive(Debug, Serialize)]
struct PendingView {
    account: String,
    pending: Amount,
    buckets: Vec<BucketView>,
}

#[derive(Debug, Serialize)]
struct BucketView {
    shard: u32,
    charges: u32,
    pending: Amount,
    position: u64,
}

impl Show for PendingView {
    fn text(&self, paint: Paint) -> String {
        let total = format!("pending    {}", paint.bold(&self.pending.to_string()));
        let buckets = self.buckets.iter().enumerate().map(|(number, bucket)| {
            let BucketView { shard, charges, pending, .. } = bucket;
            format!("bucket {number:<3} {pending}, on shard {shard}, open charges: {charges}")
        });
        std::iter::once(total).chain(buckets).collect::<Vec<_>>().join("\n")
    }
}
