//! Runs tasks on the calling thread, in an order that depends on nothing but the tasks.
//!
//! Tasks take turns in the order in which they were woken. Computation takes no time: the clock
//! stands still until every task waits, and then jumps to the next alarm.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Wake, Waker};

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use super::clock::Clock;

/// More turns than this at one instant mean that a task spins, and that time would never pass.
const TURNS_AT_ONCE_MAX: u32 = 100_000;

/// The id of the future that [`run`] was given.
const ROOT: u64 = 0;

thread_local! {
    static WORLD: RefCell<Option<World>> = const { RefCell::new(None) };
}

/// The state of one run.
pub(super) struct World {
    pub(super) clock: Clock,
    pub(super) rng: Xoshiro256PlusPlus,
    /// All tasks but the one whose turn it is.
    tasks: BTreeMap<u64, Task>,
    last_id: u64,
    woken: Arc<Woken>,
}

struct Task {
    future: Pin<Box<dyn Future<Output = ()>>>,
    waker: Waker,
}

/// The tasks that wait for a turn. It is apart from [`World`] because a waker must be `Send`.
#[derive(Default)]
struct Woken(Mutex<VecDeque<Arc<Ticket>>>);

impl Woken {
    fn lock(&self) -> MutexGuard<'_, VecDeque<Arc<Ticket>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a task's first turn, and returns its waker.
    fn admit(self: &Arc<Self>, id: u64) -> Waker {
        let ticket = Ticket { id, is_queued: AtomicBool::new(false), woken: Arc::downgrade(self) };
        let waker = Waker::from(Arc::new(ticket));
        waker.wake_by_ref();
        waker
    }

    fn next(&self) -> Option<u64> {
        let ticket = self.lock().pop_front()?;
        ticket.is_queued.store(false, Ordering::Relaxed);
        Some(ticket.id)
    }
}

struct Ticket {
    id: u64,
    is_queued: AtomicBool,
    woken: Weak<Woken>,
}

impl Wake for Ticket {
    fn wake(self: Arc<Self>) {
        if !self.is_queued.swap(true, Ordering::Relaxed)
            && let Some(woken) = self.woken.upgrade()
        {
            woken.lock().push_back(self);
        }
    }
}

/// Gives access to the current run. `access` must not poll or drop a future.
pub(super) fn with_world<T>(access: impl FnOnce(&mut World) -> T) -> T {
    try_with_world(access).expect("simulated tasks, time and randomness exist only inside a run")
}

pub(super) fn try_with_world<T>(access: impl FnOnce(&mut World) -> T) -> Option<T> {
    WORLD.try_with(|world| world.borrow_mut().as_mut().map(access)).ok().flatten()
}

pub(super) fn spawn(future: impl Future<Output = ()> + 'static) {
    with_world(|world| {
        world.last_id = world.last_id.strict_add(1);
        let waker = world.woken.admit(world.last_id);
        world.tasks.insert(world.last_id, Task { future: Box::pin(future), waker });
    });
}

/// Runs until `root` completes, and then drops the remaining tasks.
pub(super) fn run<T>(seed: u64, root: impl Future<Output = T>) -> T {
    let woken = Arc::new(Woken::default());
    let outer = WORLD.replace(Some(World {
        clock: Clock::default(),
        rng: Xoshiro256PlusPlus::seed_from_u64(seed),
        tasks: BTreeMap::new(),
        last_id: ROOT,
        woken: Arc::clone(&woken),
    }));
    let _teardown = Teardown { outer };
    let (mut root, waker) = (pin!(root), woken.admit(ROOT));
    loop {
        for (turn, id) in (0..).zip(std::iter::from_fn(|| woken.next())) {
            assert!(turn < TURNS_AT_ONCE_MAX, "a task spins, so simulated time cannot pass");
            if id != ROOT {
                give_turn(id);
            } else if let Poll::Ready(output) = root.as_mut().poll(&mut Context::from_waker(&waker))
            {
                return output;
            }
        }
        let has_rung = with_world(|world| world.clock.ring_next());
        assert!(has_rung, "deadlock: every task waits, and none of them for the clock");
    }
}

/// A panic ends only its task, as in tokio.
fn give_turn(id: u64) {
    let Some(mut task) = with_world(|world| world.tasks.remove(&id)) else { return };
    let poll = || task.future.as_mut().poll(&mut Context::from_waker(&task.waker));
    if matches!(catch_unwind(AssertUnwindSafe(poll)), Ok(Poll::Pending)) {
        with_world(|world| world.tasks.insert(id, task));
    }
}

/// Drops the tasks while the run still exists, since a destructor may read the clock or spawn.
struct Teardown {
    outer: Option<World>,
}

impl Drop for Teardown {
    fn drop(&mut self) {
        while let Some(task) = with_world(|world| world.tasks.pop_first()) {
            drop(task);
        }
        WORLD.set(self.outer.take());
    }
}
