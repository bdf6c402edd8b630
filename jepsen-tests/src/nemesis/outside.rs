//! Faults in a cluster that `jepsen` did not start. A hook injects them, or they are only watched.
//!
//! A hook's exit code proves nothing. Evidence: the gateways report a trouble twice in a row that
//! was not there before, or a node has restarted.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt, SeedableRng};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::time::sleep;
use wire::proto::v1::ClusterNode;

use super::{LOOK, QUIET_MS};
use crate::cli::say;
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

/// How long a cluster may take to be healthy at the start. It may be in an election.
const HEALTHY_MAX: Duration = Duration::from_secs(5);

/// Watches the gateways' reports for troubles that were not there at the start.
pub(crate) struct Watch<'a> {
    remote: &'a Remote,
    usual: BTreeSet<Trouble>,
    last: Health,
    /// The seconds that each node had run when it was last seen up.
    uptimes: BTreeMap<u64, i64>,
}

impl<'a> Watch<'a> {
    pub(crate) async fn start(remote: &'a Remote) -> anyhow::Result<Self> {
        let last = remote.health().await;
        anyhow::ensure!(last.nodes.iter().any(|node| node.is_up), "no gateway reports a node");
        Ok(Self { remote, usual: last.troubles.clone(), last, uptimes: BTreeMap::new() })
    }

    /// One more fault could take the majority from a cluster that is already degraded.
    pub(crate) async fn require_health(&mut self) -> anyhow::Result<()> {
        self.usual.clear();
        let healthy = self.until_well(HEALTHY_MAX, &mut BTreeSet::new()).await;
        healthy.context("a hook needs a healthy cluster")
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
        for node in now.nodes.iter().filter(|node| node.is_up) {
            let Some(new) = node.uptime.map(|it| it.seconds) else { continue };
            // Two gateways' reports can be a few seconds apart.
            if self.uptimes.insert(node.node_id, new).is_some_and(|old| new.saturating_add(5) < old)
            {
                let what = format!("n{} has restarted", node.node_id);
                evidence.insert(Trouble { node: Some(node.node_id), what });
            }
        }
        self.last = now;
        evidence
    }

    /// Waits until no new trouble is left, and adds the evidence that it sees meanwhile.
    async fn until_well(
        &mut self,
        within: Duration,
        evidence: &mut BTreeSet<Trouble>,
    ) -> anyhow::Result<()> {
        let began = Instant::now();
        loop {
            evidence.extend(self.look().await);
            let Some(left) = self.last.troubles.difference(&self.usual).next() else {
                return Ok(());
            };
            anyhow::ensure!(
                began.elapsed() < within,
                "no recovery within {within:?}: {}",
                left.what
            );
        }
    }

    /// Records the faults that others inject until the time `until`, and until the cluster is well.
    pub(crate) async fn record(&mut self, recorder: &Recorder, until: u64) -> anyhow::Result<()> {
        while recorder.now() < until {
            let (began, mut evidence) = (recorder.now(), BTreeSet::new());
            let recovered = self.until_well(RECOVERED_MAX, &mut evidence).await;
            record_outside(recorder, began, &evidence)?;
            recovered?;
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
            let quiet = rng.random_range(QUIET_MS).max(took_ms / 3).saturating_mul(1_000_000);
            self.record(recorder, recorder.now().saturating_add(quiet)).await?;
            let began = recorder.now();
            if turn >= hook.faults.len() && until.saturating_sub(began) / 1_000_000 < STAYS_MS.start
            {
                break;
            }
            let stays = Duration::from_millis(rng.random_range(STAYS_MS));
            let mut evidence = BTreeSet::new();
            let struck = self.strike(hook, fault, node, stays, &mut evidence).await;
            let (own, others) = attribute(evidence, node.node_id);
            let mut fault = window(fault, began, recorder.now(), &own);
            fault.targets = vec![format!("n{}", node.node_id)];
            recorder.put(Event::Fault { fault })?;
            record_outside(recorder, began, &others)?;
            struck?;
            took_ms = recorder.now().saturating_sub(began) / 1_000_000;
        }
        self.record(recorder, until).await
    }

    async fn strike(
        &mut self,
        hook: &Hook<'_>,
        fault: &str,
        node: &ClusterNode,
        stays: Duration,
        evidence: &mut BTreeSet<Trouble>,
    ) -> anyhow::Result<()> {
        let what = format!("{fault} on node {}", node.node_id);
        let mut injected = Injected(Some(hook.command(fault, "heal", node)?), &what);
        let failed = |action| format!("the hook failed to {action} {what}; see hook.log");
        let inject = Running::start(&mut hook.command(fault, "inject", node)?, true)?;
        inject.finish().await.with_context(|| failed("inject"))?;
        let began = Instant::now();
        while began.elapsed() < stays {
            evidence.extend(self.look().await);
        }
        let heal = Running::start(&mut hook.command(fault, "heal", node)?, false)?;
        heal.finish().await.with_context(|| failed("heal"))?;
        injected.0 = None;
        self.until_well(RECOVERED_MAX, evidence).await.with_context(|| format!("after {what}"))
    }
}

/// Divides evidence between the hook's fault on `node` and faults from outside. A trouble without
/// a node is the hook's, unless only other nodes had trouble.
fn attribute(evidence: BTreeSet<Trouble>, node: u64) -> (BTreeSet<Trouble>, BTreeSet<Trouble>) {
    let nodes: Vec<u64> = evidence.iter().filter_map(|trouble| trouble.node).collect();
    let is_cause = nodes.is_empty() || nodes.contains(&node);
    evidence.into_iter().partition(|trouble| trouble.node.map_or(is_cause, |id| id == node))
}

fn record_outside(
    recorder: &Recorder,
    began: u64,
    evidence: &BTreeSet<Trouble>,
) -> anyhow::Result<()> {
    if evidence.is_empty() {
        return Ok(());
    }
    recorder.put(Event::Fault { fault: window(OUTSIDE, began, recorder.now(), evidence) })
}

fn window(name: &str, began: u64, ended: u64, troubles: &BTreeSet<Trouble>) -> FaultWindow {
    let nodes: BTreeSet<u64> = troubles.iter().filter_map(|trouble| trouble.node).collect();
    let targets = nodes.iter().map(|node| format!("n{node}")).collect();
    let mut evidence: Vec<String> = troubles.iter().map(|trouble| trouble.what.clone()).collect();
    let bit = !evidence.is_empty();
    evidence.extend((!bit).then(|| "the gateways reported nothing wrong with its node".to_owned()));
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
        // Ctrl-C goes to a whole process group, and must reach neither a heal nor a node that it started.
        command.process_group(0).env_remove("PAYCORE_API_KEY");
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

/// A running hook. It is awaited on drop, because a heal must not overtake its inject.
struct Running {
    child: Child,
    began: Instant,
    is_inject: bool,
}

impl Running {
    fn start(command: &mut Command, is_inject: bool) -> anyhow::Result<Self> {
        Ok(Self { child: command.spawn()?, began: Instant::now(), is_inject })
    }

    fn has_succeeded(&mut self) -> anyhow::Result<bool> {
        let Some(status) = self.child.try_wait()? else {
            anyhow::ensure!(self.began.elapsed() < HOOK_MAX, "it ran for over {HOOK_MAX:?}");
            return Ok(false);
        };
        anyhow::ensure!(status.success(), "{status}");
        Ok(true)
    }

    async fn finish(mut self) -> anyhow::Result<()> {
        while !self.has_succeeded()? {
            sleep(LOOK).await;
        }
        Ok(())
    }

    fn block(&mut self) -> anyhow::Result<()> {
        while !self.has_succeeded()? {
            std::thread::sleep(LOOK);
        }
        Ok(())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // The signals fail harmlessly if nothing is left. A heal's group may hold a restarted node.
        if self.block().is_err() && self.is_inject {
            let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        }
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Heals the named fault on drop, so that an interrupted or failed run leaves no node down.
struct Injected<'a>(Option<Command>, &'a str);

impl Drop for Injected<'_> {
    fn drop(&mut self) {
        let Some(heal) = &mut self.0 else { return };
        if Running::start(heal, false).and_then(|mut running| running.block()).is_err() {
            say(&format!("jepsen: {} is not healed; heal it yourself", self.1));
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

    #[test]
    fn a_hook_gets_no_credit_for_another_node() {
        let shares = |nodes: &[Option<u64>]| {
            let all = nodes.iter().map(|node| Trouble { node: *node, what: String::new() });
            let (own, others) = attribute(all.collect(), 1);
            (own.len(), others.len())
        };
        assert_eq!(shares(&[None, Some(3)]), (0, 2));
        assert_eq!(shares(&[None, Some(1), Some(3)]), (2, 1));
        assert_eq!(shares(&[None]), (1, 0));
    }

    #[test]
    fn an_interrupted_inject_ends_before_the_heal_and_leads_its_own_group() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let words = "[ {action} = heal ] || sleep 0.3; kill -s 0 -- -$$ && echo did {action}";
        let hook = Hook { words, faults: &[], log: &log };
        let command = |action| hook.command("pause", action, &ClusterNode::default()).unwrap();
        let injected = Injected(Some(command("heal")), "pause");
        drop(Running::start(&mut command("inject"), true).unwrap());
        drop(injected);
        let log = std::fs::read_to_string(&log).unwrap();
        let done: Vec<&str> = log.lines().filter(|line| line.starts_with("did")).collect();
        assert_eq!(done, ["did inject", "did heal"], "{log}");
    }
}
