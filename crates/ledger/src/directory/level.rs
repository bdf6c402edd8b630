//! The feature level: how a group gets one, when it may rise, and what it holds back.
//!
//! Old log entries are replayed by new code, and two releases apply the same entries during an
//! upgrade. So the level in the state decides what apply does, and the build never does.
//!
//! Invariant: below the level that introduces an action, terms or an event, apply has exactly the
//! result that a release without them has.

use std::sync::Arc;

use crate::directory::{Name, Record};
use crate::feature::{Feature, LEVEL_FIRST, LEVEL_MAX};
use crate::ledger::Ledger;
use crate::model::id::{OrderId, Time};
use crate::model::rejection::Rejection;
use crate::orders::product::Input;

/// A feature level that this release does not know: what was decided since it was raised would be read wrongly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("feature level {level} is not known to this release, which knows up to {}", LEVEL_MAX)]
pub struct LevelUnknown {
    /// The level.
    pub level: u32,
}

/// What a product is given in place of terms or an action from a higher level. No product can
/// decode it, so it is rejected just where an older release rejects the bytes that it replaces.
const UNDECODABLE: &[u8] = &[];

impl Ledger {
    #[inline]
    #[must_use]
    pub fn has(&self, feature: Feature) -> bool {
        self.directory.has(feature)
    }

    /// Starts the catching up that features need when a raise has just brought them into force.
    pub(super) fn begin_features(&mut self, level_before: u32) {
        let level = self.directory.level();
        let is_new = |feature: Feature| feature.is_on_at(level) && !feature.is_on_at(level_before);
        if is_new(Feature::Journals) {
            self.begin_backfill();
        }
        if is_new(Feature::OrderFreezes) {
            self.send_earlier_freezes(|_| true);
        }
        if is_new(Feature::Lists) {
            self.begin_migration();
        }
        if is_new(Feature::ClosedAccountFreezes) {
            self.send_earlier_freezes(|account| account.closed);
        }
    }

    /// Sets the level that a new group starts at. Called once, for the first entry of its log.
    ///
    /// # Errors
    /// When this release does not know the level. The replica must stop.
    pub fn start_at_level(&mut self, level: u32) -> Result<(), LevelUnknown> {
        if level > LEVEL_MAX {
            return Err(LevelUnknown { level });
        }
        if level > LEVEL_FIRST {
            let record = Record::Level(level);
            if self.is_meta() {
                // Before the level, so that no shard takes itself for part of an upgraded, open cluster.
                self.write_record(&Name::AllTenants, &Record::AllowedUntil(Time(0)));
                self.write_record(&Name::Level, &record);
            } else {
                // Versions belong to the meta group, and start at 1. Its record replaces this one.
                Arc::make_mut(&mut self.directory).take(Name::Level, 0, record);
            }
        }
        Ok(())
    }

    /// The log time from which level 2 is in force, if it is.
    #[must_use]
    pub fn level_2_since(&self) -> Option<Time> {
        (self.directory.level() > LEVEL_FIRST).then(|| self.lists_since().unwrap_or_default())
    }

    /// The level rises by one, and only when every node has reported a release that knows it.
    pub(super) fn check_raise(&self, record: &Record) -> Result<(), Rejection> {
        let Record::Level(level) = *record else { return Err(Rejection::InvalidCommand) };
        if level != self.directory.level().saturating_add(1) {
            return Err(Rejection::InvalidCommand);
        }
        let mut nodes = self.directory.nodes().filter(|(_, node)| !node.is_retired).peekable();
        let nobody = nodes.peek().is_none().then_some(0);
        let too_old = nodes.find(|(_, node)| node.level_max < level).map(|(node, _)| node);
        match too_old.or(nobody).or_else(|| self.unreported_member()) {
            Some(node) => Err(Rejection::LevelNotReady { level: level.into(), node }),
            None => Ok(()),
        }
    }

    /// A node that holds a replica and has not reported its release yet.
    fn unreported_member(&self) -> Option<u64> {
        let groups = self.directory.placements().map(|(_, placement)| placement);
        let mut members = groups.flat_map(|group| group.voters.iter().chain(&group.learners));
        members.find(|node| self.directory.get(&Name::Node(**node)).is_none()).copied()
    }

    /// Makes apply stop after this request if the record is a level that this release lacks.
    pub(super) const fn note_level(&mut self, record: &Record) {
        if let Record::Level(level) = *record
            && level > LEVEL_MAX
        {
            self.unknown_level = Some(LevelUnknown { level });
        }
    }

    /// Whether something is in force. At the newest level all is, and nothing has to be decoded.
    fn is_in_force(&self, needs: impl FnOnce() -> u32) -> bool {
        let level = self.directory.level();
        level >= LEVEL_MAX || needs() <= level
    }

    /// An order's terms as its product may see them at the present level.
    pub(crate) fn terms_in_force<'a>(&self, order: OrderId, terms: &'a [u8]) -> &'a [u8] {
        if self.is_in_force(|| self.products.level(order, Input::Terms(terms))) {
            terms
        } else {
            UNDECODABLE
        }
    }

    /// An action as its product may see it at the present level.
    pub(crate) fn action_in_force<'a>(&self, order: OrderId, action: &'a [u8]) -> &'a [u8] {
        let is_known = self.is_in_force(|| self.products.level(order, Input::Action(action)));
        if is_known { action } else { UNDECODABLE }
    }

    /// Whether an event may be reported. Only the reporting shard asks: the receiving one may hear
    /// of a new level later, and must keep the event all the same.
    pub(crate) fn is_event_in_force(&self, event: &[u8]) -> bool {
        self.is_in_force(|| self.products.event_level(event))
    }
}
