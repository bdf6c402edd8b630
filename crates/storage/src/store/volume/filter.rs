//! A blocked Bloom filter, which rules out a volume from memory with one cache miss.
//!
//! The high half of an item's hash chooses a block of 512 bits (a cache line), and the low half
//! chooses the bits in it. At twelve bits per item the false-positive rate is about 0.41 %. A plain
//! Bloom filter has 0.31 %, but touches one cache line per probe.
//!
//! A lookup may check many volumes, and each false positive makes apply wait for the disk. Most
//! volumes are small, and most items are in the few large ones. So a small filter gets more bits
//! per item, which costs little (Dayan, Athanassoulis and Idreos, "Monkey", 2017).
//!
//! The size is chosen in advance from a bound on the number of items. Too low a bound raises the
//! false-positive rate, but never causes a false negative. If the bound was too high, neighbouring
//! blocks are folded into one. That is valid because an item's block is its hash scaled by the
//! number of blocks.

use xxhash_rust::xxh3::xxh3_128;

use super::FilterItem;

const BITS_PER_ITEM: u64 = 12;

/// The first items get this many extra bits each, which cuts false positives about twentyfold.
const EXTRA_BITS_PER_ITEM: u64 = 12;

/// The most extra bits per filter: half a mebibyte, which covers a spill.
const EXTRA_BITS_MAX: u64 = 4 << 20;

/// The optimal number of probes at this size, given the Poisson distribution of items over blocks.
const PROBES: usize = 7;

/// The part of a filter that is read from disk at once.
pub(super) const PAGE_LEN: usize = 8 << 10;

const BLOCK_LEN: usize = 64;
const PAGE_BLOCKS: usize = PAGE_LEN / BLOCK_LEN;
const BLOCK_BITS: u64 = 512;

/// Four foldings are possible, so a bound may be sixteen times too high before bits are wasted.
const BLOCKS_MULTIPLE: u64 = 16;

/// Beyond this many items (768 MiB), the filter stops growing and its false-positive rate rises.
const ITEMS_MAX: u64 = 1 << 29;

#[derive(Debug)]
pub(crate) struct Filter {
    bits: Vec<u8>,
}

/// An item's block and bits, computed once for any number of filters.
#[derive(Debug)]
pub(crate) struct Probe {
    high: u64,
    bits: [u64; BLOCK_LEN / 8],
}

impl Probe {
    pub(crate) fn of(item: FilterItem) -> Self {
        let ((high, low), mut bits) = (halves(item), [0; BLOCK_LEN / 8]);
        for position in probes(low) {
            if let Some(word) = bits.get_mut(position / 64) {
                *word |= 1 << (position % 64);
            }
        }
        Self { high, bits }
    }

    /// Its page in a filter of `len` bytes, and its block in that page.
    pub(super) fn place(&self, len: u64) -> (usize, usize) {
        let block = block_of(self.high, len.saturating_mul(8) / BLOCK_BITS);
        (block / PAGE_BLOCKS, block % PAGE_BLOCKS)
    }

    /// It has one branch, which is predictable, so the cache misses of several filters overlap.
    #[inline]
    pub(super) fn is_in(&self, blocks: &[u8], block: usize) -> bool {
        blocks.as_chunks::<BLOCK_LEN>().0.get(block).is_some_and(|block| {
            let words = block.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word));
            words.zip(&self.bits).fold(0, |missing, (word, bits)| missing | bits & !word) == 0
        })
    }
}

/// A filter being built.
#[derive(Debug)]
pub(super) struct FilterBuilder {
    filter: Filter,
    last: Option<FilterItem>,
    items: u64,
    /// Items whose bits are not set yet. They are scattered over the filter, so setting them in
    /// bulk overlaps their cache misses. Each has room for the number of its block.
    gathered: Vec<(usize, u64)>,
}

/// The number of items buffered before their bits are set.
const GATHERED_MAX: usize = 512;

impl Filter {
    /// Loads a filter. `None` if the length is invalid.
    pub(super) fn from_bytes(bits: Vec<u8>) -> Option<Self> {
        bits.len().is_multiple_of(BLOCK_LEN).then_some(Self { bits })
    }

    /// `false` means that the item was never added.
    #[inline]
    pub(crate) fn may_contain(&self, probe: &Probe) -> bool {
        probe.is_in(&self.bits, block_of(probe.high, self.blocks()))
    }

    /// Starts loading the block that [`Self::may_contain`] will read. It may straddle two cache lines.
    #[inline]
    pub(crate) fn prefetch(&self, probe: &Probe) {
        let start = block_of(probe.high, self.blocks()).wrapping_mul(BLOCK_LEN);
        for byte in [start, start.wrapping_add(BLOCK_LEN - 1)] {
            branches::prefetch_read_data::<u8, 0>(self.bits.as_ptr().wrapping_add(byte));
        }
    }

    fn blocks(&self) -> u64 {
        (self.bits.len() / BLOCK_LEN) as u64
    }
}

impl FilterBuilder {
    /// Makes room for up to `items_max` items.
    pub(super) fn new(items_max: u64) -> Self {
        // Allocate at least one block, because an empty filter would give false negatives if the
        // bound is wrong.
        let blocks = blocks_for(items_max.clamp(1, ITEMS_MAX)).next_multiple_of(BLOCKS_MULTIPLE);
        let blocks = usize::try_from(blocks).expect("768 MiB fit an address");
        let bits = vec![0; blocks.saturating_mul(BLOCK_LEN)];
        let gathered = Vec::with_capacity(GATHERED_MAX);
        Self { filter: Filter { bits }, last: None, items: 0, gathered }
    }

    /// Adds an item. Consecutive duplicates are skipped.
    #[inline]
    pub(super) fn add(&mut self, item: FilterItem) {
        if self.last == Some(item) {
            return;
        }
        self.last = Some(item);
        self.items = self.items.saturating_add(1);
        self.gathered.push((0, item.0));
        if self.gathered.len() >= GATHERED_MAX {
            self.set_bits();
        }
    }

    #[inline(never)]
    fn set_bits(&mut self) {
        let blocks = self.filter.blocks();
        let all = self.filter.bits.as_chunks_mut::<BLOCK_LEN>().0;
        let mut touched = 0;
        for (block, low) in &mut self.gathered {
            let high;
            (high, *low) = halves(FilterItem(*low));
            *block = block_of(high, blocks);
            touched ^= all.get(*block).map_or(0, |block| block[0]);
        }
        std::hint::black_box(touched);
        for (block, low) in self.gathered.drain(..) {
            let Some(block) = all.get_mut(block) else { continue };
            for position in probes(low) {
                if let Some(word) = block.as_chunks_mut().0.get_mut(position / 64) {
                    *word = (u64::from_le_bytes(*word) | 1 << (position % 64)).to_le_bytes();
                }
            }
        }
    }

    pub(super) fn items(&self) -> u64 {
        self.items
    }

    /// Folds an oversized filter, and returns its bytes.
    pub(super) fn finish(mut self) -> Vec<u8> {
        self.set_bits();
        if self.items == 0 {
            return Vec::new();
        }
        let needed = blocks_for(self.items);
        while self.filter.blocks().is_multiple_of(2) && needed <= self.filter.blocks() / 2 {
            self.filter.bits = fold(&self.filter.bits);
        }
        self.filter.bits
    }
}

fn blocks_for(items: u64) -> u64 {
    let extra = items.saturating_mul(EXTRA_BITS_PER_ITEM).min(EXTRA_BITS_MAX);
    items.saturating_mul(BITS_PER_ITEM).saturating_add(extra).div_ceil(BLOCK_BITS)
}

fn fold(bits: &[u8]) -> Vec<u8> {
    let pairs = bits
        .as_chunks::<{ 2 * BLOCK_LEN }>()
        .0
        .iter()
        .filter_map(|pair| pair.split_at_checked(BLOCK_LEN));
    pairs.flat_map(|(left, right)| left.iter().zip(right).map(|(a, b)| a | b)).collect()
}

fn halves(item: FilterItem) -> (u64, u64) {
    let hash = xxh3_128(&item.0.to_le_bytes());
    let half = |bits: u128| u64::try_from(bits & u128::from(u64::MAX)).expect("64 bits fit");
    (half(hash >> 64), half(hash))
}

fn block_of(high: u64, blocks: u64) -> usize {
    let product = u128::from(high).wrapping_mul(u128::from(blocks));
    usize::try_from(product >> 64).unwrap_or(usize::MAX)
}

/// The position of each probe's bit within a block: nine bits of a number that is remixed for each
/// probe.
#[inline(always)]
fn probes(mut low: u64) -> [usize; PROBES] {
    [(); PROBES].map(|()| {
        low = low.wrapping_mul(STIR).rotate_left(31);
        usize::try_from(low % BLOCK_BITS).unwrap_or(0)
    })
}

/// An odd multiplier with well-spread bits: 2^64 divided by the golden ratio.
const STIR: u64 = 0x9e37_79b9_7f4a_7c15;
