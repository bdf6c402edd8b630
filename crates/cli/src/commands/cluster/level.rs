//! Rolls out a release, and raises the cluster's feature level.

use ledger::directory::{Name, Record};
use ledger::{AccountId, Command, Directory, Request, TenantId};

use super::confirm::confirm;
use super::drive::Operator;
use super::roll::{Due, Roll};
use super::view::View;
use app::exit::Failure;

const OPERATOR: TenantId = TenantId(0);

impl Operator {
    /// Restarts every node whose release does not support `level`, then raises the level unless
    /// `stay` is set.
    pub(super) async fn upgrade(
        &mut self,
        level: u32,
        stay: bool,
        accept: &[String],
        roll: &Roll,
        yes: bool,
    ) -> Result<(), Failure> {
        self.check_rollable().await?;
        let roll = Roll { due: Due::Below(level), ..roll.clone() };
        let what = if stay {
            "restart these nodes one at a time".to_owned()
        } else {
            format!("restart these nodes one at a time, and raise the level to {level}")
        };
        let mut steps = self.roll(&roll, &what, yes).await?;
        if !stay {
            let agreed = yes || !steps.is_empty();
            steps.extend(self.raise(level, accept, agreed).await?);
        }
        self.finish(&steps)
    }

    pub(super) async fn raise_level(
        &mut self,
        level: u32,
        accept: &[String],
        yes: bool,
    ) -> Result<(), Failure> {
        let step = self.raise(level, accept, yes).await?;
        self.finish(step.as_slice())
    }

    /// Returns what was done, which is nothing if the level is in force already.
    async fn raise(
        &mut self,
        level: u32,
        accept: &[String],
        yes: bool,
    ) -> Result<Option<String>, Failure> {
        let view = self.led().await?;
        is_known(&view, level)?;
        if in_force(&view) >= level {
            // An interrupted raise may not have recorded them.
            self.record_decisions(level, accept).await?;
            return Ok(None);
        }
        let now = self.check_answers(level, accept).await?;
        let next = now.saturating_add(1);
        if level > next {
            let what = format!("the feature level is {now}, and rises by one at a time");
            return Err(Failure::usage(what).with_hint(format!("raise it to {next} first")));
        }
        let what = format!("raise the feature level from {now} to {level}, with no way back");
        confirm(&self.screen, &what, &level.to_string(), yes)?;
        let step = format!("raise the feature level to {level}");
        self.raise_one(level, &step).await?;
        self.record_decisions(level, accept).await?;
        self.say_done(&step);
        Ok(Some(step))
    }

    async fn record_decisions(&mut self, level: u32, accept: &[String]) -> Result<(), Failure> {
        for decision in wire::raise::decisions(level, accept) {
            let mut perhaps_until = None;
            loop {
                let (meta, leader) = self.meta_leader().await?;
                let decided = self.admin.decide(&leader, meta, &decision.request).await;
                let Err(failure) = decided else { break };
                self.later(&"record an answer", failure, &mut perhaps_until).await?;
            }
        }
        Ok(())
    }

    /// Fails with the open questions of a raise, or returns the level in force.
    async fn check_answers(&mut self, level: u32, accept: &[String]) -> Result<u32, Failure> {
        loop {
            let directory = self.directory().await?;
            match wire::raise::check(&directory, level, accept, self.has_passwords) {
                Some(Ok(())) => return Ok(directory.level()),
                Some(Err(refusal)) => {
                    return Err(Failure::coded(refusal.code(), refusal.to_string()));
                }
                None => self.pause("the shards have not listed their tenants").await?,
            }
        }
    }

    pub(super) async fn directory(&mut self) -> Result<Directory, Failure> {
        let mut perhaps_until = None;
        loop {
            let (meta, leader) = self.meta_leader().await?;
            match self.admin.directory(&leader, meta).await {
                Ok(directory) => return Ok(directory),
                Err(failure) => {
                    self.later(&"read the directory", failure, &mut perhaps_until).await?;
                }
            }
        }
    }

    /// Waits until the meta group has a leader, and returns the group and the leader's address.
    async fn meta_leader(&mut self) -> Result<(u16, String), Failure> {
        loop {
            let view = self.look_around().await?;
            let address = |meta| Some(&view.nodes.get(&view.shards.get(&meta)?.leader?)?.address);
            if let Some(found) = view.meta.and_then(|meta| Some((meta, address(meta)?.clone()))) {
                return Ok(found);
            }
            self.pause("the meta group has no leader").await?;
        }
    }

    /// Raises the level by one step, and waits until every node has applied it.
    async fn raise_one(&mut self, level: u32, step: &str) -> Result<(), Failure> {
        let mut perhaps_until = None;
        let mut asked: Option<String> = None;
        loop {
            self.in_time(step)?;
            let view = self.look_around().await?;
            let heard = |node: &u64| view.status(*node).is_some_and(|status| status.level >= level);
            if view.members().iter().all(heard) {
                if let Some(address) = &asked
                    && let Err(why) = self.admin.record_raise(address, level).await
                {
                    let why = why.message();
                    self.screen.warn(format_args!(
                        "cannot record who raised the level in the audit log: {why}"
                    ));
                }
                return Ok(());
            }
            if in_force(&view) >= level {
                self.pause("a node has not applied the new level").await?;
                continue;
            }
            let (meta, leader) = self.meta_leader().await?;
            let command = Command::Direct {
                books: AccountId::from_u128(0),
                name: Name::Level,
                record: Record::Level(level),
            };
            // A rejection is final for its key, so each attempt needs a new key.
            let request = Request { key: wire::convert::untimed_key(), tenant: OPERATOR, command };
            if let Err(failure) = self.admin.decide(&leader, meta, &request).await {
                self.later(&step, failure, &mut perhaps_until).await?;
            }
            asked = Some(leader);
        }
    }
}

/// The highest level that any node reports.
pub(super) fn in_force(view: &View) -> u32 {
    let levels = view.nodes.values().filter_map(|seen| Some(seen.status.as_ref()?.level));
    levels.max().unwrap_or(0)
}

/// Checks that every member is reachable and supports `level`. The directory's record of a node's
/// release may be stale.
fn is_known(view: &View, level: u32) -> Result<(), Failure> {
    for node in view.members() {
        let (what, hint) = match view.status(node).map(|status| status.level_max) {
            None => {
                (format!("node {node} does not answer"), "start or remove that node".to_owned())
            }
            Some(known) if known < level => (
                format!("node {node} runs a release that supports levels up to {known}"),
                format!(
                    "name a level up to {known}, or install a release that supports level {level} \
                     and run `paycore cluster upgrade {level}`"
                ),
            ),
            Some(_) => continue,
        };
        return Err(Failure::coded("LEVEL_NOT_READY", what).with_hint(hint));
    }
    Ok(())
}

#[cfg(next_level)]
impl Operator {
    /// Sets a new expiry time for a hold. This is the feature of the `next_level` build.
    pub(super) async fn extend_hold(
        &mut self,
        hold: ledger::HoldId,
        timeout: std::time::Duration,
        tenant: u32,
    ) -> Result<(), Failure> {
        let view = self.led().await?;
        let count = view.meta.and_then(ledger::Shards::new);
        let shard = count.map(|shards| shards.shard(hold.slot())).unwrap_or_default();
        let leader = view.group_of(shard).and_then(|at| at.leader);
        let leader = leader.and_then(|leader| view.nodes.get(&leader));
        let Some(leader) = leader else { return self.pause("a shard has no leader").await };
        let timeout_ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
        let command = Command::Extend { hold, timeout_ms };
        let request =
            Request { key: wire::convert::untimed_key(), tenant: TenantId(tenant), command };
        self.admin.decide(&leader.address, shard, &request).await?;
        self.finish(&[format!("hold {hold} is extended")])
    }
}
