//! Old data raises itself to the floor before it serves, also if its node is killed on the way.

use jiff::SignedDuration;
use serde_json::json;

use super::api::{Api, Request};
use super::assert_unchanged;
use super::deployment::Deployment;
use super::fixture::{Fixture, Source};
use super::release::Release;
use crate::support::{sample, until};

/// The failpoint after each step of a raise, in the meta group and in every shard.
const STEP: &str = "raise.applied";

#[test]
fn a_node_that_is_killed_at_each_step_of_the_raises_loses_nothing() {
    sample::choose(1, Release::ALL).into_iter().for_each(kill_at_each_step);
}

fn kill_at_each_step(release: Release) {
    let mut fixture = Fixture::unpack(release);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.launch(Source::DataDirectory, None, |cluster| {
        std::fs::write(cluster.failpoints().join(STEP), "").unwrap();
    });
    let kills = restart_until_level(&mut deployment, ledger::feature::LEVEL_FLOOR, |_| {});
    assert_eq!(kills > 0, release.level < 5, "{release:?}: {kills} kills");
    fixture.expect_floor(&deployment.api);
    assert_unchanged(&deployment, &fixture);

    let raise = deployment.raise_command();
    std::fs::write(deployment.cluster.failpoints().join(STEP), "").unwrap();
    let kills = restart_until_level(&mut deployment, ledger::LEVEL_MAX, |deployment| {
        drop(deployment.cluster.run(&format!("{raise} --timeout 2s")));
    });
    assert!(kills > 0, "{release:?}");
    fixture.expect_uniform_rules(&deployment.api);
    assert_unchanged(&deployment, &fixture);
}

/// Restarts the node whenever the failpoint has killed it, until every shard serves at `level`. Returns the number of kills.
fn restart_until_level(deployment: &mut Deployment, level: u32, step: impl Fn(&Deployment)) -> u32 {
    let (armed, mut kills) = (deployment.cluster.failpoints().join(STEP), 0);
    until("the level is in force", || {
        step(deployment);
        if deployment.serves_at(level) && std::fs::remove_file(&armed).is_ok() {
            return Some(kills);
        }
        if deployment.cluster.ended().is_some() {
            assert!(!armed.exists(), "{}", deployment.cluster.log_of("n1"));
            kills += 1;
            std::fs::write(&armed, "").unwrap();
            deployment.cluster.start_node(1);
        }
        None
    })
}

#[test]
fn the_risk_freezes_of_level_1_become_the_operators() {
    for source in [Source::DataDirectory, Source::Backup] {
        let mut fixture = Fixture::unpack(Release::V0_1);
        fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
        let deployment = fixture.start(source);
        let recording = &fixture.manifest.recording;
        recording.await_directory(&deployment.api);
        let key = deployment.cli("keys new --name own --tenant 0 --scope tenant");
        let tenant = Api::new(&deployment.cluster.http, key["key"].as_str().unwrap());
        for round in &recording.rounds {
            let path = format!("{}:unfreeze", round.names["frozen account"]);
            let lift = |api: &Api, key| {
                api.send(&Request::post(&path, key, json!({ "authority": "risk" })))
            };
            assert_eq!(lift(&tenant, "tenant").answer["code"], "ACCOUNT_FROZEN", "{source:?}");
            assert!(lift(&deployment.api, "operator").is_success());
        }
        let is_announced =
            deployment.cluster.log_of("n1").contains("its release cannot open it afterwards");
        assert_eq!(is_announced, source == Source::DataDirectory);
    }
}
