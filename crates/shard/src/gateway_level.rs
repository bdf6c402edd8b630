//! Keeps a gateway from serving at a feature level that it does not know.
//!
//! Frames and reads state the highest level that their gateway knows. A gateway applies some rules
//! itself, so a leader refuses its frames once the cluster's level is higher. A raise is refused in
//! turn while such a gateway runs, because it would stop that gateway's payments.
//!
//! Gateways of the floor's release state no level. They are served at the floor, except just after
//! a raise to it: a payment that they began below it names no [other key](ledger::Feature::OtherScopes),
//! so the same call could also pay through a newer gateway.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use ledger::Command;
use ledger::batch::{get_record, records};
use ledger::directory::{Name, Record};
use ledger::feature::{LEVEL_FLOOR, LEVEL_MAX};
use wire::Failure;
use wire::proto::cluster::Frame;

/// Well above the longest deadline of a call.
const IN_FLIGHT_MS: u64 = 10 * 60 * 1_000;

/// How often a leader logs that it refuses a gateway.
const WARN_EVERY_MS: u64 = 60_000;

/// A gateway reads the directory every second, and a read may take two. One that has not read for this long has stopped.
const SILENCE: Duration = Duration::from_secs(4);

/// The level of a frame's gateway, or 0 if it must not be served. `is_settled` tells whether the last raise is long enough ago.
pub(crate) fn of_frame(frame: &Frame, is_settled: impl FnOnce() -> bool) -> u32 {
    match frame {
        // Priorities came with the floor's release.
        Frame { level: 0, priority: 1.., .. } if is_settled() => LEVEL_FLOOR,
        _ => frame.level,
    }
}

/// Checks that a replica at `level` may answer a read of a gateway that has stated `known`.
pub(crate) fn check_read(known: u32, level: u32) -> Result<(), Failure> {
    if level < LEVEL_FLOOR {
        Err(Failure::Upgrading)
    } else if known.max(LEVEL_FLOOR) < level {
        Err(Failure::GatewayTooOld)
    } else {
        Ok(())
    }
}

/// What a group's leader asks of gateways. Times are the node's uptime.
#[derive(Debug, Default)]
pub(crate) struct Gateways {
    /// The highest level of the group's shards.
    pub(crate) level: u32,
    /// Covers a node without a replica of the meta group, which alone has the mark of a recent raise.
    floor_served_from_ms: u64,
    warn_at_ms: u64,
}

impl Gateways {
    pub(crate) const fn note_old_data(&mut self, now_ms: u64) {
        self.floor_served_from_ms = now_ms.saturating_add(IN_FLIGHT_MS);
    }

    /// The failure for a gateway that knows levels up to `known`, if it is too old.
    #[inline]
    pub(crate) fn refusal(&mut self, known: u32, now_ms: u64) -> Option<Failure> {
        let needed = self.level.max(LEVEL_FLOOR);
        let is_early = known == LEVEL_FLOOR && now_ms < self.floor_served_from_ms;
        (known < needed || is_early).then(|| self.refuse(known, now_ms))
    }

    #[cold]
    fn refuse(&mut self, known: u32, now_ms: u64) -> Failure {
        if now_ms >= self.warn_at_ms {
            self.warn_at_ms = now_ms.saturating_add(WARN_EVERY_MS);
            tracing::warn!("refusing a gateway of an older release; restart it with this release");
        }
        too_old(known)
    }
}

/// A sender that states no level cannot read the exact failure. Its advice for the other one is to upgrade it.
const fn too_old(known: u32) -> Failure {
    if known > LEVEL_FLOOR { Failure::GatewayTooOld } else { Failure::PeerBehind }
}

/// What a node has seen of the gateways that read the directory from it.
#[derive(Debug, Default)]
pub(crate) struct Readers(Mutex<Seen>);

#[derive(Debug, Default)]
struct Seen {
    /// The meta group's term, and since when this node has watched it.
    term: Option<(u64, Instant)>,
    /// The level of the last gateway of an older release, and when it read.
    old: Option<(u32, Instant)>,
}

impl Seen {
    /// For how long this term has been watched.
    fn watch(&mut self, term: u64, now: Instant) -> Duration {
        self.term.take_if(|(seen, _)| *seen != term);
        now.saturating_duration_since(self.term.get_or_insert((term, now)).1)
    }
}

impl Readers {
    pub(crate) fn note(&self, known: u32, term: u64, now: Instant) {
        let mut seen = self.seen();
        seen.watch(term, now);
        if known < LEVEL_MAX {
            seen.old = Some((known, now));
        }
    }

    /// Checks that a frame for the meta group does not raise the level above that of a running gateway.
    pub(crate) fn check_raise(
        &self,
        frame: &Frame,
        term: u64,
        now: Instant,
    ) -> Result<(), Failure> {
        let requests = records(&frame.records).map_while(|it| get_record(it.ok()?, 0).ok());
        let levels = requests.filter_map(|request| match request.command.bare() {
            Command::Direct { name: Name::Level, record: Record::Level(level), .. } => Some(*level),
            _ => None,
        });
        let Some(level) = levels.max().filter(|it| *it > LEVEL_FLOOR) else { return Ok(()) };
        let mut seen = self.seen();
        let running = seen.old.filter(|(_, at)| now.saturating_duration_since(*at) < SILENCE);
        if frame.level < level.min(LEVEL_MAX) || running.is_some_and(|(known, _)| known < level) {
            Err(too_old(frame.level))
        } else if seen.watch(term, now) < SILENCE {
            // Gateways may not have found the new leader yet.
            Err(Failure::NoLeader)
        } else {
            Ok(())
        }
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        // Each update is one assignment, so a poisoned lock still has consistent data.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use ledger::batch::put_record;
    use ledger::{AccountId, Key, Request, TenantId};

    use super::*;

    #[test]
    fn a_gateway_without_a_level_is_served_only_if_it_is_of_the_floor_and_no_raise_is_recent() {
        let level = |level, priority, is_settled| {
            of_frame(&Frame { level, priority, ..Frame::default() }, || is_settled)
        };
        assert_eq!([level(0, 3, true), level(0, 3, false), level(0, 0, true)], [LEVEL_FLOOR, 0, 0]);
        assert_eq!(level(LEVEL_MAX, 3, false), LEVEL_MAX);

        let mut gateways = Gateways { level: LEVEL_FLOOR, ..Gateways::default() };
        assert_eq!(gateways.refusal(0, 0), Some(Failure::PeerBehind));
        assert_eq!(gateways.refusal(LEVEL_FLOOR, 0), None);
        gateways.note_old_data(7);
        assert_eq!(gateways.refusal(LEVEL_FLOOR, IN_FLIGHT_MS), Some(Failure::PeerBehind));
        assert_eq!(gateways.refusal(LEVEL_MAX, IN_FLIGHT_MS), None);
        assert_eq!(gateways.refusal(LEVEL_FLOOR, IN_FLIGHT_MS + 7), None);
    }

    #[test]
    fn a_gateway_is_refused_above_its_level() {
        let mut gateways = Gateways { level: LEVEL_MAX + 1, ..Gateways::default() };
        assert_eq!(gateways.refusal(LEVEL_FLOOR, 0), Some(Failure::PeerBehind));
        assert_eq!(gateways.refusal(LEVEL_MAX, 0), Some(Failure::GatewayTooOld));
        assert_eq!(gateways.refusal(LEVEL_MAX + 1, 0), None);
        assert_eq!(check_read(LEVEL_MAX, LEVEL_FLOOR - 1), Err(Failure::Upgrading));
        assert_eq!(check_read(0, LEVEL_FLOOR), Ok(()));
        assert_eq!(check_read(0, LEVEL_MAX), Err(Failure::GatewayTooOld));
    }

    #[test]
    fn a_raise_waits_until_the_old_gateways_have_stopped() {
        let raise = |level| {
            let (books, record) = (AccountId::from_u128(0), Record::Level(level));
            let command = Command::Direct { books, name: Name::Level, record };
            let mut records = Vec::new();
            let request = Request { key: Key::from_u128(1), tenant: TenantId(0), command };
            put_record(&request, &mut records).unwrap();
            Frame { level: LEVEL_MAX, records: records.into(), ..Frame::default() }
        };
        let (readers, began) = (Readers::default(), Instant::now());
        let check =
            |frame: &Frame, term, waits| readers.check_raise(frame, term, began + SILENCE * waits);
        readers.note(LEVEL_MAX, 1, began);
        assert_eq!(check(&raise(LEVEL_MAX), 1, 0), Err(Failure::NoLeader));
        assert_eq!(check(&raise(LEVEL_MAX), 1, 1), Ok(()));
        let through_old = Frame { level: LEVEL_FLOOR, ..raise(LEVEL_MAX) };
        assert_eq!(check(&through_old, 1, 1), Err(Failure::PeerBehind));
        readers.note(0, 1, began + SILENCE);
        assert_eq!(check(&raise(LEVEL_MAX), 1, 1), Err(Failure::GatewayTooOld));
        assert_eq!(check(&raise(LEVEL_FLOOR), 1, 1), Ok(()));
        assert_eq!(check(&raise(LEVEL_MAX), 1, 2), Ok(()));
        assert_eq!(check(&raise(LEVEL_MAX), 2, 2), Err(Failure::NoLeader), "a new leader");
        assert_eq!(check(&raise(LEVEL_MAX), 2, 3), Ok(()));
    }
}
