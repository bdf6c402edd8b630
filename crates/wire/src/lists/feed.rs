//! A reader's place in a tenant's feed.

use ledger::{Sequence, TenantId};

use super::{cursor, filters};
use crate::convert::Refusal;
use crate::proto::v1;

/// For each shard, the position of the last event that was read. It does not depend on the filter,
/// so a reader may change filters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedCursor {
    identity: Vec<u8>,
    positions: cursor::Positions,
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
        let identity = [b"feed", &tenant.0.to_be_bytes()[..]].concat();
        let since = filters::bound("since_time", request.since_time.as_ref())?;
        let positions = if request.cursor.is_empty() {
            vec![since; shards.into()]
        } else {
            cursor::read(&identity, &request.cursor)
                .filter(|positions| positions.len() == usize::from(shards))
                .ok_or(Refusal::PageTokenInvalid)?
        };
        Ok(Self { identity, positions })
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
        cursor::write(&self.identity, &self.positions)
    }
}
