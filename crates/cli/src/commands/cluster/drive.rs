//! Runs the steps of a plan in order, and polls the cluster until each is complete.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::{Duration, Instant};

use consensus::failpoint::Operation;
use serde::Serialize;
use wire::AdminError;

use super::admin_client::{AdminClient, Ask};
use super::causes::advised;
use super::confirm::confirm;
use super::floor;
use super::plan::{self, Next, Step};
use super::show::Status;
use super::view::{ShardView, View};
use super::wait::Wait;
use super::zones;
use app::config::Topology;
use app::exit::Failure;
use app::output::{Paint, Screen, Show};

/// The polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Transient errors, which are retried until the command times out.
const TRANSIENT: [&str; 5] =
    ["NO_LEADER", "CHANGE_UNDER_WAY", "REPLICA_BEHIND", "OUTCOME_UNKNOWN", "NODE_MUST_NOT_LEAD"];

/// Errors that may be transient or permanent, because connections between busy nodes drop and
/// recover, and a level or a stopped gateway takes a moment to show.
const MAYBE_TRANSIENT: [&str; 7] = [
    "NODE_UNREACHABLE",
    "QUORUM_AT_RISK",
    "NO_HEIR",
    "LEVEL_NOT_READY",
    "LEVEL_TOO_LOW",
    "UPGRADING",
    "GATEWAY_TOO_OLD",
];

/// How long one step retries the errors in `MAYBE_TRANSIENT`.
pub(super) const PERHAPS_MAX: Duration = Duration::from_secs(20);

/// How long to wait if no node answers, as just after a start or during a network outage.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// Runs plans against the cluster.
pub(super) struct Operator {
    known: BTreeMap<u64, String>,
    pub(super) admin: AdminClient,
    pub(super) screen: Screen,
    pub(super) has_passwords: bool,
    until: Instant,
    wait: Wait,
}

#[derive(Debug, Serialize)]
struct Done {
    steps: Vec<String>,
}

impl Show for Done {
    fn text(&self, paint: Paint) -> String {
        match self.steps.len() {
            0 => paint.good("nothing to change"),
            1 => format!("{} 1 step", paint.good("done:")),
            steps => format!("{} {steps} steps", paint.good("done:")),
        }
    }
}

impl Operator {
    /// `timeout` limits the whole command.
    pub(super) fn new(
        topology: &Topology,
        admin: AdminClient,
        screen: Screen,
        timeout: Duration,
    ) -> Self {
        let (known, has_passwords) = (topology.peers(), topology.passwords.is_some());
        Self { known, admin, screen, has_passwords, until: after(timeout), wait: Wait::new() }
    }

    pub(super) async fn status(&self) -> Result<(), Failure> {
        self.screen.show(&Status::of(&require_answer(self.gather().await)?))
    }

    pub(super) fn done(&self, steps: impl IntoIterator<Item = String>) -> Result<(), Failure> {
        self.screen.show(&Done { steps: steps.into_iter().collect() })
    }

    /// Adds a node and moves its share of the replicas to it.
    pub(super) async fn add_node(
        &mut self,
        node: u64,
        address: &str,
        yes: bool,
    ) -> Result<(), Failure> {
        self.meet(node, address).await?;
        let view = self.look().await?;
        if view.is_retired(node) {
            let retired = AdminError::NodeRetired { node };
            return Err(Failure::coded(retired.code(), retired.to_string()));
        }
        let mut nodes = view.members();
        nodes.retain(|member| view.is_up(*member));
        nodes.insert(node);
        let steps = plan::spread(&view, &nodes);
        zones::check_no_worse(&view, &steps)?;
        self.agree(&steps, &format!("add node {node}"), yes)?;
        self.take_all(&steps).await?;
        if self.look().await?.load(node) == 0 {
            self.screen.warn(format_args!(
                "there are too few groups to give node {node} a replica. Keep it in the topology, \
                 and `paycore cluster scale` will use it"
            ));
        }
        self.finish(&steps)
    }

    /// Registers a new node's address and waits until the node is ready. A process that has just
    /// started first checks its earlier Raft promises with its peers.
    pub(super) async fn meet(&mut self, node: u64, address: &str) -> Result<(), Failure> {
        self.known.insert(node, address.to_owned());
        let until = after(PERHAPS_MAX.min(self.left()));
        loop {
            match self.admin.look(address).await.ok() {
                None if Instant::now() < until => tokio::time::sleep(LOOK_EVERY).await,
                None => {
                    let what = format!("node {node} does not answer at {address}");
                    return Err(Failure::coded("NODE_UNREACHABLE", what)
                        .with_hint("start it with `paycore node --join` first; if it runs, check that its certificate names this address"));
                }
                Some(status) if status.node_id != node => {
                    let what =
                        format!("{address} belongs to node {}, not node {node}", status.node_id);
                    return Err(Failure::coded("NODE_MISMATCH", what));
                }
                Some(status) if !status.is_started && Instant::now() < until => {
                    tokio::time::sleep(LOOK_EVERY).await;
                }
                Some(_) => return Ok(()),
            }
        }
    }

    pub(super) async fn move_replica(
        &mut self,
        shard: u16,
        from: u64,
        to: u64,
        yes: bool,
    ) -> Result<(), Failure> {
        let view = self.once_up(to).await?;
        let at = group_of(&view, shard)?;
        let shard = at.id.first();
        if from == to || !view.is_up(to) {
            let what = format!("destination node {to} is unreachable, or is also the source");
            return Err(Failure::coded("NODE_UNREACHABLE", what));
        }
        // An interrupted move may already have replaced the old replica with a voting new one.
        let is_moved = !at.has(from) && at.voters.contains(&to);
        if !at.has(from) && !is_moved {
            let what = format!("node {from} has no replica of shard {shard}");
            return Err(Failure::coded("REPLICA_ROLE", what)
                .with_hint("`paycore cluster status` lists its replicas"));
        }
        // An interrupted move may have left one voter too many.
        if at.voters.is_superset(&[from, to].into()) && at.voters.len() <= view.replication {
            let what = format!(
                "node {to} already has a replica of shard {shard}, so the move would only remove one"
            );
            return Err(Failure::coded("REPLICATION_AT_RISK", what)
                .with_hint("move it to a node that has none"));
        }
        let steps = if is_moved { Vec::new() } else { vec![Step::Move { shard, from, to }] };
        zones::check_no_worse(&view, &steps)?;
        self.agree(&steps, "move a replica", yes)?;
        self.take(steps).await
    }

    pub(super) async fn transfer_leader(
        &mut self,
        shard: u16,
        node: u64,
        yes: bool,
    ) -> Result<(), Failure> {
        let view = self.look().await?;
        let at = group_of(&view, shard)?;
        let shard = at.id.first();
        if !at.voters.contains(&node) {
            let what = format!("node {node} does not vote in shard {shard}");
            return Err(Failure::coded("REPLICA_ROLE", what));
        }
        if !view.may_lead(node) {
            let what =
                view.node_cause(node).unwrap_or_else(|| format!("node {node} must not lead"));
            return Err(Failure::coded("NODE_MUST_NOT_LEAD", what));
        }
        let is_so = at.leader == Some(node);
        let steps = if is_so { Vec::new() } else { vec![Step::Lead { shard, node }] };
        self.agree(&steps, "transfer leadership", yes)?;
        self.take_all(&steps).await?;
        self.set_pin(shard, Some(node)).await?;
        self.screen.say(format_args!(
            "  the leader is pinned until the next election, `rebalance` or `scale`"
        ));
        self.finish(&steps)
    }

    /// Spreads the leaders evenly, and the replicas too if `replicas` is set.
    pub(super) async fn rebalance(&mut self, replicas: bool, yes: bool) -> Result<(), Failure> {
        let view = self.look().await?;
        let mut done: Vec<String> = Vec::new();
        if replicas {
            let moves = plan::spread(&view, &zones::usable_nodes(&view));
            zones::check_all(&view, &moves)?;
            self.agree(&moves, "move replicas and leaders", yes)?;
            self.take_all(&moves).await?;
            done.extend(moves.iter().map(ToString::to_string));
        }
        // Moving replicas moves leaders, so read the status again.
        let view = self.led().await?;
        self.agree(&view.leader_outline(), "move leaders", yes || replicas)?;
        done.extend(self.unpin_all().await?);
        let leads = plan::spread_leaders(&view);
        self.take_all(&leads).await?;
        done.extend(leads.iter().map(ToString::to_string));
        self.finish(&done)
    }

    pub(super) async fn set_drained(
        &mut self,
        node: u64,
        is_drained: bool,
        yes: bool,
    ) -> Result<(), Failure> {
        let view = self.look().await?;
        let address = view.nodes.get(&node).map(|seen| seen.address.clone());
        let address = address.filter(|_| view.is_up(node)).ok_or_else(|| {
            Failure::coded("NODE_UNREACHABLE", format!("node {node} does not answer"))
        })?;
        let what = if is_drained { "drain" } else { "undrain" };
        confirm(&self.screen, &format!("{what} node {node}"), &node.to_string(), yes)?;
        Operation::CommandPlanned.reached();
        let answered = self.admin.set_drained(&address, is_drained).await;
        let is_new = answered.map_err(|failure| self.explained(failure))?;
        Operation::CommandAnswered.reached();
        while is_drained && self.look().await?.leads(node) > 0 {
            self.pause("the node still leads").await?;
        }
        let steps = if is_new { vec![format!("{what} node {node}")] } else { Vec::new() };
        self.screen.show(&Done { steps })
    }

    /// Moves all replicas off a node and retires it.
    pub(super) async fn remove_node(&mut self, node: u64, yes: bool) -> Result<(), Failure> {
        let view = self.look().await?;
        let steps = plan::without(&view, node, None);
        let steps = steps.map_err(|shard| too_few(&view, shard, node))?;
        zones::check_no_worse(&view, &steps)?;
        self.agree(&steps, &format!("remove node {node}"), yes)?;
        self.take_all(&steps).await?;
        self.retire(node).await?;
        self.screen
            .say(format_args!("  node {node} is retired: stop it, and do not use its id again"));
        self.finish(&steps)
    }

    /// Marks a node as retired in the directory, so that it is no longer contacted. Retries until
    /// the leaders have reported that it has no replicas.
    pub(super) async fn retire(&self, node: u64) -> Result<(), Failure> {
        loop {
            let view = self.look().await?;
            // A node without replicas has no directory.
            let others =
                view.nodes.iter().filter(|(other, _)| **other != node && view.load(**other) > 0);
            let up = others.filter(|(other, _)| view.is_up(**other)).map(|(_, seen)| &seen.address);
            for address in up {
                if self.admin.retire(address, node).await.is_ok() {
                    return Ok(());
                }
            }
            let what = match view.load(node) {
                0 => format!("retire node {node}: the directory has not recorded it yet"),
                replicas => format!("retire node {node}: it has {replicas} replicas again"),
            };
            self.pause(&what).await?;
        }
    }

    /// Reads the cluster's status, including nodes that only other nodes know.
    pub(super) async fn look(&self) -> Result<View, Failure> {
        let until = after(SILENCE_MAX.min(self.left()));
        loop {
            match require_answer(self.gather().await) {
                Err(_) if Instant::now() < until => tokio::time::sleep(LOOK_EVERY).await,
                looked => return looked,
            }
        }
    }

    /// Reads the cluster's status once `node` is up, or after `SILENCE_MAX` regardless.
    async fn once_up(&self, node: u64) -> Result<View, Failure> {
        let until = after(SILENCE_MAX.min(self.left()));
        loop {
            let view = self.look().await?;
            if view.is_up(node) || Instant::now() >= until {
                return Ok(view);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    async fn gather(&self) -> View {
        let view = View::gather(&self.known, &self.admin).await;
        self.wait.set_causes(view.causes());
        view
    }

    /// Reads the cluster's status and remembers all node addresses in it, because the nodes known
    /// so far may leave.
    pub(super) async fn look_around(&mut self) -> Result<View, Failure> {
        let view = self.look().await?;
        for (node, seen) in &view.nodes {
            self.known.entry(*node).or_insert_with(|| seen.address.clone());
        }
        Ok(view)
    }

    /// Reads the cluster's status once every group has a leader.
    pub(super) async fn led(&self) -> Result<View, Failure> {
        loop {
            let view = self.look().await?;
            if view.shards.values().all(|shard| shard.leader.is_some()) {
                return Ok(view);
            }
            self.pause("a shard has no leader").await?;
        }
    }

    /// Prints a plan and asks for confirmation.
    pub(super) fn agree(
        &self,
        steps: &[impl Display],
        what: &str,
        yes: bool,
    ) -> Result<(), Failure> {
        if steps.is_empty() {
            return Ok(());
        }
        for (number, step) in (1_usize..).zip(steps) {
            self.screen.say(format_args!("{number:>3}. {step}"));
        }
        confirm(&self.screen, what, "yes", yes).inspect(|()| self.wait.end())
    }

    async fn take(&mut self, steps: Vec<Step>) -> Result<(), Failure> {
        self.take_all(&steps).await?;
        self.finish(&steps)
    }

    pub(super) fn finish(&self, steps: &[impl Display]) -> Result<(), Failure> {
        self.screen.show(&Done { steps: steps.iter().map(ToString::to_string).collect() })
    }

    pub(super) async fn take_all(&mut self, steps: &[Step]) -> Result<(), Failure> {
        Operation::CommandPlanned.reached();
        for step in steps {
            self.complete(*step).await?;
            Operation::CommandDone.reached();
            self.say_done(step);
        }
        Ok(())
    }

    pub(super) fn say_done(&self, step: &impl Display) {
        self.wait.end();
        self.screen.say(format_args!("  done: {step}"));
    }

    /// Completes a step by alternately reading the status and taking the next action.
    async fn complete(&mut self, step: Step) -> Result<(), Failure> {
        let mut perhaps_until = None;
        loop {
            // Check the deadline on every pass, so that the loop always ends.
            self.in_time(&step.to_string())?;
            let view = self.look_around().await?;
            if !view.shards.contains_key(&step.shard()) {
                let what = format!("{step}: the group was merged meanwhile");
                return Err(
                    Failure::coded("CHANGE_UNDER_WAY", what).with_hint("run the command again")
                );
            }
            let next = plan::next(&view, step);
            if self.advance(&view, &step, step.shard(), next, &mut perhaps_until).await? {
                return Ok(());
            }
        }
    }

    /// Takes a step's next action on a group. Returns whether the step is complete.
    pub(super) async fn advance(
        &self,
        view: &View,
        step: &impl Display,
        group: u16,
        next: Next,
        perhaps_until: &mut Option<Instant>,
    ) -> Result<bool, Failure> {
        match next {
            Next::Done => return Ok(true),
            Next::Wait => self.pause(&step.to_string()).await?,
            Next::NoHeir => {
                let what = format!("{step}: no other node is eligible to lead");
                return Err(self.explained(Failure::coded("NO_HEIR", what)));
            }
            Next::Ask(ask) => self.ask(view, step, group, &ask, perhaps_until).await?,
        }
        Ok(false)
    }

    async fn ask(
        &self,
        view: &View,
        step: &impl Display,
        group: u16,
        ask: &Ask,
        perhaps_until: &mut Option<Instant>,
    ) -> Result<(), Failure> {
        if let Ask::AddLearner(node, _) = ask {
            floor::check_knows_level(view, *node)?;
        }
        if let Ask::AddLearner(node, _) = ask
            && let Some(changed) = view.changed_setting(*node)
        {
            return Err(Failure::coded("NODE_MISMATCH", format!("node {node}: {changed}"))
                .with_hint(
                    "start it with the cluster's topology and secrets, and an empty data directory",
                ));
        }
        let leader = view.shards.get(&group).and_then(|shard| shard.leader);
        let seen = leader.and_then(|leader| view.nodes.get(&leader));
        let Some(seen) = seen else { return self.pause("a shard has no leader").await };
        let answered = self.admin.change(&seen.address, group, ask).await;
        Operation::CommandAnswered.reached();
        let Err(failure) = answered else {
            *perhaps_until = None;
            return Ok(());
        };
        self.later(step, failure, perhaps_until).await
    }

    /// Pauses if the failure should be retried, and returns it otherwise.
    pub(super) async fn later(
        &self,
        step: &impl Display,
        failure: Failure,
        perhaps_until: &mut Option<Instant>,
    ) -> Result<(), Failure> {
        let is_one_of = |codes: &[&str]| failure.code().is_some_and(|code| codes.contains(&code));
        let is_later = is_one_of(&MAYBE_TRANSIENT)
            && *perhaps_until.get_or_insert(after(PERHAPS_MAX)) > Instant::now();
        let what = format!("{step}: {}", failure.message());
        if is_later || is_one_of(&TRANSIENT) {
            return self.pause(&what).await;
        }
        Err(self.explained(failure.saying(what)))
    }

    /// Adds to a failure what is wrong with the cluster.
    pub(super) fn explained(&self, failure: Failure) -> Failure {
        let what = self.wait.explain(failure.message());
        advised(failure.saying(what))
    }

    /// Sleeps for one polling interval, or fails with `what` if the command has timed out. A long wait
    /// is reported.
    pub(super) async fn pause(&self, what: &str) -> Result<(), Failure> {
        if self.wait.pause(what) {
            self.screen.say(format_args!("  waiting: {}", self.wait.explain(what)));
        }
        self.in_time(what)?;
        tokio::time::sleep(LOOK_EVERY).await;
        Ok(())
    }

    pub(super) fn left(&self) -> Duration {
        self.until.saturating_duration_since(Instant::now())
    }

    /// Fails with `what` if the command has timed out.
    pub(super) fn in_time(&self, what: &str) -> Result<(), Failure> {
        if Instant::now() < self.until {
            return Ok(());
        }
        let what = format!("timed out: {}", self.wait.explain(&self.wait.of_step(what)));
        Err(Failure::coded("OUTCOME_UNKNOWN", what)
            .with_hint("run the command again to resume; --timeout allows more time"))
    }
}

/// The group of a shard that the operator named.
fn group_of(view: &View, shard: u16) -> Result<&ShardView, Failure> {
    view.group_of(shard).ok_or_else(|| {
        Failure::usage(format!("there is no shard {shard}; see `paycore cluster status`"))
    })
}

fn require_answer(view: View) -> Result<View, Failure> {
    if view.shards.is_empty() {
        return Err(view.no_node_answers());
    }
    Ok(view)
}

pub(super) fn after(time: Duration) -> Instant {
    let now = Instant::now();
    now.checked_add(time).unwrap_or(now)
}

/// The error for a shard that would have too few replicas without `node`.
pub(super) fn too_few(view: &View, shard: u16, node: u64) -> Failure {
    let what = format!(
        "shard {shard} would have fewer than {} replicas without node {node}",
        view.replication
    );
    Failure::coded("REPLICATION_AT_RISK", what)
}
