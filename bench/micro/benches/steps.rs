//! Wall-clock benchmarks of each step that a batch takes on a shard's leader. Run with
//! `cargo bench -p micro`.

use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use actix::{Actor, Context, Handler, Message, System};
use bytes::Bytes;
use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use group_commit::{GroupCommit, Limits, Weight};
use ledger::batch::put_record;
use ledger::{Batch, Decided, GroupId, Image, Ledger, Request, Shards};
use micro::{NOW, RUNS, TRANSFERS_PER_BATCH, bank, filter_of, records, transfers, write_volume};
use shard::{Effect, FrameIn, LeaderState, SessionId};
use storage::log::{LogWriter, Options, RealDisk, Wal, WriterOptions};
use storage::store::{
    Backend, Checkpoints, DiskStore, Files, Interval, LogIndex, LogTimeMs, Parts, RealFiles,
    Summary,
};
use tempfile::TempDir;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const COUNT: u32 = 500;

fn entry(batch: u64) -> Vec<u8> {
    let mut entry = Batch::head(NOW, COUNT).to_vec();
    entry.extend(records(batch));
    entry
}

fn apply(ledger: &mut Ledger, index: u64, batch: &Batch) -> Decided {
    ledger.apply(index, batch, &ledger.begin_fetch())
}

fn codec(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("codec");
    group.throughput(Throughput::Elements(TRANSFERS_PER_BATCH));
    let requests: Vec<Request> = transfers(0).collect();
    group.bench_function("encode records", |bencher| {
        bencher.iter(|| {
            let mut records = Vec::new();
            requests.iter().for_each(|request| put_record(request, &mut records).expect("short"));
            records
        });
    });
    let entry = entry(0);
    group.bench_function("decode a batch", |bencher| {
        bencher.iter(|| Batch::decode(&entry).expect("a batch"));
    });
    group.finish();
}

/// `Ledger::apply` alone, with a new batch in each iteration.
fn ledger(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("ledger");
    group.throughput(Throughput::Elements(TRANSFERS_PER_BATCH));
    let (mut ledger, mut index) = bank();
    let mut batches = (0..).map(|batch| Batch::new(NOW, transfers(batch).collect()));
    group.bench_function("apply", |bencher| {
        bencher.iter_batched(
            || batches.next().expect("the iterator is infinite").expect("a batch"),
            |batch| {
                index = index.wrapping_add(1);
                apply(&mut ledger, index, &batch)
            },
            BatchSize::PerIteration,
        );
    });
    group.finish();
}

/// One uncontended cycle of the group commit: join, seal and land.
fn gather(criterion: &mut Criterion) {
    let weight = |items| Weight { items, bytes: items.saturating_mul(100) };
    let group = GroupCommit::new(Limits {
        waiting_max: weight(65_536),
        batch_max: weight(2_048),
        batches_in_flight_max: 4,
    });
    criterion.bench_function("group commit", |bencher| {
        bencher.iter(|| {
            let joined = group.join((), weight(1)).expect("it is empty");
            let mut driver = joined.driver.expect("there is no other driver");
            let batch = driver.seal().expect("one item is queued");
            assert!(driver.seal().is_none(), "only one item was queued");
            batch.flight.land()
        });
    });
}

/// A frame's path through the leader state: admission, sealing into an entry, and the replies.
fn leader_state(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("leader state");
    group.throughput(Throughput::Elements(TRANSFERS_PER_BATCH));
    let (mut books, index) = bank();
    let batch = Batch::new(NOW, transfers(0).collect()).expect("a batch");
    let decided = apply(&mut books, index.wrapping_add(1), &batch);
    let frame = FrameIn {
        session: SessionId(1),
        id: 1,
        count: COUNT,
        records: records(0).into(),
        deadline_ms: 1_000,
        arrived: Instant::now(),
        in_parts: true,
        lane: group_commit::Lane::default(),
        refusal: None,
    };
    let mut leader_state: LeaderState =
        LeaderState::open(1, Shards::new(1).expect("one shard"), GroupId::single(0));
    group.bench_function("a frame there and back", |bencher| {
        bencher.iter(|| {
            assert!(leader_state.take(&frame, NOW, &books).is_empty(), "nothing is refused");
            let entry = leader_state.seal(NOW).expect("the frame is queued");
            let told = leader_state.landed(entry, Ok(&decided));
            assert!(matches!(told.as_slice(), [Effect::Answer { .. }]), "one answer");
        });
    });
    group.finish();
}

fn log(criterion: &mut Criterion) {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let disk = RealDisk::new(dir.path()).expect("the directory is not locked");
    let (wal, _) = Wal::open(disk, Options::default(), [7; 16]).expect("a new log");
    let log = LogWriter::start(wal, WriterOptions::default());
    let group = log.group(1);
    let body = Bytes::from(entry(0));
    let mut index = 0_u64;
    criterion.bench_function("log commit", |bencher| {
        bencher.iter(|| {
            let (tell, told) = std::sync::mpsc::channel();
            let done = move |result| drop(tell.send(result));
            group.append(vec![(index, body.clone())], Box::new(done));
            index = index.wrapping_add(1);
            told.recv().expect("the callback runs").expect("the disk works");
        });
    });
}

const BATCHES_PER_CHECKPOINT: usize = 200;

/// A shard's checkpoint directory, and the ledger that writes to it.
struct Kept {
    checkpoints: Checkpoints,
    ledger: Ledger,
    index: u64,
    batches: Range<u64>,
    _dir: TempDir,
}

impl Kept {
    fn new() -> Self {
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
        let files: Arc<dyn Files> = Arc::new(RealFiles);
        let store = Arc::new(DiskStore::new(Arc::clone(&files), Backend::Sled));
        let parts = Parts::new(files, store, filter_of, RUNS);
        let opened = Checkpoints::open(&dir.path().join("shard"), parts, |_, _| Ok(()));
        let (ledger, index) = bank();
        let checkpoints = opened.expect("a new directory").0;
        Self { checkpoints, ledger, index, batches: 0..u64::MAX, _dir: dir }
    }

    fn gather(&mut self) -> Image {
        for batch in self.batches.by_ref().take(BATCHES_PER_CHECKPOINT) {
            self.index = self.index.wrapping_add(1);
            let batch = Batch::new(NOW, transfers(batch).collect()).expect("a batch");
            apply(&mut self.ledger, self.index, &batch);
        }
        self.ledger.freeze()
    }

    fn write(&mut self, image: &Image) {
        let newest = self.checkpoints.newest().map_or(0, |newest| newest.log_index.0);
        let interval = Interval {
            first: LogIndex(newest.wrapping_add(1)),
            last: LogIndex(self.index),
            first_ms: LogTimeMs(NOW.0),
            last_ms: LogTimeMs(NOW.0),
        };
        let history = image.history();
        write_volume(&self.checkpoints, interval, history);
        let mut writer = self.checkpoints.begin().expect("there is no other writer");
        for (name, value) in image.pages() {
            writer.page(name, value).expect("the disk works");
        }
        let summary = Summary {
            log_index: LogIndex(self.index),
            meta: Vec::new(),
            records: image.records(),
            digest: image.digest(),
            level: image.level(),
        };
        writer.finish(summary).expect("the disk works");
        self.ledger.evict(image.history().number());
    }
}

/// Background work that competes with the log for CPU: writing a checkpoint, and merging eight
/// volumes into one.
fn volumes(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("volumes");
    group.sample_size(10);
    let transfers = TRANSFERS_PER_BATCH.wrapping_mul(BATCHES_PER_CHECKPOINT as u64);
    group.throughput(Throughput::Elements(transfers));
    let mut kept = Kept::new();
    group.bench_function("checkpoint", |bencher| {
        bencher.iter_custom(|times| {
            let one = |_| {
                let image = kept.gather();
                let begun = Instant::now();
                kept.write(&image);
                begun.elapsed()
            };
            (0..times).map(one).sum()
        });
    });
    group.throughput(Throughput::Elements(transfers.wrapping_mul(8)));
    group.bench_function("merge", |bencher| {
        bencher.iter_custom(|times| {
            let one = |_| {
                let mut kept = Kept::new();
                for _ in 0..8 {
                    let image = kept.gather();
                    kept.write(&image);
                }
                let begun = Instant::now();
                let merged = kept.checkpoints.merge_once(&mut |_| true);
                merged.expect("the disk works").expect("eight volumes trigger a merge");
                begun.elapsed()
            };
            (0..times).map(one).sum()
        });
    });
    group.finish();
}

struct Idle;

impl Actor for Idle {
    type Context = Context<Self>;
}

#[derive(Message)]
#[rtype(result = "usize")]
struct Hop(Bytes);

impl Handler<Hop> for Idle {
    type Result = usize;

    fn handle(&mut self, Hop(frame): Hop, _: &mut Self::Context) -> usize {
        frame.len()
    }
}

/// The round trip of a message to an actor on the same thread, which is how a shard receives
/// frames.
fn hop(criterion: &mut Criterion) {
    let system = System::new();
    let actor = system.block_on(async { Idle.start() });
    let frame = Bytes::from(entry(1));
    criterion.bench_function("actor hop", |bencher| {
        bencher.iter_custom(|times| {
            system.block_on(async {
                let begun = Instant::now();
                for _ in 0..times {
                    let heard = actor.send(Hop(frame.clone())).await;
                    assert_eq!(heard.expect("the actor is running"), frame.len());
                }
                begun.elapsed()
            })
        });
    });
}

criterion_group!(steps, codec, ledger, gather, leader_state, hop, log, volumes);
criterion_main!(steps);
