//! Which annotation a posting or an event shows, and how annotations travel with a shard's answer.
//!
//! A posting shows the annotation of its own request. If that has none, it shows the annotation of
//! the charge or envelope on its other side.

use std::collections::BTreeMap;

use bytes::Bytes;
use ledger::{
    AccountId, Annotated, Annotation, Currency, Event, EventId, JournalKind, OrderId, Posting,
    TransferId, ValueDate, codec,
};
use products::EventKind;
use prost::Message;

use super::annotation::{Metadata, annotation_fields};
use super::frequent_events;
use super::refusal::Refusal;
use crate::proto::v1;

/// The annotations of some objects, as one tenant sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Annotations(pub BTreeMap<Annotated, Annotation>);

impl Annotations {
    /// The objects whose annotation a posting of a shard may show, in order of precedence.
    pub fn of_posting(posting: &Posting, shard: u16) -> impl Iterator<Item = Annotated> + use<> {
        let Posting { key, kind, counter, .. } = *posting;
        of_line(key.account, posting.transfer(shard), kind, counter).into_iter().flatten()
    }

    /// The objects whose annotation an account's event may show, in order of precedence.
    pub fn of_event(account: AccountId, event: &Event) -> impl Iterator<Item = Annotated> + use<> {
        Self::of_kind(account, event, EventKind::read(&event.what).as_ref())
    }

    fn of_kind(
        account: AccountId,
        event: &Event,
        kind: Option<&EventKind>,
    ) -> impl Iterator<Item = Annotated> + use<> {
        let objects = match kind.copied() {
            Some(EventKind::Posted { transfer, kind, counter, .. }) => {
                of_line(account, transfer, kind, counter)
            }
            Some(EventKind::Hold { hold, .. }) => [Some(Annotated::Hold(hold)), None],
            Some(EventKind::AccountOpened) => [Some(Annotated::Opening(account)), None],
            Some(EventKind::AccountUpdated { request }) => {
                [Some(Annotated::Transfer(request)), None]
            }
            Some(EventKind::ChargeRefunded { .. }) => {
                let refund = EventKind::refund_transfer(&event.what).map(Annotated::Transfer);
                [refund, Annotated::order(event.order)]
            }
            Some(_) | None => [None, Annotated::order(event.order)],
        };
        objects.into_iter().flatten()
    }

    #[must_use]
    pub fn encode(&self) -> Vec<Bytes> {
        let encode = |row| {
            let mut bytes = Vec::new();
            codec::put_cold(&row, &mut bytes);
            bytes.into()
        };
        self.0.iter().map(encode).collect()
    }

    /// Decodes the annotations in a shard's reply. `None` if one is malformed.
    #[must_use]
    pub fn read(rows: &[Bytes]) -> Option<Self> {
        rows.iter().map(|row| codec::get_cold(row).ok()).collect::<Option<_>>().map(Self)
    }

    /// The `memo` and `metadata` of the first object that has an annotation.
    #[must_use]
    pub fn fields(&self, objects: impl IntoIterator<Item = Annotated>) -> (String, Metadata) {
        let first = objects.into_iter().find_map(|object| self.0.get(&object));
        first.map(annotation_fields).unwrap_or_default()
    }

    /// [`super::posting`], with its memo and metadata.
    pub fn posting(
        &self,
        posting: &Posting,
        shard: u16,
        currency: Currency,
    ) -> Result<v1::Posting, Refusal> {
        let mut shown = super::posting(posting, shard, currency)?;
        if !self.0.is_empty() {
            (shown.memo, shown.metadata) = self.fields(Self::of_posting(posting, shard));
        }
        Ok(shown)
    }

    /// [`super::event`], with its memo, metadata and value date.
    #[must_use]
    pub fn event(
        &self,
        (id, event): (EventId, &Event),
        (account, currency): (AccountId, Currency),
        value_date: Option<ValueDate>,
    ) -> v1::Event {
        let mut shown = super::event((id, event), (account, currency));
        shown.value_date = super::value_date_text(value_date);
        if !self.0.is_empty() {
            (shown.memo, shown.metadata) = self.fields(Self::of_event(account, event));
        }
        shown
    }

    /// Appends the encoding of [`Self::event`].
    pub fn put_event(
        &self,
        (id, event): (EventId, &Event),
        (account, currency): (AccountId, Currency),
        value_date: Option<ValueDate>,
        to: &mut Vec<u8>,
    ) {
        let whole = EventKind::read_whole(&event.what);
        let kind = whole.as_ref().map(|it| &it.kind);
        let objects = (!self.0.is_empty()).then(|| Self::of_kind(account, event, kind));
        let annotation = objects.into_iter().flatten().find_map(|object| self.0.get(&object));
        let is_plain = value_date.is_none() && annotation.is_none_or(|it| it.metadata().is_empty());
        let memo = annotation.map_or("", |it| it.memo());
        let plain =
            whole.as_ref().filter(|it| is_plain && it.number.is_empty() && it.details.is_none());
        if !plain.is_some_and(|it| {
            frequent_events::put((id, event), &it.kind, (account, currency), memo, to)
        }) {
            self.event((id, event), (account, currency), value_date).encode_raw(to);
        }
    }
}

fn of_line(
    account: AccountId,
    transfer: TransferId,
    kind: JournalKind,
    counter: AccountId,
) -> [Option<Annotated>; 2] {
    if kind == JournalKind::Opening {
        return [Some(Annotated::Opening(account)), None];
    }
    [Some(Annotated::Transfer(transfer)), OrderId::of_payee(counter).and_then(Annotated::order)]
}
