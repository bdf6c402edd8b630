use std::ops::RangeInclusive;

use super::FILES_MAX;
use crate::store::sample::{self, Records, dir, sim_parts};
use crate::store::{Checkpoints, Fault, Files, Lost, SimFiles, Sought, StoreError, at_once};

const KEYS_PER_STEP: u64 = 100;
const FILTER_BYTES: u64 = 64 << 10;

fn key(step: u64, number: u64) -> Vec<u8> {
    sample::key(number, step)
}

fn sought(key: &[u8]) -> Sought {
    Sought { made: None, ..sample::item(key) }
}

fn open(disk: &SimFiles) -> Checkpoints {
    sample::open(sim_parts(disk), &dir()).unwrap().0
}

fn write(shard: &Checkpoints, steps: RangeInclusive<u64>, keys: u64) {
    for step in steps {
        let records: Records = (0..keys).map(|n| (key(step, n), vec![1])).collect();
        sample::spill_records(shard, step, &records).unwrap();
        sample::write_image(shard, step).unwrap();
    }
}

fn assert_found(shard: &Checkpoints, steps: RangeInclusive<u64>) {
    for key in steps.flat_map(|step| (0..KEYS_PER_STEP).map(move |n| key(step, n))) {
        assert!(shard.cold.maybe(sought(&key)));
        assert_eq!(shard.cold.get(&key, sought(&key)).unwrap(), Some(vec![1]));
    }
}

#[test]
fn a_key_costs_few_files_and_one_volume_however_many_volumes_there_are() {
    // Without a filter, as when the keys have outgrown it.
    for (filter_bytes, merges) in [(FILTER_BYTES, true), (0, false)] {
        let disk = SimFiles::default();
        let shard = open(&disk);
        for step in 1..=120 {
            write(&shard, step..=step, KEYS_PER_STEP);
            shard.update_key_index(filter_bytes, &mut at_once).unwrap();
            while merges && shard.merge_once(&mut at_once).unwrap().is_some() {}
        }
        let (index, backlog) = shard.cold.key_index();
        assert_eq!((index.entries(), backlog.volumes), (120 * KEYS_PER_STEP, 0));
        assert!(index.files.len() <= FILES_MAX / 2);
        assert_found(&shard, 1..=120);
        let volumes = |key: Vec<u8>| shard.cold.candidates(sought(&key)).unwrap().len();
        assert!((1..=120).all(|step| volumes(key(step, 7)) == 1 && volumes(key(step, 777)) == 0));
        let passed = (0..1_000).filter(|n| shard.cold.maybe(sought(&key(0, *n)))).count();
        assert!(if merges { passed < 5 } else { passed == 1_000 }, "{passed}");

        let again = open(&disk.kill());
        assert_eq!(again.cold.key_index().1.volumes, 0, "a restart keeps the index");
        assert_found(&again, 1..=120);
    }
}

#[test]
fn a_power_cut_in_an_update_hides_no_key() {
    let before = SimFiles::default();
    let shard = open(&before);
    write(&shard, 1..=4, KEYS_PER_STEP);
    shard.update_key_index(FILTER_BYTES, &mut at_once).unwrap();
    // More than one batch.
    write(&shard, 5..=16, KEYS_PER_STEP);
    for op in 0..20 {
        let disk = before.after_power_cut(Lost::Nothing);
        let shard = open(&disk);
        disk.set_fault(disk.ops() + op, Fault::PowerCut);
        let updated = shard.update_key_index(FILTER_BYTES, &mut at_once);
        assert!(updated.is_ok() || op < 19, "every operation is cut");
        for lost in [Lost::Nothing, Lost::Some(1), Lost::Some(2)] {
            let shard = open(&disk.after_power_cut(lost));
            assert_found(&shard, 1..=16);
            shard.update_key_index(FILTER_BYTES, &mut at_once).unwrap();
            assert_found(&shard, 1..=16);
        }
    }
}

#[test]
fn the_index_of_another_history_is_not_trusted() {
    let (disk, other) = (SimFiles::default(), SimFiles::default());
    write(&open(&disk), 1..=4, KEYS_PER_STEP);
    let shard = open(&other);
    write(&shard, 1..=4, KEYS_PER_STEP - 1);
    shard.update_key_index(FILTER_BYTES, &mut at_once).unwrap();
    let path = dir().join("keys-000001");
    disk.create(&path).unwrap().write(&other.content()[&path]).unwrap();

    let shard = open(&disk);
    assert_found(&shard, 1..=4);
    shard.update_key_index(FILTER_BYTES, &mut at_once).unwrap();
    assert_found(&shard, 1..=4);
    assert!(!disk.content().contains_key(&path));
}

#[test]
fn a_damaged_page_is_an_error_and_the_index_is_built_again() {
    let disk = SimFiles::default();
    let shard = open(&disk);
    write(&shard, 1..=4, KEYS_PER_STEP);
    shard.update_key_index(FILTER_BYTES, &mut at_once).unwrap();
    disk.flip(&dir().join("keys-000001"), 5);
    let get = |n| shard.cold.get(&key(1, n), sought(&key(1, n)));
    let results: Vec<_> = (0..KEYS_PER_STEP).map(get).collect();
    assert!(results.iter().any(Result::is_err) && results.iter().flatten().all(Option::is_some));

    let error = shard.scrub(&mut at_once).unwrap_err();
    assert!(matches!(error, StoreError::Corrupt { .. }));
    shard.disown(&error);
    let shard = open(&disk.kill());
    shard.update_key_index(FILTER_BYTES, &mut at_once).unwrap();
    assert_found(&shard, 1..=4);
}
