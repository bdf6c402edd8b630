//! Rolls out a release, and raises the cluster's feature level.

use ledger::directory::{Name, Record};
use ledger::{AccountId, Command, Feature, Request, Setting, TenantId, feature};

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
        roll: &Roll,
        yes: bool,
    ) -> Result<(), Failure> {
        let roll = Roll { due: Due::Below(level), ..roll.clone() };
        let what = if stay {
            "restart these nodes one at a time".to_owned()
        } else {
            format!("restart these nodes one at a time, and raise the level to {level}")
        };
        let mut steps = self.roll(&roll, &what, yes).await?;
        if !stay {
            let agreed = yes || !steps.is_empty();
            steps.extend(self.raise(level, agreed).await?);
        }
        self.finish(&steps)
    }

    pub(super) async fn raise_level(&mut self, level: u32, yes: bool) -> Result<(), Failure> {
        let steps = self.raise(level, yes).await?;
        self.finish(&steps)
    }

    async fn raise(&mut self, level: u32, yes: bool) -> Result<Vec<String>, Failure> {
        let view = self.led().await?;
        is_known(&view, level)?;
        let now = in_force(&view);
        let next = |from: &u32| (*from < level).then(|| feature::step(*from, level));
        let steps: Vec<u32> = std::iter::successors(next(&now), next).collect();
        let told = steps.iter().map(|level| format!("raise the feature level to {level}"));
        let told: Vec<String> = told.collect();
        if steps.is_empty() {
            return Ok(told);
        }
        self.name_settings(now, level);
        let what = format!("raise the feature level from {now} to {level}, with no way back");
        confirm(&self.screen, &what, &level.to_string(), yes)?;
        for (level, step) in steps.iter().zip(&told) {
            self.raise_one(*level, step).await?;
            self.say_done(step);
        }
        Ok(told)
    }

    /// Says what a raise means for the programs of existing tenants.
    fn name_settings(&self, from: u32, to: u32) {
        let brings = |feature: Feature| feature.is_on_at(to) && !feature.is_on_at(from);
        if brings(Feature::LendingCaps) {
            self.screen.say(format_args!(
                "Existing tenants go on lending without a cap until you set one with \
                 `paycore treasury cap --lending`. New tenants lend nothing until then. \
                 An existing loan counts from its next bill at the latest, so for a month \
                 `treasury caps` can show less in use than `credit portfolio`."
            ));
        }
        if brings(Feature::RenumberedLegs) {
            self.screen.say(format_args!(
                "If a leg of a transaction comes to nothing, the later ones move up, and an index from the \
                 request then names another payee. Switch `strict-leg-indexes` on for each existing tenant, \
                 unless its programs take every index from the transaction as they read it."
            ));
        }
        let settings: Vec<_> = Setting::ALL.iter().filter(|it| brings(it.feature())).collect();
        if !settings.is_empty() {
            self.screen.say(format_args!("Settings, which `paycore tenants set` changes:"));
            for setting in settings {
                let [existing, new] = [Some(from), None]
                    .map(|from| if setting.is_on_by_default(from) { "on" } else { "off" });
                let (name, description) = (setting.name(), setting.description());
                self.screen.say(format_args!(
                    "  {name}: {existing} for existing tenants, {new} for new ones. {description}"
                ));
            }
        } else if brings(Feature::BoundConsent) {
            self.screen.warn(format_args!(
                "level {to} rejects programs that give consent with a password check; \
                 a raise straight to level {} keeps them working",
                Feature::TenantSettings.level()
            ));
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
            let leader = view.meta.and_then(|meta| Some((meta, view.shards.get(&meta)?.leader?)));
            let leader = leader.and_then(|(meta, leader)| Some((meta, view.nodes.get(&leader)?)));
            let Some((meta, leader)) = leader else {
                self.pause("the meta group has no leader").await?;
                continue;
            };
            let command = Command::Direct {
                books: AccountId::from_u128(0),
                name: Name::Level,
                record: Record::Level(level),
            };
            // A rejection is final for its key, so each attempt needs a new key.
            let request = Request { key: wire::convert::untimed_key(), tenant: OPERATOR, command };
            asked = Some(leader.address.clone());
            if let Err(failure) = self.admin.decide(&leader.address, meta, &request).await {
                // The step from 2 to 4 is invalid until every node has reported its new release.
                let failure = if failure.code() == Some("INVALID_COMMAND") {
                    Failure::coded("LEVEL_NOT_READY", "a node has not reported its release")
                } else {
                    failure
                };
                self.later(&step, failure, &mut perhaps_until).await?;
            }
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
