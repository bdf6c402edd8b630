//! Free loopback addresses.
//!
//! All lie below the ephemeral range. An outgoing connection could take an ephemeral port before its process listens, or
//! while that is down. Another server can still take one of ours; the process then fails to start and says so.

use std::net::{SocketAddr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::Context;
use rand::seq::SliceRandom;

/// The ports of [`free_block`], and the distance between the starts of two blocks.
const BLOCK_PORTS: Range<u16> = 2_048..7_040;
const BLOCK_STEP: usize = 32;

/// The ports of [`free_address`].
const SINGLE_FIRST: u32 = 10_000;
const SINGLE_COUNT: u32 = 22_000;

/// Consecutive free addresses, for a cluster of a known size. A block is taken only if all of it is
/// free. So as long as one of a cluster's processes runs, no other cluster of that size can take
/// the port of a killed process.
///
/// # Errors
/// When no block is free.
pub fn free_block(count: usize) -> anyhow::Result<Vec<SocketAddr>> {
    let mut starts: Vec<u16> = BLOCK_PORTS.step_by(BLOCK_STEP).collect();
    starts.retain(|first| (*first..BLOCK_PORTS.end).len() >= count);
    starts.shuffle(&mut rand::rng());
    let block = |first: u16| (first..).take(count).map(loopback).collect::<Vec<_>>();
    let free = starts.into_iter().map(block).find(|block| block.iter().all(is_free));
    free.context("no ports are free")
}

/// A free address, for a process that starts many clusters. Calls take the ports in turn, so two threads never get the
/// same one, and a killed node's port comes up again only after all the others.
///
/// # Errors
/// When no port is free.
pub fn free_address() -> anyhow::Result<SocketAddr> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    // Processes that run side by side have close ids, and must start far apart.
    let start = std::process::id().wrapping_mul(997);
    let candidates = (0..SINGLE_COUNT).filter_map(|_| {
        let offset = start.wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed)) % SINGLE_COUNT;
        u16::try_from(SINGLE_FIRST.saturating_add(offset)).ok()
    });
    candidates.map(loopback).find(is_free).context("no port is free")
}

fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

fn is_free(address: &SocketAddr) -> bool {
    TcpListener::bind(address).is_ok()
}
