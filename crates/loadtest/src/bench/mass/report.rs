//! What a mass event cost.

use serde::Serialize;

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(in crate::bench) struct MassReport {
    /// How many lines or scores came due.
    pub(super) due: u32,
    /// How long it took to open the wallets and their lines or scores.
    pub(super) setup_ms: u64,
    /// From the start of the event until the last order was processed.
    pub(super) took_ms: u64,
    /// The faults injected during the event.
    pub(super) faults: usize,
    /// The peak number of orders in a node's memory, sampled once a second.
    pub(super) awake_max: u64,
    /// The transfers' p99 during the event, as a percentage of their p99 before it. Transfers that
    /// a fault delayed are excluded.
    pub(in crate::bench) p99_percent: Option<u64>,
    /// A node's memory with the wallets alone, and at the end.
    pub(super) resident_bytes: Option<[u64; 2]>,
    /// The memory growth per line or score.
    pub(in crate::bench) idle_bytes: Option<u64>,
}

impl MassReport {
    /// The event's lines in the summary.
    pub(in crate::bench) fn lines(&self) -> Vec<String> {
        let Self { due, setup_ms, took_ms, faults, awake_max, .. } = self;
        let event = format!(
            "due        {due:>12}  set up in {setup_ms} ms, done in {took_ms} ms; most in memory: {awake_max}; faults meanwhile: {faults}"
        );
        let p99 =
            self.p99_percent.map(|percent| format!("p99 during {percent:>11}%  of the p99 before"));
        let memory = self.idle_bytes.zip(self.resident_bytes).map(|(each, resident)| {
            let [before, after] = resident.map(|bytes| bytes / 1_000_000);
            format!("idle       {each:>12}  bytes each: a node has {after} MB, and had {before} MB with the wallets alone")
        });
        [event].into_iter().chain(p99).chain(memory).collect()
    }
}
