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

/// A gateway reads the directory every second, so one that has not for this long has stopped.
const SILENCE: Duration = Duration::from_secs(3);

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
        // A gateway that states no level cannot read the exact failure. Its advice for this one is to upgrade it.
        if known > LEVEL_FLOOR { Failure::GatewayTooOld } else { Failure::PeerBehind }
    }
}

/// The last gateway of an older release that has read the directory from this node: its level, and when.
#[derive(Debug, Default)]
pub(crate) struct OldGateway(Mutex<Option<(u32, Instant)>>);

impl OldGateway {
    pub(crate) fn note(&self, known: u32, now: Instant) {
        if known < LEVEL_MAX {
            *self.seen() = Some((known, now));
        }
    }

    /// Whether a frame would raise the level above that of a running gateway.
    pub(crate) fn is_left_behind_by(&self, frame: &Frame, now: Instant) -> bool {
        let running = self.seen().filter(|(_, at)| now.saturating_duration_since(*at) < SILENCE);
        let own = Some(frame.level).filter(|it| *it < LEVEL_MAX);
        let Some(known) = own.or(running.map(|(known, _)| known)) else { return false };
        let mut requests = records(&frame.records).map_while(|it| get_record(it.ok()?, 0).ok());
        requests.any(|request| {
            matches!(request.command.bare(), Command::Direct { name: Name::Level, record: Record::Level(level), .. }
                if *level > known.max(LEVEL_FLOOR))
        })
    }

    fn seen(&self) -> MutexGuard<'_, Option<(u32, Instant)>> {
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
        let (old, now) = (OldGateway::default(), Instant::now());
        old.note(LEVEL_MAX, now);
        assert!(!old.is_left_behind_by(&raise(LEVEL_MAX), now));
        assert!(old.is_left_behind_by(&Frame { level: LEVEL_FLOOR, ..raise(LEVEL_MAX) }, now));
        old.note(0, now);
        assert!(old.is_left_behind_by(&raise(LEVEL_MAX), now));
        assert!(!old.is_left_behind_by(&raise(LEVEL_FLOOR), now));
        assert!(!old.is_left_behind_by(&raise(LEVEL_MAX), now + SILENCE));
    }
}
