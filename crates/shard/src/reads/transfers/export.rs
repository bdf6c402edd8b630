//! A page of `ExportPostings`.

use std::time::Duration;

use bytes::Bytes;
use consensus::Replica;
use ledger::{Ledger, Sequence, TenantId};
use runtime::Instant;
use wire::Failure;
use wire::convert::{Annotations, ExportPage};

use crate::reads::{failure, text};

/// A slow archive shortens the page, which would otherwise miss the gateway's limit of 2 s.
const READING_MAX: Duration = Duration::from_millis(300);

/// The encoded response. `None` if the tenant has no posting at `after`: a restored log reuses no
/// index, so that posting was lost.
pub(super) async fn page(
    replica: &Replica,
    tenant: TenantId,
    after: Option<Sequence>,
) -> Result<Option<Bytes>, Failure> {
    let (shard, began) = (replica.shard(), Instant::now());
    // Before the text, so that an erasure which the page misses has a greater index.
    let erased_at = replica.with_ledger(Ledger::erased_at).unwrap_or(0);
    let is_late = || Instant::now().saturating_duration_since(began) > READING_MAX;
    let read = replica.bulk_postings(tenant, after.unwrap_or(Sequence::MIN), &is_late);
    let (rows, has_more) = read.await.map_err(failure)?;
    let mut rows = rows.iter();
    if after.is_some() && rows.next().map(|(posting, ..)| posting.sequence()) != after {
        return Ok(None);
    }

    let mentioned =
        text::Mentioned::by_postings(replica, tenant, rows.clone().map(|(posting, ..)| posting));
    let Annotations(annotations) = mentioned.read_in_bulk(replica).await.map_err(failure)?;
    let mut page = ExportPage::new(shard, rows.len());
    while !page.is_full()
        && let Some((posting, currency, value_date)) = rows.next()
    {
        let annotation =
            Annotations::of_posting(posting, shard).find_map(|it| annotations.get(&it));
        page.push(posting, *currency, *value_date, annotation).ok_or(Failure::InvalidRecord)?;
    }
    let (shards, now) = replica.with_ledger(|ledger| (ledger.books().shards.count(), ledger.now()));
    Ok(Some(page.finish(tenant, shards, now, erased_at, has_more || rows.next().is_some())))
}
