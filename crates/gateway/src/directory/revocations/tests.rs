//! A gateway in front of five scripted nodes, in paused time.

use std::collections::BTreeMap;
use std::sync::Mutex;

use access::keyring::{KeyEntry, Scope};
use access::{ApiKey, Keyring, MacKey};
use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use ledger::directory::{ApiKeyRecord, Name, Record};
use ledger::{Shards, TenantId};
use tokio::sync::watch;
use wire::proto::cluster::{DirectoryPage, Leader, ReadRequest};

use super::*;
use crate::{Api, Dial, GatewayConfig, Options, Setup, Topology, Vitals, Wire};

#[derive(Clone, Copy, Debug)]
enum Node {
    Current,
    /// It has the directory as it was at first.
    Behind,
    /// It has no replica, and does not forward.
    Old,
    Away,
}

use Node::{Away, Behind, Current, Old};

/// No node answers as a leader.
#[derive(Debug)]
struct Nodes {
    nodes: Mutex<[Node; 5]>,
    changes: Mutex<Vec<Record>>,
}

impl Nodes {
    fn answer(&self, node: u64, request: ReadRequest) -> Result<ReadReply, Status> {
        let node = self.nodes.lock().unwrap()[usize::try_from(node).unwrap()];
        let after = match (node, request.question) {
            (Away, _) => return Err(Status::unavailable("no route")),
            (Current | Behind, Some(Question::Directory(asked))) if request.stale_ok => asked.after,
            _ => return Err(status::failure(Failure::NoLeader, None)),
        };
        let (changes, is_behind) = (self.changes.lock().unwrap(), matches!(node, Behind));
        let known = (1_u64..).zip(changes.iter()).take(if is_behind { 1 } else { usize::MAX });
        let (version, record) = known.last().unwrap();
        let mut change = Vec::new();
        ledger::codec::put_cold(&(Name::ApiKey("shop".to_owned()), version, record), &mut change);
        let changes = Vec::from_iter((version > after).then(|| change.into()));
        let page = DirectoryPage { version, changes, ..DirectoryPage::default() };
        Ok(ReadReply { is_behind, answer: Some(Answer::Directory(page)), ..ReadReply::default() })
    }
}

impl Dial for Nodes {
    fn ids(&self) -> Vec<u64> {
        (0..5).collect()
    }

    fn learn(&self, _: &Leader) {}

    fn forget(&self, _: u64) {}

    fn ask(&self, node: u64, asked: ReadRequest) -> BoxFuture<'static, Result<ReadReply, Status>> {
        ready(self.answer(node, asked)).boxed()
    }

    fn open(&self, _: u64, _: usize) -> BoxFuture<'static, Option<Wire>> {
        ready(None).boxed()
    }
}

struct Scene {
    nodes: Arc<Nodes>,
    api: Arc<Api>,
    vitals: Vitals,
    /// The key in the directory, and the key in the file.
    keys: [ApiKey; 2],
}

impl Scene {
    async fn start() -> Self {
        let (secret, keys) =
            (MacKey::random().unwrap(), [(); 2].map(|()| ApiKey::random().unwrap()));
        let [shop, root] = keys.each_ref().map(|key| key.mac(&secret));
        let stored =
            ApiKeyRecord { tenant: TenantId(7), scopes: 1, mac: *shop.bytes(), expires: None };
        let root = KeyEntry {
            name: "root".to_owned(),
            tenant: TenantId(0),
            scopes: [Scope::Admin].into_iter().collect(),
            mac: root,
            expires: None,
        };
        let file = Arc::new(Keyring::new(secret, vec![root], BTreeMap::new()).unwrap());
        let topology = Topology::everywhere(Shards::new(1).unwrap(), &BTreeMap::new());
        let options = Options { keys: Some(watch::channel(file).1), ..Options::default() };
        let setup = Setup::new(GatewayConfig::new(topology), options);
        let changes = Mutex::new(vec![Record::ApiKey(stored)]);
        let nodes = Arc::new(Nodes { nodes: Mutex::new([Current; 5]), changes });
        let dial: Arc<dyn Dial> = Arc::<Nodes>::clone(&nodes);
        let vitals = setup.vitals();
        let api = setup.start(&dial, &mut |task| drop(tokio::spawn(task)));
        let scene = Self { nodes, api, vitals, keys };
        assert_eq!(scene.after(2, [Current; 5]).await, "granted");
        scene
    }

    /// What the directory's key gets after some seconds with these nodes. The file's key is never revoked.
    async fn after(&self, seconds: u64, nodes: [Node; 5]) -> &'static str {
        *self.nodes.nodes.lock().unwrap() = nodes;
        sleep(Duration::from_secs(seconds)).await;
        let [shop, root] = self.keys.each_ref().map(|key| {
            let bearer = format!("Bearer {}", key.reveal());
            let grant = self.api.access.grant(Some(bearer.as_bytes()), None);
            grant.map_or_else(|refusal| refusal.code(), |_| "granted")
        });
        assert_eq!(root, if shop == "NO_LEADER" { shop } else { "granted" });
        assert_eq!(self.vitals.standing().misses_revocations, shop == "NO_LEADER");
        shop
    }
}

#[tokio::test(start_paused = true)]
async fn one_node_is_enough_to_learn_of_a_revocation_and_an_old_replica_does_not_undo_it() {
    let scene = Scene::start().await;
    assert_eq!(scene.after(100, [Behind, Away, Away, Away, Current]).await, "granted");
    scene.nodes.changes.lock().unwrap().push(Record::Gone);
    assert_eq!(scene.after(2, [Behind, Away, Away, Away, Current]).await, "UNAUTHENTICATED");
    assert_eq!(scene.after(10, [Behind; 5]).await, "UNAUTHENTICATED");
}

#[tokio::test(start_paused = true)]
async fn a_gateway_that_is_cut_off_refuses_every_key_after_a_minute() {
    let scene = Scene::start().await;
    for nodes in [[Away; 5], [Behind, Behind, Away, Away, Away], [Old, Old, Old, Away, Away]] {
        assert_eq!(scene.after(57, nodes).await, "granted", "{nodes:?}");
        assert_eq!(scene.after(4, nodes).await, "NO_LEADER", "{nodes:?}");
        assert_eq!(
            scene.after(2, [Behind; 5]).await,
            "NO_LEADER",
            "no replica is known to be current"
        );
        assert_eq!(scene.after(1, [Current; 5]).await, "granted", "{nodes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_directory_without_a_leader_stops_no_key() {
    let scene = Scene::start().await;
    for nodes in [[Behind; 5], [Behind, Old, Old, Away, Away]] {
        assert_eq!(scene.after(200, nodes).await, "granted", "{nodes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_revocation_is_confirmed_only_if_no_half_of_the_nodes_can_miss_it() {
    let scene = Scene::start().await;
    for (nodes, is_confirmed) in [
        ([Current, Current, Old, Behind, Away], true),
        ([Current, Current, Behind, Away, Away], false),
    ] {
        *scene.nodes.nodes.lock().unwrap() = nodes;
        assert_eq!(scene.api.follower.check_reach(1).await.is_ok(), is_confirmed, "{nodes:?}");
    }
}
