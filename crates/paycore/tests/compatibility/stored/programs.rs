//! A release's programs, on a cluster that the release created and that is raised to the newest level.
//!
//! `sdks/tests/test_outside.py` does the same for Python and TypeScript.

mod consent;

use jiff::Timestamp;
use serde_json::{Value, json};

use self::consent::Shop;
use super::deployment::Deployment;
use super::fixture::{Fixture, Source};
use super::release::Release;
use super::sampling::is_skipped;
use crate::sdk;
use crate::support::until;

#[test]
fn the_programs_of_0_1_run_on_its_raised_cluster() {
    if is_skipped(&Release::V0_1, &Release::ALL) {
        return;
    }
    let (_fixture, deployment) = start_today(Release::V0_1);
    deployment.raise_to_newest_level();
    sdk::run_program(&deployment.cluster, Some(deployment.api.operator_key()));
    Shop::open(&deployment.api).set_autopay_after_a_check();
}

#[test]
fn the_programs_of_0_2_run_on_its_raised_cluster() {
    if is_skipped(&Release::V0_2, &Release::ALL) {
        return;
    }
    let (_fixture, deployment) = start_today(Release::V0_2);
    let shop = Shop::open(&deployment.api);
    shop.run_program_of_0_2();
    let messages = deployment.raise_to_newest_level();
    shop.run_program_of_0_2();
    sdk::run_program(&deployment.cluster, Some(deployment.api.operator_key()));
    shop.run_program_of_0_3();
    shop.assert_session_is_bound();

    assert!(
        messages.contains("unbound-consent: on for existing tenants, off for new"),
        "{messages}"
    );
    deployment.cli("tenants put 99");
    let setting = unbound_consent(&deployment);
    let tenants = setting["except_tenants"].as_array().unwrap();
    let is_on = [0, 7, 99].map(|tenant| tenants.contains(&json!(tenant)));
    assert_eq!((&setting["on"], is_on), (&json!(false), [true, true, false]), "{setting}");
}

#[test]
fn the_programs_of_0_3_run_on_its_raised_cluster() {
    if is_skipped(&Release::V0_3, &Release::ALL) {
        return;
    }
    let (_fixture, deployment) = start_today(Release::V0_3);
    deployment.raise_to_newest_level();
    sdk::run_program(&deployment.cluster, Some(deployment.api.operator_key()));
    let shop = Shop::open(&deployment.api);
    shop.run_program_of_0_3();
    shop.assert_key_is_bound();

    deployment.cli("tenants set 0 unbound-consent on");
    assert_eq!(unbound_consent(&deployment)["except_tenants"], json!([0]));
    shop.set_autopay_after_a_check();
}

#[test]
fn the_programs_of_0_4_run_on_its_raised_cluster() {
    run_programs_since_0_4(Release::V0_4);
}

#[test]
fn the_programs_of_0_5_run_on_its_cluster() {
    run_programs_since_0_4(Release::V0_5);
}

fn run_programs_since_0_4(release: Release) {
    if is_skipped(&release, &Release::ALL) {
        return;
    }
    let (_fixture, deployment) = start_today(release);
    deployment.raise_to_newest_level();
    sdk::run_program(&deployment.cluster, Some(deployment.api.operator_key()));
    let shop = Shop::open(&deployment.api);
    shop.run_program_of_0_3();
    shop.assert_key_is_bound();
}

/// An SDK's idempotency keys hold today's time, so the cluster must have it too.
fn start_today(release: Release) -> (Fixture, Deployment) {
    let mut fixture = Fixture::unpack(release);
    fixture.set_clock(Timestamp::now());
    let deployment = fixture.start(Source::DataDirectory);
    until("the status names the command", || {
        deployment.operate("status").contains("cluster accept-clock").then_some(())
    });
    deployment.operate("accept-clock --yes");
    (fixture, deployment)
}

fn unbound_consent(deployment: &Deployment) -> Value {
    let shown = deployment.cli("tenants show");
    let mut settings = shown["settings"].as_array().unwrap().iter();
    settings.find(|setting| setting["name"] == "unbound-consent").unwrap().clone()
}
