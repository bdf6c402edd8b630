//! Cuts the power at every operation of a script, and loses all, none, half or some of the unsynced
//! data.
//!
//! The directory must then open at exactly one step of the script, intact, and no older than the
//! last acknowledged one. Purged log entries must never be needed again, and further checkpoints
//! must work.

use std::path::Path;

use super::{
    Checkpoints, StoreError, at_once,
    sample::{self, STEP, dir, sim_parts, step_of},
    sim_files::{Fault, Lost, SimFiles},
};

/// Enough steps for a run of volumes to be merged, and for two checkpoints to come after.
const STEPS: u64 = 10;

const LOSSES: [Lost; 8] = [
    Lost::All,
    Lost::Nothing,
    Lost::Halves,
    Lost::Older,
    Lost::Some(1),
    Lost::Some(2),
    Lost::Some(3),
    Lost::Some(4),
];

/// What the store had acknowledged before the power cut.
#[derive(Clone, Copy, Debug, Default)]
struct Promised {
    step: u64,
    purged_upto: u64,
    /// The step that was in progress.
    begun: u64,
}

/// Ten checkpoints, merging whenever a run is due.
fn checkpoint_script(disk: &SimFiles, promised: &mut Promised) -> Result<(), StoreError> {
    let (checkpoints, _) = sample::open(sim_parts(disk), &dir())?;
    for step in 1..=STEPS {
        promised.begun = step;
        let published = sample::write(&checkpoints, step)?;
        promised.step = step;
        promised.purged_upto = published.purge_upto.map_or(0, |index| index.0 / STEP);
        while checkpoints.merge_once(&mut at_once)?.is_some() {}
    }
    Ok(())
}

/// A checkpoint at every third step, and spills between.
fn spill_script(disk: &SimFiles, promised: &mut Promised) -> Result<(), StoreError> {
    let (checkpoints, _) = sample::open(sim_parts(disk), &dir())?;
    for step in 1..=STEPS {
        if step % 3 == 0 {
            promised.begun = step;
            let published = sample::write(&checkpoints, step)?;
            promised.step = step;
            promised.purged_upto = published.purge_upto.map_or(0, |index| index.0 / STEP);
        } else {
            sample::spill(&checkpoints, step)?;
        }
    }
    checkpoints.merge_once(&mut at_once).map(drop)
}

/// A replica at step 3 gets a snapshot of step 12.
fn install_script(disk: &SimFiles, promised: &mut Promised) -> Result<(), StoreError> {
    let (checkpoints, _) = sample::open(sim_parts(disk), &dir())?;
    for step in 1..=3 {
        promised.begun = step;
        sample::write(&checkpoints, step)?;
        promised.step = step;
    }
    promised.begun = 12;
    let sender = sender(12);
    receive(&checkpoints, &sender)?;
    *promised = Promised { step: 12, begun: 12, purged_upto: 12 };
    Ok(())
}

fn sender(steps: u64) -> Checkpoints {
    let sender = sample::open(sim_parts(&SimFiles::default()), &dir()).expect("the disk works").0;
    for step in 1..=steps {
        sample::write(&sender, step).expect("the disk works");
        while sender.merge_once(&mut at_once).expect("the disk works").is_some() {}
    }
    sender
}

fn receive(receiver: &Checkpoints, sender: &Checkpoints) -> Result<(), StoreError> {
    let snapshot = sender.snapshot().expect("readable").expect("there is a checkpoint");
    let mut install = receiver.install(snapshot.offer().clone())?;
    while let Some(wanted) = install.wanted() {
        install.write(&snapshot.chunk(wanted.file, wanted.offset, 700).expect("readable"))?;
    }
    install.finish(sample::read).map(|_| ())
}

#[test]
fn a_power_cut_in_checkpoints_and_merges_loses_nothing_promised() {
    assert!(enumerate(checkpoint_script) > 150, "the script has too few operations");
}

#[test]
fn a_power_cut_among_spills_leaves_the_last_checkpoint() {
    assert!(enumerate(spill_script) > 60, "the script has too few operations");
}

#[test]
fn a_power_cut_in_an_install_leaves_the_old_or_the_new() {
    assert!(enumerate(install_script) > 60, "the script has too few operations");
}

/// An unusable directory is rebuilt from a peer. After a power cut at any operation, the rebuild
/// must succeed on the next attempt.
#[test]
fn a_power_cut_in_a_rebuild_leaves_what_can_be_rebuilt() {
    let sender = sender(12);
    let rotten = || {
        let disk = SimFiles::default();
        let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
        for step in 1..=3 {
            sample::write(&checkpoints, step).expect("the disk works");
        }
        drop(checkpoints);
        let disk = disk.after_power_cut(Lost::Nothing);
        disk.flip(&dir().join("CURRENT"), 30);
        disk
    };
    let whole = rotten();
    rebuild(&whole, &sender).expect("without a fault it ends");
    assert!(whole.ops() > 30, "too few operations: {}", whole.ops());
    for op in 0..whole.ops() {
        let disk = rotten();
        disk.set_fault(op, Fault::PowerCut);
        drop(rebuild(&disk, &sender));
        for lost in LOSSES {
            let (disk, case) = (disk.after_power_cut(lost), format!("operation {op}, {lost:?}"));
            match rebuild(&disk, &sender) {
                // Received data that was never synced is dropped, and fetched again.
                Err(StoreError::Corrupt { path, .. })
                    if path.starts_with(dir().join("incoming")) =>
                {
                    rebuild(&disk, &sender).expect(&case);
                }
                rebuilt => rebuilt.expect(&case),
            }
            let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect(&case);
            assert_eq!(step_of(&checkpoints, &opened), 12, "{case}");
            check_no_rubbish(&disk, &checkpoints, &case);
        }
    }
    eprintln!("rebuild: {} operations, {} crashes", whole.ops(), whole.ops() * LOSSES.len());
}

/// Fetches the state from a peer, if the directory has none.
fn rebuild(disk: &SimFiles, sender: &Checkpoints) -> Result<(), StoreError> {
    match sample::open(sim_parts(disk), &dir()) {
        Err(why @ StoreError::Rebuild { .. }) => {
            receive(&Checkpoints::open_anew(&dir(), sim_parts(disk), &why)?, sender)
        }
        Ok((checkpoints, opened)) if opened.image.is_none() => receive(&checkpoints, sender),
        opened => opened.map(drop),
    }
}

/// Cuts a script at each of its operations, and returns how many it has.
fn enumerate(script: fn(&SimFiles, &mut Promised) -> Result<(), StoreError>) -> usize {
    let whole = SimFiles::default();
    script(&whole, &mut Promised::default()).expect("without a fault it ends");
    // Every first cut runs. Second cuts multiply them, and are sampled.
    let cut_twice = crate::sample::choose(20, 0..whole.ops());
    for op in 0..whole.ops() {
        let disk = SimFiles::default();
        disk.set_fault(op, Fault::PowerCut);
        let mut promised = Promised::default();
        // The script may still succeed, because a failed removal is left to the next start.
        drop(script(&disk, &mut promised));
        for lost in LOSSES {
            if cut_twice.contains(&op) && matches!(lost, Lost::Nothing | Lost::Some(1)) {
                let disk = disk.after_power_cut(lost);
                check_second_power_cut(
                    &disk,
                    promised,
                    &format!("operation {op}, {lost:?}, again"),
                );
            }
            check(&disk.after_power_cut(lost), promised, &format!("operation {op}, {lost:?}"));
        }
    }
    eprintln!("{} operations, {} crashes", whole.ops(), whole.ops() * LOSSES.len());
    whole.ops()
}

fn check(disk: &SimFiles, promised: Promised, case: &str) {
    let step = reopen(disk, promised, case);

    let (checkpoints, _) = sample::open(sim_parts(disk), &dir()).expect(case);
    check_no_rubbish(disk, &checkpoints, case);
    let next = if step == 12 { 13 } else { step + 1 };
    sample::write(&checkpoints, next).expect(case);
    drop(checkpoints);
    assert_eq!(reopen(disk, Promised { step: next, begun: next, ..promised }, case), next);

    // If the newest checkpoint is damaged, the older one must be intact and reach the purge point.
    if reopen_without_newest(disk, promised, case) < promised.purged_upto {
        panic!("{case}: the log was purged past the checkpoint to fall back to");
    }
}

/// Opens the directory, asserts that it is at an allowed step, and returns that step.
fn reopen(disk: &SimFiles, promised: Promised, case: &str) -> u64 {
    let (checkpoints, opened) =
        sample::open(sim_parts(disk), &dir()).unwrap_or_else(|error| panic!("{case}: {error}"));
    assert!(opened.passed_over.is_empty(), "{case}: {:?}", opened.passed_over);
    let step = step_of(&checkpoints, &opened);
    assert!(
        step == promised.step || step == promised.begun,
        "{case}: opened at step {step}, {promised:?}"
    );
    step
}

fn reopen_without_newest(disk: &SimFiles, promised: Promised, case: &str) -> u64 {
    let (checkpoints, _) = sample::open(sim_parts(disk), &dir()).expect(case);
    let newest = checkpoints.newest().expect("one was just written");
    let has_older = checkpoints.purge_upto().is_some();
    drop(checkpoints);
    disk.flip(&dir().join(newest.dir_name()).join("pages"), 40);
    match sample::open(sim_parts(disk), &dir()) {
        Ok((checkpoints, opened)) => {
            assert_eq!(opened.passed_over.len(), 1, "{case}");
            let step = step_of(&checkpoints, &opened);
            drop(checkpoints);
            assert_eq!(reopen(disk, Promised { step, begun: step, ..promised }, case), step);
            step
        }
        Err(StoreError::Rebuild { .. }) => {
            assert!(!has_older, "{case}: an older one was named");
            promised.purged_upto
        }
        Err(error) => panic!("{case}: {error}"),
    }
}

/// Recovery itself is cut at each of its operations.
fn check_second_power_cut(disk: &SimFiles, promised: Promised, case: &str) {
    for op in 0.. {
        let disk = disk.after_power_cut(Lost::All);
        disk.set_fault(op, Fault::PowerCut);
        let is_cut = sample::open(sim_parts(&disk), &dir()).is_err();
        for lost in [Lost::All, Lost::Some(op as u64)] {
            reopen(&disk.after_power_cut(lost), promised, case);
        }
        if !is_cut {
            break;
        }
    }
}

/// Asserts that opening left no unnamed files, apart from a resumable transfer and the quarantine.
fn check_no_rubbish(disk: &SimFiles, checkpoints: &Checkpoints, case: &str) {
    let state = checkpoints.state();
    let named = [state.manifest.volume_names(), state.manifest.dir_names()].concat();
    for path in disk.content().into_keys() {
        let Ok(name) = path.strip_prefix(dir()) else { continue };
        let first = name.components().next().map(|first| Path::new(&first).display().to_string());
        let Some(first) = first else { continue };
        let is_known =
            named.contains(&first) || ["CURRENT", "incoming", "bad"].contains(&first.as_str());
        assert!(is_known, "{case}: {first} is a leftover");
    }
}

#[test]
fn after_a_failed_publication_nothing_is_removed_and_nothing_published() {
    let whole = SimFiles::default();
    let (checkpoints, _) = sample::open(sim_parts(&whole), &dir()).expect("the disk works");
    sample::write(&checkpoints, 1).expect("the disk works");
    let begin = whole.ops();
    sample::write(&checkpoints, 2).expect("the disk works");
    let faults = (begin..whole.ops()).flat_map(|op| [(op, Fault::Once), (op, Fault::OnceLate)]);
    for (op, fault) in faults {
        let disk = SimFiles::default();
        let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).expect("the disk works");
        sample::write(&checkpoints, 1).expect("the disk works");
        disk.set_fault(op, fault);
        let failed = sample::write(&checkpoints, 2);
        assert!(matches!(failed, Err(StoreError::Io { .. })), "operation {op}");
        let after = sample::write(&checkpoints, 3);
        assert!(matches!(after, Ok(_) | Err(StoreError::Stopped)), "operation {op}: {after:?}");
        drop(checkpoints);
        for lost in LOSSES {
            let disk = disk.after_power_cut(lost);
            let (checkpoints, opened) = sample::open(sim_parts(&disk), &dir()).expect("it opens");
            assert!(opened.passed_over.is_empty(), "operation {op}, {fault:?}, {lost:?}");
            match after {
                // Step 2's interval is missing, as the test left it out.
                Ok(_) => assert_eq!(opened.image.expect("an image").0.log_index.0, 3 * STEP),
                Err(_) => assert!([1, 2].contains(&step_of(&checkpoints, &opened))),
            }
        }
    }
}
