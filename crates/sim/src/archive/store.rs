//! An object store that stalls, fails, loses answers and objects, and garbles what it returns.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use consensus::simulated::stall;
use consensus::{Fill, ObjectStore};
use runtime::simulated;

use crate::rng::Rng;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Condition {
    Healthy,
    Slow,
    Down,
    /// A write takes effect, and is answered with an error.
    LosesAnswers,
    /// A write is acknowledged and dropped, and a read returns a wrong bit.
    Lies,
}

#[derive(Debug)]
pub(crate) struct Store(Mutex<State>);

#[derive(Debug)]
struct State {
    objects: BTreeMap<String, Vec<u8>>,
    condition: Condition,
    rng: Rng,
}

impl Store {
    pub(crate) fn new(seed: u64) -> Self {
        let rng = Rng::of(seed, "archive");
        Self(State { objects: BTreeMap::new(), condition: Condition::Healthy, rng }.into())
    }

    /// Changes the store's condition at random until `until`, and then heals it.
    pub(crate) async fn harm(&self, until: Duration) {
        use Condition::{Down, Healthy, Lies, LosesAnswers, Slow};
        while simulated::elapsed() < until {
            let lasts = {
                let mut state = self.state();
                let fault = state.rng.pick(&[Slow, Down, LosesAnswers, Lies]);
                state.condition = fault.filter(|_| state.rng.happens(400)).unwrap_or(Healthy);
                state.rng.time(50, 600)
            };
            simulated::sleep(lasts).await;
        }
        self.state().condition = Healthy;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn request<T>(&self, serve: impl FnOnce(&mut State) -> io::Result<T>) -> io::Result<T> {
        let mut state = self.state();
        let is_slow = matches!(state.condition, Condition::Slow | Condition::LosesAnswers);
        stall(state.rng.time(0, if is_slow { 700 } else { 0 }));
        let condition = state.condition;
        match condition {
            Condition::Down => Err(io::ErrorKind::ConnectionRefused.into()),
            Condition::LosesAnswers if state.rng.happens(500) => {
                serve(&mut state).and(Err(io::ErrorKind::TimedOut.into()))
            }
            _ => serve(&mut state),
        }
    }
}

impl ObjectStore for Store {
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        self.request(|state| {
            let object = state.objects.get(name).ok_or(io::ErrorKind::NotFound)?;
            let place = |offset| usize::try_from(offset).unwrap_or(usize::MAX);
            let bytes = object.get(place(range.start)..place(range.end));
            let mut bytes = bytes.ok_or(io::ErrorKind::UnexpectedEof)?.to_vec();
            let wrong = place(state.rng.below(bytes.len() as u64));
            if let Some(byte) = bytes.get_mut(wrong).filter(|_| state.condition == Condition::Lies)
            {
                *byte ^= 1;
            }
            Ok(bytes)
        })
    }

    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        self.read(name, range)
    }

    fn write(&self, name: &str, fill: &mut Fill<'_>) -> io::Result<()> {
        let mut bytes = Vec::new();
        fill(&mut bytes)?;
        self.request(|state| {
            if state.condition != Condition::Lies {
                let before = state.objects.insert(name.to_owned(), bytes.clone());
                assert!(before.is_none_or(|before| before == bytes), "{name} was changed");
            }
            Ok(())
        })
    }

    fn prepare(&self) -> io::Result<()> {
        self.request(|_| Ok(()))
    }
}
