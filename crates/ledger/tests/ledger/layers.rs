//! The crate's modules lie in layers, and none imports from, or calls a method of, a layer above its own.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// From the bottom up. The subjects of the fifth layer are parts of one `Ledger` and methods on it,
/// so they may import each other.
const LAYERS: [&str; 6] = [
    "model",
    "codec feature hash plant",
    "collections",
    "protocol",
    "accounts audit cross_shard directory entry_output history ledger orders privacy query snapshot transactions \
     treasury value_dates",
    "apply",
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

/// A source file without its comments and unit tests.
struct Source {
    path: String,
    module: String,
    layer: usize,
    code: String,
}

fn crate_sources() -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let read = |file: PathBuf| {
        let path = file.strip_prefix(&root).unwrap().to_str().unwrap().to_owned();
        let module = path.split(['/', '.']).next().unwrap().to_owned();
        if module == "lib" || path.ends_with("tests.rs") {
            return None;
        }
        let layer = layer(&module).unwrap_or_else(|| panic!("{module} has no layer"));
        let text = std::fs::read_to_string(&file).unwrap();
        let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines();
        let code: Vec<_> = lines.map(|line| line.split("//").next().unwrap()).collect();
        Some(Source { path, module, layer, code: code.join("\n") })
    };
    sources(&root).into_iter().filter_map(read).collect()
}

fn first_name(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap()
}

/// The names that follow a keyword or an operator.
fn names_after<'a>(code: &'a str, before: &'a str) -> impl Iterator<Item = &'a str> {
    code.split(before).skip(1).map(first_name)
}

impl Source {
    fn imports(&self) -> BTreeSet<&str> {
        let paths = self.code.lines().flat_map(|line| line.split("crate::").skip(1));
        let names = paths.flat_map(|path| match path.strip_prefix('{') {
            Some(list) => list.split(", ").collect(),
            None => vec![path],
        });
        names.map(first_name).collect()
    }

    /// The methods that other modules can call, each with its type.
    fn methods(&self) -> impl Iterator<Item = (&str, &str)> {
        self.code.split("\nimpl ").skip(1).flat_map(|block| {
            let lines = block.split("\n}").next().unwrap().lines().map(str::trim_start);
            let shared = lines.filter(|it| it.starts_with("pub ") || it.starts_with("pub(crate) "));
            shared.flat_map(|line| names_after(line, "fn ")).map(|name| (first_name(block), name))
        })
    }

    fn calls(&self, method: &str) -> bool {
        [".", "::"].iter().any(|before| self.code.contains(&format!("{before}{method}(")))
    }
}

#[test]
fn no_module_imports_from_a_higher_layer() {
    let (sources, mut problems) = (crate_sources(), Vec::new());
    for source in &sources {
        let path = &source.path;
        for name in source.imports() {
            match layer(name) {
                Some(other) if other <= source.layer => {}
                Some(_) => problems.push(format!("{path} imports {name}, which lies above it")),
                None => {
                    problems.push(format!("{path} takes {name} from the root: name its module"));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
    let seen: BTreeSet<_> = sources.iter().map(|source| &source.module).collect();
    assert_eq!(seen.len(), LAYERS.iter().flat_map(|layer| layer.split(' ')).count());
}

/// A method that a higher layer adds to a type of a lower one can be called without an import.
#[test]
fn no_module_calls_a_method_of_a_higher_layer() {
    let sources = crate_sources();
    let (mut types, mut functions) = (BTreeMap::new(), BTreeMap::new());
    for Source { code, layer, .. } in &sources {
        let lowest = |known: &mut usize| *known = (*known).min(*layer);
        for name in names_after(code, "struct ").chain(names_after(code, "enum ")) {
            types.entry(name).and_modify(lowest).or_insert(*layer);
        }
        for name in names_after(code, "fn ") {
            functions.entry(name).and_modify(lowest).or_insert(*layer);
        }
    }
    let (mut added, mut problems) = (0, Vec::new());
    for owner in &sources {
        for (on, method) in owner.methods() {
            let Some(home) = types.get(on).filter(|home| **home < owner.layer) else { continue };
            added += 1;
            // A caller that can reach a function of the same name is taken to mean that one.
            let below = sources.iter().filter(|it| (*home..functions[method]).contains(&it.layer));
            problems.extend(below.filter(|caller| caller.calls(method)).map(|caller| {
                format!(
                    "{} calls {on}::{method} of {}, which lies above it",
                    caller.path, owner.path
                )
            }));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
    assert!(added > 5, "the scan has found only {added} methods");
}
