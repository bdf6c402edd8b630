//! The endpoint of a whole tenant, from feature level 2 on.
//!
//! It has one *part* on each shard, which delivers that shard's events like an account's endpoint. The part on shard 0 is the
//! *primary*. Changes go there first and raise its revision, and a gateway then copies the result to the other parts. A part takes
//! only a newer revision, so concurrent and repeated changes leave all parts with the same settings and keys.

use bincode::{Decode, Encode};
use ledger::{AccountKind, EventId, Order, OrderId, Rejection, Sequence, Slot, TenantId, Time};

use super::{Body, Clear, Header, State, Types};

/// Distinguishes these ids from those of accounts' endpoints, which are hashes.
const ID_MARK: u128 = 0x7465_6e61_6e74 << 80;

/// The id of a tenant's part on the shard that has this slot. Slot 0 gives the primary.
#[must_use]
pub fn part_id(tenant: TenantId, slot: Slot) -> OrderId {
    OrderId::new(AccountKind::Endpoint, ID_MARK | u128::from(tenant.0) << 16, slot)
}

/// The order from whose id an endpoint's keys are derived.
#[must_use]
pub fn key_owner(endpoint: &Order, body: &Body) -> OrderId {
    if body.part().is_some() { part_id(endpoint.tenant, Slot::of(0)) } else { endpoint.id }
}

/// The state that a part has in addition to an ordinary endpoint's.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Part {
    /// The number of changes made to the primary.
    pub revision: u64,
    /// The events to deliver.
    pub types: Types,
    /// Every event up to here was sent once, or filtered out.
    pub position: Sequence,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Settings {
    pub url: String,
    pub header: Option<Header>,
    /// The events to deliver.
    pub types: Types,
}

/// What all parts have in common.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Shared {
    revision: u64,
    settings: Settings,
    state: State,
    secret: u32,
    old_until: Time,
}

/// The actions that only a part takes.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PartAction {
    /// Changes the primary's settings as [`super::Action::Set`] does, and starts deliveries.
    Set(Settings),
    /// Brings another part up to date.
    Copy(Shared),
    /// Resends all events from this time on.
    ReplaySince(Time),
    /// The leader found that the filter admits nothing up to a position.
    Skip {
        /// The [`Body::round`] at which it looked.
        round: u64,
        /// The last position that it looked at.
        to: Sequence,
    },
    /// As [`Self::Set`], and removes settings that it omits.
    SetAndClear(Settings, Clear),
}

impl Body {
    /// The state of a tenant's endpoint on this shard. `None` for an account's endpoint.
    #[must_use]
    pub const fn part(&self) -> Option<&Part> {
        self.part.as_ref()
    }

    /// The primary's state that is copied to the other parts.
    #[must_use]
    pub fn shared(&self) -> Option<Shared> {
        let Part { revision, types, .. } = self.part()?.clone();
        let settings = Settings { url: self.url.clone(), header: self.header().cloned(), types };
        let Self { state, secret, old_until, .. } = *self;
        Some(Shared { revision, settings, state, secret, old_until })
    }

    /// Turns a new endpoint into a part, which is off until it gets its settings.
    pub(super) fn become_part(&mut self, now: Time) {
        let part = Part { revision: 0, types: Types::default(), position: Sequence::start_of(now) };
        self.part = Some(part);
        self.state = State::Off;
    }

    pub(super) fn act_as_part(
        &mut self,
        action: PartAction,
        implied: Clear,
    ) -> Result<(), Rejection> {
        let revision = self.part().ok_or(Rejection::InvalidCommand)?.revision;
        match action {
            PartAction::Set(sent) => {
                self.configure(self.complete(sent, implied)?, revision.saturating_add(1))?;
            }
            PartAction::SetAndClear(sent, clear) => {
                self.configure(self.complete(sent, clear)?, revision.saturating_add(1))?;
            }
            PartAction::Copy(shared) if shared.revision > revision => {
                self.configure(shared.settings, shared.revision)?;
                self.state = shared.state;
                (self.secret, self.old_until) = (shared.secret, shared.old_until);
            }
            PartAction::ReplaySince(since) => {
                self.update_part(|it| it.position = it.position.min(Sequence::start_of(since)));
                self.late.retain(|late| late.event.at < since);
                self.round = self.round.wrapping_add(1);
            }
            PartAction::Skip { round, to } if round == self.round => {
                self.update_part(|part| part.position = part.position.max(to));
            }
            PartAction::Copy(_) | PartAction::Skip { .. } => {}
        }
        Ok(())
    }

    /// Counts a change that the other parts must get.
    pub(super) fn revise(&mut self) {
        self.update_part(|part| part.revision = part.revision.saturating_add(1));
    }

    /// Notes that an event was sent.
    pub(super) fn pass(&mut self, event: EventId) {
        self.after = self.after.max(event.place);
        self.update_part(|part| part.position = part.position.max(event.place.position(event.at)));
    }

    /// Whether an event was sent, and no replay is about to send it again.
    pub(super) fn has_passed(&self, event: EventId) -> bool {
        match self.part() {
            Some(part) => event.place.position(event.at) <= part.position,
            None => event.place <= self.after,
        }
    }

    /// Adds the settings that a change keeps.
    fn complete(&self, sent: Settings, clear: Clear) -> Result<Settings, Rejection> {
        let header = self.next_header(&sent.url, sent.header, clear)?;
        let kept = self.part().filter(|_| sent.types.patterns().is_empty() && !clear.filter);
        let types = kept.map_or(sent.types, |part| part.types.clone());
        Ok(Settings { url: sent.url, header, types })
    }

    fn configure(&mut self, settings: Settings, revision: u64) -> Result<(), Rejection> {
        let Settings { url, header, types } = settings;
        if !types.is_valid() {
            return Err(Rejection::InvalidCommand);
        }
        self.set(url, !types.admits_postings(), header)?;
        self.update_part(|part| (part.types, part.revision) = (types, revision));
        Ok(())
    }

    fn update_part(&mut self, update: impl FnOnce(&mut Part)) {
        if let Some(part) = &mut self.part {
            update(part);
        }
    }
}
