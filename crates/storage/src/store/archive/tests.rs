use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;
use crate::store::sample::{self, Records, STEP, dir, sim_parts};
use crate::store::{
    Fault, Fill, Format, Lost, ObjectStore, Page, Parts, SimFiles, Sought, Tiers, at_once,
};

#[derive(Debug, Default)]
struct Store {
    objects: Mutex<BTreeMap<String, Vec<u8>>>,
    reads: AtomicUsize,
}

impl ObjectStore for Store {
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        self.download(name, range)
    }

    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        let objects = self.objects.lock().unwrap();
        let bytes = objects.get(name).ok_or(io::ErrorKind::NotFound)?.iter().zip(0..);
        Ok(bytes.filter(|(_, at)| range.contains(at)).map(|(byte, _)| *byte).collect())
    }

    fn write(&self, name: &str, fill: &mut Fill<'_>) -> io::Result<()> {
        let mut bytes = Vec::new();
        fill(&mut bytes)?;
        self.objects.lock().unwrap().insert(name.to_owned(), bytes);
        Ok(())
    }

    fn prepare(&self) -> io::Result<()> {
        Ok(())
    }
}

const PACK: Pack = |records, to| records.iter().try_for_each(|(key, value)| to.add(key, value));

/// The last step of each replica.
const STEPS: u8 = 6;

fn sought(key: &[u8]) -> Sought {
    let is_archivable = key[0] == b'p';
    Sought { is_archivable, ..sample::item(if is_archivable { b"p" } else { key }) }
}

/// Each step has an outcome, which stays, and a posting.
fn records(steps: impl Iterator<Item = u8>) -> Records {
    steps.flat_map(|step| b"op".map(|kind| (vec![kind, step], vec![step; 30]))).collect()
}

fn open(disk: &SimFiles, store: &Arc<Store>) -> Checkpoints {
    let tiers = Tiers::new(1 << 20, &[b"p"], Some(store.clone()));
    let parts = Parts { tiers, filter_of: |key, _| Some(sought(key)), ..sim_parts(disk) };
    sample::open(parts, &dir()).unwrap().0
}

/// A replica whose volumes have `len` steps each.
fn replica(store: &Arc<Store>, len: u8, change: fn(&mut Records)) -> (SimFiles, Checkpoints) {
    let disk = SimFiles::default();
    let shard = open(&disk, store);
    for last in (len..=STEPS).step_by(len.into()) {
        let first = last + 1 - len;
        let mut records = records(first..=last);
        change(&mut records);
        let interval = sample::interval(first.into()).until(sample::interval(last.into()));
        let spilled = shard.spill(interval, Format::Plain, 20, |volume| {
            PACK(&Vec::from_iter(records), volume).map(|()| (first..=last).map(u128::from).sum())
        });
        spilled.and_then(|()| sample::write_image(&shard, last.into())).unwrap();
    }
    shard.update_key_index(1 << 10, &mut at_once).unwrap();
    (disk, shard)
}

/// A store with an object of the first four steps.
fn uploaded() -> (Arc<Store>, Object) {
    let store = Arc::default();
    let (_, leader) = replica(&store, 2, |_| {});
    let object = leader.upload(&leader.cold.volumes()[..2], "shard", &mut at_once);
    (store, object.unwrap())
}

fn drop_archived(shard: &Checkpoints, object: &Object) -> Result<(), StoreError> {
    shard.drop_archived(object, LogIndex(u64::from(STEPS) * STEP), PACK, &mut at_once)
}

fn outcomes(shard: &Checkpoints) -> Vec<Page> {
    let get = |key: Vec<u8>| Some((key.clone(), shard.cold.get(&key, sought(&key)).unwrap()?));
    (1..=STEPS).filter_map(|step| get(vec![b'o', step])).collect()
}

fn postings(shard: &Checkpoints) -> Result<Vec<Page>, StoreError> {
    shard.cold.scan(b"p"..b"q", 0..=u64::MAX, sought(b"p"), 100)
}

fn assert_whole(shard: &Checkpoints) {
    let all = [outcomes(shard), postings(shard).unwrap()].concat();
    assert_eq!(all, Vec::from_iter(records(1..=STEPS)));
    assert_eq!(shard.cold.volumes().iter().map(|it| it.facts().digest).sum::<u128>(), 21);
}

#[test]
fn a_replica_drops_exactly_the_objects_postings_wherever_its_volumes_end() {
    for len in [1, 2, 3, 6] {
        let (store, object) = uploaded();
        let (disk, shard) = replica(&store, len, |_| {});
        drop_archived(&shard, &object).unwrap();
        let local = sample::all_of(&shard.cold).into_keys().filter(|key| key[0] == b'p');
        assert_eq!(Vec::from_iter(local), [[b'p', 5], [b'p', 6]]);
        assert_eq!(shard.cold.scan_rev(b"q", b"p", None, 2).unwrap().len(), 2);
        assert_eq!(store.reads.load(Ordering::Relaxed), 0, "a full page reads no further");
        assert_whole(&shard);
        assert_eq!(store.reads.load(Ordering::Relaxed), 1);

        assert_eq!(shard.holds_archived_files(), len < STEPS, "for replaying the earlier steps");
        sample::write_image(&shard, 7).unwrap();
        let files = disk.content().into_keys().filter(|it| it.to_string_lossy().contains(PREFIX));
        assert_eq!(files.count(), shard.cold.volumes().len());
        shard.scrub(&mut at_once).unwrap();
    }
}

#[test]
fn nothing_is_dropped_for_an_object_that_differs() {
    let (store, object) = uploaded();
    let changes: [fn(&mut Records); 3] = [
        |records| records.values_mut().for_each(|value| value[0] ^= 1),
        |records| drop(records.remove([b'p', 4].as_slice())),
        |records| {
            records.extend(
                records.contains_key([b'p', 1].as_slice()).then(|| (vec![b'p', 0], vec![])),
            );
        },
    ];
    for change in changes {
        let (disk, shard) = replica(&store, 2, change);
        let before = disk.content();
        let error = drop_archived(&shard, &object).unwrap_err().to_string();
        assert!(error.ends_with("differs from this replica's history"), "{error}");
        assert_eq!(disk.content(), before);
    }
}

#[test]
fn a_damaged_or_missing_object_is_named_and_keys_are_still_found() {
    let (store, object) = uploaded();
    let [(_, done), (_, behind)] = [1, 3].map(|len| replica(&store, len, |_| {}));
    drop_archived(&done, &object).unwrap();
    let whole = store.objects.lock().unwrap().remove(&object.name).unwrap();
    let mut flipped = whole.clone();
    flipped[20] ^= 1;
    for (bytes, what) in
        [(None, "missing"), (Some(flipped), "damaged"), (Some(whole[..20].to_vec()), "damaged")]
    {
        store.objects.lock().unwrap().extend(bytes.map(|bytes| (object.name.clone(), bytes)));
        let expected = format!("archive object {} is {what}", object.name);
        assert_eq!(postings(&done).unwrap_err().to_string(), expected);
        assert_eq!(outcomes(&done).len(), usize::from(STEPS));
        assert_eq!(drop_archived(&behind, &object).unwrap_err().to_string(), expected);
        assert_whole(&behind);
    }
    store.objects.lock().unwrap().insert(object.name, whole);
    assert_whole(&done);
}

#[test]
fn a_power_cut_while_dropping_loses_nothing() {
    let (store, object) = uploaded();
    for op in 0..30 {
        let (disk, shard) = replica(&store, 3, |_| {});
        disk.set_fault(disk.ops() + op, Fault::PowerCut);
        assert!(drop_archived(&shard, &object).is_ok() || op < 29, "every operation is cut");
        for lost in [Lost::Nothing, Lost::Some(1), Lost::Some(2), Lost::Some(3)] {
            let shard = open(&disk.after_power_cut(lost), &store);
            assert_whole(&shard);
            if !shard.cold.volumes()[0].is_archived() {
                drop_archived(&shard, &object).unwrap();
                assert_whole(&shard);
            }
        }
    }
}
