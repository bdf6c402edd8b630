//! Network namespaces: one for each process, joined by a bridge in another one, the *hub*, where
//! the tester runs.
//!
//! No packet of a run touches the machine's own network, and concurrent runs are isolated.
//! Namespace names start with `jp` and the tester's process id, so a later tester can remove those
//! of one that has exited. The tester also gets its own mount namespace, on loopback too if
//! permitted.
//!
//! A partition is an iptables rule that drops packets at the receiver. The kernel's drop counters
//! are the evidence.

use std::path::Path;

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process, set_parent_process_death_signal};
use tokio::signal::unix::SignalKind;

use super::Role;
use super::shell::{run, works};

/// The prefix of all namespace names.
const PREFIX: &str = "jp";

/// The environment variable that passes the run's namespace prefix to the re-executed tester. It is
/// empty on loopback.
const HUB: &str = "PAYCORE_JEPSEN_NET";

#[derive(Clone, Debug)]
pub(crate) struct Net {
    prefix: String,
}

impl Net {
    /// Removes stale namespaces, and creates the hub. Needs root.
    pub(crate) fn make() -> anyhow::Result<Self> {
        sweep();
        let net = Self { prefix: format!("{PREFIX}{}", std::process::id()) };
        let hub = net.hub();
        run(&["ip", "netns", "add", &hub])?;
        let made = || {
            run(&["ip", "-n", &hub, "link", "set", "lo", "up"])?;
            run(&["ip", "-n", &hub, "link", "add", "br0", "type", "bridge"])?;
            run(&["ip", "-n", &hub, "addr", "add", "10.77.0.254/24", "dev", "br0"])?;
            run(&["ip", "-n", &hub, "link", "set", "br0", "up"])?;
            run(&["ip", "netns", "exec", &hub, "iptables", "-w", "-L", "-n"])
        };
        if let Err(why) = made() {
            net.remove();
            return Err(why);
        }
        Ok(net)
    }

    /// The name of the tester's namespace.
    pub(crate) fn hub(&self) -> String {
        format!("{}-hub", self.prefix)
    }

    /// The name of a process's namespace.
    pub(crate) fn of(&self, role: Role) -> String {
        format!("{}-{role}", self.prefix)
    }

    /// Creates a process's namespace, and attaches it to the bridge.
    pub(crate) fn join(&self, role: Role) -> anyhow::Result<()> {
        let (hub, own, end) = (self.hub(), self.of(role), format!("to-{role}"));
        run(&["ip", "netns", "add", &own])?;
        // An earlier run's link may not have been removed with its namespace yet.
        let _ = works(&["ip", "-n", &hub, "link", "del", &end]);
        run(&[
            "ip", "-n", &hub, "link", "add", &end, "type", "veth", "peer", "name", "eth0", "netns",
            &own,
        ])?;
        run(&["ip", "-n", &hub, "link", "set", &end, "master", "br0", "up"])?;
        let address = format!("{}/24", ip(role));
        run(&["ip", "-n", &own, "addr", "add", &address, "dev", "eth0"])?;
        run(&["ip", "-n", &own, "link", "set", "eth0", "up"])?;
        run(&["ip", "-n", &own, "link", "set", "lo", "up"])?;
        Ok(())
    }

    /// Drops all packets from `from` to `to`.
    pub(crate) fn cut(&self, from: Role, to: Role) -> anyhow::Result<()> {
        self.tables(to, &["-A", "INPUT", "-s", &ip(from), "-j", "DROP"]).map(drop)
    }

    /// Drops `percent` of the packets from `from` to `to`.
    pub(crate) fn lose(&self, from: Role, to: Role, percent: u64) -> anyhow::Result<()> {
        let probability = format!("0.{percent:02}");
        let words = ["-A", "INPUT", "-s", &ip(from), "-m", "statistic", "--mode", "random"];
        let more = ["--probability", probability.as_str(), "-j", "DROP"];
        self.tables(to, &[words.as_slice(), &more].concat()).map(drop)
    }

    /// How many packets a process's rules have dropped so far.
    pub(crate) fn dropped(&self, at: Role) -> anyhow::Result<u64> {
        Ok(dropped(&self.tables(at, &["-L", "INPUT", "-n", "-v", "-x"])?))
    }

    /// Removes all network faults of a process.
    pub(crate) fn heal(&self, at: Role) -> anyhow::Result<()> {
        self.tables(at, &["-F", "INPUT"])?;
        let own = self.of(at);
        // This fails harmlessly if no qdisc was added.
        let _ = works(&["tc", "-n", &own, "qdisc", "del", "dev", "eth0", "root"]);
        Ok(())
    }

    /// Delays a process's outgoing packets, and reorders some if the kernel has netem. Returns a
    /// description of the method.
    pub(crate) fn delay(&self, at: Role) -> anyhow::Result<&'static str> {
        let own = self.of(at);
        let words = ["tc", "-n", &own, "qdisc", "add", "dev", "eth0", "root"];
        let netem = ["netem", "delay", "80ms", "60ms", "reorder", "25%", "50%"];
        if works(&[words.as_slice(), &netem].concat()) {
            return Ok("netem delay 80ms 60ms reorder 25%");
        }
        // Without netem, a rate limit builds a queue, which delays and drops packets.
        let bucket = ["tbf", "rate", "200kbit", "burst", "4kb", "latency", "400ms"];
        run(&[words.as_slice(), &bucket].concat())?;
        Ok("tbf rate 200kbit latency 400ms (this kernel has no netem: no reordering)")
    }

    /// How many of a process's packets were delayed or dropped, with the output of `tc`.
    pub(crate) fn delayed(&self, at: Role) -> anyhow::Result<(u64, String)> {
        let text = run(&["tc", "-n", &self.of(at), "-s", "qdisc", "show", "dev", "eth0"])?;
        Ok((delayed(&text), text.split_whitespace().collect::<Vec<_>>().join(" ")))
    }

    fn tables(&self, at: Role, words: &[&str]) -> anyhow::Result<String> {
        let own = self.of(at);
        run(&[["ip", "netns", "exec", &own, "iptables", "-w"].as_slice(), words].concat())
    }

    /// Removes the processes' namespaces. The hub stays for the next run.
    pub(crate) fn empty(&self) {
        let hub = self.hub();
        remove_all(&|name| name.starts_with(&format!("{}-", self.prefix)) && name != hub);
    }

    /// Removes all namespaces of this tester.
    pub(crate) fn remove(&self) {
        remove_all(&|name| name.starts_with(&format!("{}-", self.prefix)));
    }
}

pub(crate) fn ip(role: Role) -> String {
    match role {
        Role::Node(id) => format!("10.77.0.{id}"),
        Role::Gateway(number) => format!("10.77.0.{}", number.saturating_add(100)),
        Role::Bank => "10.77.0.200".to_owned(),
    }
}

/// Sums the packet counters of the DROP rules in the output of `iptables -L -n -v -x`.
fn dropped(text: &str) -> u64 {
    let rules = text.lines().filter(|line| line.contains("DROP") && !line.contains("policy"));
    let packets = rules.filter_map(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    packets.fold(0, u64::saturating_add)
}

/// The dropped or delayed packets in the output of `tc -s qdisc`.
fn delayed(text: &str) -> u64 {
    let number = |after: &str| {
        let (_, rest) = text.split_once(after)?;
        let digits: String = rest.trim_start().chars().take_while(char::is_ascii_digit).collect();
        digits.parse::<u64>().ok()
    };
    // A token bucket counts the packets that had to wait. netem delays every packet that it sends.
    let waited = number("overlimits").unwrap_or(0);
    let sent = if text.contains("netem") { number("bytes").unwrap_or(0) } else { 0 };
    waited.saturating_add(number("dropped").unwrap_or(0)).saturating_add(sent)
}

/// Removes the namespaces of testers that have exited.
fn sweep() {
    remove_all(&|name| {
        let pid = name.strip_prefix(PREFIX).and_then(|rest| rest.split_once('-'));
        let pid = pid.filter(|(pid, _)| pid.parse::<u32>().is_ok());
        pid.is_some_and(|(pid, _)| !Path::new("/proc").join(pid).exists())
    });
}

fn remove_all(which: &dyn Fn(&str) -> bool) {
    let all = run(&["ip", "netns", "list"]).unwrap_or_default();
    let names = all.lines().filter_map(|line| line.split_whitespace().next());
    for name in names.filter(|name| which(name)) {
        // Another tester may be removing it too.
        let _ = works(&["ip", "netns", "del", name]);
    }
}

/// Why namespaces are unavailable, or `None` if they work.
pub(crate) fn unavailable() -> Option<String> {
    let tools = ["ip", "iptables", "tc"];
    let missing: Vec<&str> = tools.into_iter().filter(|tool| !works(&["which", tool])).collect();
    if !missing.is_empty() {
        return Some(format!("of missing tools ({})", missing.join(", ")));
    }
    let is_root = rustix::process::geteuid().is_root();
    (!is_root).then(|| "only root may make network namespaces".to_owned())
}

/// The namespaces that this process inherited through [`again_in`]. The outer `None` means that it
/// was not re-executed, and the inner one means loopback.
///
/// It also makes this process die with its parent, so that nothing keeps running in namespaces that
/// a later tester may remove.
pub(crate) fn inherited() -> anyhow::Result<Option<Option<Net>>> {
    let Ok(prefix) = std::env::var(HUB) else { return Ok(None) };
    set_parent_process_death_signal(Some(Signal::KILL)).context("asking to end with the parent")?;
    Ok(Some((!prefix.is_empty()).then_some(Net { prefix })))
}

/// Re-executes this program in the hub, or on loopback in a new mount namespace, and returns its
/// exit code. An interrupt is forwarded to the child, which shuts down cleanly.
pub(crate) async fn again_in(net: Option<&Net>) -> anyhow::Result<u8> {
    let own = std::env::current_exe().context("finding this program")?;
    let hub = net.map(Net::hub);
    let words = match &hub {
        Some(hub) => vec!["ip", "netns", "exec", hub],
        None => vec!["unshare", "--mount", "--propagation", "private"],
    };
    let (program, args) = words.split_first().context("empty command")?;
    let mut child = tokio::process::Command::new(program)
        .args(args)
        .arg(own)
        .args(std::env::args_os().skip(1))
        .env(HUB, net.map_or("", |net| &net.prefix))
        .spawn()
        .with_context(|| format!("running {program}"))?;
    let pid = child.id().and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
    let status = loop {
        tokio::select! {
            status = child.wait() => break status?,
            // The child may have exited already.
            () = interrupted() => drop(pid.map(|pid| kill_process(pid, Signal::TERM))),
        }
    };
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(2))
}

/// Waits for SIGINT, SIGTERM, SIGQUIT or SIGHUP. Under `nohup`, SIGHUP stays ignored.
pub(crate) async fn interrupted() {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    let hangup = ignored.is_none_or(|mask| mask & 1 == 0).then(SignalKind::hangup);
    let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::quit()];
    let waits = kinds.into_iter().chain(hangup).map(|kind| {
        Box::pin(async move {
            match tokio::signal::unix::signal(kind) {
                Ok(mut signal) => signal.recv().await,
                // Without a handler, the signal terminates the process directly.
                Err(_) => std::future::pending().await,
            }
        })
    });
    futures::future::select_all(waits).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernel_counters_are_parsed() {
        let text = "Chain INPUT (policy ACCEPT 9 packets, 1 bytes)\n    pkts      bytes target\n      \
                    12      720 DROP       0    --  *      *       10.77.0.1   0.0.0.0/0\n       3  \
                    180 DROP       0    --  *      *       10.77.0.2   0.0.0.0/0\n";
        assert_eq!(dropped(text), 15);
        let text = "qdisc tbf 8001: root rate 600Kbit\n Sent 77 bytes 3 pkt (dropped 2, overlimits 5 requeues 0)";
        assert_eq!(delayed(text), 7);
    }
}
