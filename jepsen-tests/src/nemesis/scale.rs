//! Groups are split or merged under load, and perhaps disturbed on the way. `cluster scale` must then finish when it is run again.
//! Proof: the cluster reports the new number of groups.

use std::time::Duration;

use anyhow::{Context, ensure};
use rand::RngExt as _;
use rand::seq::IteratorRandom as _;
use tokio::time::Instant;

use super::{Bite, Disturbance, Nemesis, Trouble};
use crate::checkers::DIED;

/// How long after the command has printed its plan it is disturbed: within its first steps.
const DISTURB_AFTER_MS: std::ops::Range<u64> = 0..200;

/// How often its output is looked at until then.
const PLAN_LOOK: Duration = Duration::from_millis(5);

/// For how long the command is repeated while a healed cluster refuses it, and how often.
const REPEAT_FOR: Duration = Duration::from_secs(60);
const REPEAT_EVERY: Duration = Duration::from_millis(500);

impl Nemesis<'_> {
    /// Scales to another number of groups.
    pub(super) async fn scale(
        &mut self,
        disturbance: Option<Disturbance>,
        stays: Duration,
    ) -> anyhow::Result<Bite> {
        let before = self.cluster.group_count().await?;
        let others = (1..=self.cluster.plan().shards).filter(|groups| *groups != before);
        let groups = others.choose(&mut self.rng).context("a single shard cannot be regrouped")?;
        let number = groups.to_string();
        let words = ["scale", "--groups", &number, "--yes"];
        let mut bite = match disturbance {
            Some(disturbance) => self.disturb(&words, disturbance, stays).await?,
            None => Bite { bit: true, ..Bite::default() },
        };
        let began = Instant::now();
        while let Err(why) = self.reach(&words, groups).await {
            if began.elapsed() > REPEAT_FOR {
                // A violation, and not just a fault that missed.
                self.recorder.phase(&format!("{DIED}scaling cannot be finished: {why:#}"))?;
                return Err(why);
            }
            tokio::time::sleep(REPEAT_EVERY).await;
        }
        bite.evidence.push(format!("groups: {before} before, {groups} after"));
        Ok(bite)
    }

    async fn reach(&self, words: &[&str], groups: u16) -> anyhow::Result<()> {
        self.cluster.command(words).await?;
        let found = self.cluster.group_count().await?;
        ensure!(found == groups, "the cluster has {found} groups, and not {groups}");
        Ok(())
    }

    /// Starts the command and disturbs it. It is killed at the end, if it still runs.
    async fn disturb(
        &mut self,
        words: &[&str],
        disturbance: Disturbance,
        stays: Duration,
    ) -> anyhow::Result<Bite> {
        let mut command = self.cluster.background_command(words);
        let logged = command.log_len();
        command.start()?;
        while command.log_len() == logged && command.deaths().is_empty() {
            tokio::time::sleep(PLAN_LOOK).await;
        }
        tokio::time::sleep(Duration::from_millis(self.rng.random_range(DISTURB_AFTER_MS))).await;
        let state = if command.deaths().is_empty() { "was running" } else { "had ended" };
        let mut bite = match disturbance {
            Disturbance::Interrupt => Bite { bit: true, ..Bite::default() },
            Disturbance::KillNode => self.kill_nodes(1, stays).await?,
            Disturbance::KillAll => self.kill(self.cluster.roles(), stays).await?,
            Disturbance::CutNode => self.trouble_the_net(Trouble::CutNode, stays).await?,
        };
        command.kill()?;
        bite.evidence.push(format!("the command {state}: {}", command.log_since(logged).trim()));
        Ok(bite)
    }
}
