//! The commands that check an archive, and accept the loss of an object.

use super::files::any_entry;
use super::recorder::Recorder;
use crate::support::{Cluster, until};

const CONFIG: &str =
    "[archive]\nlocation = 'archive'\nafter_days = 1\n[test_clock]\nstart = '2027-03-01'\n";

#[test]
fn archive_commands_keep_their_json() {
    let cluster = Cluster::builder().shards(1).config(CONFIG).start_after(|cluster| {
        std::fs::create_dir(cluster.home.path().join("archive")).unwrap();
    });
    cluster.introduced();
    let cli = &mut Recorder::new(cluster);
    cli.cluster.json("account open --currency CNY --opening 1000");
    cli.cluster.json("clock advance 3d");
    until("the first day is archived", || cli.cluster.has_archived(1).then_some(()));
    cli.run("cluster backup backup");

    let folder = cli.cluster.home.path().join("archive");
    let object = any_entry(&folder.join("shard-00"));
    std::fs::remove_file(&object).unwrap();
    let name = object.strip_prefix(folder).unwrap().display();
    cli.fail("cluster check-archive");
    cli.fail("cluster check-backup backup");
    cli.run(&format!("cluster give-up-object {name} --reason expired --yes"));
    cli.run("cluster check-archive");
    cli.run("cluster check-backup backup");
    cli.surface.check("json-archive.txt");
}
