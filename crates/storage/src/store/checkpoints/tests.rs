use std::{path::PathBuf, sync::Arc};

use super::*;
use crate::store::{
    Backend, DiskStore, FileNumber, GenerationReader, GenerationWriter, MadeMs, MemoryStore, Page,
    RealFiles, Sought, Summary, at_once,
    sample::{
        self, ACCOUNTS, Records, STEP, all_of, dir, filter_of, histories, history, image, item,
        key, memory_parts, sim_parts, step_of, summary, write,
    },
    sim_files::SimFiles,
};

fn shard(disk: &SimFiles, steps: u64) -> Checkpoints {
    let (checkpoints, _) = sample::open(sim_parts(disk), &dir()).expect("the disk works");
    for step in 1..=steps {
        write(&checkpoints, step).expect("the disk works");
    }
    checkpoints
}

/// The real disk, with this backend for new generations.
pub(super) fn real_parts(writes: Backend) -> Parts {
    let files: Arc<dyn Files> = Arc::new(RealFiles);
    Parts {
        store: Arc::new(DiskStore::new(files.clone(), writes)),
        files,
        filter_of,
        runs: crate::store::Runs::NONE,
        tiers: crate::store::Tiers::local(),
        periods: None,
    }
}

fn names(disk: &SimFiles) -> Vec<String> {
    disk.list(&dir()).expect("a list").into_iter().map(|entry| entry.name).collect()
}

#[test]
fn a_new_directory_has_no_image() {
    let disk = SimFiles::default();
    for _ in 0..2 {
        let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("new, or empty");
        assert!(opened.image.is_none() && opened.passed_over.is_empty());
        assert_eq!((checkpoints.newest(), checkpoints.purge_upto()), (None, None));
        assert!(checkpoints.snapshot().expect("readable").is_none());
    }
    assert_eq!(names(&disk), ["CURRENT"]);
}

#[test]
fn two_are_named_and_the_log_goes_up_to_the_older() {
    let disk = SimFiles::default();
    let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    for step in 1..=4 {
        let published = write(&checkpoints, step).expect("the disk works");
        let purge_upto = (step > 1).then(|| LogIndex((step - 1) * STEP));
        assert_eq!(published.purge_upto, purge_upto, "with one there is nothing to fall back to");
        assert_eq!(checkpoints.purge_upto(), purge_upto);
        assert_eq!(checkpoints.newest().as_ref(), Some(&published.checkpoint));
        let generations = names(&disk).iter().filter(|name| name.starts_with("gen-")).count();
        assert_eq!(generations as u64, step.min(2));
        assert_eq!(all_of(&checkpoints.cold()), histories(step));
    }
    drop(checkpoints);
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!(step_of(&checkpoints, &opened), 4);
    assert_eq!(checkpoints.purge_upto(), Some(LogIndex(3 * STEP)));
}

/// A directory is reopened in the same process when a node rejoins a group that it has just left.
#[test]
fn closing_waits_for_writers_and_refuses_new_work() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 1);
    let writer = checkpoints.begin().expect("no other checkpoint is in progress");
    std::thread::scope(|scope| {
        let closing = scope.spawn(|| checkpoints.close());
        while !checkpoints.state().is_closed {
            std::thread::yield_now();
        }
        assert!(!closing.is_finished(), "a checkpoint is still being written");
        assert!(matches!(checkpoints.merge_once(&mut at_once), Err(StoreError::Stopped)));
        drop(writer);
        closing.join().expect("the thread does not panic");
    });
    assert!(matches!(write(&checkpoints, 2), Err(StoreError::Stopped)));
    let (again, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!(step_of(&again, &opened), 1);
    write(&again, 2).expect("this one is open");
    assert_eq!(all_of(&checkpoints.cold()), histories(1), "open volumes stay readable");
}

#[test]
fn the_whole_life_cycle_on_a_real_disk() {
    the_whole_way(Backend::Sled, "db");
    the_whole_way(Backend::Redb, "pages.redb");
}

fn the_whole_way(writes: Backend, file: &str) {
    let root = tempfile::tempdir().expect("a directory");
    let dir = root.path().join("shard");
    let (checkpoints, _) = sample::open(real_parts(writes), &dir).expect("a new directory");
    for step in 1..=9 {
        write(&checkpoints, step).expect("the disk works");
    }
    let due = checkpoints.merge_due();
    let merged = checkpoints.merge_once(&mut at_once).expect("mergeable").expect("nine are a run");
    assert_eq!(due.len(), 9);
    assert!(merged.len <= due.iter().map(|volume| volume.len).sum());
    assert_eq!(all_of(&checkpoints.cold()), histories(9));
    let newest = checkpoints.newest().expect("nine were written");
    drop(checkpoints);
    let named = current::named(&dir).expect("the disk works");
    assert_eq!((named.len(), named.last()), (2, Some(&newest)), "as another process sees it");

    let (checkpoints, opened) = sample::open(real_parts(writes), &dir).expect("the disk works");
    assert_eq!(step_of(&checkpoints, &opened), 9);
    drop(checkpoints);
    flip(&dir.join(newest.dir_name()).join(file));
    let (checkpoints, opened) =
        sample::open(real_parts(writes), &dir).expect("the older one is whole");
    assert_eq!(opened.passed_over.len(), 1);
    assert_eq!(step_of(&checkpoints, &opened), 8);
}

fn flip(path: &Path) {
    let mut bytes = std::fs::read(path).expect("a file");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(path, bytes).expect("writable");
}

/// Each way in which the newest checkpoint can be bad.
#[test]
fn a_bad_newest_falls_back_and_is_forgotten() {
    let newest_pages: fn(&Checkpoint) -> PathBuf =
        |newest| dir().join(newest.dir_name()).join("pages");
    let newest_volume: fn(&Checkpoint) -> PathBuf =
        |newest| dir().join(newest.volumes.last().expect("one").file_name());
    for path in [newest_pages, newest_volume] {
        let disk = SimFiles::default();
        let newest = shard(&disk, 3).newest().expect("three were written");
        // Damage the volume's footer, because its blocks are checked only when they are read.
        let len = disk.open(&path(&newest)).and_then(|file| file.file_len()).expect("a file");
        disk.flip(&path(&newest), usize::try_from(len).expect("small") - 3);
        let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the older one");
        assert_eq!(opened.passed_over[0].log_index, LogIndex(3 * STEP));
        assert!(matches!(opened.passed_over[0].why, StoreError::Corrupt { .. }));
        assert_eq!(step_of(&checkpoints, &opened), 2);
        assert_eq!(checkpoints.purge_upto(), None, "nothing is left to fall back to");
        assert!(!disk.content().contains_key(&path(&newest)));

        // The same interval is spilled again, with different content.
        let another = Records::from([(b"another".to_vec(), b"history".to_vec())]);
        sample::spill_records(&checkpoints, 3, &another).expect("the disk works");
        let summary = Summary { records: 0, digest: 7, ..summary(3) };
        checkpoints.begin().expect("free").finish(summary).expect("the disk works");
        drop(checkpoints);
        let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
        assert!(opened.passed_over.is_empty());
        assert!(all_of(&checkpoints.cold()).contains_key(b"another".as_slice()));
    }
}

#[test]
fn an_image_that_the_caller_refuses_falls_back() {
    let disk = SimFiles::default();
    drop(shard(&disk, 3));
    let mut seen = Vec::new();
    let (_, opened) = Checkpoints::open(&dir(), sim_parts(&disk), |checkpoint, pages| {
        seen.push(checkpoint.log_index.0 / STEP);
        let image = sample::read(checkpoint, pages)?;
        let refused = StoreError::Refused { what: "digest" };
        if image == sample::image(3) { Err(refused) } else { Ok(image) }
    })
    .expect("the older one");
    assert_eq!(seen, [3, 2]);
    assert!(matches!(opened.passed_over[0].why, StoreError::Refused { what: "digest" }));
    assert_eq!(opened.image.expect("step 2").1, image(2));
}

#[test]
fn pages_that_the_caller_did_not_read_are_checked_too() {
    let disk = SimFiles::default();
    drop(shard(&disk, 2));
    let store = Arc::new(Odd { store: sim_parts(&disk).store, is_open_elsewhere: false });
    let parts = Parts { store, ..sim_parts(&disk) };
    let opened = Checkpoints::open(&dir(), parts, |_, _| Ok(()));
    assert!(matches!(opened, Err(StoreError::Rebuild { .. })));
}

/// A backend that loses the last page, or finds every generation open elsewhere.
#[derive(Debug)]
struct Odd {
    store: Arc<dyn StateStore>,
    is_open_elsewhere: bool,
}

struct OddReader(Box<dyn GenerationReader>);

impl StateStore for Odd {
    fn create(&self, path: &Path) -> Result<Box<dyn GenerationWriter>, StoreError> {
        self.store.create(path)
    }

    fn open(&self, path: &Path, seal: u128) -> Result<Box<dyn GenerationReader>, StoreError> {
        if self.is_open_elsewhere {
            return Err(StoreError::StillOpen { path: path.to_path_buf() });
        }
        Ok(Box::new(OddReader(self.store.open(path, seal)?)))
    }

    fn remove(&self, path: &Path) -> Result<(), StoreError> {
        self.store.remove(path)
    }

    fn list(&self, dir: &Path) -> Result<Vec<String>, StoreError> {
        self.store.list(dir)
    }
}

impl GenerationReader for OddReader {
    fn scan<'a>(&'a self, from: &[u8]) -> Box<dyn Iterator<Item = Result<Page, StoreError>> + 'a> {
        let mut pages: Vec<_> = self.0.scan(from).collect();
        pages.pop();
        Box::new(pages.into_iter())
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.0.get(key)
    }
}

#[test]
fn a_second_process_costs_no_checkpoint() {
    let disk = SimFiles::default();
    drop(shard(&disk, 2));
    let before = disk.content();
    let store = Arc::new(Odd { store: sim_parts(&disk).store, is_open_elsewhere: true });
    let refused = sample::open(Parts { store, ..sim_parts(&disk) }, &dir());
    assert!(matches!(refused, Err(StoreError::StillOpen { .. })));
    assert_eq!(disk.content(), before, "it would be the same for the one before");
}

#[test]
fn when_both_are_bad_the_peers_must_help_and_nothing_is_touched() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 3);
    for checkpoint in checkpoints.state().manifest.checkpoints.clone() {
        disk.flip(&dir().join(checkpoint.dir_name()).join("pages"), 9);
    }
    drop(checkpoints);
    let before = disk.content();
    for _ in 0..2 {
        let refused = sample::open(sim_parts(&disk), &dir());
        assert!(matches!(refused, Err(StoreError::Rebuild { .. })));
    }
    assert_eq!(disk.content(), before);
}

#[test]
fn every_flipped_bit_of_current_and_its_loss_are_refused() {
    let disk = SimFiles::default();
    drop(shard(&disk, 2));
    let path = dir().join("CURRENT");
    let before = disk.content();
    for offset in 0..before[&path].len() {
        disk.flip(&path, offset);
        let refused = sample::open(sim_parts(&disk), &dir());
        assert!(matches!(refused, Err(StoreError::Rebuild { .. })), "byte {offset}");
        disk.flip(&path, offset);
    }
    disk.remove(&path).expect("removable");
    let refused = sample::open(sim_parts(&disk), &dir());
    assert!(
        matches!(refused, Err(StoreError::Rebuild { .. })),
        "no CURRENT is not a new directory"
    );
    assert_eq!(disk.content().len() + 1, before.len(), "nothing was swept away");
}

#[test]
fn a_program_too_old_refuses_and_changes_nothing() {
    let disk = SimFiles::default();
    drop(shard(&disk, 1));
    let path = dir().join("CURRENT");
    let mut bytes = disk.content()[&path].clone();
    bytes.truncate(bytes.len() - 8);
    bytes[7] += 1;
    let sum = xxhash_rust::xxh3::xxh3_64(&bytes);
    bytes.extend_from_slice(&sum.to_le_bytes());
    disk.remove(&path).expect("removable");
    disk.create(&path).and_then(|mut file| file.write(&bytes)).expect("writable");
    let before = disk.content();
    let refused = sample::open(sim_parts(&disk), &dir());
    assert!(matches!(refused, Err(StoreError::Version { version: 3, .. })));
    assert_eq!(disk.content(), before);
}

#[test]
fn a_merge_takes_the_place_of_the_run_wherever_all_of_it_is_named() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 8);
    let merged = checkpoints.merge_once(&mut at_once).expect("mergeable").expect("eight are a run");
    assert_eq!(merged.interval, sample::interval(1).until(sample::interval(8)));
    let digests = (1..=8).map(|step| sample::digest(&history(step)));
    assert_eq!(merged.digest, digests.fold(0, u128::wrapping_add));
    {
        let state = checkpoints.state();
        let named: Vec<_> = state.manifest.checkpoints.iter().map(|c| c.volumes.len()).collect();
        assert_eq!(named, [7, 1], "the older one has only seven of them, and keeps those");
    }
    assert_eq!(all_of(&checkpoints.cold()), histories(8));
    assert!(checkpoints.merge_once(&mut at_once).expect("mergeable").is_none());
    drop(checkpoints);
    let newest = sample::open(sim_parts(&disk), &dir()).expect("whole").0.newest().expect("eight");
    disk.flip(&dir().join(newest.dir_name()).join("pages"), 9);
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the older one");
    assert_eq!(step_of(&checkpoints, &opened), 7);
    drop(checkpoints);

    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 8);
    sample::write_image(&checkpoints, 9).expect("the disk works");
    checkpoints.merge_once(&mut at_once).expect("mergeable").expect("eight are a run");
    let state = checkpoints.state();
    assert!(state.manifest.checkpoints.iter().all(|c| c.volumes == [c.volumes[0]]), "in both");
    let volumes = names(&disk).into_iter().filter(|name| name.starts_with("vol-"));
    assert_eq!(volumes.count(), 1, "no checkpoint names the run any more");
}

#[test]
fn a_merge_that_is_given_up_leaves_the_run_as_it_was() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 7);
    let large =
        (0..2_000_u32).map(|n| ([[8; 8].as_slice(), &n.to_be_bytes()].concat(), vec![7; 200]));
    sample::spill_records(&checkpoints, 8, &large.collect()).expect("the disk works");
    sample::write_image(&checkpoints, 8).expect("the disk works");
    let before = disk.content();
    let mut steps = 0;
    let merged = checkpoints.merge_once(&mut |_bytes| {
        steps += 1;
        steps == 1
    });
    assert!(merged.expect("nothing is wrong").is_none());
    assert_eq!(steps, 2, "there was more to do");
    assert_eq!(disk.content(), before, "nothing of it stays");
    assert_eq!(checkpoints.cold().volumes().len(), 8);
    checkpoints.merge_once(&mut at_once).expect("mergeable").expect("it is still due");
}

#[test]
fn the_backlog_counts_every_run_that_is_due() {
    let backlog = |volumes| shard(&SimFiles::default(), volumes).merge_backlog();
    assert_eq!([7, 8, 39, 41].map(backlog), [0, 8, 32, 41]);
}

#[test]
fn a_lookup_reads_only_volumes_that_may_have_the_key() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 3);
    let cold = checkpoints.cold();
    for (key, value) in histories(3) {
        assert_eq!(cold.get(&key, item(&key)).expect("readable"), Some(value));
        assert!(cold.maybe(item(&key)));
    }
    let old = key(1, 2);
    let made = |at| Sought { made: Some(MadeMs(at)), ..item(&old) };
    let (in_time, too_late) = (made(STEP), made(STEP + 1));
    assert!(cold.get(&old, in_time).expect("readable").is_some() && cold.maybe(in_time));
    assert!(cold.get(&old, too_late).expect("readable").is_none() && !cold.maybe(too_late));
    let any_time = |key: Vec<u8>| Sought { made: None, ..item(&key) };
    let absent = (0..1000).filter(|n| cold.maybe(any_time(key(99, *n)))).count();
    assert!(absent < 50, "{absent} absent keys would be read for");
    assert!(cold.get(&key(99, 1), any_time(key(99, 1))).expect("readable").is_none());
}

#[test]
fn a_statement_runs_backwards_over_all_volumes() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 3);
    let cold = checkpoints.cold();
    let all: Records = histories(3);
    for account in 0..ACCOUNTS {
        let (lower, upper) = (key(account, 2), key(account, 2 * STEP + 2));
        let mut expected: Vec<_> = all.range(lower.clone()..upper.clone()).collect();
        expected.reverse();
        for limit in [0, 1, 5, 1000] {
            let found = cold.scan_rev(&upper, &lower, None, limit).expect("readable");
            let expected = expected.iter().take(limit);
            assert!(found.iter().map(|(k, v)| (k, v)).eq(expected.copied()), "{limit}");
        }
    }
    let (newest, _) = all.last_key_value().expect("there are some");
    let above = [newest.as_slice(), &[0]].concat();
    let found = |sought| cold.scan_rev(&above, newest, Some(sought), 1).expect("readable").len();
    assert_eq!((found(item(newest)), found(item(&key(99, 1)))), (1, 0), "filters are asked");
    let refused = cold.scan_rev(&key(9, 0), &key(0, 0), None, 1000);
    assert!(matches!(refused, Err(StoreError::Unsorted { .. })), "two accounts are no statement");
}

#[test]
fn a_list_that_is_being_read_outlives_its_files() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 9);
    let held = checkpoints.cold().volumes();
    let snapshot = checkpoints.snapshot().expect("readable").expect("there is one");
    checkpoints.merge_once(&mut at_once).expect("mergeable").expect("a run");
    for step in 10..=12 {
        write(&checkpoints, step).expect("the disk works");
    }
    assert!(!names(&disk).contains(&held[4].facts().file_name()));
    assert_eq!(held[4].range(&[], &[0xff]).count() as u64, STEP * ACCOUNTS);
    assert_eq!(snapshot.offer().checkpoint.volumes.len(), 9);
}

/// Sled opens blobs lazily, so the directory must stay until its last reader is gone.
#[test]
fn a_generation_that_is_being_sent_stays_until_it_is_dropped() {
    let root = tempfile::tempdir().expect("a directory");
    let dir = root.path().join("shard");
    let (checkpoints, _) = sample::open(real_parts(Backend::Sled), &dir).expect("a new directory");
    write(&checkpoints, 1).expect("the disk works");
    let first = dir.join(checkpoints.newest().expect("one").dir_name());
    let sent = [(); 2].map(|()| checkpoints.snapshot().expect("readable").expect("there is one"));
    write(&checkpoints, 2).expect("the disk works");
    write(&checkpoints, 3).expect("the disk works");
    for snapshot in sent {
        assert!(first.exists());
        let chunk = snapshot.chunk(FileNumber(0), 0, 1 << 20).expect("readable");
        assert_eq!(chunk.bytes.len() as u64, snapshot.offer().checkpoint.pages.stream_len);
    }
    assert!(!first.exists());
    assert_eq!(std::fs::read_dir(&dir).expect("a list").count(), 2 + 3 + 1);
}

#[test]
fn one_at_a_time_and_what_is_dropped_leaves_nothing() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 1);
    let before = disk.content();
    let mut writer = checkpoints.begin().expect("free");
    assert!(matches!(checkpoints.begin(), Err(StoreError::Busy { .. })));
    writer.page(b"p".to_vec(), b"v".to_vec()).expect("writable");
    drop(writer);
    assert_eq!(disk.content(), before);
    write(&checkpoints, 2).expect("free again");
}

#[test]
fn a_checkpoint_never_goes_back() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 3);
    let before = disk.content();
    assert!(matches!(write(&checkpoints, 2), Err(StoreError::Superseded)));
    assert!(matches!(write(&checkpoints, 3), Err(StoreError::Superseded)), "the interval overlaps");
    let refused = checkpoints.begin().expect("free").finish(summary(2));
    assert!(matches!(refused, Err(StoreError::Superseded)), "an older image, without history");
    assert_eq!(disk.content(), before);
    let published = checkpoints.begin().expect("free").finish(summary(3));
    assert!(published.is_ok(), "the same index again, without history");
}

#[test]
fn the_simulator_restarts_on_its_memory_store() {
    let (disk, store) = (SimFiles::default(), MemoryStore::default());
    let (checkpoints, _) = sample::open(memory_parts(&disk, &store), &dir()).expect("new");
    for step in 1..=4 {
        write(&checkpoints, step).expect("the disk works");
    }
    drop(checkpoints);
    assert_eq!(store.list(&dir()).expect("a list").len(), 2);
    let disk = disk.after_power_cut(crate::store::sim_files::Lost::All);
    let (checkpoints, opened) = sample::open(memory_parts(&disk, &store), &dir()).expect("whole");
    assert_eq!(step_of(&checkpoints, &opened), 4);
}

/// The names under `bad/`, without their numbers.
fn aside(disk: &SimFiles) -> Vec<String> {
    let names = disk.list(&dir().join("bad")).expect("a list").into_iter();
    names.map(|entry| entry.name.split_once('-').expect("a number").1.to_owned()).collect()
}

#[test]
fn what_is_bad_is_set_aside_and_only_so_much_of_it_is_kept() {
    let disk = SimFiles::default();
    drop(shard(&disk, 3));
    let mut bad = Vec::new();
    for step in 4..=7 {
        let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
        write(&checkpoints, step).expect("the disk works");
        let newest = checkpoints.newest().expect("just written").dir_name();
        drop(checkpoints);
        disk.flip(&dir().join(&newest).join("pages"), 9);
        let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the older one");
        assert_eq!(opened.passed_over.len(), 1);
        bad.push(newest);
        assert_eq!(aside(&disk), bad[bad.len().saturating_sub(2)..], "the last two");
        // The same step can be written again, because its interval is free.
        write(&checkpoints, step).expect("the disk works");
    }
}

#[test]
fn a_directory_opened_anew_keeps_its_old_files_until_the_next_publication() {
    for lost in ["CURRENT", "both generations"] {
        let disk = SimFiles::default();
        let checkpoints = shard(&disk, 3);
        let generations: Vec<String> =
            checkpoints.state().manifest.checkpoints.iter().map(Checkpoint::dir_name).collect();
        drop(checkpoints);
        if lost == "CURRENT" {
            disk.flip(&dir().join("CURRENT"), 9);
        } else {
            generations.iter().for_each(|name| disk.flip(&dir().join(name).join("pages"), 9));
        }
        // A process that is killed before it publishes finds the same state again.
        for _ in 0..2 {
            let why =
                sample::open(sim_parts(&disk), &dir()).map(|_| ()).expect_err("nothing whole");
            let checkpoints =
                Checkpoints::open_anew(&dir(), sim_parts(&disk), &why).expect("the disk works");
            assert_eq!((checkpoints.newest(), checkpoints.purge_upto()), (None, None));
            assert!(names(&disk).iter().filter(|name| name.starts_with("vol-")).count() == 3);
            assert_eq!(aside(&disk).len(), 1, "{lost}");
        }
        let why = sample::open(sim_parts(&disk), &dir()).map(|_| ()).expect_err("nothing whole");
        let checkpoints =
            Checkpoints::open_anew(&dir(), sim_parts(&disk), &why).expect("the disk works");
        sample::write_image(&checkpoints, 5).expect("the disk works");
        assert_eq!(
            names(&disk).len(),
            3,
            "{lost}: CURRENT, one generation, bad: {:?}",
            names(&disk)
        );
        drop(checkpoints);
        let (_, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
        assert_eq!(opened.image.expect("step 5").1, image(5), "{lost}");
    }
}

#[test]
fn the_scrub_finds_any_corruption() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 3);
    let mut bytes = 0;
    let scrub = |bytes: &mut u64| {
        checkpoints.scrub(&mut |read| {
            *bytes += read;
            true
        })
    };
    scrub(&mut bytes).expect("the disk works");
    assert!(bytes > 1_000, "volumes are read: {bytes}");
    checkpoints.scrub(&mut |_| false).expect("giving up is no finding");
    for (path, content) in disk.content() {
        // Flip about forty positions, spread over the file.
        for at in (0..content.len()).step_by(content.len().div_ceil(40).max(1)) {
            disk.flip(&path, at);
            let error = scrub(&mut 0).expect_err("something is bad");
            let named = error.path().expect("a file");
            assert!(path.starts_with(named), "{} at {at}: {error}", path.display());
            disk.flip(&path, at);
        }
    }
    scrub(&mut 0).expect("all is as it was");
    let older = checkpoints.state().manifest.checkpoints[0].dir_name();
    disk.flip(&dir().join(&older).join("pages"), 9);
    checkpoints.disown(&scrub(&mut 0).expect_err("the older one is bad"));
    drop(checkpoints);
    let (checkpoints, opened) =
        sample::open(sim_parts(&disk), &dir()).expect("the newest is whole");
    assert_eq!((step_of(&checkpoints, &opened), checkpoints.purge_upto()), (3, None));
    let scrub = |bytes: &mut u64| {
        checkpoints.scrub(&mut |read| {
            *bytes += read;
            true
        })
    };
    scrub(&mut 0).expect("it is not missed");

    let volume = dir().join(checkpoints.newest().expect("three").volumes[0].file_name());
    disk.flip(&volume, 30);
    let error = scrub(&mut 0).expect_err("a block is bad");
    checkpoints.disown(&error);
    assert!(!disk.content().contains_key(&volume), "it is set aside, and not used again");
    drop(checkpoints);
    let refused = sample::open(sim_parts(&disk), &dir());
    assert!(matches!(refused, Err(StoreError::Rebuild { .. })), "the only checkpoint named it");
}
