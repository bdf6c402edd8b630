//! Reads command lines from the pages under `docs/`, so that tests run what an operator would type.

use super::root;

/// The shell blocks of a page.
pub(super) fn blocks(page: &str) -> Vec<String> {
    let text = std::fs::read_to_string(root().join("docs").join(page)).unwrap();
    let blocks = text.split("```sh\n").skip(1);
    blocks.map(|block| block.split_once("```").unwrap().0.to_owned()).collect()
}

/// For each command that starts with `prefix`, the words after it. `$N` is replaced by `node`.
pub(super) fn commands(script: &str, prefix: &str, node: u64) -> Vec<Vec<String>> {
    let script = script.replace("$NAME", "nightly").replace("$N", &node.to_string());
    // The one command substitution, which `deploy/tests/chart` runs for real.
    let script = script.replace(
        r#""$(grep -o 'paycore-node-4-0[^"]*' cluster.toml)""#,
        "paycore-node-4-0.paycore-node.paycore.svc.cluster.local:7100",
    );
    let found = script.lines().filter_map(|line| line.trim().strip_prefix(prefix));
    found.map(split).collect()
}

pub(super) fn split(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}
