//! The parameters that a seed chooses, called its *draw*: the cluster's size, the workloads and the
//! faults.
//!
//! A draw prints as one line. That line and the seed identify a run, so a test that stores both
//! keeps its cluster, workloads and faults even if the way of choosing them changes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use strum::IntoEnumIterator as _;

use crate::faults::{Fault, Part};
use crate::lasting::Lasting;
use crate::machine::Calendar;
use crate::nights;
use crate::rng::Rng;
use crate::work::Work;
use crate::zones::Zones;

/// One seed in this many enables all faults and all workloads.
const ALL_EVERY: u64 = 8;

/// Seeds up to this one get no later workloads ([`Work::is_later`]) and no multi-shard groups,
/// because the planted bugs are found among them.
const FIRST_SEEDS: u64 = 100;

/// One later seed in this many is a credit run. It is odd, so that these do not all replace runs
/// with a quota.
const CREDIT_EVERY: u64 = 11;

/// The weight of credit in such a run: nearly every client begins with it.
const CREDIT_WEIGHT: u64 = 40;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draw {
    /// The initial number of machines, 3 to 7.
    pub nodes: u64,
    /// The number of shards, 2 to 8, not counting the meta group.
    pub shards: u16,
    /// The initial number of groups. With `None` each shard is its own group, as below feature
    /// level 3.
    pub groups: Option<u16>,
    /// Replicas of each group, 3 or 5, and never more than there are nodes.
    pub replicas: u64,
    pub clients: u64,
    /// The number of gateways, 1 to 3, which most clients use. With 0, all clients connect to the
    /// nodes directly.
    pub gateways: u64,
    /// How many clients use SDK sessions. They are the first ones.
    pub sessions: u64,
    /// The length of the fault phase, in milliseconds of simulated time.
    pub harm_ms: u64,
    /// Whether the run is set in 2018, when card repayments had a free quota. Otherwise it is set
    /// in 2026.
    pub has_quota: bool,
    /// History is archived after this many milliseconds. With 0 there is no archive.
    pub archive_ms: u64,
    /// Whether a flood keeps the gateways full. It needs gateways.
    pub is_overloaded: bool,
    /// The relative weight of each workload.
    pub work: BTreeMap<Work, u64>,
    pub faults: BTreeSet<Fault>,
    /// A fault that stays in force. It replaces the others except [`Fault::Regroup`], and the
    /// work is payments between shards.
    pub lasting: Option<Lasting>,
    /// The five nodes and three gateways are in three zones this far apart. Outages of the zones replace the faults, except
    /// [`Fault::Regroup`].
    pub zones: Option<Zones>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadLine(String);

impl fmt::Display for BadLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not the parameters of a run: {}", self.0)
    }
}

impl std::error::Error for BadLine {}

impl Draw {
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut rng = Rng::of(seed, "draw");
        let (mut apart, mut later) = (Rng::of(seed, "gateways"), Rng::of(seed, "sessions"));
        // Small clusters are chosen more often: they are cheaper, and a fault affects more of them.
        let nodes = rng.pick(&[3, 3, 3, 4, 4, 5, 5, 6, 7]).unwrap_or(3);
        let shards = rng.pick(&[2, 2, 2, 3, 3, 4, 5, 8]).unwrap_or(2);
        let replicas = if nodes >= 5 && rng.happens(250) { 5 } else { 3 };
        let has_all = rng.below(ALL_EVERY) == 0;
        let share = rng.between(250, 750);
        let some_of = |part, rng: &mut Rng| -> BTreeSet<Fault> {
            let all = faults_of(part).into_iter();
            all.filter(|_| has_all || rng.happens(share)).collect()
        };
        let mut faults = some_of(Part::First, &mut rng);
        while faults.len() < FAULTS_MIN {
            faults.extend(rng.pick(&faults_of(Part::First)));
        }
        faults.extend(some_of(Part::Gateways, &mut apart));
        faults.extend(some_of(Part::Sessions, &mut later));
        faults.extend(some_of(Part::Links, &mut Rng::of(seed, "links")));
        let mut groups = None;
        if seed > FIRST_SEEDS {
            let mut rng = Rng::of(seed, "groups");
            groups = rng.pick(&Vec::from_iter(1..=shards)).filter(|groups| *groups < shards);
            faults.extend(some_of(Part::Groups, &mut rng));
            faults.insert(Fault::Regroup);
        }
        let mut work: BTreeMap<Work, u64> = BTreeMap::new();
        let mut products = Rng::of(seed, "products");
        for kind in Work::drawn().filter(|kind| seed > FIRST_SEEDS || !kind.is_later()) {
            let rng = if kind.draws_apart() { &mut products } else { &mut rng };
            let is_on = has_all || kind == Work::Transfer || rng.happens(600);
            work.insert(kind, if is_on { rng.between(1, 6) } else { 0 });
        }
        let has_credit = seed > FIRST_SEEDS && seed.is_multiple_of(CREDIT_EVERY);
        separate_credit(&mut work, has_credit);
        let clients = rng.between(20, 40);
        // The cost grows with the number of replicas, so large clusters get a shorter fault phase.
        let cost =
            u64::from(shards).saturating_add(1).saturating_mul(replicas).saturating_add(nodes);
        let harm_ms = HARM_COST_MS.checked_div(cost).unwrap_or(0).clamp(HARM_MS_MIN, HARM_MS_MAX);
        let harm_ms = if has_credit { nights::HARM_MS } else { harm_ms };
        let gateways = apart.between(1, GATEWAYS_MAX);
        let sessions = later.between(clients / 4, clients / 2);
        let repays_by_card = work.get(&Work::CardRepayment).is_some_and(|weight| *weight > 0);
        let has_quota = repays_by_card && seed.is_multiple_of(2);
        Self {
            nodes,
            shards,
            groups,
            replicas,
            clients,
            gateways,
            sessions,
            harm_ms,
            has_quota,
            work,
            faults,
            lasting: None,
            zones: None,
            archive_ms: 0,
            is_overloaded: false,
        }
    }

    /// Makes transactions half of the work. They replace credit, whose skipped days would expire
    /// their holds.
    #[must_use]
    pub fn with_transactions(mut self) -> Self {
        self.work.remove(&Work::Credit);
        let others: u64 = self.work.values().sum();
        self.work.insert(Work::Transaction, others.saturating_sub(others / 3));
        self.work.insert(Work::Flexible, others.div_ceil(3));
        self
    }

    /// Archives history after a second, and reverses old transfers. The run is longer, so that most
    /// faults meet archived history.
    #[must_use]
    pub fn with_archive(mut self) -> Self {
        self.archive_ms = 1_000;
        if !self.has(Work::Credit) {
            self.work.insert(Work::Reverse, self.work.values().sum::<u64>().div_ceil(5));
            self.harm_ms = self.harm_ms.saturating_mul(2);
        }
        self
    }

    pub(crate) fn has(&self, work: Work) -> bool {
        self.work.get(&work).is_some_and(|weight| *weight > 0)
    }

    pub(crate) fn has_transactions(&self) -> bool {
        self.has(Work::Transaction) || self.has(Work::Flexible)
    }

    pub(crate) fn calendar(&self) -> Calendar {
        if self.has(Work::Credit) {
            Calendar::NIGHTS
        } else if self.has_quota {
            Calendar::WITH_QUOTA
        } else {
            Calendar::USUAL
        }
    }

    pub(crate) fn harm(&self) -> Duration {
        Duration::from_millis(self.harm_ms)
    }
}

/// Keeps either credit or the workloads that assume a single day.
fn separate_credit(work: &mut BTreeMap<Work, u64>, has_credit: bool) {
    for (kind, weight) in work {
        if *kind == Work::Credit {
            *weight = if has_credit { CREDIT_WEIGHT } else { 0 };
        } else if has_credit && !kind.survives_midnight() {
            *weight = 0;
        }
    }
}

fn faults_of(part: Part) -> Vec<Fault> {
    let mut faults: Vec<_> = Fault::iter().filter(|fault| fault.is_drawn_with() == part).collect();
    // What a seed draws depends on this order.
    faults.sort_by_key(|fault| !fault.is_of_the_network());
    faults
}

const GATEWAYS_MAX: u64 = 3;

/// The minimum number of fault kinds in a run. A run counts when three of them took effect.
const FAULTS_MIN: usize = 6;

/// The budget for the fault phase's length times the cluster's cost, and the bounds of that length.
const HARM_COST_MS: u64 = 160_000;
const HARM_MS_MIN: u64 = 7_000;
const HARM_MS_MAX: u64 = 10_000;

impl fmt::Display for Draw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            nodes,
            shards,
            groups,
            replicas,
            clients,
            gateways,
            sessions,
            harm_ms,
            has_quota,
            work,
            faults,
            lasting,
            zones,
            archive_ms,
            is_overloaded,
        } = self;
        let work: Vec<_> = work.iter().map(|(kind, weight)| format!("{kind}:{weight}")).collect();
        let faults: Vec<_> = faults.iter().map(|fault| fault.name()).collect();
        write!(f, "nodes={nodes} shards={shards} replicas={replicas} clients={clients} ")?;
        if let Some(groups) = groups {
            write!(f, "groups={groups} ")?;
        }
        if *gateways > 0 {
            write!(f, "gateways={gateways} ")?;
        }
        if *sessions > 0 {
            write!(f, "sessions={sessions} ")?;
        }
        if let Some(lasting) = lasting {
            write!(f, "lasting={lasting} ")?;
        }
        if let Some(zones) = zones {
            write!(f, "zones={zones} ")?;
        }
        if *archive_ms > 0 {
            write!(f, "archive={archive_ms} ")?;
        }
        if *is_overloaded {
            write!(f, "overload=1 ")?;
        }
        if *has_quota {
            write!(f, "year=2018 ")?;
        }
        write!(f, "harm={harm_ms} work={} faults={}", work.join(","), faults.join(","))
    }
}

impl FromStr for Draw {
    type Err = BadLine;

    fn from_str(line: &str) -> Result<Self, BadLine> {
        let bad = || BadLine(line.to_owned());
        let fields: BTreeMap<&str, &str> =
            line.split_whitespace().filter_map(|field| field.split_once('=')).collect();
        let field = |name: &str| fields.get(name).copied().ok_or_else(bad);
        let number = |name: &str| field(name)?.parse::<u64>().map_err(|_| bad());
        let shards = u16::try_from(number("shards")?).map_err(|_| bad())?;
        let mut work = BTreeMap::new();
        for part in field("work")?.split(',').filter(|part| !part.is_empty()) {
            let (name, weight) = part.split_once(':').ok_or_else(bad)?;
            let kind = Work::iter().find(|kind| kind.name() == name).ok_or_else(bad)?;
            work.insert(kind, weight.parse().map_err(|_| bad())?);
        }
        let mut faults = BTreeSet::new();
        for name in field("faults")?.split(',').filter(|name| !name.is_empty()) {
            faults.insert(Fault::iter().find(|one| one.name() == name).ok_or_else(bad)?);
        }
        let (nodes, replicas) = (number("nodes")?, number("replicas")?);
        let is_sound = (3..=7).contains(&nodes) && (1..=nodes).contains(&replicas);
        if !is_sound || ledger::Shards::new(shards).is_none() {
            return Err(bad());
        }
        let (clients, harm_ms) = (number("clients")?, number("harm")?);
        // A line without `gateways` or `sessions` has none.
        let perhaps = |name: &str| if fields.contains_key(name) { number(name) } else { Ok(0) };
        let (gateways, sessions) = (perhaps("gateways")?, perhaps("sessions")?);
        let sessions_max = if gateways > 0 { clients } else { 0 };
        if gateways > GATEWAYS_MAX || sessions > sessions_max {
            return Err(bad());
        }
        let groups = fields.get("groups").map(|groups| {
            groups
                .parse::<u16>()
                .ok()
                .filter(|groups| (1..=shards).contains(groups))
                .ok_or_else(bad)
        });
        let groups = groups.transpose()?;
        let zones = fields.get("zones").map(|it| it.parse()).transpose().map_err(|()| bad())?;
        if zones.is_some() && (nodes, gateways) != (5, GATEWAYS_MAX) {
            return Err(bad());
        }
        let has_quota = match perhaps("year")? {
            0 => false,
            2018 => true,
            _ => return Err(bad()),
        };
        Ok(Self {
            nodes,
            shards,
            groups,
            replicas,
            clients,
            gateways,
            sessions,
            harm_ms,
            has_quota,
            work,
            faults,
            zones,
            archive_ms: perhaps("archive")?,
            is_overloaded: perhaps("overload")? > 0 && gateways > 0,
            lasting: fields.get("lasting").map(|it| it.parse()).transpose().map_err(|_| bad())?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draw_round_trips_through_its_line() {
        for seed in 1..=200 {
            let draw = Draw::of(seed);
            assert_eq!(draw.to_string().parse(), Ok(draw.clone()), "{draw}");
            assert!((3..=7).contains(&draw.nodes) && (2..=8).contains(&draw.shards), "{draw}");
            assert!(draw.replicas <= draw.nodes && draw.faults.len() >= FAULTS_MIN, "{draw}");
        }
        let line = "nodes=3 shards=2 replicas=3 clients=9 harm=9000 work= faults=kill";
        let draw: Draw = line.parse().unwrap();
        assert_eq!((draw.gateways, draw.sessions), (0, 0));
        for bad in [
            "year=2019",
            "groups=0",
            "groups=3",
            "gateways=4",
            "sessions=1",
            "gateways=1 sessions=10",
        ] {
            assert!(format!("{line} {bad}").parse::<Draw>().is_err(), "{bad}");
        }
        for bad in ["", "nodes=3", "nodes=9 shards=2 replicas=3 clients=1 harm=1 work= faults="] {
            assert!(bad.parse::<Draw>().is_err(), "{bad}");
        }
    }

    #[test]
    fn later_work_is_left_to_later_seeds() {
        for kind in Work::drawn().filter(|kind| kind.is_later()) {
            assert!(
                (1..=FIRST_SEEDS).all(|seed| !Draw::of(seed).work.contains_key(&kind)),
                "{kind}"
            );
            assert!((101..=200).any(|seed| Draw::of(seed).work[&kind] > 0), "{kind}");
        }
    }

    #[test]
    fn every_kind_is_drawn() {
        let drawn: Vec<Draw> = (51..=250).map(Draw::of).collect();
        for fault in Fault::iter() {
            let with = drawn.iter().filter(|draw| draw.faults.contains(&fault)).count();
            assert!((40..=180).contains(&with), "{fault} in {with} of 200");
        }
        for groups in [None, Some(1), Some(2)] {
            let regroups = |draw: &&Draw| draw.faults.contains(&Fault::Regroup);
            assert!(drawn.iter().filter(regroups).any(|draw| draw.groups == groups), "{groups:?}");
        }
        for nodes in 3..=7 {
            assert!(drawn.iter().any(|draw| draw.nodes == nodes), "{nodes} nodes");
        }
    }
}
