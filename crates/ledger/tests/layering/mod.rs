//! Checks that no module of a crate imports from, or calls a method of, a layer above its own.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// A crate's layers from the bottom up, each with the names of its modules.
type Layers = [&'static str];

fn layer(layers: &Layers, module: &str) -> Option<usize> {
    layers.iter().position(|layer| layer.split(' ').any(|name| name == module))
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

fn crate_sources(layers: &Layers) -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let read = |file: PathBuf| {
        let path = file.strip_prefix(&root).unwrap().to_str().unwrap().to_owned();
        let module = path.split(['/', '.']).next().unwrap().to_owned();
        if module == "lib" || path.ends_with("tests.rs") {
            return None;
        }
        let layer = layer(layers, &module).unwrap_or_else(|| panic!("{module} has no layer"));
        let text = std::fs::read_to_string(&file).unwrap();
        let lines = text.split("\nmod tests {").next().unwrap().lines();
        let code: Vec<_> = lines.map(|line| line.split("//").next().unwrap()).collect();
        let to_root = "super::".repeat(path.trim_end_matches("/mod.rs").split('/').count());
        Some(Source { path, module, layer, code: code.join("\n").replace(&to_root, "crate::") })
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
        let paths = self.code.split("crate::").skip(1);
        let names = paths.flat_map(|path| match path.strip_prefix('{') {
            Some(list) => list.split(';').next().unwrap().split(',').map(str::trim).collect(),
            None => vec![path],
        });
        names.filter(|name| *name != "}").map(first_name).collect()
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

/// Only the modules of the layer `mutual` may import their own layer's other modules.
pub(crate) fn check_imports(layers: &Layers, mutual: Option<&str>) {
    let (sources, mut problems) = (crate_sources(layers), Vec::new());
    for source in &sources {
        let path = &source.path;
        for name in source.imports() {
            match layer(layers, name) {
                Some(other) if other < source.layer || name == source.module => {}
                Some(other) if other == source.layer => {
                    if mutual != Some(layers[other]) {
                        problems.push(format!("{path} imports {name}, which lies beside it"));
                    }
                }
                Some(_) => problems.push(format!("{path} imports {name}, which lies above it")),
                None => {
                    problems.push(format!("{path} takes {name} from the root: name its module"));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
    let seen: BTreeSet<_> = sources.iter().map(|source| &source.module).collect();
    assert_eq!(seen.len(), layers.iter().flat_map(|layer| layer.split(' ')).count());
}

/// A method that a higher layer adds to a type of a lower one can be called without an import.
pub(crate) fn check_methods(layers: &Layers) {
    let sources = crate_sources(layers);
    let (mut types, mut functions) = (BTreeMap::new(), BTreeMap::new());
    let mut own_types = BTreeSet::new();
    for Source { code, layer, module, .. } in &sources {
        let lowest = |known: &mut usize| *known = (*known).min(*layer);
        for name in names_after(code, "struct ").chain(names_after(code, "enum ")) {
            types.entry(name).and_modify(lowest).or_insert(*layer);
            own_types.insert((module, name));
        }
        for name in names_after(code, "fn ") {
            functions.entry(name).and_modify(lowest).or_insert(*layer);
        }
    }
    let (mut added, mut problems) = (0, Vec::new());
    for owner in &sources {
        for (on, method) in
            owner.methods().filter(|(on, _)| !own_types.contains(&(&owner.module, on)))
        {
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
    assert!(added > 0, "the scan has found no method");
}
