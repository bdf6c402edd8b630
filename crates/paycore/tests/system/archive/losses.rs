//! A store that is not the cluster's, or that loses objects.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use super::{History, STATUS, objects_in, until_archived, until_status_says, with_archive};
use crate::support::receiver::Receiver;
use crate::support::{Cluster, get, until};

const CHECK: &str = "cluster check-archive --topology cluster.toml";

fn start(folder: &Path, nodes: u64) -> (Cluster, History) {
    fs::create_dir_all(folder).unwrap();
    let cluster = with_archive(folder.to_str().unwrap()).nodes(nodes).start();
    let history = History::new(&cluster);
    (cluster, history)
}

fn has_dropped(cluster: &Cluster) -> bool {
    cluster.ids().iter().any(|id| cluster.log_of(&format!("n{id}")).contains("history archived"))
}

fn checkpoint_eagerly(cluster: &mut Cluster, id: u64) {
    let eager = ("[archive]", "[store]\ncheckpoint_log_bytes = 1\n[archive]");
    let topology = cluster.edit_topology("eager.toml", &[eager]);
    cluster.stop_node(id);
    cluster.start_node_with(id, &topology);
    until("a checkpoint", || cluster.status(id).filter(|status| status.checkpoint_index > 0));
}

/// Pays, and waits until each shard has another object.
fn archive_more(cluster: &Cluster, history: &mut History, folder: &Path) {
    let before = objects_in(folder);
    history.pay(cluster, 3);
    // A payment may reach its second shard after the clock has advanced, so once is not enough.
    until("archiving goes on", || {
        cluster.run("clock advance 3d");
        std::thread::sleep(Duration::from_secs(1));
        let new = objects_in(folder).into_iter().filter(|it| !before.contains(it));
        let shards = BTreeSet::from_iter(new.map(|it| Path::new(&it).parent().map(Path::to_owned)));
        (shards.len() == 2).then_some(())
    });
}

/// Archives two more periods on a node that has archived none.
fn archive_twice(cluster: &Cluster, history: &mut History) {
    for objects in [2, 4] {
        history.pay(cluster, 3);
        cluster.json("clock advance 3d");
        let dropped = || cluster.log_of("n1").matches("history archived").count();
        until("a period is archived", || (dropped() >= objects).then_some(()));
    }
    until_archived(cluster);
}

#[test]
fn a_bare_mount_point_gets_nothing_even_before_the_first_object() {
    let home = tempfile::tempdir().unwrap();
    let [folder, disk] = ["archive", "disk"].map(|name| home.path().join(name));
    let (mut cluster, history) = start(&folder, 1);
    cluster.kill_node(1);
    fs::rename(&folder, &disk).unwrap();
    fs::create_dir(&folder).unwrap();
    cluster.start_node(1);
    until("the clock advances", || (cluster.run("clock advance 3d").0 == 0).then_some(()));
    until("the archiver has tried", || {
        assert!(!has_dropped(&cluster));
        cluster.log_of("n1").contains("shard-01/ cannot be reached").then_some(())
    });
    until_status_says(&cluster, "is it mounted");
    assert_eq!(folder.read_dir().unwrap().count(), 0);

    let before = history.pages(&cluster);
    fs::rename(&disk, &folder).unwrap();
    until_archived(&cluster);
    assert_eq!(history.pages(&cluster), before);
}

#[test]
fn nothing_is_dropped_while_a_node_has_another_folder() {
    let home = tempfile::tempdir().unwrap();
    let [shared, own] = ["shared", "own"].map(|name| home.path().join(name));
    let (mut cluster, _) = start(&shared, 3);
    fs::create_dir(&own).unwrap();
    let edit = (shared.to_str().unwrap(), own.to_str().unwrap());
    let topology = cluster.edit_topology("own.toml", &[edit]);
    cluster.kill_node(3);
    cluster.start_node_with(3, &topology);
    cluster.settled();
    cluster.json("clock advance 3d");
    until("archiving waits", || {
        assert!(!has_dropped(&cluster));
        cluster.run(STATUS).1.contains("all nodes must share one archive").then_some(())
    });

    cluster.kill_node(3);
    cluster.start_node(3);
    until_archived(&cluster);
    cluster.json(CHECK);
}

#[test]
fn a_lost_object_is_uploaded_again_by_the_replica_that_has_its_records() {
    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, mut history) = start(folder.path(), 3);
    // Node 3 ends more volumes within the period, so its copy has other bytes.
    checkpoint_eagerly(&mut cluster, 3);
    history.pay(&cluster, 3);
    cluster.json("clock advance 1d");
    let before = history.pages(&cluster);
    cluster.settled();
    cluster.kill_node(3);
    until("the clock advances", || (cluster.run("clock advance 2d").0 == 0).then_some(()));
    until("two nodes have archived", || {
        [1, 2].map(|id| cluster.has_archived(id)).eq(&[true; 2]).then_some(())
    });
    for object in objects_in(folder.path()) {
        fs::remove_file(folder.path().join(object)).unwrap();
    }
    cluster.start_node(3);
    until("node 3 has archived", || cluster.has_archived(3).then_some(()));
    cluster.json(CHECK);
    // A restart makes a node look for its objects, as a read or the next day would.
    for id in [1, 2] {
        cluster.stop_node(id);
        cluster.start_node(id);
        let log = || cluster.log_of(&format!("n{id}"));
        until("the copy is adopted", || log().contains("copy adopted").then_some(()));
    }
    assert_eq!(history.pages(&cluster), before);
    archive_more(&cluster, &mut history, folder.path());
}

#[test]
fn a_replica_that_catches_up_by_a_snapshot_uploads_the_last_copy() {
    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, mut history) = start(folder.path(), 3);
    cluster.settled();
    cluster.json("clock advance 1d");
    let data = cluster.home.path().join("n3");
    let has_volume = |shard: &str| {
        let mut files = data.join(shard).read_dir().unwrap().flatten();
        files.any(|it| it.file_name().to_string_lossy().starts_with("vol-"))
    };
    let has_both = || has_volume("shard-00") && has_volume("shard-01");
    until("the period has ended", || has_both().then_some(()));
    checkpoint_eagerly(&mut cluster, 3);
    cluster.stop_node(3);
    // Only the first period may fall due. The second has the first day's hash, which node 3 may have missed.
    until("the clock advances", || (cluster.run("clock advance 1d").0 == 0).then_some(()));
    until("two nodes have archived", || {
        [1, 2].map(|id| cluster.has_archived(id)).eq(&[true; 2]).then_some(())
    });
    let lost = objects_in(folder.path());
    // Further checkpoints take from the log what node 3 lacks.
    archive_more(&cluster, &mut history, folder.path());
    archive_more(&cluster, &mut history, folder.path());
    for object in lost {
        fs::remove_file(folder.path().join(object)).unwrap();
    }
    cluster.start_node(3);
    until("the archive is whole", || (cluster.run(CHECK).0 == 0).then_some(()));
}

#[test]
fn an_archive_without_an_id_gets_one_and_no_other_is_taken_for_it() {
    let home = tempfile::tempdir().unwrap();
    let [folder, other] = ["archive", "other"].map(|name| home.path().join(name));
    for path in [&folder, &other] {
        fs::create_dir(path).unwrap();
        fs::write(path.join("store"), "paycore archive\n").unwrap();
    }
    let (mut cluster, _) = start(&folder, 1);
    cluster.json("clock advance 3d");
    until_archived(&cluster);
    cluster.edit_topology("cluster.toml", &[(folder.to_str().unwrap(), other.to_str().unwrap())]);
    cluster.kill_node(1);
    cluster.start_node(1);
    until_status_says(&cluster, "another archive");
    assert_eq!(other.read_dir().unwrap().count(), 1);
}

#[test]
fn an_object_that_a_move_missed_fails_every_check_until_it_is_given_up() {
    let home = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| home.path().join(name));
    let (mut cluster, mut history) = start(&old, 1);
    archive_twice(&cluster, &mut history);
    cluster.json("cluster backup whole --topology cluster.toml");
    let (missed, last) = (objects_in(&old).remove(0), objects_in(&old).pop().unwrap());
    let copy = std::process::Command::new("cp").arg("-r").args([&old, &new]).status();
    assert!(copy.unwrap().success());
    fs::remove_file(new.join(&missed)).unwrap();
    cluster.edit_topology("cluster.toml", &[(old.to_str().unwrap(), new.to_str().unwrap())]);
    cluster.kill_node(1);
    cluster.start_node(1);
    cluster.leader();
    cluster.json("cluster backup live --incremental --topology cluster.toml");

    let at_new = format!("cluster check-backup whole --archive {}", new.display());
    let checks = ["cluster check-backup live --restore", CHECK, &at_new];
    for check in checks {
        let (code, out, err) = cluster.run(check);
        assert!(
            code == 1 && out.contains(&missed) && err.contains("is missing"),
            "{check}: {out}{err}"
        );
    }
    until_status_says(&cluster, &format!("{missed} is missing"));
    cluster.json(&format!("{CHECK} --archive {}", old.display()));
    let mut bytes = fs::read(old.join(&last)).unwrap();
    bytes[20] ^= 1;
    fs::write(old.join(&last), bytes).unwrap();
    let (code, _, err) = cluster.run(&format!("{CHECK} --archive {}", old.display()));
    assert!(code == 1 && err.contains(&format!("{last}, is damaged")), "{err}");

    let give_up = |object: &str, flags: &str| {
        cluster
            .run(&format!("cluster give-up-object {object} --topology cluster.toml --yes {flags}"))
    };
    assert!(give_up(&last, "--reason typo").2.contains("the archive has that object"));
    assert!(give_up(&missed, "").2.contains("reason"));
    assert_eq!(give_up(&missed, "--reason bucket-deleted").0, 0);
    assert!(give_up(&missed, "--reason again").1.contains("nothing to change"));
    for check in checks {
        let given_up = cluster.json(check).to_string();
        assert!(given_up.contains(&missed) && given_up.contains("bucket-deleted"), "{given_up}");
    }
    let log = cluster.json("audit log").to_string();
    assert!(log.contains(&missed) && log.contains("bucket-deleted"), "{log}");
    until("the warning ends", || (!cluster.run(STATUS).1.contains(&missed)).then_some(()));
    let everything = history.statement().replace("limit=5", "limit=100");
    let (status, body) = get(&cluster.http, &everything).unwrap();
    assert!(status == 503 && body.contains("was given up"), "{body}");
}

#[test]
fn a_webhook_goes_on_once_the_object_with_its_last_event_is_given_up() {
    let (folder, receiver) = (tempfile::tempdir().unwrap(), Receiver::start(|_, _| 200));
    let mut cluster = with_archive(folder.path().to_str().unwrap()).webhooks().start();
    let mut history = History::new(&cluster);
    cluster.json(&format!("webhook set {} {}", history.accounts[0], receiver.url));
    history.pay(&cluster, 1);
    until("a webhook", || receiver.messages().pop());
    cluster.json("clock advance 3d");
    until_archived(&cluster);
    let (lost, delivered) = (objects_in(folder.path()).remove(0), receiver.messages().len());
    fs::remove_file(folder.path().join(&lost)).unwrap();
    cluster.kill_node(1);
    cluster.start_node(1);

    history.pay(&cluster, 1);
    cluster
        .json(&format!("cluster give-up-object {lost} --topology cluster.toml --yes --reason x"));
    until("the next webhook", || {
        // An endpoint whose round could not be read is tried again after this long.
        cluster.json("clock advance 5m");
        (receiver.messages().len() > delivered).then_some(())
    });
}

#[test]
fn objects_get_the_folders_permissions_but_none_for_other_users() {
    let folder = tempfile::tempdir().unwrap();
    let set_mode = |path: &Path, mode| fs::set_permissions(path, fs::Permissions::from_mode(mode));
    set_mode(folder.path(), 0o775).unwrap();
    let (mut cluster, _) = start(folder.path(), 1);
    cluster.json("clock advance 3d");
    until_archived(&cluster);
    let paths =
        ["store", "shard-00", &objects_in(folder.path())[0]].map(|it| folder.path().join(it));
    let modes = || paths.each_ref().map(|it| it.metadata().unwrap().permissions().mode() & 0o777);
    assert_eq!(modes(), [0o640, 0o770, 0o640]);

    // As earlier releases left them.
    cluster.kill_node(1);
    paths.iter().zip([0o600, 0o705, 0o644]).for_each(|(path, mode)| set_mode(path, mode).unwrap());
    cluster.start_node(1);
    until("earlier objects are shared", || (modes() == [0o640, 0o770, 0o640]).then_some(()));
}
