//! Checks the crate graph: any dependency between crates that is not listed here fails. Also checks the one way for a write.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use cargo_metadata::{DependencyKind, MetadataCommand};

/// A package's name in the tables, which leave out the common prefix.
fn short(package: &str) -> &str {
    package.trim_start_matches("paycore-")
}

/// Each crate, and the workspace crates it may use.
const ALLOWED: &[(&str, &str)] = &[
    ("ledger", ""),
    ("products", "ledger"),
    ("books", "ledger products"),
    ("group-commit", ""),
    ("wire", "ledger products"),
    ("transcode", "ledger wire"),
    ("runtime", ""),
    ("storage", ""),
    ("objects", ""),
    ("consensus", "ledger runtime storage"),
    ("shard", "books consensus group-commit ledger products runtime wire"),
    ("client", "ledger runtime wire"),
    ("access", "ledger wire"),
    ("gateway", "access books group-commit ledger products runtime transcode wire"),
    ("ingress", "access gateway ledger products runtime transcode wire"),
    ("app", "access client ledger products runtime wire"),
    ("spreadsheet", "app ledger"),
    ("bank-files", "app client spreadsheet"),
    ("bank", "app client ledger products runtime wire"),
    (
        "server",
        "access app bank consensus gateway ingress ledger objects products shard transcode wire",
    ),
    ("import", "app client ledger spreadsheet wire"),
    ("export", "client ledger objects wire"),
    ("wechatpay", "app client products wire"),
    ("launcher", ""),
    ("sandbox", "access app bank client launcher wire"),
    (
        "cli",
        "access app bank bank-files books client consensus export import ledger objects products spreadsheet storage transcode wire",
    ),
    ("loadtest", "app bank client launcher ledger products wire"),
    (
        "paycore",
        "access app bank cli client consensus gateway launcher ledger loadtest runtime sandbox server wechatpay wire",
    ),
    ("sim", "access client consensus gateway ledger products runtime shard storage wire"),
    ("jepsen-tests", "client launcher wire"),
    ("micro", "consensus gateway ingress ledger products shard storage transcode wire"),
];

/// Dependencies that each crate must never have, even transitively. For example, the ledger does no
/// IO (A1), and group commit is a leaf.
const ABSENT: &[(&str, &[&str])] = &[
    ("ledger", &["tokio", "actix", "openraft", "sled", "tonic"]),
    ("products", &["tokio", "actix", "openraft", "sled", "tonic"]),
    ("books", &["tokio", "tonic"]),
    ("group-commit", &["tokio", "ledger"]),
    ("storage", &["ledger", "openraft", "tokio"]),
    ("consensus", &["products", "wire"]),
    ("loadtest", &["consensus", "server", "cli", "gateway"]),
    // An edit to a gateway service must not rebuild the CLI.
    ("cli", &["server", "shard", "gateway"]),
    ("runtime", &["openraft-rt", "openraft-rt-tokio"]),
    ("gateway", &["actix-web"]),
    ("ingress", &["shard", "consensus", "actix", "openraft", "sled"]),
    ("client", &["gateway", "shard", "consensus", "openraft", "sled"]),
];

#[test]
fn crates_depend_in_one_direction() {
    let metadata =
        MetadataCommand::new().exec().expect("cargo metadata runs where cargo test does");
    let members: BTreeSet<&str> =
        metadata.workspace_packages().iter().map(|package| short(&package.name)).collect();
    let allowed: BTreeMap<&str, Vec<&str>> =
        ALLOWED.iter().map(|(name, uses)| (*name, uses.split(' ').collect())).collect();
    assert_eq!(members, allowed.keys().copied().collect(), "every crate has its line in the table");
    for package in metadata.workspace_packages() {
        let name = short(&package.name);
        for dependency in &package.dependencies {
            let on = short(&dependency.name);
            let counts = members.contains(on) && dependency.kind != DependencyKind::Development;
            assert!(!counts || allowed[name].contains(&on), "{name} must not depend on {on}");
        }
    }
}

#[test]
fn forbidden_dependencies_are_absent() {
    // Only for WebAssembly, getrandom leads to tokio.
    let host = ["--filter-platform", "host-tuple"].map(String::from);
    let metadata = MetadataCommand::new()
        .other_options(host)
        .exec()
        .expect("cargo metadata runs where cargo test does");
    let resolve = metadata.resolve.as_ref().expect("the graph is resolved");
    let name_of: BTreeMap<_, _> =
        metadata.packages.iter().map(|package| (&package.id, short(&package.name))).collect();
    for (root, absent) in ABSENT {
        let mut seen = BTreeSet::new();
        let mut next: Vec<_> =
            resolve.nodes.iter().filter(|node| name_of[&node.id] == *root).collect();
        while let Some(node) = next.pop() {
            for dependency in &node.deps {
                let is_normal =
                    dependency.dep_kinds.iter().any(|kind| kind.kind == DependencyKind::Normal);
                if is_normal && seen.insert(&dependency.pkg) {
                    let found = resolve.nodes.iter().find(|node| node.id == dependency.pkg);
                    next.extend(found);
                }
            }
        }
        for name in *absent {
            let found = seen.iter().any(|id| name_of[*id] == *name);
            assert!(!found, "{root} must not pull in {name}");
        }
    }
}

/// Each library that the binary needs, with its features, when cargo builds a selection.
fn libraries(selection: &[&str]) -> BTreeSet<String> {
    let mut tree = std::process::Command::new(env!("CARGO"));
    tree.args(["tree", "--offline", "--prefix", "none", "--format", "{p} {f}"]).args(selection);
    let output = tree.output().expect("cargo tree runs where cargo test does");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8_lossy(&output.stdout);
    let lines = text.lines().filter(|line| !line.starts_with("paycore"));
    lines.map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// A library with other features is compiled again, and so is everything that depends on it.
#[test]
fn the_tests_reuse_the_libraries_of_a_plain_build() {
    let plain = libraries(&["--edges", "normal"]);
    let tested = libraries(&["--workspace", "--edges", "normal,dev"]);
    // Only our own crates depend on prost-reflect, and failpoints rebuild those anyway.
    let rebuilt: Vec<_> =
        plain.difference(&tested).filter(|it| !it.starts_with("prost-reflect ")).collect();
    assert!(
        plain.len() > 100 && rebuilt.is_empty(),
        "add the tests' features in Cargo.toml: {rebuilt:#?}"
    );
}

/// A record reaches a leader only through `Link::push`, which needs a call. Only the router opens calls.
#[test]
fn only_the_write_module_submits_a_write() {
    fn sources(folder: &Path) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        entries.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] }).collect()
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../gateway/src");
    let steps = [
        ("link.push(", "write/router.rs"),
        ("Opening::new(", "write/"),
        ("router.open(", "write/"),
        ("router.send(", "write/"),
        ("router.submit(", "write/"),
        ("put_record(", "link/frame.rs"),
    ];
    let mut unseen = BTreeSet::from(steps);
    for file in sources(&root).iter().filter(|file| !file.ends_with("tests.rs")) {
        let path = file.strip_prefix(&root).unwrap().to_str().unwrap();
        let code: String = std::fs::read_to_string(file).unwrap().split_whitespace().collect();
        for (step, home) in steps.into_iter().filter(|(step, _)| code.contains(step)) {
            assert!(path.starts_with(home), "{path} calls {step}…), which belongs in {home}");
            unseen.remove(&(step, home));
        }
        // The compiler then refuses whatever the search above would miss.
        if path == "write/router.rs" {
            for step in ["open", "send", "submit"] {
                assert!(
                    code.contains(&format!("pub(super)fn{step}(")),
                    "{step} is visible outside"
                );
            }
        }
    }
    assert!(unseen.is_empty(), "renamed, so no longer checked: {unseen:?}");
}
