//! Nodes on disks that lose power, fill up or fail. Each disk is a small ext4 file system on a loop
//! device.
//!
//! A power cut drops everything that was not synced, at one instant for all nodes on the disk.
//! `PAYCORE_POWER_CUTS=200` sets the number of cuts. The tests with such disks need root, loop
//! devices and Python 3.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::support::payments::account_on_each;
use crate::support::sample::Dice;
use crate::support::{Cluster, sample, until};

/// Checkpoints so frequent that a power cut interrupts one.
const OFTEN: &str = "\n[store]\ncheckpoint_log_bytes = 65536\nlog_segment_bytes = 2097152\n\
                     free_bytes_min = 8388608\n";

/// Alternates the checkpoint store between rounds, so that each kind reads what the other has
/// written.
fn change_store(cluster: &Cluster, round: u64) {
    let kind = if round % 2 == 1 { "redb" } else { "sled" };
    let topology = std::fs::read_to_string(cluster.topology()).unwrap();
    let without = topology.lines().filter(|line| !line.starts_with("kind = "));
    let lines: Vec<_> = without.collect();
    let text = lines.join("\n").replace("[store]", &format!("[store]\nkind = \"{kind}\""));
    std::fs::write(cluster.topology(), text).unwrap();
}

/// Shuts a file system down without flushing, like a power cut.
const CUT: &str = "import fcntl,os,struct,sys\n\
                   fd=os.open(sys.argv[1],os.O_RDONLY)\n\
                   fcntl.ioctl(fd,0x8004587d,struct.pack('I',2))\n";

/// A file system in a file.
struct Disk {
    image: PathBuf,
    mounted: PathBuf,
    cuts: std::cell::Cell<u32>,
}

impl Disk {
    /// Creates and mounts a file system of this size. `None` if this machine cannot.
    fn new(home: &Path, name: &str, mib: u64) -> Option<Self> {
        let (image, mounted) = (home.join(format!("{name}.img")), home.join(name));
        std::fs::File::create(&image).unwrap().set_len(mib << 20).unwrap();
        std::fs::create_dir(&mounted).unwrap();
        let made = quietly(Command::new("mkfs.ext4").args(["-q", "-m", "0"]).arg(&image));
        let disk = Self { image, mounted, cuts: std::cell::Cell::default() };
        let has_python = quietly(Command::new("python3").arg("--version"));
        (made && has_python && disk.mount(&disk.image)).then_some(disk)
    }

    fn mount(&self, image: &Path) -> bool {
        quietly(Command::new("mount").args(["-o", "loop"]).arg(image).arg(&self.mounted))
    }

    /// Drops everything that was not synced, and fails all further IO.
    fn cut_power(&self) {
        let mut cut = Command::new("python3");
        assert!(quietly(cut.args(["-c", CUT]).arg(&self.mounted)), "the power cannot be cut");
    }

    /// Restores power. The disk must not be in use.
    ///
    /// This mounts a copy of the image, because the kernel may still have the old file system
    /// mounted elsewhere.
    fn come_back(&self) {
        let image = |cuts: u32| self.image.with_extension(format!("{cuts}.img"));
        let cuts = self.cuts.get();
        let (before, after) =
            (if cuts == 0 { self.image.clone() } else { image(cuts) }, image(cuts + 1));
        assert!(quietly(Command::new("cp").arg("--sparse=always").args([&before, &after])));
        assert!(quietly(Command::new("umount").arg("-l").arg(&self.mounted)));
        std::fs::remove_file(before).unwrap();
        self.cuts.set(cuts + 1);
        assert!(self.mount(&after), "it cannot be mounted any more");
    }

    /// Fills the disk until about `leave` bytes are free.
    fn fill(&self, leave: u64) {
        let stat = rustix::fs::statvfs(&self.mounted).unwrap();
        let free = stat.f_bavail * stat.f_frsize;
        let ballast = self.mounted.join("ballast");
        // The file system needs some of the free space itself.
        let len = free.saturating_sub(leave.max(1 << 20));
        let mut fill = Command::new("fallocate");
        fill.args(["-l", &len.to_string()]).arg(&ballast);
        assert!(quietly(&mut fill), "{len} bytes cannot be taken");
        if leave == 0 {
            let rest = std::fs::File::create(self.mounted.join("ballast-rest")).unwrap();
            std::io::copy(&mut std::io::repeat(7), &mut &rest).unwrap_err();
            drop(rest.sync_all());
        }
    }

    fn empty(&self) {
        for ballast in ["ballast", "ballast-rest"] {
            drop(std::fs::remove_file(self.mounted.join(ballast)));
        }
    }

    /// Puts the nodes' data directories on this disk.
    fn give(&self, home: &Path, nodes: &[u64]) {
        for node in nodes {
            let dir = self.mounted.join(format!("n{node}"));
            std::fs::create_dir(&dir).unwrap();
            std::os::unix::fs::symlink(&dir, home.join(format!("n{node}"))).unwrap();
        }
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        quietly(Command::new("umount").arg("-l").arg(&self.mounted));
    }
}

fn quietly(command: &mut Command) -> bool {
    let ran = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    ran.is_ok_and(|status| status.success())
}

/// A disk in a directory of its own.
fn disk(mib: u64) -> (tempfile::TempDir, Disk) {
    let home = tempfile::tempdir().unwrap();
    let disk = Disk::new(home.path(), "disk", mib);
    (home, disk.expect("this needs root, mkfs.ext4, loop devices and Python 3"))
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().unwrap())
}

/// Starts a load of this many seconds, and waits until it has caused a checkpoint or has ended.
fn begin_checkpointing(cluster: &Cluster, seconds: u64, name: &str) -> Child {
    let before = checkpoints(cluster);
    let mut load = cluster.begin_load(&format!("--duration {seconds}s --rate 2000"), name);
    until("a checkpoint is written", || {
        (checkpoints(cluster) > before || load.try_wait().unwrap().is_some()).then_some(())
    });
    load
}

/// The sum of the nodes' checkpoint indexes, which grows with each checkpoint.
fn checkpoints(cluster: &Cluster) -> u64 {
    let of = |id: u64| cluster.status(id).map_or(0, |at| at.checkpoint_index);
    cluster.ids().into_iter().map(of).sum()
}

#[test]
#[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
fn a_power_cut_loses_nothing_acknowledged_and_every_node_restarts() {
    let rounds = number("PAYCORE_POWER_CUTS").unwrap_or(sample::size(4, 10));
    // Each round's load adds data.
    let (_dir, disk) = disk(700 + 10 * rounds);
    let mut dice = Dice::seeded();
    let mut cluster = Cluster::builder()
        .nodes(3)
        .config(OFTEN)
        .start_after(|cluster| disk.give(cluster.home.path(), &[1, 2, 3]));
    cluster.leader();
    let (mut kills, mut made) = (0, 0);
    for round in 0..rounds {
        let name = format!("load-{round}");
        let before = checkpoints(&cluster);
        let load = begin_checkpointing(&cluster, sample::size(2, 6), &name);
        let at = dice.below(sample::size(700, 3_500));
        std::thread::sleep(Duration::from_millis(at));
        made += checkpoints(&cluster).saturating_sub(before);
        disk.cut_power();
        for id in cluster.ids() {
            cluster.kill_node(id);
        }
        disk.come_back();
        change_store(&cluster, round);
        for id in cluster.ids() {
            cluster.start_node(id);
        }
        // In every second round, all nodes are killed again while they start.
        let killed_after = (round % 2 == 1).then(|| dice.below(600));
        if let Some(after) = killed_after {
            std::thread::sleep(Duration::from_millis(after));
            for id in cluster.ids() {
                cluster.kill_node(id);
            }
            for id in cluster.ids() {
                cluster.start_node(id);
            }
            kills += 1;
        }
        cluster.end_load(load, &name);
        let ended = cluster.ended();
        assert!(ended.is_none(), "round {round}: {ended:?}: {}", logs(&cluster));
        cluster.settled();
        eprintln!(
            "power cut {round} after {at} ms, killed again after {killed_after:?} ms: 0 lost"
        );
    }
    assert!(made > 0, "no checkpoint was made while there was load");
    eprintln!(
        "{rounds} power cuts, {kills} kills of all while they start: 0 lost, every start succeeded"
    );
}

/// Kills all nodes under load, and again at a random moment of their start.
/// `PAYCORE_START_KILLS=200` sets the number of rounds.
#[test]
#[ignore = "slow; run by `make full`"]
fn a_kill_at_any_moment_of_a_start_does_no_harm() {
    let rounds = number("PAYCORE_START_KILLS").unwrap_or(sample::size(4, 10));
    let mut dice = Dice::seeded();
    let mut cluster = Cluster::builder().nodes(3).config(OFTEN).start();
    cluster.load(3_000, "first");
    let digest = cluster.settled();
    for round in 0..rounds {
        let load = begin_checkpointing(&cluster, sample::size(1, 3), &format!("l{round}"));
        std::thread::sleep(Duration::from_millis(dice.below(sample::size(400, 1_000))));
        change_store(&cluster, round);
        for id in cluster.ids() {
            cluster.kill_node(id);
            cluster.start_node(id);
        }
        std::thread::sleep(Duration::from_millis(dice.below(600)));
        for id in cluster.ids() {
            cluster.kill_node(id);
            cluster.start_node(id);
        }
        cluster.end_load(load, &format!("l{round}"));
        cluster.leader();
        let ended = cluster.ended();
        assert!(ended.is_none(), "round {round}: {ended:?}: {}", logs(&cluster));
    }
    assert_ne!(cluster.settled(), digest);
    eprintln!(
        "{rounds} kills of all under load, and {rounds} while they start: 0 lost, every start succeeded"
    );
}

#[test]
#[ignore = "needs root, mkfs.ext4 and loop devices; run by `make full`"]
fn a_node_with_a_full_disk_refuses_reads_on_and_recovers() {
    let (_dir, disk) = disk(160);
    let cluster = Cluster::builder()
        .config(OFTEN)
        .start_after(|cluster| disk.give(cluster.home.path(), &[1]));
    cluster.json("account open --currency CNY --opening 1000 --alias acc_a --idempotency-key 1");
    cluster.json("account open --currency CNY --alias acc_b --idempotency-key 2");
    disk.fill(4 << 20);
    let room = |cluster: &Cluster, has: bool| {
        until("the node has measured its disk", || {
            let (_, page) = cluster.ask("n1", "/metrics")?;
            page.contains(&format!("\npaycore_disk_has_room {}\n", u8::from(has))).then_some(())
        });
    };
    room(&cluster, false);
    let pay = "transfer acc_a acc_b 1.25 --currency CNY --idempotency-key one";
    let (code, _, said) = cluster.run(&format!("{pay} --timeout 2s"));
    assert!(code == 75 && said.contains("DISK_FULL"), "{code}: {said}");
    assert_eq!(cluster.json("balance acc_a")["available"]["amount"], 100_000, "reads go on");
    disk.empty();
    room(&cluster, true);
    assert_eq!(cluster.json(pay)["replayed"], false, "it was never proposed");
    assert_eq!(cluster.json("balance acc_b")["available"]["amount"], 125);
}

#[test]
#[ignore = "needs root, mkfs.ext4 and loop devices; run by `make full`"]
fn leaders_leave_a_node_whose_disk_is_full() {
    let (_dir, disk) = disk(160);
    let cluster = Cluster::builder()
        .nodes(3)
        .config(OFTEN)
        .start_after(|cluster| disk.give(cluster.home.path(), &[1]));
    let topology = cluster.topology().display();
    let words = format!("cluster transfer-leader 0 1 --yes --topology {topology}");
    until("node 1 may lead", || (cluster.run(&words).0 == 0).then_some(()));
    until("node 1 leads", || (cluster.leader() == 1).then_some(()));
    let load = cluster.begin_load("--duration 8s --rate 500", "load");
    disk.fill(4 << 20);
    until("another node leads", || (cluster.leader() != 1).then_some(()));
    cluster.end_load(load, "load");
    disk.empty();
    cluster.settled();
}

/// Without a free-space limit, a write eventually fails and stops the node.
#[test]
#[ignore = "needs root, mkfs.ext4 and loop devices; run by `make full`"]
fn a_disk_that_has_no_byte_left_stops_its_node_until_there_is_room() {
    let (_dir, disk) = disk(160);
    let unbounded = OFTEN.replace("8388608", "0") + "free_percent_min = 0\n";
    let mut cluster = Cluster::builder()
        .nodes(3)
        .config(&unbounded)
        .start_after(|cluster| disk.give(cluster.home.path(), &[1]));
    cluster.leader();
    cluster.load(1_000, "before");
    disk.fill(0);
    // A fixed count and not a duration, because the log must outgrow its preallocated space.
    let load = cluster.begin_load("--count 60000 --rate 4000", "load");
    let code = cluster.end_of(1).code();
    let said = cluster.log_of("n1");
    assert_eq!(code, Some(70), "{said}");
    assert!(said.contains("No space left") && said.contains("make room"), "{said}");
    cluster.end_load(load, "load");
    disk.empty();
    cluster.start_node(1);
    cluster.load(1_000, "after");
    cluster.settled();
}

#[test]
#[ignore = "needs root, mkfs.ext4 and loop devices; run by `make full`"]
fn a_failing_disk_stops_only_its_node() {
    let (_dir, disk) = disk(300);
    let mut cluster = Cluster::builder()
        .nodes(3)
        .config(OFTEN)
        .start_after(|cluster| disk.give(cluster.home.path(), &[2]));
    cluster.leader();
    let load = cluster.begin_load("--duration 6s --rate 2000", "load");
    until("there is load", || cluster.status(2).filter(|at| at.applied_index > 20));
    disk.cut_power();
    let code = cluster.end_of(2).code();
    let said = cluster.log_of("n2");
    assert_eq!(code, Some(70), "{said}");
    assert!(said.contains("Input/output error") && said.contains("the node stops"), "{said}");
    cluster.end_load(load, "load");
    disk.come_back();
    cluster.start_node(2);
    cluster.load(1_000, "after");
    cluster.settled();
}

fn logs(cluster: &Cluster) -> String {
    ["n1", "n2", "n3"].map(|name| cluster.log_of(name)).concat()
}

#[test]
fn the_reserve_of_a_full_disk_is_for_backups_audits_and_freezes() {
    let mut cluster = Cluster::builder().shards(2).start();
    let accounts = account_on_each(&cluster, 2);
    let stat = rustix::fs::statvfs(cluster.home.path()).unwrap();
    cluster.stop_node(1);
    // A limit that exceeds the free space by a third.
    let limit = stat.f_bavail * stat.f_frsize / 3 * 4;
    cluster.append_config(&format!("[store]\nfree_bytes_min = {limit}\n"));
    cluster.start_node(1);
    let pay = format!("transfer {} {} 1.00 --currency CNY --timeout 1s", accounts[0], accounts[1]);
    until("payments are refused", || cluster.run(&pay).2.find("DISK_FULL"));

    cluster.json(&format!("account freeze {} --scope all --authority judicial", accounts[0]));
    cluster.json("audit");
    cluster.json("cluster backup whole --topology cluster.toml");
    cluster.json("cluster backup store --incremental --topology cluster.toml");
    assert!(cluster.run(&pay).2.contains("DISK_FULL"));
}
