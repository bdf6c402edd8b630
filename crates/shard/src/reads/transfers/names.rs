//! The ids of a tenant's transfers in a window, from one of the shard's indexes.
//!
//! A window is bounded by sequences, which begin with a time. Most of these indexes are keyed by
//! *place*, a log index and position, so a bound that is only a time is translated first.

use std::ops::Range;

use consensus::{ReadError, Replica};
use ledger::lists::{Slice, Window};
use ledger::{
    AccountId, Direction, JournalKind, Ledger, Parent, Posting, PostingKey, Sequence, TenantId,
    Time, TransferId,
};
use wire::transfers::TransferIndex;

use crate::reads::find_account;

type Place = (u64, u16);

const END: Place = (u64::MAX, 0);

/// One more than the largest page, which tells the gateway whether another page follows.
const NAMES_MAX: u16 = 1_001;

/// `None` if the index belongs to an account that is not the tenant's.
pub(super) async fn read(
    replica: &Replica,
    tenant: TenantId,
    index: TransferIndex,
    window: Window,
) -> Result<Option<Slice<TransferId>>, ReadError> {
    let window = Window { limit: window.limit.clamp(1, NAMES_MAX), ..window };
    let reader = Reader { replica, tenant, index, window };
    Ok(Some(match index {
        TransferIndex::Paid => reader.paid().await?,
        TransferIndex::Pending => reader.with_times(reader.pending().await?).await?,
        TransferIndex::Returned => reader.with_times(reader.returned().await?).await?,
        TransferIndex::Account(id) => match find_account(replica, id, tenant) {
            Some(_) => reader.statement(id).await?,
            None => return Ok(None),
        },
    }))
}

struct Reader<'a> {
    replica: &'a Replica,
    tenant: TenantId,
    index: TransferIndex,
    window: Window,
}

impl Reader<'_> {
    async fn paid(&self) -> Result<Slice<TransferId>, ReadError> {
        let Window { after, before, direction, limit } = self.window;
        let read =
            self.replica.tenant_payments(self.tenant, (after, before), direction, limit.into());
        let rows = read.await?.into_iter();
        let names =
            rows.map(|(sequence, debit, _)| (sequence, debit.transfer(self.replica.shard())));
        Ok(self.window.slice(names.collect()))
    }

    async fn pending(&self) -> Result<Vec<TransferId>, ReadError> {
        let places = self.places().await?;
        let mut names: Vec<_> = self.replica.with_ledger(|ledger| {
            let all = ledger.pending_transfers(self.tenant);
            all.filter(|id| places.contains(&(id.index, id.position))).collect()
        });
        if self.window.direction == Direction::NewestFirst {
            names.reverse();
        }
        names.truncate(self.window.limit.into());
        Ok(names)
    }

    async fn returned(&self) -> Result<Vec<TransferId>, ReadError> {
        let Range { start, end } = self.places().await?;
        let [first, before] = [start, end].map(|place| Sequence::of_journal(Time(0), place));
        let after = Sequence { number: first.number.saturating_sub(1), ..first };
        let scan = Window { after, before, ..self.window }.scan(Parent::returned_to(self.tenant));
        let legs = self.replica.children(&[scan]).await?.into_iter().flatten();
        let name = |(index, position)| TransferId { shard: self.replica.shard(), index, position };
        Ok(legs.map(|leg| name(leg.sequence.journal())).collect())
    }

    async fn with_times(&self, names: Vec<TransferId>) -> Result<Slice<TransferId>, ReadError> {
        let journals = self.replica.journals_named(&names).await?;
        let rows = names.into_iter().filter_map(|id| {
            Some((Sequence::of_journal(journals.get(&id)?.at, (id.index, id.position)), id))
        });
        let mut slice = self.window.slice(rows.collect());
        slice.rows.dedup();
        Ok(slice)
    }

    async fn statement(&self, account: AccountId) -> Result<Slice<TransferId>, ReadError> {
        let (places, limit) = (self.places().await?, self.window.limit.into());
        let key = |(index, position)| PostingKey { account, index, position, line: 0 };
        let postings = match self.window.direction {
            Direction::NewestFirst => {
                let (end, since) = (Some(key(places.end)), self.window.after.at);
                self.replica.postings_since(account, end, since, limit).await?
            }
            Direction::OldestFirst => self.replica.postings_from(key(places.start), limit).await?,
        };
        let rows = postings.into_iter().map(|posting| {
            (Sequence::of_journal(posting.at, (posting.key.index, posting.key.position)), posting)
        });
        let rows = rows.filter(|(sequence, _)| self.window.contains(*sequence));
        let mut slice = self.window.slice(rows.collect()).filter_map(|_, posting: Posting| {
            (posting.kind != JournalKind::Return).then(|| posting.transfer(self.replica.shard()))
        });
        slice.rows.dedup();
        Ok(slice)
    }

    async fn places(&self) -> Result<Range<Place>, ReadError> {
        let Window { after, before, .. } = self.window;
        let start = match after.journal() {
            (0, _) => self.place_at(after.at).await?,
            (index, position) => (index, position.saturating_add(1)),
        };
        let end =
            if before.index == 0 { self.place_at(before.at).await? } else { before.journal() };
        Ok(start..end)
    }

    /// The place that separates the index's rows before a time from the later ones.
    async fn place_at(&self, at: Time) -> Result<Place, ReadError> {
        if at == Sequence::MIN.at {
            return Ok((0, 0));
        }
        if at == Sequence::MAX.at {
            return Ok(END);
        }
        if let TransferIndex::Account(account) = self.index {
            let key = self.replica.place_at(account, at).await?;
            return Ok((key.index, key.position));
        }
        // The first row after the time is local if the time is. The last row before it may not be.
        let next = self.replica.with_ledger(Ledger::index).saturating_add(1);
        let later =
            Window { after: Sequence::start_of(at), ..Window::new(Direction::OldestFirst, 1) };
        let first = self.replica.children(&[later.scan(Parent::paid_by(self.tenant))]).await?;
        Ok((first.concat().first().map_or(next, |first| first.sequence.index.min(next)), 0))
    }
}
