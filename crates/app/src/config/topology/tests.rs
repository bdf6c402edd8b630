use std::path::{Path, PathBuf};

use super::*;

fn shipped(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster-config").join(name)
}

fn read(text: &str) -> Result<Topology, String> {
    Topology::read(Path::new("t.toml"), text)
        .map_err(|problems| problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
}

const GOOD: &str = r#"
name = "t"
shards = 1
[[nodes]]
id = 1
grpc = "127.0.0.1:7101"
[[gateways]]
grpc = "127.0.0.1:7100"
"#;

#[test]
fn every_shipped_topology_loads() {
    for (name, nodes, gateways) in
        [("dev-1", 1, 1), ("dev-3", 3, 1), ("prod-5", 5, 3), ("three-centres", 5, 4)]
    {
        let topology = Topology::load(&shipped(&format!("{name}.toml"))).unwrap();
        assert_eq!(topology.name, name);
        assert_eq!((topology.nodes.len(), topology.gateways.len()), (nodes, gateways), "{name}");
        assert_eq!((topology.shards().count(), topology.groups), (16, Some(1)));
        assert_eq!(topology.store.kind, StoreKind::Sled);
        assert_eq!(topology.peers().len(), nodes);
        assert!(topology.gateways.iter().all(|gateway| gateway.http.is_some()), "{name}");
        assert_eq!(topology.spare_nodes(), (nodes - 1) / 2);
        assert_eq!(topology.node(1).map(|node| node.id), Some(1));
        assert_eq!(topology.node(99), None);
    }
    let sharded = Topology::load(&shipped("prod-5-sharded.toml")).unwrap();
    assert_eq!((sharded.shards().count(), sharded.nodes.len(), sharded.spare_nodes()), (20, 5, 1));
    let shipped = std::fs::read_dir(shipped("")).unwrap().count();
    assert_eq!(shipped, 5, "a topology that no test loads");
}

#[test]
fn a_misspelt_key_is_refused_with_its_line_and_the_key_that_was_meant() {
    let text = GOOD.replace("shards = 1", "shards = 1\n[consensus]\nheartbeet_ms = 100\n");
    assert_eq!(
        read(&text).unwrap_err(),
        "t.toml:5: column 1: unknown key `consensus.heartbeet_ms`; did you mean `heartbeat_ms`?"
    );
    assert_eq!(
        read(&GOOD.replace("shards = 1", "shard = 1")).unwrap_err(),
        "t.toml:3: column 1: unknown key `shard`; did you mean `shards`?"
    );
    assert_eq!(
        read(&GOOD.replace("id = 1", "id = 1\nweb = \"127.0.0.1:7201\"")).unwrap_err(),
        "t.toml:6: column 1: unknown key `nodes.0.web`; valid keys: id, grpc, admin, zone"
    );
    let text = format!("{GOOD}\n[store]\nkind = \"sleds\"\n");
    assert_eq!(
        read(&text).unwrap_err(),
        "t.toml:11: column 1: `store.kind` is `sleds`; did you mean `sled`?"
    );
}

#[test]
fn what_is_no_toml_is_refused_with_its_line() {
    let wrong = read("name = \"t\"\nshards == 1\n").unwrap_err();
    assert!(wrong.starts_with("t.toml:2: "), "{wrong}");
    assert_eq!(read("name = \"t\"").unwrap_err(), "t.toml: `shards` is missing");
    let wrong = read(&GOOD.replace("shards = 1", "shards = \"one\"")).unwrap_err();
    assert_eq!(
        wrong,
        "t.toml:3: column 1: `shards`: found string \"one\"; write a whole number from 0 to 65535"
    );
}

#[test]
fn what_cannot_work_is_refused_all_at_once() {
    let text = GOOD
        .replace("\"t\"", "\"T!\"")
        .replace("shards = 1", "shards = 65")
        .replace("id = 1", "id = 0")
        .replace("127.0.0.1:7100", "127.0.0.1");
    assert_eq!(
        read(&text).unwrap_err(),
        "t.toml: `name` is `T!`; use 1 to 63 lowercase letters, digits or hyphens\n\
         t.toml: `shards` is 65; use 1 to 64\n\
         t.toml: a node's `id` is 0; node ids start at 1\n\
         t.toml: gateway 1's `grpc` is `127.0.0.1`; write it as host:port"
    );
    let twice = GOOD.replace("[[gateways]]", "[[nodes]]\nid = 1\ngrpc = \"a:1\"\n[[gateways]]");
    assert_eq!(read(&twice).unwrap_err(), "t.toml: two nodes have `id` 1; give each a unique id");
    let taken = GOOD.replace("7100", "7101");
    assert_eq!(
        read(&taken).unwrap_err(),
        "t.toml: gateway 1's `grpc` is `127.0.0.1:7101`, which is used twice; choose another port"
    );
    let admin = GOOD.replace("7100\"", "7100\"\nadmin = \"127.0.0.1:7101\"");
    assert_eq!(
        read(&admin).unwrap_err(),
        "t.toml: gateway 1's `admin` is `127.0.0.1:7101`, which is used twice; choose another port"
    );
    let nowhere = GOOD.replace("7101\"", "7101\"\nadmin = \"7400\"");
    assert_eq!(
        read(&nowhere).unwrap_err(),
        "t.toml: node 1's `admin` is `7400`; write it as host:port"
    );
    let http = |address: &str| format!("{GOOD}http = \"{address}\"\n");
    assert_eq!(
        read(&http("127.0.0.1:7100")).unwrap_err(),
        "t.toml: gateway 1's `http` is `127.0.0.1:7100`, which is used twice; choose another port"
    );
    assert_eq!(
        read(&http("7200")).unwrap_err(),
        "t.toml: gateway 1's `http` is `7200`; write it as host:port"
    );
    for (consensus, part) in [
        ("heartbeat_ms = 0", "`consensus.heartbeat_ms` is 0"),
        ("heartbeat_ms = 201", "three heartbeats"),
        ("election_max_ms = 2100", "three heartbeats"),
        ("election_max_ms = 1600", "split votes"),
    ] {
        let wrong = read(&format!("{GOOD}\n[consensus]\n{consensus}\n")).unwrap_err();
        assert!(wrong.contains(part), "{wrong}");
    }
}

#[test]
fn every_group_needs_a_shard() {
    let groups = |count: u16| {
        let text = GOOD.replace("shards = 1", &format!("shards = 4\ngroups = {count}"));
        read(&text).map(|read| read.groups)
    };
    assert_eq!(read(GOOD).unwrap().groups, None);
    assert_eq!((groups(1), groups(4)), (Ok(Some(1)), Ok(Some(4))));
    assert_eq!(groups(0).unwrap_err(), "t.toml: `groups` is 0; use 1 to `shards` (4)");
    assert_eq!(groups(5).unwrap_err(), "t.toml: `groups` is 5; use 1 to `shards` (4)");
}

#[test]
fn a_shard_has_three_replicas_unless_the_file_says_otherwise() {
    let five = (2..=5).fold(GOOD.to_owned(), |text, id| {
        text + &format!("\n[[nodes]]\nid = {id}\ngrpc = \"host-{id}:7100\"\n")
    });
    let replication = |text: &str| read(text).map(|read| (read.replication(), read.spare_nodes()));
    assert_eq!(replication(GOOD), Ok((1, 0)), "as far as there are nodes");
    assert_eq!(replication(&five), Ok((3, 1)));
    let all = five.replace("shards = 1", "shards = 1\nreplicas = 5");
    assert_eq!(replication(&all), Ok((5, 2)));
    let none = GOOD.replace("shards = 1", "shards = 1\nreplicas = 0");
    assert_eq!(read(&none).unwrap_err(), "t.toml: `replicas` is 0; use 1 to 9");
}

/// Builds one node per character of `zones`. A letter names the node's zone, and a space means no
/// zone.
fn with_zones(replicas: usize, zones: &str) -> Result<Topology, String> {
    let head =
        format!("name = 't'\nshards = 1\nreplicas = {replicas}\n[[gateways]]\ngrpc = 'g:1'\n");
    read(&(1..).zip(zones.chars()).fold(head, |text, (id, zone): (u64, char)| {
        let zone = if zone == ' ' { String::new() } else { format!("zone = '{zone}'\n") };
        format!("{text}[[nodes]]\nid = {id}\ngrpc = 'host-{id}:1'\n{zone}")
    }))
}

#[test]
fn too_few_zones_are_refused() {
    for (replicas, zones) in [(3, "abc"), (3, "aaab "), (5, "aabbc"), (1, "aa"), (3, "a")] {
        assert_eq!(with_zones(replicas, zones).err(), None, "{zones}");
    }
    for (replicas, zones) in [(3, "aaa"), (3, "aabb"), (3, "aa "), (5, "aaabc")] {
        let wrong = with_zones(replicas, zones).unwrap_err();
        assert!(wrong.starts_with("t.toml: too few zones (a"), "{wrong}");
    }
    assert!(with_zones(3, "ab!").unwrap_err().contains("node 3's `zone` is \"!\""));
}

#[test]
fn leaders_and_gateways_name_zones_that_have_nodes() {
    let text = std::fs::read_to_string(shipped("three-centres.toml")).unwrap();
    let topology = read(&text).unwrap();
    assert_eq!(topology.distances(Some("west")), [(1, 1), (2, 1), (3, 0), (4, 0)].into());
    assert!(topology.distances(None).is_empty());
    for (from, to, expected) in [
        (
            r#"["east", "#,
            r#"["East", "#,
            r#"has "East", which is no node's zone; use one of east, remote, west"#,
        ),
        (r#", "west"]"#, r#", "east"]"#, r#"`leader_zones` has "east" twice"#),
        ("groups = 1", "spread_leaders_after_s = 0", "no leader would move"),
        (
            "4.paycore.internal:7200\"\nzone = \"w",
            "4:1\"\nzone = \"b",
            r#"gateway 4's `zone` is "best""#,
        ),
    ] {
        let wrong = read(&text.replace(from, to)).unwrap_err();
        assert!(wrong.contains(expected), "{wrong}");
    }
}

#[test]
fn a_cluster_has_up_to_128_nodes() {
    assert_eq!(with_zones(3, &"abcd".repeat(32)).unwrap().zones().len(), 128);
    let wrong = with_zones(3, &" ".repeat(129)).unwrap_err();
    assert_eq!(wrong, "t.toml: `nodes` has 129 entries; list 1 to 128");
}

#[test]
fn a_store_in_memory_is_refused_off_loopback() {
    let text = format!("{GOOD}[store]\nkind = 'memory'\n");
    read(&text).unwrap();
    let refusal = read(&text.replace("127.0.0.1:7101", "a.test:7101")).unwrap_err();
    assert!(refusal.contains("`store.kind` is `memory`"), "{refusal}");
}

#[test]
fn an_outage_of_the_risk_engine_cannot_reject_a_key() {
    let with = |verdict: &str| {
        read(&format!("{GOOD}[risk]\nurl = 'https://risk.test'\notherwise = '{verdict}'\n"))
    };
    with("hold").unwrap();
    let refusal = with("deny").unwrap_err();
    assert!(refusal.contains("deny") && refusal.contains("hold"), "{refusal}");
}
