//! The virtual clock of a run, and the futures that wait for it.

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::executor::{try_with_world, with_world};
use crate::Late;

/// A reading of the virtual clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(Duration);

impl Moment {
    /// When a run begins. It is not zero, because openraft subtracts leases from the present.
    pub(super) const START: Self = Self(Duration::from_secs(1 << 20));
}

impl openraft_rt::Instant for Moment {
    fn now() -> Self {
        with_world(|world| world.clock.now)
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for Moment {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration))
    }
}

impl Sub<Duration> for Moment {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(duration))
    }
}

impl Sub for Moment {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl AddAssign<Duration> for Moment {
    fn add_assign(&mut self, duration: Duration) {
        *self = self.add(duration);
    }
}

impl SubAssign<Duration> for Moment {
    fn sub_assign(&mut self, duration: Duration) {
        *self = self.sub(duration);
    }
}

/// Alarms for the same moment ring in the order in which they were created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Alarm {
    at: Moment,
    number: u64,
}

pub(super) struct Clock {
    now: Moment,
    alarms: BTreeMap<Alarm, Waker>,
    last_number: u64,
}

impl Default for Clock {
    fn default() -> Self {
        Self { now: Moment::START, alarms: BTreeMap::new(), last_number: 0 }
    }
}

impl Clock {
    /// Jumps to the next moment that has alarms, and rings them. False if no alarm is set.
    pub(super) fn ring_next(&mut self) -> bool {
        let Some((next, _)) = self.alarms.first_key_value() else { return false };
        self.now = next.at;
        while let Some(due) = self.alarms.first_entry().filter(|alarm| alarm.key().at == self.now) {
            due.remove().wake();
        }
        true
    }
}

/// Completes when the clock has reached a moment.
#[derive(Debug)]
#[must_use = "a sleep does nothing unless it is awaited"]
pub struct Sleep(Alarm);

impl Sleep {
    pub(super) fn until(at: Moment) -> Self {
        with_world(|world| {
            let clock = &mut world.clock;
            clock.last_number = clock.last_number.strict_add(1);
            Self(Alarm { at, number: clock.last_number })
        })
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        with_world(|world| {
            if world.clock.now >= self.0.at {
                return Poll::Ready(());
            }
            world.clock.alarms.insert(self.0, context.waker().clone());
            Poll::Pending
        })
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        try_with_world(|world| world.clock.alarms.remove(&self.0));
    }
}

/// A future with a deadline. If it is ready at the deadline, it succeeds.
#[derive(Debug)]
pub struct Timeout<F> {
    doing: Pin<Box<F>>,
    deadline: Sleep,
}

impl<F> Timeout<F> {
    pub(super) fn at(deadline: Moment, doing: F) -> Self {
        Self { doing: Box::pin(doing), deadline: Sleep::until(deadline) }
    }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Late>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.doing.as_mut().poll(context) {
            Poll::Ready(done) => Poll::Ready(Ok(done)),
            Poll::Pending => Pin::new(&mut self.deadline).poll(context).map(|()| Err(Late)),
        }
    }
}

impl fmt::Display for Late {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the deadline has passed")
    }
}
