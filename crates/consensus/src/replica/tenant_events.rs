//! One page of a tenant's events: its index of stored events, merged with its postings.
//!
//! The page is cut before any event is fetched, because a stored event can cost a disk read.

use ledger::lists::{Slice, Window, event_index};
use ledger::{
    AccountId, ColdName, ColdValue, Corrupt, Direction, Event, EventFilter, EventKey, EventPlace,
    Posting, Sequence, TenantId,
};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold;

/// An event of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedEvent {
    pub account: AccountId,
    pub event: Event,
    /// `false` if it certainly has no value date.
    pub may_be_dated: bool,
}

impl ListedEvent {
    /// An event of which nothing else is known.
    #[must_use]
    pub fn new((account, event): (AccountId, Event)) -> Self {
        Self { account, event, may_be_dated: true }
    }
}

/// A posting, and whether its leg has a value date.
type PostingRow = (Sequence, Posting, bool);

/// Where an event's content is.
#[derive(Clone, Copy)]
enum Source<'a> {
    Posting(&'a PostingRow),
    Stored(EventKey),
    /// The credit in the journal before it.
    Reference,
}

impl Replica {
    /// The events of a tenant's accounts. With postings, the window must end at an entry that has been applied.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn tenant_events(
        &self,
        tenant: TenantId,
        window: Window,
        filter: EventFilter,
    ) -> Result<Slice<ListedEvent>, ReadError> {
        let indexed = self.children(&[window.scan(event_index(tenant))]).await?.pop();
        // The entry of a reference names no account.
        let reports = window.children(indexed.unwrap_or_default()).filter_map(|position, entry| {
            Some(entry.value.first_chunk().map_or(Source::Reference, |id| {
                let account = AccountId::from_u128(u128::from_be_bytes(*id));
                Source::Stored(EventKey { account, place: position.into() })
            }))
        });
        let Window { mut after, mut before, direction, limit } = window;
        match direction {
            Direction::OldestFirst => before = reports.scanned_to.unwrap_or(before),
            Direction::NewestFirst => after = reports.scanned_to.unwrap_or(after),
        }
        let postings = if filter == EventFilter::All && after < before {
            self.tenant_dated_postings(tenant, (after, before), direction, limit.into()).await?
        } else {
            Vec::new()
        };
        let posted = window.slice(postings.iter().map(|it| (it.0, Source::Posting(it))).collect());
        let page = window.union([reports, posted]);

        let mut events = self.read_at_hand(&page, &postings, window);
        self.read_stored(&page, &mut events).await?;
        self.read_references(&page, &mut events).await?;
        let mut events = events.into_iter();
        Ok(page.filter_map(|_, _| events.next().flatten()))
    }

    /// The event of each row, where it is in memory or follows from the postings.
    fn read_at_hand(
        &self,
        page: &Slice<Source<'_>>,
        postings: &[PostingRow],
        window: Window,
    ) -> Vec<Option<ListedEvent>> {
        let credit_before = |position: Sequence| {
            let key = EventKey { account: AccountId::from_u128(0), place: position.into() };
            let wanted = EventPlace::of_posting(key.posting()).position(position.at);
            let place = postings.binary_search_by(|(at, ..)| window.compare(at, &wanted)).ok()?;
            postings.get(place).map(|(_, credit, _)| credit)
        };
        self.with_ledger(|ledger| {
            let read = |&(position, source): &(Sequence, Source<'_>)| match source {
                Source::Posting((_, posting, may_be_dated)) => {
                    let (account, event) = (posting.key.account, ledger.event_of(posting).1);
                    Some(ListedEvent { account, event, may_be_dated: *may_be_dated })
                }
                Source::Stored(key) => {
                    Some(ListedEvent::new((key.account, ledger.recent_report(key)?)))
                }
                Source::Reference => {
                    let credit = credit_before(position)?;
                    let (account, event) = (credit.key.account, ledger.payout_event(credit)?);
                    Some(ListedEvent { account, event, may_be_dated: false })
                }
            };
            page.rows.iter().map(read).collect()
        })
    }

    /// Adds the stored events that have left memory.
    async fn read_stored(
        &self,
        page: &Slice<Source<'_>>,
        events: &mut [Option<ListedEvent>],
    ) -> Result<(), ReadError> {
        let mut missing: Vec<_> = (page.rows.iter().zip(events))
            .filter_map(|((_, source), event)| match source {
                Source::Stored(key) if event.is_none() => Some((*key, event)),
                Source::Stored(_) | Source::Posting(_) | Source::Reference => None,
            })
            .collect();
        if missing.is_empty() {
            return Ok(());
        }
        missing.sort_unstable_by_key(|(key, _)| *key);
        let keys: Vec<EventKey> = missing.iter().map(|(key, _)| *key).collect();
        let volumes = self.shard.checkpoints.cold();
        let found = self.shard.offload.run(move || cold::events(&volumes, &keys)).await;
        for ((key, event), value) in missing.into_iter().zip(found.map_err(|it| self.failed(it))?) {
            let value = value.map(|value| ColdValue::read(&ColdName::Event(key), &value));
            let value: Result<_, Corrupt> = value.transpose();
            if let Some(ColdValue::Event(stored)) = value.map_err(|it| self.corrupt(it))? {
                *event = Some(ListedEvent::new((key.account, stored)));
            }
        }
        Ok(())
    }

    /// Adds the references whose posting is not in the page.
    async fn read_references(
        &self,
        page: &Slice<Source<'_>>,
        events: &mut [Option<ListedEvent>],
    ) -> Result<(), ReadError> {
        let missing: Vec<_> = (page.rows.iter().zip(events))
            .filter(|((_, source), event)| matches!(source, Source::Reference) && event.is_none())
            .map(|((position, _), event)| (*position, event))
            .collect();
        let names: Vec<_> = missing.iter().map(|(at, _)| self.transfer_at(at.journal())).collect();
        let journals = self.journals_named(&names).await?;
        for ((position, event), name) in missing.into_iter().zip(&names) {
            let credit = journals.get(name).and_then(|it| it.posting(EventKey::PAYOUT_LINE));
            *event = Some(ListedEvent::new(self.payout_event(position.into(), credit)?));
        }
        Ok(())
    }
}
