//! Repeatedly kills a process that writes checkpoints to a real disk, at many different moments and
//! with both backends. Everything that it published must be there at the next start.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Child, Command, Stdio},
};

use super::tests::real_parts;
use crate::store::{
    Backend, at_once,
    sample::{self, step_of, write},
};

const DIR: &str = "PAYCORE_TEST_KILLED_IN";

/// Set if the child should write with redb.
const IN_REDB: &str = "PAYCORE_TEST_KILLED_IN_REDB";

/// When to kill each child: once a file name like this appears, after this many checkpoints.
const ENDS: [(&str, usize); 13] = [
    ("pages.redb", 0),
    ("CURRENT", 0),
    ("pages.redb", 2),
    ("gen-", 0),
    ("SUMS", 1),
    ("vol-", 1),
    ("pages.redb", 1),
    ("CURRENT.new", 2),
    (".generating", 1),
    ("blobs", 3),
    ("pages.redb", 3),
    ("snap.", 2),
    ("db", 3),
];

/// Some files exist too briefly to be seen. The child is then killed after this many polls.
const POLLS_MAX: usize = 20_000;

/// The child process, not a real test. It does nothing unless its directory is set.
#[test]
fn the_process_that_is_killed() {
    let Some(dir) = std::env::var_os(DIR) else { return };
    let writes = std::env::var_os(IN_REDB).map_or(Backend::Sled, |_| Backend::Redb);
    let parts = real_parts(writes);
    let (checkpoints, opened) = sample::open(parts, Path::new(&dir)).expect("it opens");
    let mut step = step_of(&checkpoints, &opened);
    loop {
        step += 1;
        write(&checkpoints, step).expect("the disk works");
        while checkpoints.merge_once(&mut at_once).expect("the disk works").is_some() {}
        writeln!(std::io::stdout(), "published {step}").expect("stdout is open");
    }
}

#[test]
fn a_killed_process_leaves_what_it_published() {
    let root = tempfile::tempdir().expect("a directory");
    let dir = root.path().join("shard");
    let (mut published, mut met) = (0_u64, 0);
    for (name, after) in ENDS {
        let mut child = start(&dir, name == "pages.redb");
        let lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        let mut steps =
            lines.filter_map(|line| line.ok()?.split_once("published ")?.1.parse().ok());
        published = steps.by_ref().take(after).last().unwrap_or(published);
        let has_come = (0..POLLS_MAX).any(|_| is_there(&dir, name));
        child.kill().expect("it runs");
        child.wait().expect("it is ours");
        published = steps.last().unwrap_or(published);
        met += usize::from(has_come);

        let (checkpoints, opened) =
            sample::open(real_parts(Backend::Sled), &dir).expect("it opens");
        assert!(opened.passed_over.is_empty(), "killed at {name}: {:?}", opened.passed_over);
        let step = step_of(&checkpoints, &opened);
        assert!(step >= published, "killed at {name}: {step} of {published}");
        published = step;
    }
    assert!(published > 8 && met > 8, "it got somewhere: {published}, {met}");
}

fn start(dir: &Path, in_redb: bool) -> Child {
    let name = "checkpoints::kill_tests::the_process_that_is_killed";
    Command::new(std::env::current_exe().expect("this test"))
        .args(["--exact", &format!("store::{name}"), "--nocapture", "--test-threads=1"])
        .env(DIR, dir)
        .envs(in_redb.then_some((IN_REDB, "")))
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("it starts")
}

/// Whether a matching name exists in the shard's directory or in its last generation.
fn is_there(dir: &Path, name: &str) -> bool {
    let names = |dir: &Path| -> Vec<_> {
        let entries = fs::read_dir(dir).into_iter().flatten().flatten();
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
    };
    let mut found = names(dir);
    if let Some(newest) = found.iter().filter(|name| name.starts_with("gen-")).max() {
        let newest = dir.join(newest);
        found.extend(names(&newest));
    }
    found.iter().any(|found| found.contains(name))
}
