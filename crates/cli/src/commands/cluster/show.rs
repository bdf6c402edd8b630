//! The output of `paycore cluster status`, as tables and as JSON.

mod history;

use std::fmt::Write as _;

use access::tls::Expiry;
use jiff::Timestamp;
use ledger::GroupId;
use serde::Serialize;
use wire::proto::cluster::{NodeStatus, ReplicaState, Role};

use self::history::History;
use super::view::{Seen, ShardView, View};
use super::zones::{self, Zones};
use super::{causes, lock};
use app::output::{Paint, Show};

#[derive(Debug, Serialize)]
pub(super) struct Status {
    nodes: Vec<NodeLine>,
    groups: Vec<GroupLine>,
    shards: Vec<ShardLine>,
    /// The groups that have no leader or too few replicas, or that refuse writes.
    group_warnings: Vec<String>,
    /// The groups in which one zone holds a majority.
    zone_warnings: Vec<String>,
    /// The zones that should lead, the best first.
    leader_zones: Vec<String>,
    /// The groups that are led from outside the first of them.
    leader_warnings: Vec<String>,
    /// What to do about a jump of the clocks.
    #[serde(skip_serializing_if = "Option::is_none")]
    clock_advice: Option<String>,
    /// What the raise of old data waits for.
    #[serde(skip_serializing_if = "Option::is_none")]
    upgrade_advice: Option<String>,
    /// The node that has more groups than threads.
    #[serde(skip_serializing_if = "Option::is_none")]
    thread_advice: Option<String>,
    /// The cluster command that is running, and who runs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    running_command: Option<String>,
    /// Whether the cluster was restored with `--drill`.
    drill: bool,
}

#[derive(Debug, Serialize)]
struct NodeLine {
    node: u64,
    address: String,
    zone: Option<String>,
    up: bool,
    /// The node answers this command, but no other node can connect to it.
    unreachable: bool,
    warnings: Vec<String>,
    /// Why the node does not answer this command.
    #[serde(skip_serializing_if = "Option::is_none")]
    down_because: Option<String>,
    retired: bool,
    drained: bool,
    restarting: bool,
    release: Option<String>,
    level: Option<u32>,
    level_max: Option<u32>,
    up_ms: Option<u64>,
    replicas: usize,
    leads: usize,
    clock_ms: Option<u64>,
    clock_alarm: Option<String>,
    disk: Option<String>,
    free_bytes: Option<u64>,
    total_bytes: Option<u64>,
    /// The earliest expiry time among the node's certificates, in RFC 3339.
    certificate_expires: Option<String>,
    history: Option<History>,
}

#[derive(Debug, Serialize)]
struct GroupLine {
    /// The group's first shard.
    group: u16,
    /// As in `0-7`.
    shards: String,
    epoch: u16,
    meta: bool,
    leader: Option<u64>,
    /// An operator chose the leader.
    pinned: bool,
    voters: Vec<u64>,
    /// A split or a merge has not completed on every replica.
    regrouping: bool,
}

/// The shards of a group have the same leader, term and replicas.
#[derive(Debug, Serialize)]
struct ShardLine {
    shard: u16,
    group: u16,
    meta: bool,
    leader: Option<u64>,
    term: u64,
    changing: bool,
    replicas: Vec<ReplicaLine>,
}

#[derive(Debug, Serialize)]
struct ReplicaLine {
    node: u64,
    role: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    lag: Option<u64>,
    last_log_index: Option<u64>,
    committed_index: Option<u64>,
    applied_index: Option<u64>,
    checkpoint_index: Option<u64>,
    purged_index: Option<u64>,
    log_bytes: Option<u64>,
}

impl Status {
    pub(super) fn of(view: &View) -> Self {
        let zones = Zones::of(view);
        let nodes =
            view.nodes.iter().map(|(node, seen)| NodeLine::of(view, *node, seen, zones.get(*node)));
        let groups = shown_groups(view);
        let shards = groups.iter().flat_map(|at| at.id.shards().map(move |shard| (shard, at)));
        Self {
            nodes: nodes.collect(),
            groups: groups.iter().map(|group| GroupLine::of(view, group)).collect(),
            shards: shards.map(|(shard, at)| ShardLine::of(view, shard, at)).collect(),
            group_warnings: view.group_warnings(),
            zone_warnings: zones::warnings(view),
            leader_zones: zones.leading.to_vec(),
            leader_warnings: zones::leader_warnings(view),
            clock_advice: super::clock::advice(view),
            upgrade_advice: super::floor::advice(view),
            thread_advice: super::threads::advice(view),
            running_command: view.running_command().map(lock::describe),
            drill: view.fixed_settings().is_drill(),
        }
    }
}

/// Neighbouring shards whose groups are not known share one line, without a leader. A script that
/// waits for every group's leader thus goes on waiting.
fn shown_groups(view: &View) -> Vec<ShardView> {
    let groups = Vec::from_iter(view.shards.values());
    let is_unknown = |at: &ShardView| !at.is_known() && view.meta != Some(at.id.first());
    let runs = groups.chunk_by(|one, next| is_unknown(one) && is_unknown(next));
    let joined = runs.filter_map(|run| {
        let (first, last) = (*run.first()?, run.last()?);
        let id = GroupId::new(first.id.first()..=last.id.last(), 1).filter(|_| run.len() > 1);
        Some(ShardView { id: id.unwrap_or(first.id), ..first.clone() })
    });
    joined.collect()
}

impl NodeLine {
    fn of(view: &View, node: u64, seen: &Seen, zone: Option<&str>) -> Self {
        let status: Option<&NodeStatus> = seen.status.as_ref();
        let bytes = |bytes: fn(&NodeStatus) -> u64| status.map(bytes).filter(|bytes| *bytes > 0);
        let alarm = status.map(|status| status.clock_alarm.clone());
        let disk = status.map(|status| hex::encode(&status.disk));
        Self {
            node,
            address: seen.address.clone(),
            zone: zone.map(ToOwned::to_owned),
            up: view.is_up(node),
            unreachable: view.is_up(node)
                && view.peer_that_reaches(node).is_none()
                && !view.unreachable_from(node).is_empty(),
            warnings: status.map(|status| warnings(view, status)).unwrap_or_default(),
            down_because: view.silent.get(&node).filter(|_| !view.is_retired(node)).cloned(),
            retired: view.is_retired(node),
            drained: status.is_some_and(|status| status.is_drained),
            restarting: status.is_some_and(|status| status.is_restarting),
            release: status.map(|status| status.release.clone()),
            level: status.map(|status| status.level),
            level_max: status.map(|status| status.level_max),
            up_ms: status.map(|status| status.up_ms),
            replicas: view.load(node),
            leads: view.leads(node),
            clock_ms: status.map(|status| status.clock_ms),
            clock_alarm: alarm.filter(|alarm| !alarm.is_empty()),
            disk,
            free_bytes: bytes(|status| status.free_bytes),
            total_bytes: bytes(|status| status.total_bytes),
            history: status.and_then(History::of),
            certificate_expires: status.and_then(certificate_expiry).map(|at| at.to_string()),
        }
    }
}

fn warnings(view: &View, status: &NodeStatus) -> Vec<String> {
    let NodeStatus { node_id, address, .. } = status;
    let links = view.unreachable_from(*node_id).into_iter().map(|(other, dialled)| {
        if dialled == address {
            format!("node {other} cannot connect to it at {address}")
        } else {
            format!("it is at {address}, but node {other} dials {dialled}; correct the topology file of node {other}")
        }
    });
    let soon_s = Timestamp::now().as_second().saturating_add(Expiry::WARNING_S);
    let expiry = certificate_expiry(status).filter(|at| at.as_second() < soon_s);
    let expiry = expiry.map(|at| format!("a certificate expires at {at}; renew it"));
    let changed = view.changed_setting(*node_id).map(|changed| changed.to_string());
    let disk = causes::full_disk(status).map(|full| format!("{full}; add disk space or a node"));
    disk.into_iter()
        .chain(links)
        .chain(changed)
        .chain(expiry)
        .chain(history::warning(status))
        .collect()
}

fn certificate_expiry(status: &NodeStatus) -> Option<Timestamp> {
    let at = Timestamp::from_second(status.certificate_expiry_s).ok();
    at.filter(|_| status.certificate_expiry_s > 0)
}

impl GroupLine {
    fn of(view: &View, group: &ShardView) -> Self {
        Self {
            group: group.id.first(),
            shards: group.id.to_string(),
            epoch: group.id.epoch(),
            meta: view.meta == Some(group.id.first()),
            leader: group.leader,
            pinned: view.is_pinned(group.id.first()),
            voters: group.voters.iter().copied().collect(),
            regrouping: view.is_regrouping(group),
        }
    }
}

impl ShardLine {
    fn of(view: &View, shard: u16, at: &ShardView) -> Self {
        let members = at.voters.iter().chain(&at.learners);
        let replicas = members.map(|node| {
            let state = view.replica(shard, *node);
            let role = match state.map(ReplicaState::role) {
                _ if at.leader == Some(*node) => "leader",
                _ if at.voters.contains(node) => "voter",
                Some(Role::Leader | Role::Voter | Role::Learner | Role::Unspecified) | None => {
                    "learner"
                }
            };
            ReplicaLine {
                node: *node,
                role,
                lag: at.lag.get(node).copied(),
                last_log_index: state.map(|state| state.last_log_index),
                committed_index: state.map(|state| state.committed_index),
                applied_index: state.map(|state| state.applied_index),
                checkpoint_index: state.map(|state| state.checkpoint_index),
                purged_index: state.map(|state| state.purged_index),
                log_bytes: state.map(|state| state.log_bytes),
            }
        });
        Self {
            shard,
            group: at.id.first(),
            meta: view.meta == Some(shard),
            leader: at.leader,
            term: at.term,
            changing: at.is_changing,
            replicas: replicas.collect(),
        }
    }
}

impl Show for Status {
    fn text(&self, paint: Paint) -> String {
        let nodes = node_rows(&self.nodes);
        let heads =
            ["GROUP", "SHARDS", "NODE", "ROLE", "TERM", "LAG", "APPLIED", "LOG", "CHECKPOINT"];
        let mut shards = vec![row(heads)];
        let firsts = || self.shards.iter().filter(|shard| shard.shard == shard.group);
        for (group, shard) in self.groups.iter().zip(firsts()) {
            shards.extend(shard.replicas.iter().map(|replica| {
                vec![
                    if shard.meta { "meta".to_owned() } else { shard.shard.to_string() },
                    if shard.meta { "-".to_owned() } else { group.shards.clone() },
                    replica.node.to_string(),
                    replica.role.to_owned(),
                    shard.term.to_string(),
                    number(replica.lag),
                    number(replica.applied_index),
                    number(replica.last_log_index),
                    number(replica.checkpoint_index),
                ]
            }));
        }
        let mut text = format!("{}\n\n{}", aligned(&nodes, paint), aligned(&shards, paint));
        text.extend(history_table(&self.nodes, paint));
        if let Some(meta) = self.shards.iter().find(|shard| shard.meta) {
            let _ = write!(
                text,
                "\n\nto name the meta group in other commands, use shard {}",
                meta.shard
            );
        }
        let expiries = self.nodes.iter();
        let expiries =
            expiries.filter_map(|node| Some((node.certificate_expires.as_ref()?, node.node)));
        if let Some((at, node)) = expiries.min() {
            let _ = write!(
                text,
                "\nfirst certificate to expire on a reachable node: {at} (node {node})"
            );
        }
        if !self.leader_zones.is_empty() {
            let _ = write!(text, "\nleader zones: {}", self.leader_zones.join(", then "));
        }
        if self.drill {
            let _ = write!(text, "\nthis cluster is a drill: banks and webhooks are not called");
        }
        text.extend(self.running_command.iter().map(|it| format!("\na command is running: {it}")));
        for shard in firsts().filter(|shard| shard.changing) {
            let _ = write!(text, "\ngroup {}: a membership change is in progress", shard.group);
        }
        for group in self.groups.iter().filter(|group| group.regrouping) {
            let _ = write!(text, "\ngroup {}: a split or merge is in progress", group.group);
        }
        for group in self.groups.iter().filter(|group| group.pinned) {
            let _ = write!(text, "\ngroup {}: the leader is pinned", group.group);
        }
        text + &self.warnings(paint)
    }
}

impl Status {
    /// The lines that ask for the operator's attention, each after a line break.
    fn warnings(&self, paint: Paint) -> String {
        let mut text = String::new();
        let warnings = self.group_warnings.iter().chain(&self.zone_warnings);
        for warning in warnings.chain(&self.leader_warnings) {
            let _ = write!(text, "\n{} {warning}", paint.warn("warning:"));
        }
        for node in &self.nodes {
            for warning in node.down_because.iter().chain(&node.warnings) {
                let _ = write!(text, "\n{} node {}: {warning}", paint.warn("warning:"), node.node);
            }
            if let Some(alarm) = &node.clock_alarm {
                let _ = write!(text, "\n{} node {}: {alarm}", paint.warn("clock:"), node.node);
            }
        }
        for (topic, advice) in [
            ("upgrade:", &self.upgrade_advice),
            ("clock:", &self.clock_advice),
            ("threads:", &self.thread_advice),
        ] {
            if let Some(advice) = advice {
                let _ = write!(text, "\n{} {advice}", paint.warn(topic));
            }
        }
        text
    }
}

fn history_table(nodes: &[NodeLine], paint: Paint) -> Option<String> {
    let rows = nodes.iter().filter_map(|node| node.history.as_ref()?.row(node.node));
    let rows: Vec<_> = std::iter::once(row(History::HEADS)).chain(rows).collect();
    (rows.len() > 1).then(|| format!("\n\n{}", aligned(&rows, paint)))
}

fn node_rows(lines: &[NodeLine]) -> Vec<Vec<String>> {
    let heads = ["NODE", "ADDRESS", "STATE", "RELEASE", "LEVEL", "REPLICAS", "LEADS", "FREE"];
    let mut rows = vec![row(heads)];
    for node in lines {
        rows.push(vec![
            node.node.to_string(),
            node.address.clone(),
            state(node).to_owned(),
            node.release.clone().unwrap_or_else(|| "-".to_owned()),
            level(node),
            node.replicas.to_string(),
            node.leads.to_string(),
            free(node),
        ]);
    }
    if lines.iter().any(|node| node.zone.is_some()) {
        let zones = lines.iter().map(|node| node.zone.as_deref().unwrap_or("-"));
        for (row, zone) in rows.iter_mut().zip(std::iter::once("ZONE").chain(zones)) {
            row.push(zone.to_owned());
        }
    }
    rows
}

const fn state(node: &NodeLine) -> &'static str {
    match (node.up, node.drained, node.restarting) {
        _ if node.retired => "retired",
        (false, _, _) => "down",
        (true, _, _) if node.unreachable => "unreachable",
        (true, _, true) => "restarting",
        (true, true, false) => "drained",
        (true, false, false) => "up",
    }
}

/// The node's current feature level, and the highest that its release supports.
fn level(node: &NodeLine) -> String {
    match (node.level, node.level_max) {
        (Some(level), Some(level_max)) => format!("{level} of {level_max}"),
        (Some(_) | None, None) | (None, Some(_)) => "-".to_owned(),
    }
}

/// Free disk space, in GiB and as a percentage.
fn free(node: &NodeLine) -> String {
    let (Some(free), Some(total)) = (node.free_bytes, node.total_bytes) else {
        return "-".to_owned();
    };
    let percent = free.saturating_mul(100).checked_div(total).unwrap_or(0);
    format!("{} GiB ({percent} %)", free >> 30)
}

fn number(number: Option<u64>) -> String {
    number.map_or_else(|| "-".to_owned(), |number| number.to_string())
}

fn row<const N: usize>(cells: [&str; N]) -> Vec<String> {
    cells.map(ToOwned::to_owned).to_vec()
}

/// Aligns rows into columns two spaces apart. The first row is the header.
fn aligned(rows: &[Vec<String>], paint: Paint) -> String {
    let columns = rows.first().map_or(0, Vec::len);
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.get(column));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let lines = rows.iter().map(|row| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    });
    let lines: Vec<String> = lines.collect();
    match lines.split_first() {
        Some((head, rest)) => {
            let rest = rest.iter().fold(String::new(), |text, line| text + "\n" + line);
            paint.bold(head) + &rest
        }
        None => String::new(),
    }
}
