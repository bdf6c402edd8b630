//! Reads of the archive for callers that wait.
//!
//! Readers of the same bytes share one *fetch*. Fetches wait in a queue for a bounded number of
//! threads, and those with a reader go before those that only read ahead. A request that is slow is
//! sent a second time, and the first answer counts.
//!
//! One slow answer says nothing about the store. It counts as *silent* only if it answers nothing,
//! not even a request for its marker. Reads then fail at once, because a batch waits for the reads
//! of its reversals. The marker is asked for until the store answers again.

use std::collections::{HashMap, VecDeque};
use std::io;
use std::ops::Range;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use consensus::Keep;

use super::Client;
use super::binding::MARKER;

/// How long a reader waits for a store that works.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The store gives up an attempt after half of this.
pub(super) const PATIENCE: Duration = Duration::from_secs(8);

/// A request is sent again after this long: several times a distant store's latency.
const REPEAT_AFTER: Duration = Duration::from_millis(500);

/// Below a gateway's two seconds for one attempt, so that the caller learns the cause.
const SILENCE_MAX: Duration = Duration::from_millis(1_500);

const PROBE_EVERY: Duration = Duration::from_millis(250);

/// How often a reader considers the above.
const TICK: Duration = Duration::from_millis(100);

/// Requests at once. Each has a thread, and at most 256 KiB.
const REQUESTS_MAX: usize = 256;

/// Each reader blocks a thread of the pool that apply uses too, which has 512. Gateways retry for
/// those that find no room.
const READERS_MAX: usize = 256;

/// With this many fetches, nothing more is read ahead.
const FETCHES_MAX: usize = 16_384;

type Key = (String, Range<u64>);

struct Fetch {
    key: Key,
    /// When its first request was sent.
    sent: OnceLock<Instant>,
    /// Set once it is queued for a second request.
    repeated: OnceLock<()>,
    keep: Mutex<Option<Keep>>,
    result: OnceLock<io::Result<Vec<u8>>>,
    done: Condvar,
}

enum Job {
    First(Arc<Fetch>),
    Second(Arc<Fetch>),
    Probe,
}

#[derive(Default)]
struct State {
    fetches: HashMap<Key, Arc<Fetch>>,
    awaited: VecDeque<Job>,
    ahead: VecDeque<Job>,
    threads: usize,
    readers: usize,
    /// When the store last gave an answer in time.
    answered: Option<Instant>,
    probed: Option<Instant>,
    is_silent: bool,
}

pub(super) struct Reads {
    client: Arc<Client>,
    state: Mutex<State>,
}

impl State {
    fn fetch(&mut self, name: &str, range: Range<u64>) -> Arc<Fetch> {
        let fetch = self.fetches.entry((name.to_owned(), range)).or_insert_with_key(|key| {
            let (sent, repeated, keep, result, done) = Default::default();
            Arc::new(Fetch { key: key.clone(), sent, repeated, keep, result, done })
        });
        Arc::clone(fetch)
    }
}

impl Reads {
    pub(super) fn new(client: Arc<Client>) -> Arc<Self> {
        Arc::new(Self { client, state: Mutex::default() })
    }

    pub(super) fn is_awaited(&self) -> bool {
        self.state().readers > 0
    }

    pub(super) fn read_ahead(self: &Arc<Self>, name: &str, range: Range<u64>, keep: Keep) {
        let mut state = self.state();
        let is_known = state.fetches.contains_key(&(name.to_owned(), range.clone()));
        if !is_known && !state.is_silent && state.fetches.len() < FETCHES_MAX {
            let fetch = state.fetch(name, range);
            *fetch.keep.lock().unwrap_or_else(PoisonError::into_inner) = Some(keep);
            state.ahead.push_back(Job::First(fetch));
            self.add_thread(&mut state);
        }
    }

    pub(super) fn read(self: &Arc<Self>, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        let (mut state, begun) = (self.state(), Instant::now());
        if state.is_silent {
            return Err(self.client.no_answer(SILENCE_MAX));
        }
        if state.readers >= READERS_MAX {
            return Err(io::ErrorKind::ResourceBusy.into());
        }
        let fetch = state.fetch(name, range);
        if fetch.sent.get().is_none() {
            state.awaited.push_back(Job::First(Arc::clone(&fetch)));
            self.add_thread(&mut state);
        }
        state.readers = state.readers.saturating_add(1);
        while fetch.result.get().is_none() && !state.is_silent && begun.elapsed() < WAIT_MAX {
            self.press(&mut state, &fetch, begun);
            state = fetch.done.wait_timeout(state, TICK).unwrap_or_else(PoisonError::into_inner).0;
        }
        state.readers = state.readers.saturating_sub(1);
        let is_silent = state.is_silent;
        drop(state);
        match fetch.result.get() {
            Some(Ok(bytes)) => Ok(bytes.clone()),
            Some(Err(why)) => Err(io::Error::new(why.kind(), why.to_string())),
            None if is_silent => Err(self.client.no_answer(SILENCE_MAX)),
            None => Err(io::ErrorKind::ResourceBusy.into()),
        }
    }

    /// Does what is due for a fetch whose reader has waited since `begun`.
    fn press(self: &Arc<Self>, state: &mut State, fetch: &Arc<Fetch>, begun: Instant) {
        let is_slow = fetch.sent.get().is_some_and(|sent| sent.elapsed() >= REPEAT_AFTER);
        if is_slow && fetch.repeated.set(()).is_ok() {
            state.awaited.push_back(Job::Second(Arc::clone(fetch)));
            self.add_thread(state);
        }
        let silence = state.answered.map_or(begun, |at| at.max(begun)).elapsed();
        if silence >= SILENCE_MAX {
            let reads = Arc::clone(self);
            state.is_silent = spawn(move || reads.probe_until_answered());
        } else if silence >= REPEAT_AFTER {
            self.probe(state);
        }
    }

    fn probe(self: &Arc<Self>, state: &mut State) {
        let is_queued = matches!(state.awaited.front(), Some(Job::Probe));
        if !is_queued && state.probed.is_none_or(|at| at.elapsed() >= PROBE_EVERY) {
            state.probed = Some(Instant::now());
            state.awaited.push_front(Job::Probe);
            self.add_thread(state);
        }
    }

    fn probe_until_answered(self: &Arc<Self>) {
        loop {
            let mut state = self.state();
            if !state.is_silent {
                return;
            }
            self.probe(&mut state);
            drop(state);
            std::thread::sleep(PROBE_EVERY);
        }
    }

    fn add_thread(self: &Arc<Self>, state: &mut State) {
        let reads = Arc::clone(self);
        if state.threads < REQUESTS_MAX && spawn(move || reads.work()) {
            state.threads = state.threads.saturating_add(1);
        }
    }

    fn work(&self) {
        while let Some(job) = self.next_job() {
            let begun = Instant::now();
            match job {
                Job::Probe if self.client.note(MARKER).is_ok() => self.heard(begun),
                Job::First(fetch) if fetch.sent.set(begun).is_ok() => self.request(&fetch),
                Job::Second(fetch) if fetch.result.get().is_none() => self.request(&fetch),
                Job::Probe | Job::First(_) | Job::Second(_) => {}
            }
        }
    }

    /// `None` ends the calling thread's work.
    fn next_job(&self) -> Option<Job> {
        let mut state = self.state();
        let job = state.awaited.pop_front().or_else(|| state.ahead.pop_front());
        state.threads = state.threads.saturating_sub(job.is_none().into());
        job
    }

    fn request(&self, fetch: &Fetch) {
        let (begun, (name, range)) = (Instant::now(), &fetch.key);
        let result = if self.state().is_silent {
            Err(self.client.no_answer(SILENCE_MAX))
        } else {
            self.client.read(name, range.clone())
        };
        if let Ok(bytes) = &result {
            self.heard(begun);
            let keep = fetch.keep.lock().unwrap_or_else(PoisonError::into_inner).take();
            keep.into_iter().for_each(|keep| keep(bytes));
        }
        let mut state = self.state();
        if fetch.result.set(result).is_ok() {
            state.fetches.remove(&fetch.key);
            fetch.done.notify_all();
        }
    }

    fn heard(&self, asked: Instant) {
        if asked.elapsed() < SILENCE_MAX {
            let mut state = self.state();
            (state.answered, state.is_silent) = (Some(Instant::now()), false);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether the thread has started.
fn spawn(work: impl FnOnce() + Send + 'static) -> bool {
    std::thread::Builder::new().name("archive".to_owned()).spawn(work).is_ok()
}
