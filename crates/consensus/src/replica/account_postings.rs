//! Reads one page of an account's postings for a list request.

use ledger::lists::{Slice, Window};
use ledger::{AccountId, Direction, EventPlace, Posting, PostingKey, Sequence};

use crate::group::reads::ReadError;
use crate::replica::Replica;

impl Replica {
    /// An account's postings, at the positions of their events.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn account_postings(
        &self,
        account: AccountId,
        window: Window,
    ) -> Result<Slice<Posting>, ReadError> {
        let Window { after, before, .. } = window;
        let postings = match window.direction {
            Direction::NewestFirst => {
                let end = self.first_posting_at(account, before).await?;
                self.postings_since(account, Some(end), after.at, window.limit.into()).await?
            }
            Direction::OldestFirst => {
                let next = Sequence { number: after.number.saturating_add(1), ..after };
                self.postings_from(self.first_posting_at(account, next).await?, window.limit.into())
                    .await?
            }
        };
        let rows = postings.into_iter().map(|posting| (posting.sequence(), posting));
        Ok(window.slice(rows.take_while(|(position, _)| window.contains(*position)).collect()))
    }

    /// The lowest key that a posting at or after a position can have. A position without a log index is just a time.
    async fn first_posting_at(
        &self,
        account: AccountId,
        position: Sequence,
    ) -> Result<PostingKey, ReadError> {
        if position.index == 0 {
            return self.place_at(account, position.at).await;
        }
        Ok(EventPlace::from(position).first_posting(account))
    }
}
