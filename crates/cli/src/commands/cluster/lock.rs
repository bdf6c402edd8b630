//! Takes and renews the nodes' command lock, so that one command at a time changes the cluster.
//!
//! Renewals stop while the command waits for a confirmation, so a forgotten prompt blocks nobody. If
//! another command runs in that time, the nodes refuse this one's stale plan.

use std::time::{Duration, Instant};

use futures::future::join_all;
use wire::command_lock::{HOLDER_BYTES_MAX, LAPSES_AFTER};
use wire::proto::cluster::RunningCommand;

use super::admin_client::AdminClient;
use super::drive::Operator;
use super::view::View;
use app::exit::Failure;

const RENEW_EVERY: Duration = Duration::from_secs(1);

/// The code with which a node refuses the lock.
const TAKEN: &str = "CHANGE_UNDER_WAY";

pub(super) struct Lock {
    admin: AdminClient,
    holder: String,
    /// The nodes that answered come first, in the order of their ids.
    addresses: Vec<String>,
}

impl View {
    /// The command that holds the lock, as the node that heard from it last reports it.
    pub(super) fn running_command(&self) -> Option<&RunningCommand> {
        let statuses = self.nodes.values().filter_map(|seen| seen.status.as_ref());
        statuses.filter_map(|status| status.command.as_ref()).min_by_key(|it| it.idle_ms)
    }
}

impl Operator {
    /// Takes the lock for the command `name`. Fails if a live command holds it, and waits for the
    /// lock of a dead one to lapse.
    pub(super) async fn lock(&self, name: &str, reason: Option<&str>) -> Result<Lock, Failure> {
        let mut first_seen: Option<Instant> = None;
        loop {
            let watched = first_seen.map_or(Duration::ZERO, |seen| seen.elapsed());
            let view = self.look().await?;
            let Some(other) = view.running_command() else {
                let lock = Lock::new(self.admin.clone(), holder(name, reason), &view);
                let Err(taken) = lock.take().await else { return Ok(lock) };
                lock.release().await;
                self.pause(taken.message()).await?;
                continue;
            };
            let what = format!("another command is running: {}", describe(other));
            let has_renewed = Duration::from_millis(other.idle_ms.saturating_add(1)) < watched;
            if has_renewed || self.left() < RENEW_EVERY {
                return Err(refusal(what));
            }
            first_seen.get_or_insert_with(Instant::now);
            self.pause(&what).await?;
        }
    }
}

impl Lock {
    fn new(admin: AdminClient, holder: String, view: &View) -> Self {
        let members = view.members();
        let mut nodes: Vec<_> = view.nodes.iter().collect();
        nodes.retain(|(node, seen)| seen.status.is_some() || members.contains(*node));
        nodes.sort_by_key(|(_, seen)| seen.status.is_none());
        let addresses = nodes.into_iter().map(|(_, seen)| seen.address.clone()).collect();
        Self { admin, holder, addresses }
    }

    /// The first node decides between commands that start together.
    async fn take(&self) -> Result<(), Failure> {
        let Some((first, others)) = self.addresses.split_at_checked(1) else { return Ok(()) };
        self.send(first, &self.holder).await?;
        self.send(others, &self.holder).await
    }

    /// Runs a command, and ends it if it loses the lock.
    pub(super) async fn during(
        self,
        command: impl Future<Output = Result<(), Failure>>,
    ) -> Result<(), Failure> {
        let result = tokio::select! {
            result = command => result,
            lost = self.renew() => Err(lost),
        };
        self.release().await;
        result
    }

    async fn renew(&self) -> Failure {
        loop {
            tokio::time::sleep(RENEW_EVERY).await;
            if let Err(lost) = self.send(&self.addresses, &self.holder).await {
                return refusal(lost.message().to_owned());
            }
        }
    }

    async fn release(&self) {
        let _never_refused = self.send(&self.addresses, "").await;
    }

    /// Fails only if a node refuses. One that is down, or older than the lock, is passed over.
    async fn send(&self, addresses: &[String], holder: &str) -> Result<(), Failure> {
        let calls = addresses.iter().map(|address| self.admin.lock_commands(address, holder));
        let mut failures = join_all(calls).await.into_iter().filter_map(Result::err);
        failures.find(|failure| failure.code() == Some(TAKEN)).map_or(Ok(()), Err)
    }
}

pub(super) fn describe(command: &RunningCommand) -> String {
    format!("{}, for {} s", command.holder, command.held_ms / 1_000)
}

fn refusal(what: String) -> Failure {
    Failure::coded(TAKEN, what).with_hint(format!(
        "run this command again when the other has ended; its lock lapses {} s after it is stopped",
        LAPSES_AFTER.as_secs()
    ))
}

/// What other operators are told, as in `` `remove-node 4` by ana on ops-1 (process 4711) ``.
fn holder(name: &str, reason: Option<&str>) -> String {
    let variable = |name: &str| std::env::var(name).ok();
    let user = variable("SUDO_USER").or_else(|| variable("USER"));
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let part = |word: &str, text: Option<&str>| {
        text.map(|text| format!(" {word} {}", text.trim())).unwrap_or_default()
    };
    let mut holder = format!(
        "`{name}`{}{} (process {}){}",
        part("by", user.as_deref()),
        part("on", host.or_else(|| variable("HOSTNAME")).as_deref()),
        std::process::id(),
        part("with the reason:", reason),
    );
    holder.retain(|character| !character.is_control());
    while holder.len() > HOLDER_BYTES_MAX {
        holder.pop();
    }
    holder
}
