//! Settled charges cost a node almost no memory, checkpoint size or restart time, and stay refundable.
//!
//! `PAYCORE_SETTLED_CHARGES=100000,1000000` sets the two sizes that are compared.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

mod load;

use std::path::Path;
use std::time::{Duration, Instant};

use self::load::Till;
use crate::support::{Cluster, sample, until};

/// With a smaller difference between the sizes, noise outweighs the charges' effect on memory and
/// time.
const MEASURABLE: u64 = 500_000;

const BYTES_PER_CHARGE_MAX: u64 = 32;

/// The load ends long before midnight. A restart reads every log segment that is kept, so they are small.
const TOPOLOGY: &str = r#"
[test_clock]
start = "2027-03-01T09:00:00+08:00"

[store]
log_segment_bytes = 4194304
"#;

/// Frequent checkpoints, also of the idle meta group, which otherwise keeps up to 1 GiB of the shared log.
const SHORT_LOG: (&str, &str) =
    ("[store]\n", "[store]\ncheckpoint_log_bytes = 65536\ncheckpoint_behind_bytes = 131072\n");

/// Four segments, of which one is the spare.
const LOG_BYTES_MAX: u64 = 17 << 20;

/// A node's footprint after a restart. Each figure is the median of three.
#[derive(Debug)]
struct Footprint {
    resident_bytes: u64,
    checkpoint_bytes: u64,
    restart: Duration,
}

#[test]
#[ignore = "slow; run by `make full`"]
fn settled_charges_leave_memory_and_can_still_be_refunded() {
    let sizes = std::env::var("PAYCORE_SETTLED_CHARGES")
        .unwrap_or_else(|_| sample::size("1000,3000", "1000,10000").to_owned());
    let (few, many) = sizes.split_once(',').expect("two sizes, such as 100000,1000000");
    let [few, many] = [few, many].map(|size| size.parse::<u64>().unwrap());
    let mut cluster = Cluster::builder().config(TOPOLOGY).start();
    cluster.introduced();
    let early = [(); 2].map(|()| EarlyCharge::pay(&cluster));

    let tills = [(); 2].map(|()| Till::open(&cluster));
    let [small, large] = [(0, few), (few, many)].map(|(before, total)| {
        settle(&cluster, &tills, before, total);
        shorten_log_tail(&mut cluster, total);
        measure(&mut cluster, total)
    });
    let growth = large.resident_bytes.saturating_sub(small.resident_bytes);
    eprintln!("{} bytes of memory for each further charge", growth / (many - few));

    early[0].refund(&cluster);
    hand_over_by_snapshot(&mut cluster);
    early[1].refund(&cluster);
    assert_eq!(cluster.leader(), 2);
    cluster.settled();
    cluster.json("audit");
    eprintln!("refunded after a restart, and on a replica that came by snapshot");

    assert!(large.checkpoint_bytes * 2 <= small.checkpoint_bytes * 3, "{small:?}, {large:?}");
    if many - few >= MEASURABLE {
        assert!(growth <= (many - few) * BYTES_PER_CHARGE_MAX, "{small:?}, {large:?}");
        assert!(large.restart * 2 <= small.restart * 3, "{small:?}, {large:?}");
    }
}

/// A charge from before the load, with accounts of its own. It is settled at midnight.
struct EarlyCharge {
    charge: String,
    merchant: String,
    payer: String,
}

impl EarlyCharge {
    fn pay(cluster: &Cluster) -> Self {
        let make = |words: &str, field: &str| {
            cluster.json(&format!("{words} --currency CNY"))[field].as_str().unwrap().to_owned()
        };
        let merchant = make("account open", "account");
        let payer = make("account open --opening 100.00", "account");
        let charge = make(&format!("charge create {merchant} 100.00 --out-trade-no A-1"), "charge");
        make(&format!("charge pay {charge} {payer} 100.00"), "transfer");
        Self { charge, merchant, payer }
    }

    fn refund(&self, cluster: &Cluster) {
        let Self { charge, merchant, payer } = self;
        assert_eq!(cluster.json(&format!("charge find {merchant} A-1"))["state"], "settled");
        cluster.json(&format!("charge refund {charge} 40.00 --currency CNY --out-refund-no R-1"));
        let refund = cluster.json(&format!("refund find {merchant} R-1"));
        assert_eq!(refund["returned_fee"]["amount"], 24);
        for (account, minor) in [(merchant, 9_940 - 3_976), (payer, 4_000)] {
            assert_eq!(cluster.json(&format!("balance {account}"))["balance"]["amount"], minor);
        }
    }
}

/// Settles the charges `from..to`. One till prepares its next frames while the other waits.
fn settle(cluster: &Cluster, tills: &[Till; 2], from: u64, to: u64) {
    let (began, node, middle) = (Instant::now(), &cluster.address(1), from.midpoint(to));
    std::thread::scope(|scope| {
        scope.spawn(|| tills[0].settle(node, from..middle));
        tills[1].settle(node, middle..to);
    });
    eprintln!("settled {} charges in {:.1?}", to - from, began.elapsed());
    cluster.json("clock advance 1d");
}

/// Makes transfers until both kept checkpoints are past the last charge, so that a restart replays
/// about as little at either size.
fn shorten_log_tail(cluster: &mut Cluster, total: u64) {
    let loaded = cluster.status(1).unwrap().applied_index;
    assert!(cluster.stop_node(1).success());
    cluster.start_node_with(1, &cluster.edit_topology("short-log.toml", &[SHORT_LOG]));
    cluster.leader();
    let mut runs = 0..;
    until("the log is purged past the last charge", || {
        cluster.load(1_000, &format!("transfers-{total}-{}", runs.next()?));
        let is_short = size(&cluster.data(1).join("log")) <= LOG_BYTES_MAX;
        (is_short && cluster.status(1)?.purged_index >= loaded).then_some(())
    });
}

fn measure(cluster: &mut Cluster, total: u64) -> Footprint {
    let runs = [(); 3].map(|()| {
        assert!(cluster.stop_node(1).success());
        let began = Instant::now();
        cluster.start_node(1);
        until("the node is ready", || cluster.ask("n1", "/readyz").filter(|it| it.0 == 200));
        cluster.leader();
        let restart = began.elapsed();
        cluster.settled();
        let (_, metrics) = cluster.ask("n1", "/metrics").unwrap();
        let mut lines = metrics.lines();
        let resident =
            lines.find_map(|it| it.strip_prefix("paycore_process_resident_memory_bytes "));
        (resident.unwrap().parse::<u64>().unwrap(), restart)
    });
    let files = cluster.data(1).join("shard-00").read_dir().unwrap().map(Result::unwrap);
    let checkpoints = files.filter(|file| file.file_name().to_string_lossy().starts_with("gen-"));
    let footprint = Footprint {
        resident_bytes: median(runs.map(|(resident, _)| resident)),
        checkpoint_bytes: size(&checkpoints.map(|file| file.path()).max().unwrap()),
        restart: median(runs.map(|(_, restart)| restart)),
    };
    let status = cluster.status(1).unwrap();
    let tail = status.applied_index - status.checkpoint_index;
    let log = size(&cluster.data(1).join("log"));
    eprintln!("{total} charges: {footprint:?}");
    eprintln!("  {log} bytes of log, {tail} entries past the checkpoint; runs: {runs:?}");
    footprint
}

fn median<T: Ord + Copy>(mut values: [T; 3]) -> T {
    values.sort_unstable();
    values[1]
}

fn size(path: &Path) -> u64 {
    match path.read_dir() {
        Ok(entries) => entries.map(|entry| size(&entry.unwrap().path())).sum(),
        Err(_) => path.metadata().map_or(0, |file| file.len()),
    }
}

/// The charges are no longer in the log, so a new node can only get them in a snapshot.
fn hand_over_by_snapshot(cluster: &mut Cluster) {
    let address = cluster.join_node(2);
    for words in [&format!("add-node 2 {address}"), "drain 1"] {
        let (code, _, err) = cluster.run(&format!("cluster {words} --topology cluster.toml --yes"));
        assert_eq!(code, 0, "{words}: {err}");
    }
    until("the new node leads", || (cluster.leader() == 2).then_some(()));
}
