//! Groups accounts into batches for reading their statements.
//!
//! Volumes are sorted by account, so accounts with adjacent ids share blocks. Reading them together
//! loads each block once. The checkers accept accounts in any order.

use wire::limits::{BATCH_ACCOUNTS_MAX, BATCH_POSTINGS_MAX, PAGE_SIZE_MAX};

use super::intents::{Intents, MERCHANT};

/// Minimum batches in flight: one each for the load generator, the gateway, the node and the disk.
pub(super) const CONCURRENT: usize = 4;

/// Extra lines on a first page beyond twice the mean, because the length of short statements varies
/// more in relative terms.
const LINES_SPARE: u64 = 8;

/// Batches that cover every account once. A batch holds adjacent accounts of one shard, and the
/// shards alternate.
pub(super) fn of(intents: Intents, requests: u64) -> Vec<Vec<u32>> {
    let len = len(intents.accounts, requests);
    let mut batches: Vec<(usize, Vec<u32>)> = Vec::new();
    for shard in 0..intents.shards {
        batches.extend(intents.in_order(shard).chunks(len).map(<[u32]>::to_vec).enumerate());
    }
    // The merchant's statement may be longer than all others together, and its pages are read
    // sequentially, so it starts first.
    batches.sort_by_cached_key(|(turn, batch)| (!batch.contains(&MERCHANT), *turn));
    batches.into_iter().map(|(_, batch)| batch).collect()
}

/// Accounts per batch, chosen so that nearly every statement fits its first page. For longer
/// statements, each account gets a full page.
fn len(accounts: u32, requests: u64) -> usize {
    // A transfer has two lines.
    let twice_mean = requests.saturating_mul(4).checked_div(accounts.into()).unwrap_or(0);
    let lines = twice_mean.saturating_add(LINES_SPARE).min(PAGE_SIZE_MAX.into());
    let len = usize::try_from(lines).ok().and_then(|lines| BATCH_POSTINGS_MAX.checked_div(lines));
    len.unwrap_or(1).clamp(1, BATCH_ACCOUNTS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_account_is_asked_for_once_with_its_neighbours() {
        for (accounts, shards, requests, longest) in
            [(10_001, 3, 10_000, 1_000), (1_000, 1, 48_000, 80), (50, 1, 1 << 30, 16), (2, 4, 0, 1)]
        {
            let intents = Intents { seed: 7, accounts, shards, began_ms: 1, ..Intents::default() };
            let batches = of(intents, requests);
            assert_eq!(batches.iter().map(Vec::len).max(), Some(longest));
            assert!(batches[0].contains(&MERCHANT));
            for batch in &batches {
                assert!(batch.is_sorted_by_key(|number| intents.account(*number)));
                assert!(batch.iter().all(|it| intents.shard(*it) == intents.shard(batch[0])));
            }
            let mut all = batches.concat();
            all.sort_unstable();
            assert!(all.into_iter().eq(0..accounts));
        }
    }
}
