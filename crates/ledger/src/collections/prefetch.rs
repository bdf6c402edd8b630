//! Software prefetching. A cache miss costs as much as several hundred instructions.

const CACHE_LINE_BYTES: usize = 64;

/// Starts loading a value, and does not wait for it. Any address is harmless.
#[inline]
pub(crate) fn prefetch<T>(value: *const T) {
    let size = size_of::<T>();
    let load = |offset| branches::prefetch_read_data::<T, 0>(value.wrapping_byte_add(offset));
    (0..size.div_ceil(CACHE_LINE_BYTES)).for_each(|line| load(line.wrapping_mul(CACHE_LINE_BYTES)));
    load(size.saturating_sub(1));
}

/// Prefetches the first kilobyte of some bytes. The hardware follows a longer scan by itself.
#[inline]
pub(crate) fn prefetch_start(bytes: &[u8]) {
    bytes.iter().step_by(CACHE_LINE_BYTES).take(16).for_each(|byte| prefetch(byte));
}

/// How far along the path to a record to prefetch. Each depth reads what the one before has loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    Slot,
    Row,
    /// What the row points to.
    Behind,
}
