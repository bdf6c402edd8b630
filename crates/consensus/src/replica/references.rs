//! Decodes postings and events from the volumes, and follows those that are stored as references.
//!
//! A posting's reference is read from its journal. An event's is read from its account's statement,
//! where the postings of one page lie together.

use ledger::{
    AccountId, ColdName, ColdValue, Corrupt, Event, EventKey, EventPlace, Posting, PostingKey,
    TransferId,
};
use storage::store::{Cold, Page, StoreError};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold::of_account;

/// The postings that are read at once for events: one run, which is unpacked whole anyway.
const POSTINGS_AT_ONCE: usize = 128;

/// A posting as a volume has it.
pub(super) enum StoredPosting {
    Whole(Posting),
    Reference(PostingKey),
}

pub(super) fn decode_postings(records: &[Page]) -> Result<Vec<StoredPosting>, Corrupt> {
    let decode = |(key, value): &Page| {
        if value.is_empty()
            && let Some(key) = posting_key(key)
        {
            return Ok(StoredPosting::Reference(key));
        }
        Posting::from_cold(key, value).map(StoredPosting::Whole)
    };
    records.iter().map(decode).collect()
}

impl Replica {
    /// The postings of some records, in their order.
    pub(super) async fn read_postings(&self, records: &[Page]) -> Result<Vec<Posting>, ReadError> {
        self.follow_references(decode_postings(records)).await
    }

    /// Completes the result of [`decode_postings`]. Reads at most one journal block for each posting.
    pub(super) async fn follow_references(
        &self,
        decoded: Result<Vec<StoredPosting>, Corrupt>,
    ) -> Result<Vec<Posting>, ReadError> {
        let stored = decoded.map_err(|error| self.corrupt(error))?;
        let name = |key: PostingKey| self.transfer_at((key.index, key.position));
        let mut names = Vec::new();
        for posting in &stored {
            if let StoredPosting::Reference(key) = posting {
                names.push(name(*key));
            }
        }
        let journals = self.journals_named(&names).await?;
        let read = |posting| match posting {
            StoredPosting::Whole(posting) => Ok(posting),
            StoredPosting::Reference(key) => {
                let posting = journals.get(&name(key)).and_then(|it| it.posting(key.line));
                posting.filter(|it| it.key == key).ok_or_else(|| Corrupt::dangling(&key))
            }
        };
        stored.into_iter().map(read).collect::<Result<_, _>>().map_err(|error| self.corrupt(error))
    }

    /// The events of some records of one account, oldest first.
    pub(super) async fn read_reports(
        &self,
        records: &[Page],
    ) -> Result<Vec<(EventPlace, Event)>, ReadError> {
        let (mut events, mut references) = (Vec::with_capacity(records.len()), Vec::new());
        for (key, value) in records {
            let read = ColdName::parse(key).and_then(|it| Ok((it, ColdValue::read(&it, value)?)));
            match read.map_err(|error| self.corrupt(error))? {
                (ColdName::Event(key), ColdValue::Event(event)) => events.push((key.place, event)),
                (ColdName::Event(key), ColdValue::Reference) => references.push(key),
                (name, _) => unreachable!("{name:?} lies among an account's events"),
            }
        }
        if !references.is_empty() {
            references.sort_unstable();
            let cold = self.shard.checkpoints.cold();
            let found = self.shard.offload.run(move || postings_of(&cold, &references)).await;
            for (key, record) in found.map_err(|error| self.failed(error))? {
                let credit = record.map(|(key, value)| Posting::from_cold(&key, &value));
                let credit = credit.transpose().map_err(|error| self.corrupt(error))?;
                events.push((key.place, self.payout_event(key.place, credit)?.1));
            }
        }
        events.sort_by_key(|(place, _)| *place);
        Ok(events)
    }

    /// The event of the reference at a place, from the posting that was found for it.
    pub(super) fn payout_event(
        &self,
        place: EventPlace,
        credit: Option<Posting>,
    ) -> Result<(AccountId, Event), ReadError> {
        let read = |credit: Posting| {
            Some((credit.key.account, self.with_ledger(|ledger| ledger.payout_event(&credit))?))
        };
        credit.and_then(read).ok_or_else(|| self.corrupt(Corrupt::dangling(&place)))
    }

    pub(super) fn transfer_at(&self, (index, position): (u64, u16)) -> TransferId {
        TransferId { shard: self.shard(), index, position }
    }
}

pub(super) fn posting_key(key: &[u8]) -> Option<PostingKey> {
    if let Ok(ColdName::Posting(key)) = ColdName::parse(key) { Some(key) } else { None }
}

/// The posting of each of one account's references, which must ascend.
fn postings_of(
    cold: &Cold,
    references: &[EventKey],
) -> Result<Vec<(EventKey, Option<Page>)>, StoreError> {
    let key_of = |event: &EventKey| ColdName::Posting(event.posting()).key();
    let mut upper = references.last().map(key_of).unwrap_or_default();
    upper.push(0);
    let last = references.last().map_or(0, |event| event.place.index);
    let (mut found, mut ahead) = (Vec::new(), Vec::<Page>::new().into_iter());
    for event in references {
        let wanted = key_of(event);
        if ahead.as_slice().last().is_none_or(|(last, _)| *last < wanted) {
            let (steps, sought) = (event.place.index..=last, of_account(event.account));
            ahead = cold.scan(&wanted..&upper, steps, sought, POSTINGS_AT_ONCE)?.into_iter();
        }
        found.push((*event, ahead.find(|(key, _)| *key == wanted)));
    }
    Ok(found)
}
