//! Pauses a leader with SIGSTOP, and resumes it after the others have elected a new one. Evidence:
//! its process state is `T`, and the shard has another leader.

use std::time::Duration;

use rustix::process::Signal;

use super::{FaultEffect, Nemesis};
use crate::hosts::Role;

/// The minimum pause. Followers wait up to two seconds before they start an election.
const PAUSE_MIN: Duration = Duration::from_millis(4_000);

impl Nemesis<'_> {
    pub(super) async fn pause_leader(&mut self, stays: Duration) -> anyhow::Result<FaultEffect> {
        let shard = self.any_shard();
        let old = self.cluster.leader(shard).await?;
        let role = Role::Node(old);
        self.cluster.process(role, |process| process.signal(Signal::STOP))??;
        tokio::time::sleep(stays.max(PAUSE_MIN)).await;
        let state = self.cluster.process(role, |process| process.pid().and_then(state));
        // Resume the process even if its state could not be read.
        self.cluster.process(role, |process| process.signal(Signal::CONT))??;
        let (state, new) = (state?, self.cluster.leader(shard).await?);
        let evidence = vec![
            format!("{role}: state {} while it was stopped", state.unwrap_or('?')),
            format!("shard {shard}: led by n{old} before, and by n{new} after the pause"),
        ];
        let bit = state == Some('T') && new != old;
        Ok(FaultEffect { targets: vec![role.to_string()], bit, evidence })
    }
}

/// The kernel's state letter for a process: `T` if it is stopped. It follows the name in
/// parentheses, which may contain anything.
fn state(pid: u32) -> Option<char> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}
