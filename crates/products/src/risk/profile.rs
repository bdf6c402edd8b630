//! What a wallet's record remembers for the rules: the habit, and the payments of the last day.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use ledger::Time;

pub(super) const HOUR_S: u32 = 60 * 60;
pub(super) const DAY_S: u32 = 24 * HOUR_S;

/// The habit is a moving mean over about this many payments. One payment moves it little, so a thief cannot teach it quickly.
const USUAL_PAYMENTS: u32 = 32;

/// The same for recent spending, which shows a run of large payments.
const RECENT_PAYMENTS: u32 = 8;

/// The binary places of a mean. With these, 32 of the largest amounts fit into 64 bits.
const FRACTION_BITS: u32 = 8;

/// The groups that are kept of the last day. Every payment reads and writes them.
const GROUPS_MAX: usize = 12;

/// Groups that are older than an hour are merged until this many are left. The others serve the hour.
const OLD_GROUPS: usize = 4;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Profile {
    /// How many payments have trained the means.
    pub(super) payments: u32,
    usual: Mean,
    recent: Mean,
    /// The amount that has trained them last, while that can be undone. Otherwise 0.
    last_minor: u64,
    /// When the password was last set, in seconds. 0 if that is not known.
    pub(super) password_set: u32,
    /// The same for the latest card that was bound.
    pub(super) card_bound: u32,
    day: Day,
}

impl Profile {
    /// Counts a payment in the hour and the day, and lets it train the habit.
    pub fn observe(&mut self, minor: u64, now: Time) {
        self.observe_hold(minor, now);
        (self.payments, self.last_minor) = (self.payments.saturating_add(1), minor);
        self.usual = self.usual.with(minor, self.payments.min(USUAL_PAYMENTS));
        self.recent = self.recent.with(minor, self.payments.min(RECENT_PAYMENTS));
    }

    /// Only counts it. A hold may never be posted, and a debt or a return says nothing of how the customer spends.
    pub fn observe_hold(&mut self, minor: u64, now: Time) {
        self.day.add(minor, seconds(now));
    }

    /// Takes back a payment that a bank or another shard has refused. A mean cannot give back an earlier amount than its last.
    pub fn retract(&mut self, minor: u64) {
        self.day.take_back(minor);
        if self.last_minor == minor {
            self.usual = self.usual.without(minor, self.payments.min(USUAL_PAYMENTS));
            self.recent = self.recent.without(minor, self.payments.min(RECENT_PAYMENTS));
            (self.payments, self.last_minor) = (self.payments.saturating_sub(1), 0);
        }
    }

    pub(crate) fn note_password(&mut self, now: Time) {
        self.password_set = seconds(now);
    }

    pub(crate) fn note_card(&mut self, now: Time) {
        self.card_bound = seconds(now);
    }

    pub(super) const fn usual_minor(&self) -> u64 {
        self.usual.minor()
    }

    pub(super) const fn recent_minor(&self) -> u64 {
        self.recent.minor()
    }

    /// The count and the sum of the payments from a second on.
    #[inline]
    pub(super) fn paid_since(&self, first: u32) -> (u64, u64) {
        let groups = self.day.groups().iter().rev().take_while(|it| it.last >= first);
        groups.fold((0, 0), |(count, sum): (u64, u64), it| {
            (count.saturating_add(it.count.into()), sum.saturating_add(it.minor))
        })
    }

    /// In seconds. 0 before the first payment.
    pub(super) fn last_paid(&self) -> u32 {
        self.day.groups().last().map_or(0, |it| it.last)
    }
}

pub(super) fn seconds(time: Time) -> u32 {
    u32::try_from(time.0 / 1_000).unwrap_or(u32::MAX)
}

/// A moving mean of amounts, in fixed point.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
struct Mean(u64);

impl Mean {
    const fn minor(self) -> u64 {
        self.0.saturating_add(1 << (FRACTION_BITS - 1)) >> FRACTION_BITS
    }

    /// The mean after an amount, which weighs as one of `count`.
    fn with(self, minor: u64, count: u32) -> Self {
        let others = self.0.saturating_mul(count.saturating_sub(1).into());
        let sum = others.saturating_add(minor << FRACTION_BITS);
        Self(sum.checked_div(count.into()).unwrap_or(0))
    }

    /// The inverse of [`Self::with`].
    fn without(self, minor: u64, count: u32) -> Self {
        let others = self.0.saturating_mul(count.into()).saturating_sub(minor << FRACTION_BITS);
        Self(others.checked_div(count.saturating_sub(1).into()).unwrap_or(0))
    }
}

/// Payments that count as if all were made in the second of the last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
struct Group {
    last: u32,
    count: u32,
    minor: u64,
}

impl Group {
    const fn plus(self, later: Self) -> Self {
        let (count, minor) =
            (self.count.saturating_add(later.count), self.minor.saturating_add(later.minor));
        Self { last: later.last, count, minor }
    }
}

/// The payments of the last day, oldest first. Each has a group of its own while there is room. Then neighbours are merged, so a
/// payment can be counted too long, and never too briefly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Day {
    len: usize,
    /// Those from `len` on are zero.
    groups: [Group; GROUPS_MAX],
}

impl Day {
    fn groups(&self) -> &[Group] {
        self.groups.get(..self.len).unwrap_or_default()
    }

    fn add(&mut self, minor: u64, now: u32) {
        while self.groups().first().is_some_and(|it| it.last < now.saturating_sub(DAY_S)) {
            self.remove(0);
        }
        let new = Group { last: now, count: 1, minor };
        let newest = self.len.checked_sub(1).and_then(|place| self.groups.get_mut(place));
        if let Some(newest) = newest.filter(|it| it.last == now) {
            *newest = newest.plus(new);
            return;
        }
        if self.len == GROUPS_MAX {
            self.merge(now);
        }
        if let Some(free) = self.groups.get_mut(self.len) {
            (*free, self.len) = (new, self.len.saturating_add(1));
        }
    }

    /// Merges the two neighbours that span the least time, on the same side of the hour's start.
    fn merge(&mut self, now: u32) {
        let hour = now.saturating_sub(HOUR_S);
        let old = self.groups.partition_point(|it| it.last < hour);
        let (places, start) = if old > OLD_GROUPS {
            (0..old, now.saturating_sub(DAY_S))
        } else {
            (old..GROUPS_MAX, hour)
        };
        let groups = self.groups.get(places.clone()).unwrap_or_default();
        let starts = std::iter::once(start).chain(groups.iter().map(|it| it.last));
        let spans = groups
            .iter()
            .skip(1)
            .zip(starts)
            .map(|(later, start)| later.last.saturating_sub(start));
        let place = spans.zip(places).min().map_or(0, |(_, place)| place);
        if let Some([earlier, later, ..]) = self.groups.get_mut(place..) {
            *later = earlier.plus(*later);
        }
        self.remove(place);
    }

    /// Takes exactly this amount and one payment out of the newest group that can have it.
    fn take_back(&mut self, minor: u64) {
        let can_have =
            |it: &Group| if it.count == 1 { it.minor == minor } else { it.minor > minor };
        let Some(place) = self.groups().iter().rposition(can_have) else { return };
        match self.groups.get_mut(place) {
            Some(group) if group.count > 1 => {
                (group.count, group.minor) =
                    (group.count.saturating_sub(1), group.minor.saturating_sub(minor));
            }
            Some(_) | None => self.remove(place),
        }
    }

    fn remove(&mut self, place: usize) {
        if let Some(rest @ [_, ..]) = self.groups.get_mut(place..self.len) {
            rest.copy_within(1.., 0);
            rest.last_mut().into_iter().for_each(|last| *last = Group::default());
            self.len = self.len.saturating_sub(1);
        }
    }
}

/// Encoded as a list, so that unused groups take no bytes.
impl Encode for Day {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.groups().encode(encoder)
    }
}

impl<C> Decode<C> for Day {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let mut day = Self { len: Decode::decode(decoder)?, ..Self::default() };
        let groups = day.groups.get_mut(..day.len).ok_or(DecodeError::LimitExceeded)?;
        for group in groups {
            *group = Decode::decode(decoder)?;
        }
        Ok(day)
    }
}

bincode::impl_borrow_decode!(Day);
