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
