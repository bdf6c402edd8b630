//! The restore id, which all nodes of a restored cluster share, and the values that each node
//! derives from it.
//!
//! Transfers and events are named by their log index. The old cluster kept running after the
//! backup, and customers hold receipts from that time, so a restored log must not continue at the
//! backup's index. It continues at the time of the restore in microseconds. No log grows by a
//! million entries a second, so that is beyond every index of the old cluster and of every earlier
//! restore. It also stays below 2^53, which JSON readers and metrics hold exactly. Apply reads the time
//! of the restore from the index: see [`ledger::Present::is_restored_since`].
//!
//! Two clusters with the same id would issue the same names. So an id names the node whose restore
//! created it. That node cannot be restored with the id again, and the other nodes wait for it at
//! their first start.

use storage::log::DiskId;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

/// Marks an id that starts with its creation time and names no node. The mark is needed because
/// operators may pass any sixteen bytes.
const TIMED: u32 = 0x7061_7963;

/// These mark an id that also names its first node, for a production restore or for a drill.
const FOR_SERVICE: u32 = 0x7061_7964;
const FOR_DRILL: u32 = 0x7061_7965;

/// If the id has no usable time, a log skips at least this many entries: 35 years at a thousand a
/// second.
const SKIP_MIN: u64 = 1 << 40;

/// It then skips a further 48-bit hash of the id, so that two restores of one backup land far apart.
const SKIP_MASK: u64 = (1 << 48) - 1;

/// Identifies one restore of a cluster: 48 bits of milliseconds, a mark, 16 bits for the first node, and 32 random bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestoreId(pub [u8; 16]);

impl RestoreId {
    /// The id of a restore that starts at `now_ms`. `first_node` is the node's position in the
    /// topology, ordered by node id.
    #[must_use]
    pub fn new(now_ms: u64, first_node: u16, is_drill: bool, random: u32) -> Self {
        let mark = if is_drill { FOR_DRILL } else { FOR_SERVICE };
        let bits = u128::from(now_ms) << 80 | u128::from(mark) << 48 | u128::from(first_node) << 32;
        Self((bits | u128::from(random)).to_be_bytes())
    }

    fn mark(self) -> u32 {
        let [.., a, b, c, d, _, _, _, _, _, _] = self.0;
        u32::from_be_bytes([a, b, c, d])
    }

    /// The id's creation time. `None` if an operator chose the id.
    #[must_use]
    pub fn made_ms(self) -> Option<u64> {
        let made = u64::try_from(u128::from_be_bytes(self.0) >> 80).ok();
        made.filter(|_| (TIMED..=FOR_DRILL).contains(&self.mark()))
    }

    /// Whether the cluster is a drill, which calls no bank and no webhook.
    #[must_use]
    pub fn is_drill(self) -> bool {
        self.mark() == FOR_DRILL
    }

    /// The node that created the id. `None` if an operator or an older release did.
    #[must_use]
    pub fn first_node(self, mut nodes: impl Iterator<Item = u64>) -> Option<u64> {
        let [.., high, low, _, _, _, _] = self.0;
        let node = nodes.nth(u16::from_be_bytes([high, low]).into());
        node.filter(|_| matches!(self.mark(), FOR_SERVICE | FOR_DRILL))
    }

    /// What the directory keeps of the id. It is never 0, which stands for no restore.
    pub(super) fn number(self) -> u64 {
        xxh3_64_with_seed(&self.0, 0) | 1
    }

    /// The index after which a group continues, given its last index in the backup.
    pub(super) fn start_index(self, backup_index: u64) -> u64 {
        let by_time = self.made_ms().map(|ms| ms.saturating_mul(1_000));
        by_time.filter(|index| *index > backup_index.max(SKIP_MIN)).unwrap_or_else(|| {
            let skip = xxh3_64_with_seed(&self.0, backup_index) & SKIP_MASK;
            backup_index.saturating_add(SKIP_MIN).saturating_add(skip)
        })
    }

    /// The id of a node's data directory. It covers the groups' digests, so nodes restored from different backups refuse
    /// each other.
    pub(super) fn disk(self, node: u64, digests: impl IntoIterator<Item = u128>) -> DiskId {
        let mut seed = self.0.to_vec();
        seed.extend(node.to_be_bytes());
        seed.extend(digests.into_iter().flat_map(u128::to_be_bytes));
        xxh3_128(&seed).to_be_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    #[test]
    fn a_later_restore_starts_beyond_an_earlier_one() {
        let first = RestoreId::new(NOW_MS, u16::MAX, true, u32::MAX).start_index(30);
        let a_second_later = RestoreId::new(NOW_MS + 1_000, 0, false, 0);
        assert_eq!(first, NOW_MS * 1_000);
        assert_eq!(a_second_later.start_index(30), first + 1_000_000);
        assert_eq!(a_second_later.start_index(first + 500), first + 1_000_000);
    }

    #[test]
    fn a_chosen_id_or_a_wrong_clock_still_skips_far_ahead() {
        let backup = NOW_MS * 1_000;
        let ids =
            [RestoreId([0; 16]), RestoreId([0xff; 16]), RestoreId::new(NOW_MS - 1, 0, false, 0)];
        let mut starts = ids.map(|id| id.start_index(backup));
        starts.sort_unstable();
        assert!(starts[0] >= backup + SKIP_MIN && starts[2] < 1 << 53, "{starts:?}");
        assert!(starts.windows(2).all(|pair| pair[1] - pair[0] > 1 << 32), "{starts:?}");
        assert!(RestoreId::new(1, 0, false, 0).start_index(30) > SKIP_MIN, "a clock at 1970");
    }
}
