//! Fetches several objects at once, and yields them in order.

use std::collections::VecDeque;
use std::panic::resume_unwind;
use std::thread::Scope;

/// The bytes being fetched or waiting to be used. The last item may exceed it.
const BYTES_MAX: u64 = 128 << 20;

/// Runs `fetch` on up to `width` items ahead. Each item comes with the memory that it will take.
pub(super) fn prefetch<'scope, I: Send + 'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    width: usize,
    mut items: impl Iterator<Item = (I, u64)>,
    fetch: impl FnOnce(I) -> T + Copy + Send + 'scope,
) -> impl Iterator<Item = T> {
    let mut running = VecDeque::new();
    std::iter::from_fn(move || {
        while running.len() < width
            && running.iter().map(|&(_, bytes)| bytes).sum::<u64>() < BYTES_MAX
            && let Some((item, bytes)) = items.next()
        {
            running.push_back((scope.spawn(move || fetch(item)), bytes));
        }
        Some(running.pop_front()?.0.join().unwrap_or_else(|panic| resume_unwind(panic)))
    })
}
