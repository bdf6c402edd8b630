//! Runs the "Try" sections of the pages on backups, and the check of an adapter, as written. Only the ports differ.

use std::collections::BTreeMap;
use std::fs;

use super::examples::checked;
use super::page::{Page, root};
use super::shell;
use crate::support::free;

fn script(name: &str, heading: &str) -> String {
    let mut page = Page::read(name);
    let section = page.text.split("\n## ").find(|text| text.starts_with(heading));
    page.text = section.unwrap().to_owned();
    let blocks = page.split().1.into_iter().filter(|block| block.info == "sh");
    blocks.flat_map(|block| block.lines).map(checked).collect::<Vec<_>>().join("\n")
}

fn run(name: &str, heading: &str) {
    let home = tempfile::tempdir().unwrap();
    let ports = (7_100..7_110).chain([7_200, 7_300]);
    let addresses: BTreeMap<_, _> =
        ports.map(|port| (format!("127.0.0.1:{port}"), free())).collect();
    let moved =
        |text: String| addresses.iter().fold(text, |text, (old, new)| text.replace(old, new));
    fs::create_dir(home.path().join("cluster-config")).unwrap();
    for file in ["cluster-config/dev-1.toml", "cluster-config/dev-3.toml"] {
        let text = fs::read_to_string(root().join(file)).unwrap();
        fs::write(home.path().join(file), moved(text)).unwrap();
    }
    let endpoint = format!("http://{}", addresses["127.0.0.1:7100"]);
    shell::run(
        name,
        &moved(script(name, heading)),
        home.path(),
        &[("PAYCORE__CLIENT__ENDPOINT", &endpoint)],
    );
}

#[test]
fn a_backup_is_restored() {
    run("docs/backup.md", "Try it on one machine");
}

#[test]
fn a_continuous_backup_is_restored_to_a_time() {
    run("docs/continuous-backup.md", "Try it on one machine");
}

#[test]
fn a_cluster_is_recovered_from_one_disk() {
    run("docs/backup.md", "Try a recovery");
}

#[test]
fn a_lost_top_up_is_recovered() {
    run("docs/backup.md", "Cards after a restore");
}

#[test]
#[ignore = "needs curl and openssl; run by `make ignored`"]
fn the_example_adapter_is_checked() {
    let (home, address) = (tempfile::tempdir().unwrap(), free());
    std::os::unix::fs::symlink(root().join("examples"), home.path().join("examples")).unwrap();
    let port = address.rsplit(':').next().unwrap();
    let script = script("docs/banks.md", "Check the adapter").replace("7390", port);
    shell::run("docs/banks.md", &script, home.path(), &[]);
}
