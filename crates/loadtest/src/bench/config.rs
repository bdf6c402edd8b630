//! `config.toml`: a run's settings, with all defaults filled in. The keys are named after the
//! flags.

use serde::{Deserialize, Serialize};

use super::args::{Api, KeyOrder, Preset, Store, ViewApi, Workload, flag};
use super::chaos::Fault;
use super::plan::{Plan, Target, Until};

/// Excludes certificates and keys, because run directories get shared.
#[derive(Serialize)]
struct Config<'a> {
    workload: Workload,
    /// A string, because TOML integers end at 2^63.
    seed: String,
    spawn: Option<u8>,
    store: Option<Store>,
    bank_errors_percent: Option<u8>,
    cluster: Option<&'a str>,
    alone: Option<bool>,
    shards: u16,
    groups: Option<u16>,
    node_threads: Option<u16>,
    gateway_threads: Option<u16>,
    generator_threads: usize,
    duration_s: Option<f64>,
    count: Option<u64>,
    rate: Option<u64>,
    surge: Option<u64>,
    trickle: Option<u16>,
    warm_up_s: Option<f64>,
    accounts: u32,
    door: Api,
    connections: usize,
    inflight: usize,
    batch: usize,
    keys: KeyOrder,
    retries: bool,
    trace: bool,
    hot_percent: u8,
    cross_percent: Option<u8>,
    #[serde(flatten)]
    mix: Option<Mix>,
    due: Option<u32>,
    chaos: Vec<Chaos>,
}

/// The settings of an envelope workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Mix {
    preset: Option<String>,
    /// `None` for the preset's sizes.
    shares: Option<u16>,
    claims: u16,
    views: u16,
    view_api: ViewApi,
    late: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    by_password_percent: Option<u8>,
}

impl Mix {
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        let preset = if plan.is_eve() { Preset::NewYearsEve } else { Preset::Festival };
        plan.rush.map(|rush| Self {
            preset: rush.festival.map(|_| flag(&preset)),
            shares: rush.festival.map_or(Some(rush.shares), |festival| festival.shares),
            claims: rush.claims,
            views: rush.views,
            view_api: plan.view_api,
            late: rush.festival.map(|festival| festival.late.to_string()),
            by_password_percent: rush.eve().map(|eve| eve.by_password),
        })
    }
}

#[derive(Serialize)]
struct Chaos {
    fault: Fault,
    at_s: f64,
}

pub(super) fn write(plan: &Plan) -> anyhow::Result<String> {
    let (spawn, store, bank_errors_percent, cluster, alone) = match &plan.target {
        Target::Spawn { nodes, store, bank_errors, .. } => {
            (Some(*nodes), Some(*store), *bank_errors, None, None)
        }
        Target::Cluster { gate, is_alone } => {
            (None, None, None, Some(gate.address()), Some(*is_alone))
        }
    };
    let (duration_s, count) = match plan.until {
        Until::Time(length) => (Some(length.as_secs_f64()), None),
        Until::Count(count) => (None, Some(count)),
    };
    let chaos =
        plan.chaos.iter().map(|blow| Chaos { fault: blow.fault, at_s: blow.at.as_secs_f64() });
    Ok(toml::to_string(&Config {
        workload: plan.workload,
        seed: plan.seed.to_string(),
        spawn,
        store,
        bank_errors_percent,
        cluster,
        alone,
        shards: plan.shards,
        groups: plan.groups,
        node_threads: plan.threads().map(|threads| threads.node),
        gateway_threads: plan.threads().map(|threads| threads.gateway),
        generator_threads: plan.generator_threads,
        duration_s,
        count,
        rate: plan.rate,
        surge: plan.surge,
        trickle: (plan.trickle > 0).then_some(plan.trickle),
        warm_up_s: (!plan.warm_up.is_zero()).then_some(plan.warm_up.as_secs_f64()),
        accounts: plan.accounts,
        door: plan.api,
        connections: plan.connections,
        inflight: plan.inflight,
        batch: plan.batch,
        keys: plan.keys,
        retries: plan.retries,
        trace: plan.is_traced,
        hot_percent: plan.hot,
        cross_percent: plan.cross,
        mix: Mix::of(plan),
        due: plan.due.or(plan.mass.map(|mass| mass.due)),
        chaos: chaos.collect(),
    })?)
}
