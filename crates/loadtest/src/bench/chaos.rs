//! `--chaos`: injects faults during a run, on a schedule.

use std::cell::RefCell;
use std::fmt;
use std::num::NonZeroU16;
use std::str::FromStr;
use std::time::Duration;

use launcher::Role;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use serde::{Serialize, Serializer};
use tokio::sync::Notify;

use super::cluster::Cluster;
use super::load::{Clock, SharedLoad};
use super::plan::Plan;
use super::replicas;
use super::scaling;
use super::stages;
use super::steering::Press;
use super::watch::Seen;
use app::output::duration;

/// How long a killed process stays down.
const DEAD_FOR: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The node that leads shard 0 is killed.
    LeaderKill,
    /// A random node is killed.
    NodeKill,
    GatewayKill,
    /// Every process except the bank is killed.
    AllKill,
    BankKill,
    /// Groups are split or merged until there are this many.
    Scale(u16),
}

/// The fault's name on the command line.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LeaderKill => f.write_str("leader-kill"),
            Self::NodeKill => f.write_str("node-kill"),
            Self::GatewayKill => f.write_str("gateway-kill"),
            Self::AllKill => f.write_str("all-kill"),
            Self::BankKill => f.write_str("bank-kill"),
            Self::Scale(groups) => write!(f, "scale-{groups}"),
        }
    }
}

impl Serialize for Fault {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(groups) = text.strip_prefix("scale-") {
            let scale = groups.parse::<NonZeroU16>().map(|groups| Self::Scale(groups.get()));
            return scale.map_err(|_| {
                format!("`{groups}` is not a number of groups; write it as scale-4@10s")
            });
        }
        let kills =
            [Self::LeaderKill, Self::NodeKill, Self::GatewayKill, Self::AllKill, Self::BankKill];
        kills.into_iter().find(|kill| kill.to_string() == text).ok_or_else(|| {
            let kills = kills.map(|kill| kill.to_string()).join(", ");
            format!("unknown fault `{text}`; use one of {kills}, scale-N")
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ScheduledFault {
    pub(super) fault: Fault,
    /// Measured from the start of the run.
    pub(super) at: Duration,
    /// Whether to wait first until the cluster has recovered from the previous fault.
    pub(super) awaits_recovery: bool,
}

/// One term of `--chaos`: `leader-kill@10s`, or `leader-kill@4sx50` for one every 4 seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FaultSeries {
    pub(super) fault: Fault,
    every: Duration,
    times: NonZeroU16,
}

impl FaultSeries {
    pub(super) fn faults(&self) -> impl Iterator<Item = ScheduledFault> {
        (1..=self.times.get()).map(|nth| ScheduledFault {
            fault: self.fault,
            at: self.every.saturating_mul(nth.into()),
            awaits_recovery: nth > 1 || matches!(self.fault, Fault::Scale(_)),
        })
    }
}

impl FromStr for FaultSeries {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (fault, at) = text.split_once('@').ok_or("write a fault as leader-kill@10s")?;
        let fault: Fault = fault.trim().parse()?;
        let (every, times) = at.split_once('x').unwrap_or((at, "1"));
        let times = times.parse().map_err(|_| {
            format!("`{times}` is not a count from 1 to 65535; write it as leader-kill@4sx50")
        })?;
        Ok(Self { fault, every: duration(every)?, times })
    }
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct InjectedFault {
    pub(super) fault: Fault,
    /// Milliseconds after the start of the run.
    pub(super) at_ms: u64,
    /// When all processes were running again.
    pub(super) healed_ms: u64,
    /// For a leader kill, the microseconds until the next success on its shard, if there was one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) failover_us: Option<u64>,
    pub(super) victims: Vec<Victim>,
    /// Why a scaling failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) error: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Victim {
    pub(super) process: String,
    pub(super) pid: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) new_pid: Option<u32>,
}

/// Injects the scheduled faults into the run's own cluster, and kills the leader whenever `asked`
/// is notified. Killed processes are restarted after a delay. Returns once `over` is notified.
pub(super) async fn strike(
    plan: &Plan,
    cluster: Option<&Cluster>,
    load: &SharedLoad,
    seen: &RefCell<Seen>,
    over: &Notify,
    asked: &Notify,
) -> anyhow::Result<Vec<InjectedFault>> {
    let Some(cluster) = cluster else { return Ok(Vec::new()) };
    let clock = load.lock().clock;
    let mut rng = StdRng::seed_from_u64(plan.seed);
    let mut struck = Vec::new();
    let mut fault_events = plan.chaos.iter().copied();
    let mut next = fault_events.next();
    loop {
        let fault = tokio::select! {
            biased;
            () = over.notified() => break,
            fault = due(next, cluster, clock) => {
                next = fault_events.next();
                fault
            }
            () = asked.notified() => {
                load.lock().steer(Press::Fault);
                Fault::LeaderKill
            }
        };
        if let Fault::Scale(groups) = fault {
            struck.push(scale(cluster, groups, load, seen).await);
            continue;
        }
        // Read the metrics first, because they are lost with the killed processes.
        stages::read(Some(cluster), seen).await;
        let roles = victims(fault, cluster, &mut rng).await;
        load.lock().trouble(true);
        if fault == Fault::LeaderKill {
            load.lock().failovers.killed(clock.now());
        }
        let mut killed = Vec::new();
        for role in &roles {
            if let Some(pid) = cluster.kill(*role)? {
                killed.push(Victim { process: role.to_string(), pid, new_pid: None });
                seen.borrow_mut().fault_events.push((clock.now_ms(), format!("kill {role}")));
            }
        }
        let at_ms = clock.now_ms();
        let mut blow = InjectedFault {
            fault,
            at_ms,
            healed_ms: 0,
            failover_us: None,
            victims: killed,
            error: None,
        };
        tokio::time::sleep(DEAD_FOR).await;
        for role in &roles {
            let pid = cluster.start(*role)?;
            seen.borrow_mut().fault_events.push((clock.now_ms(), format!("{role} back")));
            let name = role.to_string();
            for victim in blow.victims.iter_mut().filter(|victim| victim.process == name) {
                victim.new_pid = Some(pid);
            }
        }
        blow.healed_ms = clock.now_ms();
        load.lock().trouble(false);
        struck.push(blow);
    }
    Ok(struck)
}

async fn scale(
    cluster: &Cluster,
    groups: u16,
    load: &SharedLoad,
    seen: &RefCell<Seen>,
) -> InjectedFault {
    let clock = load.lock().clock;
    let (fault, at_ms) = (Fault::Scale(groups), clock.now_ms());
    seen.borrow_mut().fault_events.push((at_ms, fault.to_string()));
    load.lock().trouble(true);
    let error = Box::pin(scaling::scale(cluster, groups)).await.err().map(|why| format!("{why:#}"));
    load.lock().trouble(false);
    let healed_ms = clock.now_ms();
    InjectedFault { fault, at_ms, healed_ms, failover_us: None, victims: Vec::new(), error }
}

/// Waits until a fault is due. Never completes if there is none.
async fn due(blow: Option<ScheduledFault>, cluster: &Cluster, clock: Clock) -> Fault {
    let Some(blow) = blow else { return std::future::pending().await };
    clock.sleep_until(u64::try_from(blow.at.as_nanos()).unwrap_or(u64::MAX)).await;
    if blow.awaits_recovery {
        Box::pin(replicas::caught_up(cluster)).await;
    }
    blow.fault
}

async fn victims(fault: Fault, cluster: &Cluster, rng: &mut impl Rng) -> Vec<Role> {
    let nodes: Vec<Role> = cluster.nodes().map(Role::Node).collect();
    match fault {
        Fault::LeaderKill => {
            // During an election there is no leader, so any node is killed.
            let leader = cluster.leader().await.map(Role::Node);
            leader.or_else(|| nodes.choose(rng).copied()).into_iter().collect()
        }
        Fault::NodeKill => nodes.choose(rng).copied().into_iter().collect(),
        Fault::GatewayKill => vec![Role::GATEWAY],
        Fault::AllKill => nodes.into_iter().chain([Role::GATEWAY]).collect(),
        Fault::BankKill => vec![Role::Bank],
        Fault::Scale(_) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_read_as_written() {
        let read = |text: &str| {
            let series: FaultSeries = text.parse().unwrap();
            assert_eq!(series.fault, Fault::LeaderKill);
            series.faults().map(|it| (it.at.as_secs(), it.awaits_recovery)).collect::<Vec<_>>()
        };
        assert_eq!(read("leader-kill@10s"), [(10, false)]);
        assert_eq!(read("leader-kill@4sx3"), [(4, false), (8, true), (12, true)]);
        assert_eq!("scale-4@10s".parse::<FaultSeries>().unwrap().fault, Fault::Scale(4));
        for wrong in ["scale@1s", "scale-@1s", "scale-0@1s", "scale-4"] {
            assert!(wrong.parse::<FaultSeries>().is_err(), "{wrong}");
        }
        for wrong in ["leader-kill@4sx", "leader-kill@4sx0", "leader-kill@x3"] {
            assert!(wrong.parse::<FaultSeries>().is_err(), "{wrong}");
        }
        for wrong in ["leader-kill", "@10s", "leader-kill@", "leader-killed@1s", "all-kill@10"] {
            assert!(wrong.parse::<FaultSeries>().is_err(), "{wrong}");
        }
    }
}
