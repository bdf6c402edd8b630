//! The metrics of nodes and gateways: names, types, labels and label values.

use std::collections::BTreeMap;

use crate::pins::Surface;
use crate::support::{Cluster, until};

/// Checkpoints so frequent that a few requests cause one. Some series appear with the first checkpoint.
const FREQUENT_CHECKPOINTS: &str = "\n[store]\ncheckpoint_log_bytes = 1\n";

/// Labels whose values depend on the deployment or on what has happened so far.
const OPEN_LABELS: [&str; 9] =
    ["cluster", "currency", "group", "le", "node", "peer", "shard", "thread", "version"];

/// Requests that the cluster makes on its own schedule, so that a short run may not see them.
const BACKGROUND_KINDS: [&str; 5] = ["cut", "deliver", "direct", "forget_keys", "report"];

#[test]
fn released_metrics_keep_their_types_and_labels() {
    let cluster = Cluster::builder().nodes(3).config(FREQUENT_CHECKPOINTS).start();
    cluster.introduced();
    let run = |words: &str| cluster.json(&format!("{words} --timeout 60s"));
    run("account open --currency CNY --opening 1000 --alias acc_a");
    run("account open --currency CNY --alias acc_b");
    let nodes = until("a node writes a checkpoint", || {
        run("transfer acc_a acc_b 0.01 --currency CNY");
        let pages = ["n1", "n2", "n3"].map(|node| Some(cluster.ask(node, "/metrics")?.1));
        let pages = pages.into_iter().collect::<Option<String>>()?;
        let late = ["paycore_checkpoints_total", "paycore_checkpoint_timestamp_seconds"];
        late.iter().all(|name| pages.contains(name)).then_some(pages)
    });
    let mut surface = Surface::default();
    add_page(&mut surface, "node", &nodes);
    add_page(&mut surface, "gateway", &cluster.ask("gateway", "/metrics").unwrap().1);
    surface.check("metrics.txt");
}

fn add_page(surface: &mut Surface, process: &str, page: &str) {
    let types = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
    let types: BTreeMap<&str, &str> = types.collect();
    for line in page.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (series, _value) = line.rsplit_once(' ').unwrap();
        let (name, labels) = series.trim_end_matches('}').split_once('{').unwrap_or((series, ""));
        // The samples of a histogram end in `_bucket`, `_sum` and `_count`.
        let name = if types.contains_key(name) { name } else { name.rsplit_once('_').unwrap().0 };
        let labels = labels.split(',').filter_map(|label| label.split_once('='));
        let labels: Vec<_> = labels.map(|(key, value)| (key, value.trim_matches('"'))).collect();
        if labels.iter().any(|(key, value)| is_incidental(name, key, value)) {
            continue;
        }
        let labels = labels.into_iter().map(|(key, value)| match OPEN_LABELS.contains(&key) {
            true => format!("label {key}"),
            false => format!("label {key}={value}"),
        });
        surface.add(&format!("{process} {name}"), labels.chain([types[name].to_owned()]));
    }
}

/// Whether a label marks a sample that some runs have and others do not.
fn is_incidental(name: &str, key: &str, value: &str) -> bool {
    let is_failure = name == "paycore_operations_total" && key == "outcome" && value != "posted";
    is_failure || (key == "kind" && BACKGROUND_KINDS.contains(&value))
}
