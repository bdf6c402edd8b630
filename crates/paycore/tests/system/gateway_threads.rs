//! A gateway with several threads spreads its work, and is still one gateway to its clients.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::float_arithmetic,
    reason = "a test that cannot go on has failed"
)]

use std::time::Instant;

use crate::support::{self, Cluster, until};
use crate::tenants::key;

/// The statuses of `count` reads. Each has its own connection, so they reach all workers.
fn read(cluster: &Cluster, key: &str, count: usize) -> Vec<u16> {
    let head = format!("GET /v1/accounts/acc_till HTTP/1.1\r\nAuthorization: Bearer {key}\r\n");
    (0..count).map(|_| support::ask(&cluster.http, &head, "").unwrap().0).collect()
}

fn cpu_seconds(cluster: &Cluster, process: &str, thread: &str) -> f64 {
    let page = cluster.ask(process, "/metrics").unwrap().1;
    let series = format!("paycore_thread_cpu_seconds_total{{thread=\"{thread}\"}} ");
    let value = page.lines().find_map(|line| line.strip_prefix(series.as_str()));
    value.unwrap_or_else(|| panic!("no {series} in {page}")).parse().unwrap()
}

#[test]
fn workers_share_the_load_the_rate_limit_and_the_directory() {
    let mut root = String::new();
    let builder = Cluster::builder().api_keys().gateway_flags(&["--threads", "4"]);
    let mut cluster = builder.start_after(|cluster| {
        root = key(cluster.home.path(), "--tenant 0 --scope admin --name root");
    });
    until("it is ready", || cluster.ask("gateway", "/readyz").filter(|(status, _)| *status == 200));
    let operate = |words: &str| {
        let (code, out, err) = cluster.run(&format!("{words} --api-key {root}"));
        assert_eq!(code, 0, "{words}: {err}");
        out.trim().to_owned()
    };

    let shop = operate("keys new --tenant 7 --scope tenant --name shop");
    assert_eq!(read(&cluster, &shop, 8), [404; 8], "every worker knows a new key at once");
    let opened = cluster.json(&format!("account open --currency CNY --api-key {shop}"));
    operate(&format!("alias put acc_till {} --tenant 7", opened["account"].as_str().unwrap()));
    assert_eq!(read(&cluster, &shop, 8), [200; 8], "and a new alias");

    let load = || [0, 1, 2, 3].map(|n| cpu_seconds(&cluster, "gateway", &format!("worker-{n}")));
    let before = load();
    until("the workers have each done a fair part of the work", || {
        assert_eq!(read(&cluster, &shop, 100), [200; 100]);
        let spent: Vec<f64> = load().iter().zip(before).map(|(now, then)| now - then).collect();
        let total: f64 = spent.iter().sum();
        spent.iter().all(|own| *own >= 0.1 && *own <= 0.35 * total).then_some(())
    });
    assert!(cpu_seconds(&cluster, "n1", "main") > 0.0);

    operate("tenants put 7 --label shop --requests-per-second 1 --burst 20");
    let began = Instant::now();
    let statuses = read(&cluster, &shop, 80);
    let served: u64 = statuses.iter().map(|status| u64::from(*status == 200)).sum();
    assert!((20..=21 + began.elapsed().as_secs()).contains(&served), "{statuses:?}");
    assert!(statuses.contains(&429), "{statuses:?}");

    operate("keys revoke shop");
    assert_eq!(read(&cluster, &shop, 8), [401; 8], "a revoked key stops on every worker at once");
    assert!(cluster.stop_gateway().success());
}

#[test]
#[ignore = "needs root; run by `make ignored`"]
fn a_memory_limit_lowers_the_number_of_threads() {
    let cluster = Cluster::builder().nodes(1).build();
    let limited = "mount -t tmpfs tmpfs /sys/fs/cgroup && echo 100000000 > /sys/fs/cgroup/memory.max && exec \"$@\"";
    let mut command = std::process::Command::new("unshare");
    command.args(["--mount", "sh", "-c", limited, "sh"]).arg(cluster.process().get_program());
    command.args(["gateway", "--topology"]);
    command.arg(cluster.topology()).env("PAYCORE__LOG__FORMAT", "json");
    let _gateway = cluster.start_beside("limited", command);
    let log = until("it has opened", || {
        Some(cluster.log_of("limited")).filter(|log| log.contains("opened"))
    });
    assert!(log.contains("\"threads\":1,") || log.contains("\"threads\":1}"), "{log}");
}

#[test]
fn an_impossible_number_of_threads_is_refused() {
    let cluster = Cluster::builder().file("many.toml", "[gateway]\nthreads = 5000\n").build();
    for (flags, number) in [("--threads 0", 0), ("--threads 65", 65), ("--config many.toml", 5000)]
    {
        let (code, err) = cluster.refused(&format!("gateway --topology cluster.toml {flags}"));
        assert_ne!(code, 0);
        assert!(err.contains(&format!("{number} is out of range; use 1 to 64 threads")), "{err}");
    }
}
