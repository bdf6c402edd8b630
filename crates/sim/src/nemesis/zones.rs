//! Fails each [zone](crate::zones) in turn, and checks where the leaders go.

use std::collections::BTreeSet;
use std::time::Duration;

use consensus::simulated::FaultProfile;
use futures::future::join;
use ledger::GroupId;
use runtime::simulated;
use strum::IntoEnumIterator as _;

use super::Nemesis;
use super::lasting::PROBES_FAIL_AFTER;
use crate::draw::Draw;
use crate::rng::Rng;
use crate::zones::Zone;

/// How long after the healing all leaders must be home.
const RETURN_MAX: Duration = Duration::from_secs(60);

/// The time that a zone gets to catch up before the next fails.
const CATCH_UP: Duration = Duration::from_secs(3);

const LOOK_EVERY: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug)]
enum Outage {
    /// Its nodes and its gateway stop, with or without their power.
    Lost,
    /// It reaches no other zone. Clients still reach it.
    CutOff,
    /// It is cut off several times. In between it is never up for long enough to count as steady.
    Flapping,
}

impl Nemesis {
    /// Returns the longest time from a healing until all leaders were home.
    pub(crate) async fn fail_zones(mut self, draw: &Draw) -> Duration {
        let (mut zones, mut longest) = (Zone::iter().collect::<Vec<_>>(), Duration::ZERO);
        while let Some(zone) = self.rng.pick(&zones) {
            zones.retain(|other| *other != zone);
            simulated::sleep(CATCH_UP).await;
            let outages = [Outage::Lost, Outage::CutOff, Outage::Flapping];
            let outage = self.rng.pick(&outages).expect("there are outages");
            // The flapping of the leading zone outlasts the time after which it would count as steady.
            let is_long = zone == Zone::East && matches!(outage, Outage::Flapping);
            let lasts =
                if is_long { self.rng.time(18_000, 22_000) } else { self.rng.time(6_000, 9_000) };
            let until = simulated::elapsed().saturating_add(lasts);

            let mut operator = self.clone();
            operator.rng = Rng::of(self.rng.draw(), "regroup");
            operator.begin_regrouping();
            let regroups_until = if self.rng.happens(600) { until } else { Duration::ZERO };
            join(
                self.fail_zone(zone, outage, until),
                Box::pin(operator.regroup(draw, regroups_until)),
            )
            .await;
            longest = longest.max(self.await_leaders_at_home().await);
        }
        longest
    }

    async fn fail_zone(&mut self, zone: Zone, outage: Outage, until: Duration) {
        let soon_ms = self.rng.pick(&[0, 30, 100, 1_500]).unwrap_or(0);
        simulated::sleep(self.rng.time(0, soon_ms)).await;
        self.note(format_args!("zone {}: {outage:?}", zone.name()));
        self.gateways.set_out_of_service(zone.gateway(), true);
        let left = || until.saturating_sub(simulated::elapsed());
        let name = match outage {
            Outage::Lost => {
                let with_power = self.rng.happens(700);
                zone.nodes().iter().for_each(|id| _ = self.crash(*id, with_power));
                self.gateways.kill(zone.gateway());
                simulated::sleep(left()).await;
                "lost"
            }
            Outage::CutOff => {
                self.cut_off_zone(zone, left()).await;
                "cut-off"
            }
            Outage::Flapping => {
                self.flap(zone, until).await;
                "flapping"
            }
        };
        self.heal(None).await;
        self.gateways.set_out_of_service(zone.gateway(), false);
        self.oracle.ended(zone.name(), name);
    }

    async fn cut_off_zone(&self, zone: Zone, time: Duration) {
        let faults = self.cluster.network_faults.clone();
        let all = || self.cluster.ids().into_iter().chain(self.gateways.ids());
        for inside in all().filter(|id| Zone::of(*id) == Some(zone)) {
            for outside in all().filter(|id| Zone::of(*id) != Some(zone)) {
                faults.cut(inside, outside);
                faults.cut(outside, inside);
            }
        }
        simulated::sleep(PROBES_FAIL_AFTER).await;
        self.cluster.plan.network.break_lanes(|from, to| !faults.is_open(from, to));
        simulated::sleep(time.saturating_sub(PROBES_FAIL_AFTER)).await;
        faults.clear_up();
    }

    async fn flap(&mut self, zone: Zone, until: Duration) {
        let mut have_left = BTreeSet::new();
        while simulated::elapsed() < until {
            let (down, up) = (self.rng.time(1_200, 4_000), self.rng.time(500, 9_000));
            self.cut_off_zone(zone, down).await;
            let leaders = self.leader_zones().into_iter();
            have_left.extend(leaders.filter(|(_, at)| *at != zone).map(|(group, _)| group));
            simulated::sleep(up.min(until.saturating_sub(simulated::elapsed()))).await;
            for (group, at) in self.leader_zones() {
                if at == zone && have_left.remove(&group) {
                    let what = format!("zones: group {group} returned to {at:?}, which flaps");
                    self.oracle.report_violation(what);
                }
            }
        }
    }

    /// The group of each shard that has a leader, and the leader's zone.
    fn leader_zones(&self) -> Vec<(GroupId, Zone)> {
        let leaders = self.cluster.plan.shards.groups().filter_map(|it| self.cluster.leader(it));
        leaders
            .filter_map(|(host, it)| Some((it.group().id(), Zone::of(host.node.id())?)))
            .collect()
    }

    async fn await_leaders_at_home(&self) -> Duration {
        let (began, all) = (simulated::elapsed(), self.cluster.plan.shards.groups().count());
        let waited = || simulated::elapsed().saturating_sub(began);
        while self.leader_zones().iter().filter(|(_, at)| *at == Zone::East).count() < all {
            if waited() > RETURN_MAX {
                let what = format!("zones: leaders are not home: {:?}", self.leader_zones());
                self.oracle.report_violation(what);
                break;
            }
            simulated::sleep(LOOK_EVERY).await;
        }
        waited()
    }
}
