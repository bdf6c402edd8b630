//! DuckDB reads the Parquet files, by the manual's recipe.

use std::path::Path;
use std::process::Command;

use crate::support::{BINARY, Cluster, free, sample, until};

const CRATE: &str = env!("CARGO_MANIFEST_DIR");

fn run_recipe(cluster: &Cluster, address: &str) -> String {
    cluster.json(&format!("export books --endpoint http://{address} --timeout 60s"));
    let output = Command::new(std::env::var_os("PAYCORE_TEST_PYTHON").unwrap())
        .arg(format!("{CRATE}/tests/outside/export.py"))
        .current_dir(cluster.home.path())
        .env_clear()
        .env("HOME", cluster.home.path())
        .env("PATH", Path::new(BINARY).parent().unwrap())
        .env("PAYCORE__CLIENT__ENDPOINT", format!("http://{address}"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON, and berka/fin_order.tsv in PAYCORE_TEST_DATA; run by `make full`"]
fn real_data_the_sums_of_the_berka_import_equal_its_balances() {
    let data = std::env::var("PAYCORE_TEST_DATA").unwrap();
    let periods = if sample::is_full() { 12 } else { 1 };
    let cluster = Cluster::builder().nodes(1).shards(2).groups(1).password_secret().start();
    cluster.json(&format!(
        "import {data}/berka/fin_order.tsv --map {CRATE}/../../examples/berka.toml --periods {periods}"
    ));
    let out = run_recipe(&cluster, &cluster.endpoint);
    assert!(out.starts_with("10204 accounts agree"), "{out}");
    assert!(out.contains(&format!("('transfer', 'berka', {})", 2 * 6_471 * periods)), "{out}");
}

#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON; run by `make ignored`"]
fn the_sums_of_a_wallet_bench_equal_its_balances() {
    let host = Cluster::builder().nodes(1).build();
    host.json(
        "bench wallet --spawn 1 --shards 2 --count 100 --accounts 10 --connections 4 --bank-errors 0% --keep-data --out run",
    );
    // Other tests may have taken the bench's ports by now.
    let path = host.home.path().join("run/cluster.toml");
    let (old, mut new, mut gateway) =
        (std::fs::read_to_string(&path).unwrap(), Vec::new(), String::new());
    for line in old.lines() {
        new.push(line.split_once("127.0.0.1:").map_or(line.to_owned(), |(start, _)| {
            let address = free();
            if start.starts_with("grpc") {
                gateway.clone_from(&address);
            }
            format!("{start}{address}\"")
        }));
    }
    std::fs::write(path, new.join("\n")).unwrap();
    let _servers = [("node", "--id 1 --data run/data/n1"), ("gateway", "")].map(|(name, flags)| {
        host.start_beside(
            name,
            host.command(&format!("{name} {flags} --topology run/cluster.toml")),
        )
    });
    until("the cluster is back", || {
        (host.run(&format!("audit -e http://{gateway}")).0 == 0).then_some(())
    });

    let out = run_recipe(&host, &gateway);
    assert!(out.starts_with("10 accounts agree"), "{out}");
    assert!(out.contains("('charge',") && out.contains("('repayment',"), "{out}");
}
