//! Checks that paycore can be built elsewhere: in the image, and on systems other than Linux.
//!
//! These checks do not compile paycore. `make dist` does the real build.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{deploy, root};

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let entries = entries.filter(|path| !path.ends_with("target"));
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// The Rust files under `root/crates` with their text, without tests.
fn sources(root: &Path) -> Vec<(PathBuf, String)> {
    let is_source = |path: &PathBuf| {
        let name = path.strip_prefix(root).unwrap().to_str().unwrap();
        name.ends_with(".rs") && !name.contains("tests")
    };
    let read = |path: PathBuf| {
        let text = fs::read_to_string(&path).unwrap();
        (path, text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned())
    };
    files(&root.join("crates")).into_iter().filter(is_source).map(read).collect()
}

#[test]
fn the_image_context_has_everything_that_cargo_reads() {
    let home = tempfile::tempdir().unwrap();
    let context = home.path().canonicalize().unwrap().join("source");
    assert!(Command::new(deploy("build-context")).arg(&context).status().unwrap().success());

    let options = ["--locked", "--offline", "--filter-platform", "host-tuple"].map(str::to_owned);
    let mut cargo = cargo_metadata::MetadataCommand::new();
    let metadata = cargo.current_dir(&context).other_options(options).exec().unwrap();
    // Sources, build scripts, protos and the error catalogue all lie inside a package.
    for package in metadata.packages.iter().filter(|package| package.source.is_none()) {
        let copy = package.manifest_path.parent().unwrap().as_std_path();
        let original = root().join(copy.strip_prefix(&context).unwrap());
        for file in files(&original) {
            let copied = copy.join(file.strip_prefix(&original).unwrap());
            assert!(copied.exists(), "{} is left out", file.display());
        }
    }

    let mut included = 0;
    for (path, text) in sources(&context) {
        let markers = ["include_str!(", "include_bytes!(", "include!(", "#[path ="];
        for rest in markers.into_iter().flat_map(|marker| text.split(marker).skip(1)) {
            let rest = rest.trim_start();
            if rest.starts_with("concat!(env!(\"OUT_DIR\")") {
                continue;
            }
            let name = rest.split('"').nth(1).unwrap();
            assert!(path.with_file_name(name).exists(), "{} needs {name}", path.display());
            included += 1;
        }
    }
    assert!(included > 0);
}

#[test]
fn known_linux_only_calls_are_behind_cfg() {
    let calls = [
        "os::linux",
        "fadvise",
        "death_signal",
        "fdatasync(",
        "sched_setaffinity",
        "set_quickack",
        "tcp_user_timeout",
    ];
    for (path, text) in sources(&root()) {
        for item in text.split("\n\n") {
            let mut code = item.lines().filter(|line| !line.trim_start().starts_with("//"));
            if let Some(line) = code.find(|line| calls.iter().any(|call| line.contains(call))) {
                assert!(
                    item.contains("#[cfg(target_os = \"linux\")]"),
                    "{}: {line}",
                    path.display()
                );
            }
        }
    }
}
