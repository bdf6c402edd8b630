//! The lock that lets one cluster command run at a time.
//!
//! A command takes the lock on every node that it reaches, and renews it while it runs. The lock is
//! in memory and not in the directory, because commands must also work on a cluster that cannot
//! commit. A restarted node gets it back with the next renewal.
//!
//! The lock keeps plans from going stale. Safety does not rest on it: each leader checks each change.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tonic::{Request, Status};
use wire::AdminError;
use wire::command_lock::{COMMAND_ID, LAPSES_AFTER};
use wire::proto::cluster::RunningCommand;

/// How many displaced commands are remembered. Most of them are dead.
const DISPLACED_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct CommandLock(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// It stays after it has lapsed, so that its command can go on if no other came in between.
    held: Option<Held>,
    /// The commands whose lapsed lock another took, and that other. Their plans are stale.
    displaced: VecDeque<(u64, String)>,
}

#[derive(Debug)]
struct Held {
    command: u64,
    holder: String,
    taken: Instant,
    renewed: Instant,
}

/// The command that makes a call. A gateway names none.
pub(super) fn command_of<T>(call: &Request<T>) -> Option<u64> {
    call.metadata().get(COMMAND_ID)?.to_str().ok()?.parse().ok()
}

impl CommandLock {
    /// Refuses a change while another command runs.
    pub(super) fn admit(&self, command: Option<u64>, now: Instant) -> Result<(), Status> {
        self.state().admit(command, now)
    }

    /// Takes or renews the lock. Returns whether it took it.
    pub(super) fn hold(&self, command: u64, holder: String, now: Instant) -> Result<bool, Status> {
        let mut state = self.state();
        state.admit(Some(command), now)?;
        if let Some(held) = state.held.as_mut().filter(|held| held.command == command) {
            held.renewed = now;
            return Ok(false);
        }
        let held = Held { command, holder: holder.clone(), taken: now, renewed: now };
        if let Some(lapsed) = state.held.replace(held) {
            state.displaced.push_front((lapsed.command, holder));
            state.displaced.truncate(DISPLACED_MAX);
        }
        Ok(true)
    }

    /// Returns whether the command held the lock.
    pub(super) fn release(&self, command: u64) -> bool {
        self.state().held.take_if(|held| held.command == command).is_some()
    }

    pub(super) fn running(&self, now: Instant) -> Option<RunningCommand> {
        let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        self.state().running(now).map(|held| RunningCommand {
            holder: held.holder.clone(),
            held_ms: ms(now.saturating_duration_since(held.taken)),
            idle_ms: ms(now.saturating_duration_since(held.renewed)),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn running(&self, now: Instant) -> Option<&Held> {
        self.held.as_ref().filter(|held| now.saturating_duration_since(held.renewed) < LAPSES_AFTER)
    }

    fn admit(&self, command: Option<u64>, now: Instant) -> Result<(), Status> {
        let other = self.running(now).filter(|held| Some(held.command) != command);
        let displaced = self.displaced.iter().find(|(displaced, _)| Some(*displaced) == command);
        let message = match (other, displaced) {
            (Some(held), _) => format!("another command is running: {}", held.holder),
            (None, Some((_, by))) => format!("another command has run meanwhile: {by}"),
            (None, None) => return Ok(()),
        };
        Err(wire::status::admin_error_saying(AdminError::ChangeUnderWay { shard: 0 }, message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn later(now: Instant) -> Instant {
        now.checked_add(LAPSES_AFTER).unwrap()
    }

    #[test]
    fn only_the_holder_changes_anything_until_it_releases_the_lock() {
        let (lock, now) = (CommandLock::default(), Instant::now());
        assert!(lock.hold(1, "first".into(), now).unwrap());
        assert!(lock.admit(Some(1), now).is_ok());
        for other in [Some(2), None] {
            let refused = lock.admit(other, now).unwrap_err();
            assert_eq!(refused.message(), "another command is running: first");
        }
        assert!(lock.hold(2, "second".into(), now).is_err() && !lock.release(2));
        assert!(lock.release(1) && lock.admit(None, now).is_ok());
    }

    #[test]
    fn a_lapsed_command_goes_on_only_if_no_other_came_in_between() {
        let (lock, now) = (CommandLock::default(), Instant::now());
        lock.hold(1, "first".into(), now).unwrap();
        let now = later(now);
        assert!(lock.running(now).is_none() && lock.admit(None, now).is_ok());
        assert!(!lock.hold(1, "first".into(), now).unwrap());

        let now = later(now);
        assert!(lock.hold(2, "second".into(), now).unwrap() && lock.release(2));
        let refused = lock.admit(Some(1), now).unwrap_err();
        assert_eq!(refused.message(), "another command has run meanwhile: second");
        assert!(lock.hold(1, "first".into(), now).is_err());
    }
}
