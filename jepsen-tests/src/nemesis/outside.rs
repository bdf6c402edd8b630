//! Faults in a cluster that `jepsen` did not start. A hook injects them, or they are only watched.
//!
//! A hook's exit code proves nothing. Evidence: the gateways report a trouble twice in a row that
//! was not there before, or a node has restarted.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt, SeedableRng};
use tokio::time::sleep;
use wire::proto::v1::ClusterNode;

use super::{LOOK, QUIET_MS};
use crate::history::{Event, FaultWindow};
use crate::hosts::remote::{Health, Remote, Trouble};
use crate::recorder::Recorder;

/// The name of a fault that no hook injected.
pub(crate) const OUTSIDE: &str = "outside";

/// The duration of a fault. It has room for an election, and for two reports of a silent node.
const STAYS_MS: std::ops::Range<u64> = 4_000..6_000;

const ASK_AGAIN: Duration = Duration::from_millis(250);

const HOOK_MAX: Duration = Duration::from_secs(60);

/// How long a cluster may take to recover. A supervisor may wait before it restarts a node.
const RECOVERED_MAX: Duration = Duration::from_secs(120);

/// Watches the gateways' reports for troubles that were not there at the start.
pub(crate) struct Watch<'a> {
    remote: &'a Remote,
    usual: BTreeSet<Trouble>,
    last: Health,
}

impl<'a> Watch<'a> {
    pub(crate) async fn start(remote: &'a Remote) -> anyhow::Result<Self> {
        let last = remote.health().await;
        anyhow::ensure!(last.nodes.iter().any(|node| node.is_up), "no gateway reports a node");
        Ok(Self { remote, usual: last.troubles.clone(), last })
    }

    pub(crate) fn releases(&self) -> String {
        let up = self.last.nodes.iter().filter(|node| node.is_up);
        let releases: BTreeSet<&str> = up.map(|node| node.release.as_str()).collect();
        Vec::from_iter(releases).join(", ")
    }

    /// Asks once more, and returns the evidence of a fault.
    async fn look(&mut self) -> BTreeSet<Trouble> {
        sleep(ASK_AGAIN).await;
        let now = self.remote.health().await;
        let lasting = now.troubles.intersection(&self.last.troubles);
        let mut evidence: BTreeSet<Trouble> =
            lasting.filter(|it| !self.usual.contains(it)).cloned().collect();
        let uptime = |node: &ClusterNode| node.uptime.filter(|_| node.is_up).map(|it| it.seconds);
        for (old, new) in self.last.nodes.iter().zip(&now.nodes) {
            // Two gateways' reports can be a few seconds apart.
            let is_younger = |(old, new): (i64, i64)| new.saturating_add(5) < old;
            if old.node_id == new.node_id && uptime(old).zip(uptime(new)).is_some_and(is_younger) {
                let what = format!("n{} has restarted", new.node_id);
                evidence.insert(Trouble { node: Some(new.node_id), what });
            }
        }
        self.last = now;
        evidence
    }

    /// Waits until no new trouble is left, and returns the evidence that it saw meanwhile.
    async fn until_recovered(&mut self) -> anyhow::Result<BTreeSet<Trouble>> {
        let (began, mut evidence) = (Instant::now(), BTreeSet::new());
        loop {
            evidence.extend(self.look().await);
            let Some(left) = self.last.troubles.difference(&self.usual).next() else {
                return Ok(evidence);
            };
            let is_in_time = began.elapsed() < RECOVERED_MAX;
            anyhow::ensure!(is_in_time, "no recovery within {RECOVERED_MAX:?}: {}", left.what);
        }
    }

    /// Records the faults that others inject until the time `until`.
    pub(crate) async fn record(&mut self, recorder: &Recorder, until: u64) -> anyhow::Result<()> {
        let mut began = recorder.now();
        while recorder.now() < until {
            let was_well = self.last.troubles.is_subset(&self.usual);
            began = if was_well { recorder.now() } else { began };
            let mut evidence = self.look().await;
            if !evidence.is_empty() {
                evidence.extend(self.until_recovered().await?);
                let fault = window(OUTSIDE, began, recorder.now(), &evidence);
                recorder.put(Event::Fault { fault })?;
            }
        }
        Ok(())
    }

    /// Injects the faults in turn until the time `until`, and each at least once. A fault hits one
    /// node, and the next waits until the cluster has recovered.
    pub(crate) async fn inject(
        &mut self,
        hook: &Hook<'_>,
        seed: u64,
        recorder: &Recorder,
        until: u64,
    ) -> anyhow::Result<()> {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut nodes = self.last.nodes.clone();
        nodes.retain(|node| node.is_up);
        nodes.shuffle(&mut rng);
        // Nodes take turns, so that every leader is hit.
        let mut took_ms = 0_u64;
        for (turn, (fault, node)) in
            hook.faults.iter().cycle().zip(nodes.iter().cycle()).enumerate()
        {
            sleep(Duration::from_millis(rng.random_range(QUIET_MS).max(took_ms / 3))).await;
            let began = recorder.now();
            if turn >= hook.faults.len() && until.saturating_sub(began) / 1_000_000 < STAYS_MS.start
            {
                break;
            }
            let stays = Duration::from_millis(rng.random_range(STAYS_MS));
            let evidence = self.strike(hook, fault, node, stays).await?;
            let mut fault = window(fault, began, recorder.now(), &evidence);
            fault.targets = vec![format!("n{}", node.node_id)];
            recorder.put(Event::Fault { fault })?;
            took_ms = recorder.now().saturating_sub(began) / 1_000_000;
        }
        Ok(())
    }

    async fn strike(
        &mut self,
        hook: &Hook<'_>,
        fault: &str,
        node: &ClusterNode,
        stays: Duration,
    ) -> anyhow::Result<BTreeSet<Trouble>> {
        self.until_recovered().await?;
        let mut injected = Injected(Some(hook.command(fault, "heal", node)?));
        let failed = |action| format!("the hook failed to {action} {fault}; see hook.log");
        finish(hook.command(fault, "inject", node)?).await.with_context(|| failed("inject"))?;
        let (began, mut evidence) = (Instant::now(), BTreeSet::new());
        while began.elapsed() < stays {
            evidence.extend(self.look().await);
        }
        finish(hook.command(fault, "heal", node)?).await.with_context(|| failed("heal"))?;
        injected.0 = None;
        evidence.extend(self.until_recovered().await?);
        evidence.retain(|trouble| trouble.node.is_none_or(|id| id == node.node_id));
        Ok(evidence)
    }
}

fn window(name: &str, began: u64, ended: u64, troubles: &BTreeSet<Trouble>) -> FaultWindow {
    let nodes: BTreeSet<u64> = troubles.iter().filter_map(|trouble| trouble.node).collect();
    let targets = nodes.iter().map(|node| format!("n{node}")).collect();
    let mut evidence: Vec<String> = troubles.iter().map(|trouble| trouble.what.clone()).collect();
    let bit = !evidence.is_empty();
    evidence.extend((!bit).then(|| "the gateways reported nothing wrong".to_owned()));
    FaultWindow { name: name.to_owned(), began, ended, targets, bit, evidence }
}

/// The user's shell command, and the faults that it knows.
pub(crate) struct Hook<'a> {
    pub(crate) words: &'a str,
    pub(crate) faults: &'a [String],
    /// The file for its output. A pipe would stay open in a node that the hook starts.
    pub(crate) log: &'a Path,
}

impl Hook<'_> {
    fn command(&self, fault: &str, action: &str, node: &ClusterNode) -> anyhow::Result<Command> {
        let words = fill_in(self.words, fault, action, node)?;
        let log = File::options().create(true).append(true).open(self.log)?;
        let mut command = Command::new("sh");
        command.args(["-xc", &words]).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        Ok(command)
    }
}

fn fill_in(words: &str, fault: &str, action: &str, node: &ClusterNode) -> anyhow::Result<String> {
    // The address comes from the cluster, and must not inject shell syntax.
    let address = &node.address;
    let is_plain = address.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._:[]".contains(&b));
    anyhow::ensure!(is_plain, "node {} has the invalid address {address:?}", node.node_id);
    let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host);
    let words = words.replace("{fault}", fault).replace("{action}", action);
    let words = words.replace("{node}", &node.node_id.to_string()).replace("{address}", address);
    Ok(words.replace("{host}", host.trim_matches(['[', ']'])))
}

/// A running hook, which is killed on drop.
struct Running(Child, Instant);

impl Running {
    fn start(command: &mut Command) -> anyhow::Result<Self> {
        Ok(Self(command.spawn()?, Instant::now()))
    }

    fn has_succeeded(&mut self) -> anyhow::Result<bool> {
        let Some(status) = self.0.try_wait()? else {
            anyhow::ensure!(self.1.elapsed() < HOOK_MAX, "it ran for over {HOOK_MAX:?}");
            return Ok(false);
        };
        anyhow::ensure!(status.success(), "{status}");
        Ok(true)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // This fails harmlessly if the process has exited.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

async fn finish(mut command: Command) -> anyhow::Result<()> {
    let mut running = Running::start(&mut command)?;
    while !running.has_succeeded()? {
        sleep(LOOK).await;
    }
    Ok(())
}

/// Heals a fault on drop, so that an interrupted or failed run leaves no node down.
struct Injected(Option<Command>);

impl Drop for Injected {
    fn drop(&mut self) {
        let Some(Ok(mut running)) = self.0.as_mut().map(Running::start) else { return };
        while matches!(running.has_succeeded(), Ok(false)) {
            std::thread::sleep(LOOK);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hook_gets_its_placeholders_and_no_shell_syntax() {
        let fill = |address: &str| {
            let node = ClusterNode { node_id: 2, address: address.into(), ..Default::default() };
            fill_in("h {action} {fault} {node} {host} {address}", "kill", "heal", &node)
        };
        assert_eq!(fill("[::1]:7100").unwrap(), "h heal kill 2 ::1 [::1]:7100");
        assert!(fill("a;b:7100").is_err());
    }
}
