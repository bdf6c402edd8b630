//! The commands that create a cluster, run it on this machine, and switch between clusters, and the exam, which has its own.

use std::net::TcpListener;

use super::recorder::Recorder;
use crate::support::Cluster;

/// Below the ports of `free`, and apart from those of the tutorial's tests.
const BASE_PORTS: std::ops::Range<u16> = 9_000..9_100;

/// Pays only its first order, and reports all as paid. That brings out a history and a broken rule.
const CANDIDATE: &str = r#"
read -r id payer payee amount currency
curl -s --noproxy '*' -o /dev/null "${PAYCORE_EXAM_HTTP%%,*}/v1/transfers" -H "Authorization: Bearer $PAYCORE_API_KEY" \
    -H "Idempotency-Key: $id" -H 'Content-Type: application/json' -d "{
        \"debit_account\": \"accounts/$payer\", \"credit_account\": \"accounts/$payee\",
        \"amount\": {\"amount\": $amount, \"currency\": \"$currency\"}}"
echo "$id paid"
while read -r id rest; do echo "$id paid"; done
"#;

/// Stops the local cluster, whose processes would outlive a test that fails.
struct Local(Recorder);

impl Drop for Local {
    fn drop(&mut self) {
        drop(self.0.cluster.command("local stop").output());
    }
}

#[test]
fn setup_commands_keep_their_json() {
    let mut local = Local(Recorder::new(Cluster::builder().build()));
    let cli = &mut local.0;
    cli.run(&format!("init --local --shards 1 --base-port {}", base_port()));
    cli.run("local start");
    cli.run("local stop");
    cli.run("config cert node-1 --dir local/certs --topology local/cluster.toml");
    cli.run(
        "config cert gateway-1 --dir local/certs --topology local/cluster.toml --hosts pay.example",
    );
    cli.run("context add staging --endpoint https://127.0.0.1:1 --ca local/certs/ca.pem --topology local/cluster.toml");
    cli.run("context use staging");
    cli.run("context list");
    cli.run("context use local");
    cli.run("context remove staging");
    cli.write("candidate.sh", CANDIDATE);
    cli.fail("sandbox exam --only 1 -o json -- sh candidate.sh");
    cli.surface.check("json-setup.txt");
}

/// A port above which the cluster finds its gRPC, HTTP and admin ports free.
fn base_port() -> u16 {
    let is_free = |base: &u16| {
        let mut ports = (0..4).chain([100]).chain(300..304).map(|above| base + above);
        ports.all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    let skipped = usize::try_from(std::process::id() % 25).unwrap();
    BASE_PORTS.step_by(4).cycle().skip(skipped).take(25).find(is_free).unwrap()
}
