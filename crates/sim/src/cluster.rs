//! A run's machines, and the nodes that currently run on them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use consensus::simulated::SimNetwork;
use consensus::{OpenError, Replica};
use ledger::Shards;

use crate::archive::Store;
use crate::bank::Bank;
use crate::draw::Draw;
use crate::driver::Inbox;
use crate::host::{Host, Plan};
use crate::leader_terms::LeaderTerms;
use crate::machine::{ClockRegistry, Machine};
use crate::network_faults::NetworkFaults;
use crate::outside::Outside;
use crate::owners::Owners;
use crate::receiver::Receiver;
use crate::rng::Rng;
use crate::trace::Trace;
use crate::wires::Wires;

/// A handle to the cluster. Clones share its state.
#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) plan: Plan,
    pub(crate) network_faults: NetworkFaults,
    pub(crate) clock_registry: ClockRegistry,
    /// The gateways' streams to the nodes.
    pub(crate) wires: Wires,
    pub(crate) owners: Owners,
    seed: u64,
    places: Arc<Mutex<BTreeMap<u64, Place>>>,
}

/// A machine and its node, if one runs there.
struct Place {
    /// Taken out while a node is being opened on it.
    machine: Option<Machine>,
    host: Option<Arc<Host>>,
    /// Its node will never run again.
    is_gone: bool,
}

impl Cluster {
    /// Creates the machines, without starting any node.
    pub(crate) fn new(seed: u64, draw: &Draw, trace: Trace) -> Self {
        let network_faults =
            NetworkFaults::new(Rng::of(seed, "weather"), draw.zones, trace.clone());
        let network = SimNetwork::new(Arc::new(network_faults.clone()));
        let shards = Shards::new(draw.shards).expect("the shard count is valid");
        let (nodes, replicas) = (draw.nodes, draw.replicas);
        let calendar = draw.calendar();
        let outside = Outside { bank: Bank::new(seed, calendar), receiver: Receiver::new(seed) };
        let leader_terms = LeaderTerms::default();
        let plan = Plan {
            nodes,
            replicas,
            shards,
            groups: draw.groups,
            has_zones: draw.zones.is_some(),
            // The debts take the place of bookmarks, which a gateway's own services need.
            products: if draw.clients == 0 {
                &products::Business
            } else {
                &crate::debts::WithDebts
            },
            network,
            trace,
            leader_terms,
            outside,
            calendar,
            archive: draw.archive_ms.try_into().ok().map(|ms| (Arc::new(Store::new(seed)), ms)),
        };
        let (clock_registry, places) = (ClockRegistry::default(), Arc::default());
        let wires = Wires::new(Rng::of(seed, "wires"));
        let cluster = Self {
            plan,
            network_faults,
            clock_registry,
            wires,
            owners: Owners::default(),
            seed,
            places,
        };
        for id in 1..=nodes {
            cluster.add(id);
        }
        cluster
    }

    fn add(&self, id: u64) {
        let machine =
            Machine::new(Rng::of(self.seed, &format!("machine {id}")), self.plan.calendar);
        self.clock_registry.knows(&machine.clocks);
        let place = Place { machine: Some(machine), host: None, is_gone: false };
        self.places().insert(id, place);
    }

    /// Adds a machine, and returns its new node id.
    pub(crate) fn grow(&self) -> u64 {
        let last = self.places().keys().next_back().copied().unwrap_or(0);
        let id = last.saturating_add(1);
        self.add(id);
        id
    }

    /// The ids of all nodes that are not permanently removed, running or not.
    pub(crate) fn ids(&self) -> Vec<u64> {
        let places = self.places();
        places.iter().filter(|(_, place)| !place.is_gone).map(|(id, _)| *id).collect()
    }

    pub(crate) fn host(&self, id: u64) -> Option<Arc<Host>> {
        self.places().get(&id)?.host.clone()
    }

    pub(crate) fn inbox(&self, id: u64, shard: u16) -> Option<Inbox> {
        self.host(id)?.inbox(shard)
    }

    /// All replicas of a shard that run now, by node.
    pub(crate) fn replicas(&self, shard: u16) -> Vec<(u64, Arc<Replica>)> {
        let replica = |id: u64| Some((id, self.host(id)?.node.replica(shard)?));
        self.ids().into_iter().filter_map(replica).collect()
    }

    /// The leader of a shard's current group, with its replica. If two nodes claim to lead, the one
    /// with the later term.
    pub(crate) fn leader(&self, shard: u16) -> Option<(Arc<Host>, Arc<Replica>)> {
        let replicas = self.replicas(shard);
        let leads = |replica: &Arc<Replica>| {
            let leadership = *replica.group().leadership().borrow();
            (leadership.leads && self.owners.is_current(replica.group().id()))
                .then_some(leadership.term)
        };
        let leading =
            replicas.into_iter().filter_map(|(id, replica)| Some((leads(&replica)?, id, replica)));
        let (_, id, replica) = leading.max_by_key(|(term, _, _)| *term)?;
        Some((self.host(id)?, replica))
    }

    /// The nodes that have a replica of each shard now.
    pub(crate) fn keepers(&self) -> BTreeMap<u16, BTreeSet<u64>> {
        let nodes = |shard| self.replicas(shard).into_iter().map(|(node, _)| node).collect();
        self.plan.shards.groups().map(|shard| (shard, nodes(shard))).collect()
    }

    /// Starts a node on its machine, unless one is running.
    pub(crate) async fn start(&self, id: u64) -> Result<(), OpenError> {
        let (machine, peers) = {
            let mut places = self.places();
            // A node's topology lists all current nodes. The founding nodes also keep listing each
            // other after a removal, as in a topology file that is never edited.
            let is_first = id <= self.plan.nodes;
            let is_told = |(other, place): &(&u64, &Place)| {
                **other == id || !place.is_gone || (is_first && **other <= self.plan.nodes)
            };
            let peers: BTreeSet<u64> = places.iter().filter(is_told).map(|(id, _)| *id).collect();
            let place = places.get_mut(&id).filter(|place| place.host.is_none() && !place.is_gone);
            (place.and_then(|place| place.machine.take()), peers)
        };
        let Some(mut machine) = machine else { return Ok(()) };
        let opened = Host::open(&self.plan, (id, &peers), &mut machine).await;
        let mut places = self.places();
        let place = places.get_mut(&id).expect("the machine was taken from this entry");
        place.machine = Some(machine);
        place.host = Some(Arc::new(opened?));
        drop(places);
        self.plan.trace.note(format_args!("node {id} starts"));
        Ok(())
    }

    /// Calls `what` with a machine. `None` while a node is being opened on it.
    pub(crate) fn with_machine<T>(
        &self,
        id: u64,
        what: impl FnOnce(&mut Machine) -> T,
    ) -> Option<T> {
        self.places().get_mut(&id)?.machine.as_mut().map(what)
    }

    /// Crashes a node. Returns the number of log bytes lost, or `None` if it was not running.
    pub(crate) fn crash(&self, id: u64, with_power: bool) -> Option<usize> {
        let mut places = self.places();
        let place = places.get_mut(&id)?;
        let host = place.host.take()?;
        host.life.end();
        self.plan.network.lose(id);
        if !with_power {
            // After a kill, the machine resets connections. After a power cut it stays silent.
            self.plan.network.refuse(id);
            self.wires.break_all(|_, node| node == id);
        }
        let lost = place.machine.as_mut().map_or(0, |machine| machine.crash(with_power));
        drop(places);
        let trace = &self.plan.trace;
        trace.note(format_args!("node {id} crashes (power: {with_power}), {lost} bytes lost"));
        Some(lost)
    }

    pub(crate) fn remove_for_good(&self, id: u64) {
        self.crash(id, false);
        if let Some(place) = self.places().get_mut(&id) {
            place.is_gone = true;
        }
        self.plan.trace.note(format_args!("node {id} is no more"));
    }

    fn places(&self) -> MutexGuard<'_, BTreeMap<u64, Place>> {
        self.places.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
