use crate::store::{
    Checkpoints, Earlier, Files, LogIndex, StoreError, at_once,
    sample::{
        self, STEP, all_of, digest, dir, histories, history, interval, sim_parts, spill, step_of,
        write,
    },
    sim_files::SimFiles,
};

/// A shard with a checkpoint for each step up to `named`, and only spills for the steps up to
/// `spilled`.
fn shard(disk: &SimFiles, named: u64, spilled: u64) -> Checkpoints {
    let (checkpoints, _) = sample::open(sim_parts(disk), &dir()).expect("the disk works");
    (1..=named).for_each(|step| drop(write(&checkpoints, step).expect("the disk works")));
    (named + 1..=spilled).for_each(|step| spill(&checkpoints, step).expect("the disk works"));
    checkpoints
}

fn volume_files(disk: &SimFiles) -> usize {
    let entries = disk.list(&dir()).expect("a list");
    entries.iter().filter(|entry| entry.name.starts_with("vol-")).count()
}

fn receive(receiver: &Checkpoints, sender: &Checkpoints) {
    let snapshot = sender.snapshot().expect("readable").expect("there is a checkpoint");
    let mut install = receiver.install(snapshot.offer().clone()).expect("free");
    while let Some(wanted) = install.wanted() {
        let chunk = snapshot.chunk(wanted.file, wanted.offset, 700).expect("readable");
        install.write(&chunk).expect("intact");
    }
    install.finish(sample::read).expect("whole");
}

#[test]
fn what_is_spilled_is_read_at_once_and_promises_nothing() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 2, 4);
    assert_eq!(all_of(&checkpoints.cold()), histories(4));
    assert_eq!(checkpoints.written_upto(), Some(LogIndex(4 * STEP)));
    assert_eq!(checkpoints.purge_upto(), Some(LogIndex(STEP)));
    drop(checkpoints);
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!((step_of(&checkpoints, &opened), volume_files(&disk)), (2, 2));
}

#[test]
fn the_next_checkpoint_names_a_spill() {
    let disk = SimFiles::default();
    write(&shard(&disk, 0, 3), 4).expect("the disk works");
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!(step_of(&checkpoints, &opened), 4);
}

#[test]
fn a_checkpoint_names_nothing_of_its_future() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 1, 4);
    sample::write_image(&checkpoints, 3).expect("the disk works");
    assert_eq!(all_of(&checkpoints.cold()), histories(4));
    drop(checkpoints);
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!(step_of(&checkpoints, &opened), 3);
}

#[test]
fn a_spill_is_not_swept_away_with_leftovers_from_before_a_restart() {
    let disk = SimFiles::default();
    drop(shard(&disk, 2, 2));
    let why = StoreError::Refused { what: "all of it" };
    let checkpoints =
        Checkpoints::open_anew(&dir(), sim_parts(&disk), &why).expect("the disk works");
    (1..=3).for_each(|step| spill(&checkpoints, step).expect("the disk works"));
    for step in [1, 3] {
        sample::write_image(&checkpoints, step).expect("the disk works");
    }
    drop(checkpoints);
    assert_eq!(volume_files(&disk), 3);
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!(step_of(&checkpoints, &opened), 3);
}

#[test]
fn no_part_of_the_log_is_written_twice() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 1, 3);
    for step in 1..=3 {
        assert!(matches!(spill(&checkpoints, step), Err(StoreError::Superseded)), "{step}");
        assert!(matches!(write(&checkpoints, step), Err(StoreError::Superseded)), "{step}");
    }
    assert_eq!((all_of(&checkpoints.cold()), volume_files(&disk)), (histories(3), 3));
}

#[test]
fn a_merge_leaves_a_spill_unchanged_and_readable() {
    assert!(shard(&SimFiles::default(), 7, 12).merge_due().is_empty());
    let checkpoints = shard(&SimFiles::default(), 8, 10);
    let merged = checkpoints.merge_once(&mut at_once).expect("mergeable").expect("a run");
    assert_eq!(merged.interval.last, LogIndex(8 * STEP));
    assert_eq!(all_of(&checkpoints.cold()), histories(10));
    assert_eq!(write(&checkpoints, 11).expect("the disk works").checkpoint.volumes.len(), 4);
}

#[test]
fn a_snapshot_neither_sends_nor_keeps_a_spill() {
    let disk = SimFiles::default();
    let receiver = shard(&disk, 1, 3);
    receive(&receiver, &shard(&SimFiles::default(), 5, 7));
    assert_eq!((all_of(&receiver.cold()), volume_files(&disk)), (histories(5), 5));
}

#[test]
fn a_snapshot_overtakes_a_spill_that_is_under_way() {
    let disk = SimFiles::default();
    let receiver = shard(&disk, 1, 1);
    let spilled = receiver.spill(interval(2), crate::store::Format::Plain, 8, |volume| {
        receive(&receiver, &shard(&SimFiles::default(), 5, 5));
        history(2).iter().try_for_each(|(key, value)| volume.add(key, value)).map(|()| 0)
    });
    assert!(matches!(spilled, Err(StoreError::Superseded)));
    assert_eq!((all_of(&receiver.cold()), volume_files(&disk)), (histories(5), 5));
}

/// Spills a step by copying the volume from before the restart, if that has this digest.
fn again(checkpoints: &Checkpoints, step: u64, digest: u128) -> bool {
    let Earlier::Ends(left) = checkpoints.spilled_earlier(LogIndex(step * STEP)) else {
        return false;
    };
    checkpoints.spill_again(interval(step), digest, &left).expect("the disk works")
}

#[test]
fn a_spill_from_before_a_restart_is_copied_if_it_matches() {
    let disk = SimFiles::default();
    drop(shard(&disk, 1, 4));
    let checkpoints = shard(&disk, 0, 0);
    assert!(matches!(checkpoints.spilled_earlier(LogIndex(STEP + 1)), Earlier::GoesOn));
    assert!(again(&checkpoints, 2, digest(&history(2))));
    assert!(!again(&checkpoints, 3, digest(&history(3)) + 1), "it has other records");
    spill(&checkpoints, 3).expect("the disk works");
    assert!(again(&checkpoints, 4, digest(&history(4))));
    assert!(matches!(checkpoints.spilled_earlier(LogIndex(4 * STEP + 1)), Earlier::Nothing));
    sample::write_image(&checkpoints, 4).expect("the disk works");
    drop(checkpoints);
    let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
    assert_eq!((step_of(&checkpoints, &opened), volume_files(&disk)), (4, 4));
}

#[test]
fn a_snapshot_frees_the_spills_from_before_a_restart() {
    let disk = SimFiles::default();
    drop(shard(&disk, 1, 3));
    let receiver = shard(&disk, 0, 0);
    receive(&receiver, &shard(&SimFiles::default(), 5, 5));
    assert!(matches!(receiver.spilled_earlier(LogIndex(0)), Earlier::Nothing));
}

#[test]
fn no_damaged_byte_from_before_a_restart_is_copied() {
    let disk = SimFiles::default();
    let checkpoints = shard(&disk, 1, 2);
    let facts = *checkpoints.cold().volumes().last().expect("it was spilled").facts();
    let path = dir().join(facts.file_name());
    let mut whole = Vec::new();
    let file = disk.open(&path).expect("a file");
    crate::store::read_through(&*file, |bytes| whole.extend(bytes)).expect("readable");
    drop(checkpoints);

    for at in 0..whole.len() {
        let mut flipped = whole.clone();
        flipped[at] ^= 1;
        for bytes in [&flipped[..], &whole[..at]] {
            let disk = SimFiles::default();
            drop(shard(&disk, 1, 1));
            disk.create(&path).and_then(|mut file| file.write(bytes)).expect("the disk works");
            let checkpoints = shard(&disk, 0, 0);
            // The file's head is rewritten, not copied.
            if !again(&checkpoints, 2, facts.digest) {
                spill(&checkpoints, 2).expect("the disk works");
            }
            let made = *checkpoints.cold().volumes().last().expect("it was spilled").facts();
            assert_eq!(
                (made.file_digest, volume_files(&disk)),
                (facts.file_digest, 2),
                "byte {at}"
            );
        }
    }
}
