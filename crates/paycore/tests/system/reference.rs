//! The generated pages under `docs/reference`.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use crate::cli::Shell;

fn generated(name: &str) -> String {
    let shell = Shell::new();
    let (code, _, err) = shell.run("reference --out pages");
    assert_eq!(code, 0, "{err}");
    std::fs::read_to_string(shell.path("pages").join(name)).unwrap()
}

// The next level's build has a command that no release has.
#[cfg(not(next_level))]
#[test]
fn the_committed_pages_are_current() {
    for name in ["cli.md", "configuration.md", "errors.md"] {
        let path = format!("{}/../../docs/reference/{name}", env!("CARGO_MANIFEST_DIR"));
        let (committed, current) =
            (std::fs::read_to_string(path).unwrap_or_default(), generated(name));
        assert!(
            committed == current,
            "docs/reference/{name} is stale; run `target/debug/paycore reference --out docs/reference`\n{:#?}",
            committed.lines().zip(current.lines()).find(|(old, new)| old != new)
        );
    }
}

#[test]
fn every_configuration_key_has_a_type_and_a_description() {
    let page = generated("configuration.md");
    assert_eq!(page.lines().find(|line| line.contains("|  |")), None);
    for row in [
        "| `shards` | integer | required |",
        "| `replicas` | integer | `3` |",
        "| `window_s` | integer | `3600` |",
        "| `heartbeat_ms` | integer | `200` |",
        "| `api_key` | string | unset | API key",
        r#"| `kind` | `"sled"`, `"redb"`, `"memory"` | `"sled"` |"#,
        r#"`"hold"` | `"hold"` |"#,
        "### `[[banks]]`",
    ] {
        assert!(page.contains(row), "{row}\n{page}");
    }
}

#[test]
fn every_error_code_is_listed_and_its_exit_code_explained() {
    let page = generated("errors.md");
    for entry in wire::catalogue::CATALOGUE {
        assert!(page.contains(&format!("\n| `{}` | {} |", entry.code, entry.http)), "{entry:?}");
        assert!(page.contains(&format!("\n| {} |", entry.exit)), "{entry:?}");
    }
}
