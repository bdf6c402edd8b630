//! A reader's place in a tenant's feed, or in one part of it.
//!
//! A part is a run of shards. Each shard orders its own events and has its own position, so dividing the feed only deals the
//! positions out, and regrouping collects them. The part is in the cursor and not in the request: an older gateway would drop
//! a field and send every event, but it refuses a cursor of an unknown version.

#[cfg(test)]
mod tests;

use std::fmt;
use std::ops::Range;

use bincode::{Decode, Encode};
use ledger::{Sequence, TenantId, codec};
use prost_types::Timestamp;

use super::cursor::{self, Positions};
use super::filters;
use crate::convert::Refusal;
use crate::proto::v1;

/// The version of a part's cursor. That of the whole feed keeps the released one.
const PART_VERSION: u8 = 2;

/// Which events a cursor reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FeedPart {
    /// A checksum of the positions at which the feed was divided. It exposes a cursor that is left from an earlier division.
    division: [u8; 8],
    /// From 0.
    number: u16,
    count: u16,
}

impl FeedPart {
    /// The undivided feed.
    pub const WHOLE: Self = Self { division: [0; 8], number: 0, count: 1 };

    /// The part that a cursor names. It does not check the cursor's tenant or its checksum.
    #[must_use]
    pub fn of(cursor: &str) -> Option<Self> {
        read(None, cursor).map(|(part, _)| part)
    }

    fn shards(self, all: usize) -> Range<u16> {
        let first_of = |number: u16| {
            let first = all.saturating_mul(number.into()).checked_div(self.count.into());
            first.and_then(|first| first.try_into().ok()).unwrap_or(0)
        };
        first_of(self.number)..first_of(self.number.saturating_add(1))
    }
}

impl fmt::Display for FeedPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::WHOLE {
            return f.write_str("the whole feed");
        }
        write!(f, "part {} of {}", self.number.saturating_add(1), self.count)
    }
}

fn read(identity: Option<&[u8]>, text: &str) -> Option<(FeedPart, Positions)> {
    let whole = cursor::read_as(cursor::VERSION, identity, text);
    whole.map(|positions| (FeedPart::WHOLE, positions)).or_else(|| {
        let (part, positions): (FeedPart, Positions) =
            cursor::read_as(PART_VERSION, identity, text)?;
        let is_valid =
            part.number < part.count && (2..=positions.len()).contains(&part.count.into());
        is_valid.then_some((part, positions))
    })
}

/// For each shard of a part, the position of the last event that was read. It does not depend on the filter,
/// so a reader may change filters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedCursor {
    identity: Vec<u8>,
    part: FeedPart,
    /// One for each shard of the cluster. Those outside the part are `None`.
    positions: Positions,
}

impl FeedCursor {
    /// Where a request starts.
    ///
    /// # Errors
    /// [`Refusal::PageTokenInvalid`] unless its cursor is from this tenant's feed, and [`Refusal::InvalidField`].
    pub fn start(
        request: &v1::WatchFeedRequest,
        tenant: TenantId,
        shards: u16,
    ) -> Result<Self, Refusal> {
        let whole = Self::since(request.since_time.as_ref(), tenant, shards)?;
        if request.cursor.is_empty() {
            return Ok(whole);
        }
        whole.read(&request.cursor).ok_or(Refusal::PageTokenInvalid)
    }

    /// The cursors of the parts that a request asks for.
    ///
    /// # Errors
    /// [`Refusal::InvalidField`] for an impossible number of parts, and unless the request's cursors cover each shard once.
    pub fn divide(
        request: &v1::DivideFeedRequest,
        tenant: TenantId,
        shards: u16,
    ) -> Result<Vec<Self>, Refusal> {
        let count = u16::try_from(request.parts).ok().filter(|it| (1..=shards).contains(it));
        let count = count.ok_or_else(|| {
            let why = format!("is {}; use 1 to {shards}, the number of shards", request.parts);
            Refusal::field("parts", why)
        })?;
        let mut whole = Self::since(request.since_time.as_ref(), tenant, shards)?;
        whole.collect(&request.cursors)?;
        if count == 1 {
            return Ok(vec![whole]);
        }
        let mut positions = Vec::new();
        codec::put_cold(&whole.positions, &mut positions);
        let division = cursor::checksum(&whole.identity, &positions);
        Ok((0..count).map(|number| whole.only(FeedPart { division, number, count })).collect())
    }

    fn since(time: Option<&Timestamp>, tenant: TenantId, shards: u16) -> Result<Self, Refusal> {
        let identity = [b"feed", &tenant.0.to_be_bytes()[..]].concat();
        let positions = vec![filters::bound("since_time", time)?; shards.into()];
        Ok(Self { identity, part: FeedPart::WHOLE, positions })
    }

    /// Another cursor of the same feed.
    fn read(&self, text: &str) -> Option<Self> {
        let (part, positions) = read(Some(&self.identity), text)?;
        (positions.len() == self.positions.len()).then(|| Self {
            identity: self.identity.clone(),
            part,
            positions,
        })
    }

    /// Takes the positions from the cursors of all parts of one division, if there are any cursors.
    fn collect(&mut self, cursors: &[String]) -> Result<(), Refusal> {
        const ADVICE: &str = "pass the last cursor of each present part, and no other";
        let mut seen: Vec<FeedPart> = Vec::new();
        for (place, text) in cursors.iter().enumerate() {
            let refuse = |why: String| Refusal::field(format!("cursors[{place}]"), why);
            let Some(Self { part, positions, .. }) = self.read(text) else {
                return Err(refuse(format!(
                    "is damaged, or not from this tenant's feed; {ADVICE}"
                )));
            };
            if let Some(twin) = seen.iter().position(|it| *it == part) {
                return Err(refuse(format!("is {part}, and so is cursors[{twin}]; {ADVICE}")));
            }
            if let Some(first) = seen.first()
                && (first.division, first.count) != (part.division, part.count)
            {
                let why = format!("is {part}, from another division than cursors[0], {first}");
                return Err(refuse(format!("{why}; {ADVICE}")));
            }
            seen.push(part);
            let shards = part.shards(positions.len());
            for (shard, (own, position)) in (0..).zip(self.positions.iter_mut().zip(positions)) {
                if shards.contains(&shard) {
                    *own = position;
                }
            }
        }
        let Some(&first) = seen.first() else { return Ok(()) };
        let mut all = (0..first.count).map(|number| FeedPart { number, ..first });
        all.find(|part| !seen.contains(part)).map_or(Ok(()), |missing| {
            Err(Refusal::field("cursors", format!("lacks {missing}; {ADVICE}")))
        })
    }

    fn only(&self, part: FeedPart) -> Self {
        let shards = part.shards(self.positions.len());
        let own =
            (0..).zip(&self.positions).map(|(shard, at)| at.filter(|_| shards.contains(&shard)));
        Self { identity: self.identity.clone(), part, positions: own.collect() }
    }

    /// The shards whose events it reads.
    #[must_use]
    pub fn shards(&self) -> Range<u16> {
        self.part.shards(self.positions.len())
    }

    /// The position after which a shard's unread events lie.
    #[must_use]
    pub fn position(&self, shard: u16) -> Sequence {
        self.positions.get(usize::from(shard)).copied().flatten().unwrap_or(Sequence::MIN)
    }

    /// Moves a shard's position forward.
    pub fn advance(&mut self, shard: u16, to: Sequence) {
        if let Some(position) = self.positions.get_mut(usize::from(shard)) {
            *position = (*position).max(Some(to));
        }
    }

    #[must_use]
    pub fn text(&self) -> String {
        if self.part == FeedPart::WHOLE {
            return cursor::write(&self.identity, &self.positions);
        }
        cursor::write_as(PART_VERSION, &self.identity, &(self.part, &self.positions))
    }
}
