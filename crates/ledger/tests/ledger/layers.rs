//! The crate's modules lie in layers, and none imports from a layer above its own.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// From the bottom up. The subjects of the fifth layer are parts of one `Ledger` and methods on it,
/// so they may import each other.
const LAYERS: [&str; 6] = [
    "model",
    "codec feature hash plant",
    "collections",
    "protocol",
    "accounts cross_shard directory entry_output history ledger orders privacy query snapshot transactions \
     treasury value_dates",
    "apply audit",
];

fn layer(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.split(' ').any(|name| name == module))
}

fn sources(path: &Path) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path.to_owned()];
    }
    std::fs::read_dir(path).unwrap().flat_map(|entry| sources(&entry.unwrap().path())).collect()
}

/// The names that follow `crate::` in a file, outside its comments and unit tests.
fn imports(text: &str) -> BTreeSet<&str> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let lines = code.lines().map(|line| line.split("//").next().unwrap());
    let paths = lines.flat_map(|line| line.split("crate::").skip(1));
    let names = paths.flat_map(|path| match path.strip_prefix('{') {
        Some(list) => list.split(", ").collect(),
        None => vec![path],
    });
    names
        .map(|name| name.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap())
        .collect()
}

#[test]
fn no_module_imports_from_a_higher_layer() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let (mut seen, mut problems) = (BTreeSet::new(), Vec::new());
    for file in sources(&root) {
        let path = file.strip_prefix(&root).unwrap().to_str().unwrap();
        let module = path.split(['/', '.']).next().unwrap();
        if module == "lib" || path.ends_with("tests.rs") {
            continue;
        }
        let own = layer(module).unwrap_or_else(|| panic!("{module} has no layer"));
        seen.insert(module.to_owned());
        for name in imports(&std::fs::read_to_string(&file).unwrap()) {
            match layer(name) {
                Some(other) if other <= own => {}
                Some(_) => problems.push(format!("{path} imports {name}, which lies above it")),
                None => {
                    problems.push(format!("{path} takes {name} from the root: name its module"));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
    assert_eq!(seen.len(), LAYERS.iter().flat_map(|layer| layer.split(' ')).count());
}
